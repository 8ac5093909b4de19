# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose a test alert that takes the operator's own routes to a receiver, and that disturbs no real alert.

The test alert must neither share a group with a real alert nor inhibit one. It therefore has the test's ID, which no
real alert has, in one label of the route's ``group_by``, and in one label of ``equal`` of each inhibit rule whose
source matches it.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Mapping, Sequence
from typing import Any, NamedTuple

from ...base.errors import AlertingError
from ..prometheus.matchers import Labels, matches
from .own import HEARTBEAT_ALERTS
from .routing import Route, iter_label_changes, iter_matchers, route_alert
from .time_intervals import find_wait

ALERT_NAME = "DeliveryTest"
_MAX_HOLD_SECONDS = 600


class MarkedAlert(NamedTuple):
    """A test alert with the operator's routes that notify for it. On a test route of the collection, it has none."""

    labels: Labels
    routes: Sequence[Route] = ()

    def is_unique_in(self, names: Collection[str]) -> bool:
        """Return whether one of these labels has a value that no real alert can have."""
        return any(self.labels["test_id"] in self.labels.get(name, "") for name in names)

    @property
    def hold(self) -> float:
        """The longest group_interval of the groups that it can share with real alerts, or 0."""
        shared = [route for route in self.routes if not self.is_unique_in(dict(route.group[1]))]
        return max((route.group_interval for route in shared), default=0)


def choose_alert(
    config: Mapping[str, Any], receiver: str, marker: str, firing: Sequence[Labels], spared: Collection[str]
) -> MarkedAlert:
    """Return the alert that notifies the fewest receivers, and none in `spared`. Raises AlertingError."""
    candidates = []
    for severity in ("critical", "warning", ""):
        start = {"alertname": f"{ALERT_NAME}_{marker}", "test_id": marker, "severity": severity}
        for change in iter_label_changes(config["route"], start):
            alert = _route(config, {**start, **change})
            if alert.labels.get("test_id") == marker and any(route.receiver == receiver for route in alert.routes):
                candidates.append(_set_apart(config, alert))
    candidates.sort(key=lambda alert: (not alert.is_unique_in(["alertname"]), len(alert.routes), alert.hold))
    obstacles = []
    for alert in candidates:
        obstacle = _find_harm(config, alert, firing, spared) or _find_delay(config, alert, receiver)
        if not obstacle:
            return alert
        obstacles.append(obstacle)
    raise AlertingError(obstacles[0] if obstacles else "The test has found no labels that lead to it.")


def _route(config: Mapping[str, Any], labels: Labels) -> MarkedAlert:
    labels = {name: value for name, value in labels.items() if value}
    return MarkedAlert(labels, [route for route in route_alert(config, labels) if route.integrations])


def _list_inhibitions(config: Mapping[str, Any], alert: MarkedAlert) -> dict[int, list[str]]:
    """Return the labels in `equal` for the number of each inhibit rule that has the alert as a source."""
    return {
        number: rule.get("equal", [])
        for number, rule in enumerate(config.get("inhibit_rules", []), 1)
        if matches(iter_matchers(rule, "source_"), alert.labels)
    }


def _set_apart(config: Mapping[str, Any], alert: MarkedAlert) -> MarkedAlert:
    """Put the marker into one label of each `group_by` and each `equal`, unless that changes the routes."""
    groupings = [list(dict(route.group[1])) for route in alert.routes]
    for names in [*groupings, *_list_inhibitions(config, alert).values()]:
        for name in names:
            # PagerDuty rejects a severity that it does not know.
            if name == "severity" or alert.is_unique_in(names):
                continue
            changed = _route(config, {**alert.labels, name: alert.labels["test_id"]})
            if [route.group[0] for route in changed.routes] == [route.group[0] for route in alert.routes]:
                alert = changed
    return alert


def _find_harm(config: Mapping[str, Any], alert: MarkedAlert, firing: Sequence[Labels], spared: Collection[str]) -> str:
    name = alert.labels.get("alertname")
    if name in HEARTBEAT_ALERTS or any(labels.get("alertname") == name for labels in firing):
        return f"Its route needs the name {name}, which belongs to a heartbeat or to an alert that fires now."
    for number, equal in _list_inhibitions(config, alert).items():
        if not alert.is_unique_in(equal):
            return f'It could inhibit a real alert. Add test_id="" to the source_matchers of inhibit rule {number}.'
    groups = {route.group for labels in firing for route in route_alert(config, labels)} if alert.hold else set()
    for route in alert.routes:
        if route.receiver in spared:
            return f"It would also notify {route.receiver}, which is a heartbeat or is skipped."
        if route.group in groups:
            return f"It would join an alert that fires now. Add test_id to group_by in the route to {route.receiver}."
    return ""


def _find_delay(config: Mapping[str, Any], alert: MarkedAlert, receiver: str) -> str:
    if alert.hold > _MAX_HOLD_SECONDS:
        return f"It could delay a real alert by {alert.hold:g} s. Add test_id to group_by in the route to {receiver}."
    for route in alert.routes:
        if route.receiver == receiver and find_wait(config, route, time.time()) != 0:
            return "A time interval mutes its route now. Repeat the test when the route is active."
    return ""
