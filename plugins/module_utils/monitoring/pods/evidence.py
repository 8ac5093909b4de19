# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find what the Alertmanagers have shown about the receivers of an alert, with the checks of the assessment."""

from __future__ import annotations

from collections.abc import Iterator

from ..alertmanager.routing import Route, list_ordinary_receivers, route_alert
from ..assessment.delivery import Delivery, describe_receiver, is_heartbeat
from ..assessment.receivers import Finding, Health, Receivers
from ..assessment.relabeling import relabel
from ..assessment.stack import Notifier, Stack
from ..prometheus.matchers import Labels


class Evidence:
    """The state of a stack at the Unix time `now`. Raises AlertingError."""

    def __init__(self, stack: Stack, now: float) -> None:
        self._monitor = stack.monitors[0]
        self._delivery = Delivery(stack, now)
        self._receivers = Receivers(stack, now)

    def judge_alert(self, alert: Labels) -> Finding | None:
        """Return the best receiver that an alert would reach now, if there is one."""
        return min((self._judge(notifier, route) for notifier, _labels, route in self._iter_ways(alert)), default=None)

    def judge_heartbeat(self) -> Finding | None:
        """Return the best dead man's switch to which a firing heartbeat is routed, if there is one."""
        findings = []
        for alert in (one for rule, one in self._monitor.rulebook.list_active() if is_heartbeat(rule)):
            for notifier, labels, route in self._iter_ways(alert["labels"]):
                if route.receiver in list_ordinary_receivers(notifier.config, labels):
                    continue
                if labels in notifier.alerts:
                    findings.append(self._judge(notifier, route))
                else:
                    findings.append(Finding(Health.DOUBTFUL, f"{notifier.url} has not got it from Prometheus."))
        return min(findings, default=None)

    def _iter_ways(self, alert: Labels) -> Iterator[tuple[Notifier, Labels, Route]]:
        reached = self._delivery.list_receivers(self._monitor, alert)
        labels = relabel(self._monitor.config, alert) or {}
        for notifier in self._monitor.notifiers:
            for route in route_alert(notifier.config, labels):
                if describe_receiver(route) in reached:
                    yield notifier, labels, route

    def _judge(self, notifier: Notifier, route: Route) -> Finding:
        health, evidence = self._receivers.judge(notifier, route)
        state = "proven" if health is Health.PROVEN else "unproven"
        return Finding(health, f"The receiver {route.receiver} is {state}. {evidence}")
