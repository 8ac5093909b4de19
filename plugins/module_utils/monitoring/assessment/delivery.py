# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Follow predicted alerts through the relabeling, the silences, the inhibitions and the routes to a receiver."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache, partial
from typing import Optional

from ...base.errors import AlertingError
from ...base.times import format_time, parse_exact_time
from ..alertmanager.own import HEARTBEAT_ALERTS
from ..alertmanager.routing import (
    Route,
    can_page,
    iter_matchers,
    iter_silence_matchers,
    list_ordinary_receivers,
    route_alert,
)
from ..alertmanager.time_intervals import find_longest_wait
from ..prometheus.matchers import Labels, matches
from .outcomes import LATE, NOBODY, NOTIFIED, PAGED, UNKNOWN, Outcome, format_bound
from .prediction.forms import Failure
from .prediction.rulebook import LoadedRule
from .prediction.simulation import Firing
from .receivers import Health, Receivers
from .relabeling import relabel
from .stack import Monitor, Notifier, Server, Stack
from .unrouted import find_route_fix

HEARTBEAT_FIX = (
    "send a heartbeat to an outside service (alertmanager_routes_watchdog, or on Kubernetes deploy_monitoring)"
)
_DOUBT_FIX = (
    "Correct that, or cause this failure in a drill. An alert that always fires, such as Watchdog, shows whether "
    "Prometheus reaches Alertmanager."
)
_RECEIVER_FIX = "Find the failed requests in Alertmanager's log, repair the receiver, and run test_alert_delivery."
_PAGER_FIX = (
    "A mail or a chat wakes nobody. Route the alert to a pager, or make it critical with monitoring_rules_overrides. "
    "If it has a route to a pager, check that receiver with test_alert_delivery."
)
_OFFSET_FIX = (
    "Run the assessment where the rule file is: use the inventory group prometheus, without monitoring_prometheus. "
    "Or use the alerts of deploy_monitoring."
)
_SHARED_GROUP = "group_interval, because another alert can be in its group (group_by: ['...'] prevents that)"
_PEER_TIMEOUT = 15
"""Default seconds that an Alertmanager waits for each peer before it. Its API does not show the setting."""
_ARRIVED = -math.inf
_SENDING_SECONDS = 3
_RESEND_SECONDS = 60
"""Prometheus repeats an alert after this time. The first attempt after a start finds no Alertmanager yet."""


def is_heartbeat(rule: LoadedRule) -> bool:
    """Return whether an alert is meant to fire all the time."""
    return rule.name in HEARTBEAT_ALERTS or not rule.inputs.selectors


def describe_receiver(route: Route) -> str:
    """Return the name with the kinds of its integrations, because a chat wakes nobody."""
    return f"{route.receiver} ({', '.join(route.integrations)})"


class _Alerts:
    """The alerts of an Alertmanager, each with the seconds until it arrives. An index keeps thousands of them cheap."""

    def __init__(self, notifier: Notifier, alerts: Iterable[tuple[float, Labels]]) -> None:
        self._rules = list(enumerate(notifier.config.get("inhibit_rules", []), 1))
        self._arrivals: dict[object, float] = {}
        self._groups: dict[object, list[tuple[float, Labels]]] = {}
        self._sources: dict[object, tuple[float, Labels]] = {}
        for seconds, labels in sorted(alerts, key=lambda alert: alert[0]):
            self._arrivals.setdefault(frozenset(labels.items()), seconds)
            for route in route_alert(notifier.config, labels):
                self._groups.setdefault(route.group, []).append((seconds, labels))
            for number, equal, is_source, is_target in self._iter_roles(labels):
                if is_source:
                    self._sources.setdefault((number, equal, is_target), (seconds, labels))

    def has_now(self, labels: Labels) -> bool:
        """Return whether this alert has arrived already."""
        return self._arrivals.get(frozenset(labels.items())) == _ARRIVED

    def has_group(self, route: Route, labels: Labels, before: float) -> bool:
        """Return whether another alert opens the group of this one earlier."""
        arrivals = (seconds for seconds, other in self._groups.get(route.group, ()) if other != labels)
        return next(arrivals, math.inf) < before

    def find_inhibition(self, labels: Labels, until: float) -> Optional[Outcome]:
        """Return the inhibition by an alert that arrives within these seconds."""
        for number, equal, is_source, is_target in self._iter_roles(labels):
            # Alerts that match both sides do not inhibit each other.
            for source_is_target in (False,) if is_source else (False, True):
                seconds, source = self._sources.get((number, equal, source_is_target), (math.inf, {}))
                if is_target and seconds <= until:
                    reason = f"{labels.get('alertname', '')} fires, but {source.get('alertname')} inhibits it"
                    fix = f"Narrow inhibit rule {number}. A label that both alerts lack counts as equal."
                    return Outcome(NOBODY, reason, fix)
        return None

    def _iter_roles(self, labels: Labels) -> Iterator[tuple[int, object, bool, bool]]:
        """Yield each inhibit rule's number, the values of `equal`, and whether the alert is a source and a target."""
        for number, rule in self._rules:
            equal = tuple(labels.get(name) for name in rule.get("equal", []))
            is_source = matches(iter_matchers(rule, "source_"), labels)
            yield number, equal, is_source, matches(iter_matchers(rule, "target_"), labels)


