# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Make the stack's routes fast enough for our alerts, and keep their receivers."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from ...net.kubernetes_objects import Object
from ..alertmanager.config import GROUP_INTERVAL
from ..alertmanager.own import build_test_routes
from ..alertmanager.routing import Route, iter_matchers, route_alert
from ..alerts.budget import GROUP_WAIT
from ..prometheus.matchers import Labels, format_selector, require
from .choice import OWN_LABEL

_FAST = {"group_by": ["..."], "group_wait": f"{GROUP_WAIT}s", "group_interval": GROUP_INTERVAL}
_OPPOSITES = {"=": "!=", "!=": "=", "=~": "!~", "!~": "=~"}
_NOT_INHERITED = ("mute_time_intervals", "active_time_intervals")


def is_from_resource(receiver: str) -> bool:
    """Return whether the operator has added a receiver, as NAMESPACE/ALERTMANAGERCONFIG/NAME."""
    return receiver.count("/") >= 2


class Routes:
    """The ways of some alerts through an Alertmanager's parsed configuration. Raises AlertingError.

    Attributes:
        unrouted: the labels of each critical alert that can reach nobody, by name.
        slow: the receivers whose routes hold an alert for too long.
        lone: a receiver whose failure is reported only to itself, or "".
    """

    def __init__(self, config: Mapping[str, Any], alerts: Iterable[Labels]) -> None:
        self._config = config
        self.unrouted: dict[str, Labels] = {}
        self.slow: set[str] = set()
        self.lone = ""
        self._held: dict[tuple[int, ...], list[Labels]] = {}
        for labels in alerts:
            routes = [route for route in route_alert(config, labels) if route.integrations]
            if not routes and labels.get("severity") == "critical":
                self.unrouted[labels["alertname"]] = labels
            ways = sum(len(route.integrations) for route in routes)
            if labels["alertname"] == "AlertmanagerDeliveryFailing" and ways == 1:
                self.lone = routes[0].receiver
            for route in routes:
                if _is_slow(route, labels):
                    self.slow.add(route.receiver)
                    self._held.setdefault(route.group[0], []).append(labels)

    def _list_missing_tests(self) -> list[Object]:
        """Return the routes that test_alert_delivery lacks."""
        root = self._config["route"]
        receivers = [one for one in self._config["receivers"] if not is_from_resource(one["name"])]
        present = [route.get("matchers") for route in root.get("routes", ())]
        return [route for route in build_test_routes([root], receivers) if route["matchers"] not in present]

    def build_list(self) -> list[Object]:
        """Return all routes below the root, because Helm replaces a list."""
        return [*self._list_missing_tests(), *self._copy(self._config["route"], ()).get("routes", ())]

    def _copy(self, route: Mapping[str, Any], place: tuple[int, ...]) -> Object:
        """Return a route as a person writes it. A slow one gets a last child, which inherits its receiver."""
        copied = {key: value for key, value in route.items() if key not in ("continue", "routes")}
        if route.get("continue") == "true":
            copied["continue"] = True
        children = [
            self._copy(child, (*place, number))
            for number, child in enumerate(route.get("routes", ()))
            if not is_from_resource(child.get("receiver", ""))
        ]
        intervals = {key: route[key] for key in _NOT_INHERITED if key in route}
        held = {_build_matchers(route, labels) for labels in self._held.get(place, ())}
        children += [{"matchers": list(matchers), **_FAST, **intervals} for matchers in sorted(held)]
        return {**copied, "routes": children} if children else copied


def _build_matchers(parent: Mapping[str, Any], labels: Labels) -> tuple[str, ...]:
    """Match an alert that ends at the parent. Exclude those that a child takes and passes on, because they do not."""
    matchers = set(require(OWN_LABEL))
    for child in parent.get("routes", ()):
        if child.get("continue") == "true":
            unmet = next(one for one in iter_matchers(child) if not one.accepts(labels))
            matchers.add(unmet._replace(operator=_OPPOSITES[unmet.operator]))
    return tuple(format_selector([one])[1:-1] for one in sorted(matchers))


def _is_slow(route: Route, labels: Labels) -> bool:
    is_alone = dict(route.group[1]) == labels
    return route.group_wait > GROUP_WAIT or (not is_alone and route.group_interval > GROUP_WAIT)
