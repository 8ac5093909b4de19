# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Follow predicted alerts through the relabeling, the silences, the inhibitions and the routes to a receiver."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from functools import cache
from typing import Optional

from ...base.errors import AlertingError
from ...base.times import format_time, parse_exact_time
from ..alertmanager.own import HEARTBEAT_ALERTS
from ..alertmanager.routing import Route, iter_matchers, iter_silence_matchers, list_ordinary_receivers, route_alert
from ..prometheus.matchers import Labels, matches
from .failures import Failure
from .outcomes import LATE, NOBODY, PAGED, UNKNOWN, Outcome, format_bound
from .relabeling import relabel
from .rulebook import LoadedRule
from .simulation import Firing
from .stack import Monitor, Notifier, Server, Stack
from .time_intervals import find_wait

HEARTBEAT_FIX = (
    "send a heartbeat to an outside service (alertmanager_routes_watchdog, or on Kubernetes deploy_monitoring)"
)
_DOUBT_FIX = "Correct that, or prove the way in a drill. A heartbeat shows that Prometheus reaches Alertmanager."
_PEER_TIMEOUT = 15
"""Default seconds that an Alertmanager waits for each peer before it. Its API does not show the setting."""
_SENDING_SECONDS = 3
_RESEND_SECONDS = 60
"""Prometheus repeats an alert after this time. The first attempt after a start finds no Alertmanager yet."""
_FAILING_INTEGRATIONS = (
    "sum by (integration) (rate(alertmanager_notification_requests_failed_total[15m])) "
    "> sum by (integration) (rate(alertmanager_notification_requests_total[15m])) / 2"
)


def is_heartbeat(rule: LoadedRule) -> bool:
    """Return whether an alert is meant to fire all the time."""
    return rule.name in HEARTBEAT_ALERTS or not rule.inputs.selectors


def describe_receiver(route: Route) -> str:
    """Return the name with the kinds of its integrations, because a chat wakes nobody."""
    return f"{route.receiver} ({', '.join(route.integrations)})"


class Delivery:
    """The paths from the Prometheus servers to the receivers, at the Unix time `now`. Raises AlertingError."""

    def __init__(self, stack: Stack, now: float) -> None:
        self._stack = stack
        self._now = now
        samples = [sample for monitor in stack.monitors for sample in monitor.api.query(_FAILING_INTEGRATIONS)]
        self._failing_integrations = {sample.labels.get("integration") for sample in samples}
        self._get_groups = cache(lambda notifier: _list_groups(notifier, notifier.alerts))

    def follow(self, failure: Failure, firings: Sequence[Firing]) -> Iterator[Outcome]:
        """Yield an outcome for each way that one of these alerts takes."""
        for firing in firings:
            try:
                yield from self._send(failure, firing, firings)
            except AlertingError as error:
                yield Outcome(UNKNOWN, f"{firing.labels['alertname']} fires. {error}")

    def list_receivers(self, monitor: Monitor, alert: Labels) -> set[str]:
        """Return the receivers of an alert that fires now."""
        return {describe_receiver(route) for _notifier, _labels, route in self._iter_open_routes(monitor, alert)}

    def list_heartbeat_receivers(self, dead: Optional[Server] = None) -> set[str]:
        """Return the dead man's switches that get a heartbeat, also without one server."""
        receivers = set()
        for monitor in self._stack.monitors:
            for alert in (one for rule, one in monitor.rulebook.list_active() if is_heartbeat(rule)):
                for notifier, labels, route in self._iter_open_routes(monitor, alert["labels"]):
                    is_switch = route.receiver not in list_ordinary_receivers(notifier.config, labels)
                    if is_switch and dead not in (monitor, notifier):
                        receivers.add(describe_receiver(route))
        return receivers

    def _iter_open_routes(self, monitor: Monitor, alert: Labels) -> Iterator[tuple[Notifier, Labels, Route]]:
        labels = relabel(monitor.config, alert)
        for notifier in monitor.notifiers:
            if labels and not _find_obstacle(notifier, labels, notifier.alerts, self._now):
                routes = route_alert(notifier.config, labels)
                yield from ((notifier, labels, route) for route in routes if route.integrations)

    def _send(self, failure: Failure, firing: Firing, firings: Sequence[Firing]) -> Iterator[Outcome]:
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
                others = [one for one in firings if one.labels != firing.labels and notifier in one.monitor.notifiers]
                yield from self._notify(failure, firing, labels, notifier, others)

    def _notify(
        self, failure: Failure, firing: Firing, labels: Labels, notifier: Notifier, others: Sequence[Firing]
    ) -> Iterator[Outcome]:
        name = labels.get("alertname", "")
        for route in route_alert(notifier.config, labels):
            delays = {**failure.delays, **firing.delays}
            earlier = _relabel_all([one for one in others if one.earliest < firing.earliest])
            pending = [one for one in self._iter_pending(notifier, sum(delays.values())) if one != labels]
            joins_group = route.group in self._get_groups(notifier) | _list_groups(notifier, earlier + pending)
            hold = max(route.group_interval, route.group_wait) if joins_group else route.group_wait
            delays["group_interval, because its group has another alert" if joins_group else "group_wait"] = hold
            informed = set(firing.monitor.notifiers) - {failure.dead}
            missing_peers = max(0, notifier.peers + 1 - len(informed))
            delays["Alertmanager's wait for its peers"] = _PEER_TIMEOUT * missing_peers
            sent_at = self._now + sum(delays.values())
            sources = _relabel_all([one for one in others if one.earliest <= sum(firing.delays.values()) + hold])
            muted_for = find_wait(notifier.config, route, sent_at)
            intervals = ", ".join(route.muted_during + route.active_during)
            if not route.integrations:
                reason = f"{name} fires, but goes to the receiver {route.receiver}, which notifies nobody"
                yield Outcome(NOBODY, reason, f"Add a route for its labels: {_format_labels(labels)}.")
            elif labels in notifier.alerts:
                yield Outcome(NOBODY, f"{name} fires already, so the failure adds no notification", f"Resolve {name}.")
            elif obstacle := _find_obstacle(notifier, labels, notifier.alerts + pending + sources, sent_at):
                yield obstacle
            elif muted_for is None:
                reason = f"{name} fires, but the time interval {intervals} mutes its route"
                yield Outcome(NOBODY, reason, "Give the alert a route without a time interval.")
            elif doubt := self._find_doubt(firing, notifier, route, hold):
                yield Outcome(UNKNOWN, f"{name} fires, but {doubt}", _DOUBT_FIX)
            else:
                if muted_for:
                    delays[f"the time interval {intervals}"] = muted_for + route.group_interval
                yield _describe_arrival(name, route, delays, failure.deadline)

    def _iter_pending(self, notifier: Notifier, seconds: float) -> Iterator[Labels]:
        """Yield the alerts that are pending now, and that reach an Alertmanager within these seconds."""
        for monitor in (one for one in self._stack.monitors if notifier in one.notifiers):
            for rule, alert in monitor.rulebook.list_active():
                fires_at = parse_exact_time(alert.get("activeAt")) + rule.duration
                is_due = alert.get("state") == "pending" and fires_at < self._now + seconds
                if is_due and (labels := relabel(monitor.config, alert["labels"])):
                    yield labels

    def _find_doubt(self, firing: Firing, notifier: Notifier, route: Route, hold: float) -> str:
        if problem := self._check_link(firing.monitor, notifier):
            return problem
        if self._failing_integrations.issuperset(route.integrations):
            return f"most notifications by {', '.join(route.integrations)} have failed in the last 15 minutes"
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
            if labels in notifier.alerts:
                return ""
            fired_at = parse_exact_time(alert.get("activeAt")) + rule.duration
            if max(fired_at, notifier.started_at) + _RESEND_SECONDS + 2 * rule.interval < self._now:
                problem = problem or f"{notifier.url} has none of the alerts that {monitor.url} fires now"
        return problem