class Delivery:
    """The paths from the Prometheus servers to the receivers, at the Unix time `now`. Raises AlertingError."""

    def __init__(self, stack: Stack, now: float) -> None:
        self._stack = stack
        self._now = now
        self._receivers = Receivers(stack, now)
        self._get_present = cache(lambda notifier: _Alerts(notifier, self._iter_present(notifier)))
        self.get_link_problem = cache(self._check_link)

    def follow(self, failure: Failure, firings: Sequence[Firing]) -> Iterator[Outcome]:
        """Yield an outcome for each way that one of these alerts takes."""
        get_predicted = cache(partial(_index_firings, firings))
        for firing in firings:
            try:
                yield from self._send(failure, firing, get_predicted)
            except AlertingError as error:
                yield Outcome(UNKNOWN, f"{firing.labels['alertname']} fires. {error}")

    def list_receivers(self, monitor: Monitor, alert: Labels) -> set[str]:
        """Return the receivers of an alert that fires now."""
        return {describe_receiver(route) for _notifier, _labels, route in self._iter_open_routes(monitor, alert)}

    def list_heartbeat_receivers(self, dead: Optional[Server] = None) -> set[str]:
        """Return the dead man's switches whose heartbeat arrives and is not refused, also without one server."""
        receivers = set()
        for monitor in self._stack.monitors:
            for alert in (one for rule, one in monitor.rulebook.list_active() if is_heartbeat(rule)):
                for notifier, labels, route in self._iter_open_routes(monitor, alert["labels"]):
                    is_switch = route.receiver not in list_ordinary_receivers(notifier.config, labels)
                    if is_switch and dead not in (monitor, notifier) and self._is_sent(notifier, labels, route):
                        receivers.add(describe_receiver(route))
        return receivers

    def _is_sent(self, notifier: Notifier, labels: Labels, route: Route) -> bool:
        """Return whether Alertmanager has an alert, and its counters allow that the receiver accepts it."""
        if notifier.counters:
            counts = [notifier.counters.select(kind, [route.receiver]) for kind in route.integrations]
            if all(one.failed_requests and not one.accepted for one in counts):
                return False
        return self._get_present(notifier).has_now(labels)

    def _iter_open_routes(self, monitor: Monitor, alert: Labels) -> Iterator[tuple[Notifier, Labels, Route]]:
        labels = relabel(monitor.config, alert)
        for notifier in monitor.notifiers:
            if not labels or find_silence(notifier, labels, self._now):
                continue
            if not self._get_present(notifier).find_inhibition(labels, _ARRIVED):
                routes = route_alert(notifier.config, labels)
                yield from ((notifier, labels, route) for route in routes if route.integrations)

    def _send(
        self, failure: Failure, firing: Firing, get_predicted: Callable[[Notifier], _Alerts]
    ) -> Iterator[Outcome]:
        monitor = firing.monitor
        fires = f"{firing.labels['alertname']} fires, but"
        labels = relabel(monitor.config, firing.labels)
        if labels is None:
            yield Outcome(NOBODY, f"{fires} Prometheus drops it", "Change alert_relabel_configs in prometheus.yml.")
            return
        for error in monitor.unread_notifiers:
            fix = "If that Alertmanager runs, set monitoring_alertmanager to an address that works from here."
            yield Outcome(UNKNOWN, f"{fires} its Alertmanager cannot be read. {error}", fix)
        if not monitor.notifiers:
            fix = "Add an Alertmanager to alerting.alertmanagers in prometheus.yml."
            yield Outcome(NOBODY, f"{fires} {monitor.url} has no Alertmanager", fix)
        elif set(monitor.notifiers) == {failure.dead}:
            fix = f"Let each Prometheus send to a second Alertmanager, and {HEARTBEAT_FIX}."
            yield Outcome(NOBODY, f"{fires} there is no other Alertmanager and no heartbeat", fix)
        for notifier in monitor.notifiers:
            if notifier is not failure.dead:
                yield from self._notify(failure, firing, labels, notifier, get_predicted(notifier))

    def _notify(
        self, failure: Failure, firing: Firing, labels: Labels, notifier: Notifier, predicted: _Alerts
    ) -> Iterator[Outcome]:
        name = labels.get("alertname", "")
        present = self._get_present(notifier)
        routes = route_alert(notifier.config, labels)
        if not any(route.integrations for route in routes):
            reason = f"{name} fires, but goes to the receiver {routes[0].receiver}, which notifies nobody"
            yield Outcome(NOBODY, reason, find_route_fix(notifier.config, labels))
        for route in _separate_pagers(routes):
            delays = {**failure.delays, **firing.delays}
            latest = sum(delays.values())
            joins_group = present.has_group(route, labels, latest) or predicted.has_group(
                route, labels, firing.earliest
            )
            hold = max(route.group_interval, route.group_wait) if joins_group else route.group_wait
            may_join = joins_group or _can_share_group(route, firing)
            longest_hold = max(route.group_interval, route.group_wait) if may_join else hold
            informed = set(firing.monitor.notifiers) - {failure.dead}
            missing_peers = max(0, notifier.peers + 1 - len(informed))
            delays["Alertmanager's wait for its peers"] = _PEER_TIMEOUT * missing_peers
            sent_at = self._now + sum(delays.values()) + hold
            delays[_SHARED_GROUP if longest_hold > route.group_wait else "group_wait"] = longest_hold
            obstacle = (
                find_silence(notifier, labels, sent_at)
                or present.find_inhibition(labels, latest)
                or predicted.find_inhibition(labels, sum(firing.delays.values()) + hold)
            )
            muted_for = find_longest_wait(notifier.config, route, sent_at)
            intervals = ", ".join(route.muted_during + route.active_during)
            if present.has_now(labels):
                yield Outcome(NOBODY, f"{name} fires already, so the failure adds no notification", f"Resolve {name}.")
            elif obstacle:
                yield obstacle
            elif muted_for is None:
                reason = f"{name} fires, but the time interval {intervals} mutes its route"
                yield Outcome(NOBODY, reason, "Give the alert a route without a time interval.")
            elif doubt := self._find_doubt(firing, notifier, longest_hold):
                yield Outcome(UNKNOWN, f"{name} fires, but {doubt}", _DOUBT_FIX)
            else:
                if muted_for:
                    delays[f"the time interval {intervals}"] = muted_for + route.group_interval
                arrival = self._receive(notifier, route, _describe_arrival(name, route, delays, failure.deadline))
                if arrival.verdict == PAGED and firing.has_unknown_offset:
                    reason = f"{arrival.reason}, plus any query_offset of its rule group, which the API does not show"
                    arrival = arrival._replace(verdict=UNKNOWN, reason=reason, fix=_OFFSET_FIX, seconds=None)
                yield arrival

    def _receive(self, notifier: Notifier, route: Route, sent: Outcome) -> Outcome:
        health, evidence = self._receivers.judge(notifier, route)
        if health < Health.DOUBTFUL:
            return sent._replace(receiver_evidence=evidence, is_receiver_proven=health is Health.PROVEN)
        verdict, state = (
            (NOBODY, "has refused every notification") if health is Health.REFUSING else (UNKNOWN, "may be broken")
        )
        reason = f"an alert fires, but the receiver {describe_receiver(route)} {state}. {evidence}"
        return Outcome(verdict, reason, _RECEIVER_FIX, sent.alert, sent.receiver, receiver_evidence=evidence)

    def _iter_present(self, notifier: Notifier) -> Iterator[tuple[float, Labels]]:
        """Yield the alerts that an Alertmanager has, and those that are pending now."""
        yield from ((_ARRIVED, labels) for labels in notifier.alerts)
        for monitor in (one for one in self._stack.monitors if notifier in one.notifiers):
            for rule, alert in monitor.rulebook.list_active():
                if alert.get("state") == "pending" and (labels := relabel(monitor.config, alert["labels"])):
                    yield parse_exact_time(alert.get("activeAt")) + rule.duration - self._now, labels

    def _find_doubt(self, firing: Firing, notifier: Notifier, hold: float) -> str:
        if problem := self.get_link_problem(firing.monitor, notifier):
            return problem
        if firing.lasts < hold:
            return "it may resolve before Alertmanager sends it"
        if not firing.is_scraped:
            return "its series come from another server, with an unknown delay"
        return ""

    def _check_link(self, monitor: Monitor, notifier: Notifier) -> str:
        """Return why an alert may not reach the Alertmanager. An alert that has arrived settles it."""
        problem = monitor.link_problems[notifier]
        for rule, alert in monitor.rulebook.list_active():
            labels = relabel(monitor.config, alert["labels"])
            if not labels or alert.get("state") != "firing":
                continue
            if self._get_present(notifier).has_now(labels):
                return ""
            fired_at = parse_exact_time(alert.get("activeAt")) + rule.duration
            if max(fired_at, notifier.started_at) + _RESEND_SECONDS + 2 * rule.interval < self._now:
                problem = problem or f"{notifier.url} has none of the alerts that {monitor.url} fires now"
        return problem


