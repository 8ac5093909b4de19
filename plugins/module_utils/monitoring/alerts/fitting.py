# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Omit the alerts that do not fit an existing Prometheus, on the controller. `plan` has read the facts on the host."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from ...base.errors import AlertingError
from ...report.model import Note, OpenPoint, Remark
from ..alertmanager.routing import list_ordinary_receivers, parse_config, route_alert
from .declarations import Rule, RuleFile, map_rules
from .rendering import Plan
from .trial import describe_rule


def omit_unfit_alerts(
    rules: RuleFile, plan: Plan, overrides: Mapping[str, Any], report: Callable[[Remark], None]
) -> dict[str, Any]:
    """Return the rules without the new alerts that would notify without a failure, unless an override enables them."""

    def keep_if_fit(rule: Rule) -> Rule | None:
        name = rule.get("alert")
        if not name or overrides.get(name, {}).get("enabled"):
            return rule
        if name == "Watchdog":
            title = name
            reason = plan["unfit"].get(name) or _describe_heartbeat_routes(rule["labels"], plan)
        else:
            title = describe_rule(rule)
            reason = plan["unfit"].get(title)
        if not reason:
            return rule
        text = (
            f"The role does not install {title}, because {reason}. Change that and run the role again, or decide "
            f"with monitoring_rules_overrides: {{{name}: {{enabled: true}}}}, or false."
        )
        # Another alert does not apply to this estate yet, and a later run installs it. Watchdog guards all of them.
        report(OpenPoint(text) if name == "Watchdog" else Note(text))
        return None

    return map_rules(rules, keep_if_fit)


def _describe_heartbeat_routes(own_labels: Mapping[str, str], plan: Plan) -> str:
    """Return a reason if Watchdog would reach a receiver of ordinary alerts, or else an empty string."""
    labels = {**plan["external_labels"], **own_labels, "alertname": "Watchdog"}
    for text in plan["routes"]:
        try:
            config = parse_config(text)
            reached = {route.receiver for route in route_alert(config, labels)}
            ordinary = list_ordinary_receivers(config, labels)
        except AlertingError as error:
            return f"it always fires, and its routes are unknown ({error})"
        if shared := sorted(reached & ordinary):
            return (
                f"it always fires, and would notify {', '.join(shared)}: Alertmanager needs a first route for "
                'alertname="Watchdog", to a dead man\'s switch or to a receiver without integrations'
            )
    return ""
