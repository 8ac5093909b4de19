# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the fix for an alert that is routed to nobody. One setting routes all alerts of the collection."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Any

from ...base.errors import AlertingError
from ..alertmanager.routing import Route, iter_label_changes, route_alert
from ..alerts.origin import is_ours
from ..alerts.rules import check_labels
from ..prometheus.matchers import Labels

SETTING = "monitoring_rules_labels: "
URGENT = re.compile(r"page|crit|on.?call|urgent|high|opsgenie|victorops|\b(p|sev)[01]\b", re.IGNORECASE)


def find_route_fix(config: Mapping[str, Any], labels: Labels) -> str:
    """Return the next step for an alert with these labels at an Alertmanager. Raises AlertingError."""
    # A setting that needs none of this alert's labels is the same in all rows.
    for start in ({"alertname": "Other"}, labels) if is_ours(labels) else ():
        changes = {level: _choose_change(config, {**start, "severity": level}) for level in ("critical", "warning")}
        if list_notifying_routes(config, {**labels, **changes.get(labels.get("severity", ""), {})}):
            return _describe_setting(config, start, changes)
    listed = ", ".join(f"{name}={value}" for name, value in sorted(labels.items()))
    return f"Add a route for its labels: {listed}."


def list_notifying_routes(config: Mapping[str, Any], labels: Labels) -> list[Route]:
    """Return the routes of an alert whose receiver has an integration. Raises AlertingError."""
    return [route for route in route_alert(config, labels) if route.integrations]


def _choose_change(config: Mapping[str, Any], labels: Labels) -> Labels:
    """Return the labels that route an alert. A critical alert prefers a pager, and a warning avoids one."""

    def rank(change: Labels) -> tuple[bool, ...]:
        route = list_notifying_routes(config, {**labels, **change})[0]
        is_urgent = bool(URGENT.search(" ".join([route.receiver, *route.integrations, *change.values()])))
        is_timed = bool(route.muted_during or route.active_during)
        return bool(change), is_timed, is_urgent != (labels["severity"] == "critical")

    allowed = filter(_is_allowed, iter_label_changes(config["route"], labels))
    return min(
        (change for change in allowed if list_notifying_routes(config, {**labels, **change})), key=rank, default={}
    )


def _is_allowed(change: Labels) -> bool:
    try:
        check_labels(change, allowed=["severity"])
    except AlertingError:
        return False
    return all(change.values())


def _describe_setting(config: Mapping[str, Any], start: Labels, changes: Mapping[str, Labels]) -> str:
    setting: dict[str, dict[str, str]] = {}
    effects = []
    for severity, change in changes.items():
        for name, value in change.items():
            setting.setdefault(name, {})[severity] = value
        if routes := list_notifying_routes(config, {**start, "severity": severity, **change}):
            effects.append(f"{severity} alerts to {routes[0].receiver}")
    return (
        f"To route the collection's {' and its '.join(effects)}, add this to your variables, and run "
        f"deploy_monitoring again: {SETTING}{json.dumps(setting)}"
    )
