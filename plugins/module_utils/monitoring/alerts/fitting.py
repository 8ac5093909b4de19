# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fit the rules to an existing Prometheus, on the controller. `plan` has read the facts on the host."""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Mapping
from typing import Any

from ...base.errors import AlertingError
from ..alertmanager.routing import list_ordinary_receivers, parse_config, route_alert
from ..prometheus.api import parse_duration
from .rules import restrict_instances

_RATE = re.compile(r'(\brate\(\w+\{job="([^"]*)"[^}]*\})\[1m\]')
_RATE_SECONDS = 60
_FRESHNESS = "max(timestamp(up)) < "
_FRESH_SECONDS = 70
_SCRAPE_TIMEOUT = 10

Rules = Mapping[str, Any]
Plan = Mapping[str, Any]


def fit_expressions(source: Rules, plan: Plan) -> dict[str, Any]:
    """Return a rule file with the default job names, fitted to the scrape intervals and to shared jobs."""
    groups = [{**group, "rules": [_fit(rule, plan) for rule in group["rules"]]} for group in source["groups"]]
    return {"groups": groups}


def _fit(rule: Mapping[str, Any], plan: Plan) -> dict[str, Any]:
    fitted = dict(rule)
    expression = rule["expr"]
    kinds = [match[2] for match in _RATE.finditer(expression)]
    interval = max((plan["intervals"].get(kind, 0) for kind in kinds), default=0)
    # A rate needs two samples in its window.
    if 2 * interval > _RATE_SECONDS:
        expression = _RATE.sub(rf"\1[{math.ceil(2 * interval + _SCRAPE_TIMEOUT)}s]", expression)
        # One scrape can see a record between its input and its output, so the next scrape must confirm the fault.
        if "for" in rule:
            fitted["for"] = f"{math.ceil(parse_duration(rule['for']) + interval)}s"
    max_age = max(_FRESH_SECONDS, math.ceil(plan["shortest_interval"] + _SCRAPE_TIMEOUT))
    expression = expression.replace(f"{_FRESHNESS}{_FRESH_SECONDS}", f"{_FRESHNESS}{max_age}")
    fitted["expr"] = restrict_instances(expression, plan["instances"])
    return fitted


def omit_unfit_alerts(
    rules: Rules, plan: Plan, overrides: Mapping[str, Any], warn: Callable[[str], None]
) -> dict[str, Any]:
    """Return the rules without the new alerts that would notify without a failure, unless an override enables them."""

    def is_fit(rule: Mapping[str, Any]) -> bool:
        name = rule.get("alert", "")
        if overrides.get(name, {}).get("enabled"):
            return True
        reason = plan["unfit"].get(name)
        if name == "Watchdog" and not reason:
            reason = _describe_heartbeat_routes(rule["labels"], plan)
        if reason:
            warn(
                f"The role does not install {name}, because {reason}. Change that and run the role again, or decide "
                f"with monitoring_rules_overrides: {{{name}: {{enabled: true}}}}, or false."
            )
        return not reason

    return {"groups": [{**group, "rules": list(filter(is_fit, group["rules"]))} for group in rules["groups"]]}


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