def _separate_pagers(routes: Iterable[Route]) -> Iterator[Route]:
    """Yield a route's pagers apart from its other integrations, so that a working chat hides no broken pager."""
    for route in routes:
        for pages in (True, False):
            if kinds := [kind for kind in route.integrations if can_page(route.receiver, [kind]) == pages]:
                yield route._replace(integrations=kinds)


def _can_share_group(route: Route, firing: Firing) -> bool:
    """Return whether another failure, shortly before this one, can open the alert's group."""
    grouping = {name for name, _value in route.group[1]}
    return "alertname" not in grouping or any(map(grouping.isdisjoint, firing.variations))


def _index_firings(firings: Sequence[Firing], notifier: Notifier) -> _Alerts:
    sent = [firing for firing in firings if notifier in firing.monitor.notifiers]
    alerts = [(firing.earliest, relabel(firing.monitor.config, firing.labels)) for firing in sent]
    return _Alerts(notifier, [(seconds, labels) for seconds, labels in alerts if labels])


def find_silence(notifier: Notifier, labels: Labels, moment: float) -> Optional[Outcome]:
    """Return the silence that suppresses an alert at a Unix time."""
    name = labels.get("alertname", "")
    for silence in notifier.silences:
        start, end = parse_exact_time(silence.get("startsAt")), parse_exact_time(silence.get("endsAt"))
        has_begun = start <= moment or silence["status"]["state"] == "active"
        if has_begun and moment < end and matches(iter_silence_matchers(silence), labels):
            fix = f"Expire the silence {silence.get('id')} on {notifier.url}."
            return Outcome(NOBODY, f"{name} fires, but is silenced until {format_time(end)}", fix)
    return None


def _describe_arrival(name: str, route: Route, delays: dict[str, float], deadline: float) -> Outcome:
    seconds = math.ceil(sum(delays.values()) + _SENDING_SECONDS)
    reason = f"within {format_bound(seconds)}: {name}, to {describe_receiver(route)}"
    if route.muted_during:
        reason += f", but not during {', '.join(route.muted_during)}"
    if route.active_during:
        reason += f", but only during {', '.join(route.active_during)}"
    if not can_page(route.receiver, route.integrations):
        return Outcome(NOTIFIED, reason, _PAGER_FIX, name, route.receiver, seconds)
    if seconds <= deadline:
        return Outcome(PAGED, reason, "", name, route.receiver, seconds)
    longest = sorted(filter(delays.get, delays), key=delays.__getitem__, reverse=True)
    parts = "; ".join(f"{part}: {format_bound(delays[part])}" for part in longest)
    fix = f"Shorten these delays to {format_bound(deadline)} in total: {parts}."
    return Outcome(LATE, reason, fix, name, route.receiver, seconds)
