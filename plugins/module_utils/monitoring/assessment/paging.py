# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the labels with which a test alert takes the route of the team's pages."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from ..alertmanager.routing import Route
from ..prometheus.matchers import Labels
from .delivery import is_heartbeat
from .relabeling import relabel
from .stack import Monitor
from .unrouted import URGENT, list_notifying_routes

_USUAL = {"severity": "critical"}
_PAGERS = frozenset({"pagerduty", "opsgenie", "victorops"})
_PAGE = re.compile("page", re.IGNORECASE)


class _Urgency(NamedTuple):
    """The signs that labels cause a page, from the strongest to the weakest."""

    reaches_pager: bool
    has_route_for_pages: bool
    has_route_for_urgent_alerts: bool
    has_urgent_label: bool


class PagingLabels:
    """The routes of a test alert with the name `alert` at the Alertmanagers of the `monitors`."""

    def __init__(self, monitors: Sequence[Monitor], alert: str) -> None:
        self._monitors = monitors
        self._alert = alert
        notifiers = [notifier for monitor in monitors for notifier in monitor.notifiers]
        self._configs = [notifier.config for notifier in dict.fromkeys(notifiers)]

    def choose(self) -> Labels:
        """Return the labels, or none if no labels reach a receiver that notifies. Raises AlertingError."""
        candidates = [labels for labels in (_USUAL, *self.list_label_sets()) if self._list_routes(labels)]
        if not candidates:
            return {}
        best = max(candidates, key=self._rate)
        if self._list_receivers(best) == self._list_receivers(_USUAL):
            return dict(_USUAL)
        for name in sorted(best.keys() - {"severity"}):
            if len(best) > 1 and not self._decides_receiver(best, name):
                best = _omit(best, name)
        return best

    def list_label_sets(self) -> list[Labels]:
        """Return the static labels of the rules as Alertmanager gets them, because a test alert bypasses Prometheus."""
        return list({frozenset(labels.items()): labels for labels in self._iter_label_sets()}.values())

    def _iter_label_sets(self) -> Iterator[Labels]:
        for monitor in self._monitors:
            for rule in monitor.rulebook.rules:
                if not rule.is_alert or is_heartbeat(rule):
                    continue
                static = {name: value for name, value in rule.labels.items() if "{{" not in value}
                sent = relabel(monitor.config, {**static, "alertname": rule.name}) or {}
                if labels := _omit(sent, "alertname"):
                    yield labels

    def _rate(self, labels: Labels) -> _Urgency:
        integrations = {kind for route in self._list_routes(labels) for kind in route.integrations}
        deciding = " ".join(f"{name}={labels[name]}" for name in labels if self._decides_receiver(labels, name))
        return _Urgency(
            reaches_pager=bool(integrations & _PAGERS),
            has_route_for_pages=bool(_PAGE.search(deciding)),
            has_route_for_urgent_alerts=bool(URGENT.search(deciding)),
            has_urgent_label=bool(URGENT.search(labels.get("severity", ""))),
        )

    def _decides_receiver(self, labels: Labels, name: str) -> bool:
        return self._list_receivers(_omit(labels, name)) != self._list_receivers(labels)

    def _list_receivers(self, labels: Labels) -> set[str]:
        return {route.receiver for route in self._list_routes(labels)}

    def _list_routes(self, labels: Labels) -> list[Route]:
        alert = {**labels, "alertname": self._alert}
        return [route for config in self._configs for route in list_notifying_routes(config, alert)]


def _omit(labels: Labels, omitted: str) -> Labels:
    return {name: value for name, value in labels.items() if name != omitted}
