# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Return the labels with which Prometheus sends an alert.

Source: Prometheus' documentation, "Configuration", <relabel_config> and <alert_relabel_configs>.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Optional

from ...base.errors import AlertingError
from ..prometheus.matchers import Labels, match_regex


def get_external_labels(config: Mapping[str, Any]) -> Labels:
    """Return the labels that the server adds to each alert that lacks them."""
    return dict(config.get("global", {}).get("external_labels", {}))


def list_steps(config: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Return the relabeling of all alerts. Raises AlertingError if it depends on the Alertmanager."""
    alerting = config.get("alerting", {})
    own = [entry.get("alert_relabel_configs", []) for entry in alerting.get("alertmanagers") or [{}]]
    if any(steps != own[0] for steps in own):
        raise AlertingError("Cannot follow alert_relabel_configs that differ between the Alertmanagers.")
    return list(alerting.get("alert_relabel_configs", []) + own[0])


def relabel(config: Mapping[str, Any], alert: Labels) -> Optional[Labels]:
    """Return the labels, or None if the server drops the alert. Raises AlertingError."""
    labels = {**get_external_labels(config), **alert}
    for step in list_steps(config):
        action, pattern, target = step["action"], step.get("regex", "(.*)"), step.get("target_label", "")
        # The server prints a default, and omits an empty text.
        separator, replacement = step.get("separator", ""), step.get("replacement", "")
        text = separator.join(labels.get(name, "") for name in step.get("source_labels", []))
        match = match_regex(pattern, text)
        is_equal = text == labels.get(target, "")
        drops = {"drop": bool(match), "keep": not match, "dropequal": is_equal, "keepequal": not is_equal}
        candidates = labels if action.startswith("label") else ()
        names = {name: found for name in candidates if (found := match_regex(pattern, name))}
        if action in drops:
            if drops[action]:
                return None
        elif action == "replace":
            if match:
                labels[_expand(match, target)] = _expand(match, replacement)
        elif action in ("lowercase", "uppercase"):
            labels[target] = text.lower() if action == "lowercase" else text.upper()
        elif action in ("labelkeep", "labeldrop"):
            labels = {name: value for name, value in labels.items() if (name in names) == (action == "labelkeep")}
        elif action == "labelmap":
            labels.update({_expand(found, replacement): labels[name] for name, found in names.items()})
        else:
            raise AlertingError(f"Cannot follow the action {action} in alert_relabel_configs.")
    return {name: value for name, value in labels.items() if value}


def _expand(match: re.Match[str], template: str) -> str:
    groups = {str(number): match[number] for number in range(match.re.groups + 1)}
    groups.update(match.groupdict())
    return re.sub(r"\$(?:\{(\w+)\}|(\w+))", lambda name: groups.get(name[1] or name[2]) or "", template)