def _relabel_all(firings: Sequence[Firing]) -> list[Labels]:
    return [labels for firing in firings if (labels := relabel(firing.monitor.config, firing.labels))]


def _list_groups(notifier: Notifier, alerts: Sequence[Labels]) -> set[object]:
    return {route.group for labels in alerts for route in route_alert(notifier.config, labels)}


def _find_obstacle(notifier: Notifier, labels: Labels, sources: Sequence[Labels], moment: float) -> Optional[Outcome]:
    """Return the silence or the inhibition that suppresses an alert at a Unix time."""
    name = labels.get("alertname", "")
    for silence in notifier.silences:
        start, end = parse_exact_time(silence.get("startsAt")), parse_exact_time(silence.get("endsAt"))
        has_begun = start <= moment or silence["status"]["state"] == "active"
        if has_begun and moment < end and matches(iter_silence_matchers(silence), labels):
            fix = f"Expire the silence {silence.get('id')} on {notifier.url}."
            return Outcome(NOBODY, f"{name} fires, but is silenced until {format_time(end)}", fix)
    for number, rule in enumerate(notifier.config.get("inhibit_rules", []), 1):
        source_side, target_side = list(iter_matchers(rule, "source_")), list(iter_matchers(rule, "target_"))
        for source in sources if matches(target_side, labels) else ():
            is_equal = all(source.get(label) == labels.get(label) for label in rule.get("equal", []))
            # Alerts that match both sides do not inhibit each other.
            is_mutual = matches(source_side, labels) and matches(target_side, source)
            if is_equal and not is_mutual and matches(source_side, source):
                fix = f"Narrow inhibit rule {number}. A label that both alerts lack counts as equal."
                return Outcome(NOBODY, f"{name} fires, but {source.get('alertname')} inhibits it", fix)
    return None


def _describe_arrival(name: str, route: Route, delays: dict[str, float], deadline: float) -> Outcome:
    seconds = math.ceil(sum(delays.values()) + _SENDING_SECONDS)
    reason = f"within {format_bound(seconds)}: {name}, to {describe_receiver(route)}"
    if route.muted_during:
        reason += f", but not during {', '.join(route.muted_during)}"
    if route.active_during:
        reason += f", but only during {', '.join(route.active_during)}"
    if seconds <= deadline:
        return Outcome(PAGED, reason, "", name, route.receiver, seconds)
    longest = sorted(filter(delays.get, delays), key=delays.__getitem__, reverse=True)
    parts = "; ".join(f"{part}: {format_bound(delays[part])}" for part in longest)
    fix = f"Shorten these delays to {format_bound(deadline)} in total: {parts}."
    return Outcome(LATE, reason, fix, name, route.receiver, seconds)


def _format_labels(labels: Labels) -> str:
    return ", ".join(f"{name}={value}" for name, value in sorted(labels.items()))
