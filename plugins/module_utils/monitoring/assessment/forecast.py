# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe the monitoring for a drill: its Alertmanagers, the route of its pages, and the alerts of each fault."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from ...base.errors import AlertingError
from .cut_off import explain_cut_off, explain_silence
from .delivery import Delivery
from .nodes import Estate, View, get_address
from .outcomes import NOBODY
from .paging import PagingLabels
from .prediction.effects import stop
from .prediction.failures import Failures
from .prediction.forms import Failure
from .relabeling import relabel
from .stack import Monitor, Stack, read_clock
from .verdicts import Judge

_TEST_ALERT = "DR_DRILL_TEST"
_LOG_OUTPUT = "primary"
_FAULT_SECONDS = 600
"""An alert that fires within this time after the start of a fault is expected."""
_WATCH_HORIZON = 1800
"""Seconds for which to look for the page of a watch."""
_DEFAULT_PORTS = {"http": 80, "https": 443}

ExpectedAlert = dict[str, str]
"""A regular expression for each label, as drill/faults/stop_condition.py reads it."""


@dataclass
class Forecast:
    """The facts for a drill.

    Attributes:
        alertmanagers: each server to which a Prometheus sends, also one that cannot be read.
        username: the login with which all of them were read, or "".
        monitors: the ``url`` of each Prometheus, and the ``problem`` if its alerts reach no Alertmanager.
        paging_labels: the labels with which the test alert takes the route of the team's pages.
        rule_labels: the distinct static labels of the alerting rules.
        watches: the faults in which a Prometheus cannot scrape another one and pages, the best first.
        blocked_log_alerts: the alerts if Fluent Bit cannot reach the backend of its primary output.
        gap: the reason why no alerts were predicted, or "".
    """

    alertmanagers: list[str]
    username: str
    monitors: list[dict[str, str]]
    paging_labels: Mapping[str, str] = field(default_factory=dict)
    rule_labels: list[Mapping[str, str]] = field(default_factory=list)
    watches: list[dict[str, Any]] = field(default_factory=list)
    blocked_log_alerts: list[ExpectedAlert] = field(default_factory=list)
    gap: str = ""


class _Watch(NamedTuple):
    """The failure in which the `watcher` cannot reach the `address` of another Prometheus."""

    watcher: Monitor
    address: str
    failure: Failure


def forecast(stack: Stack, username: str, promtool: str, *, predicts: bool) -> dict[str, Any]:
    """Return the fields of `Forecast`. Each server needs its `config`. Raises AlertingError.

    Args:
        username: the login of the operator's addresses.
        promtool: the path of that program, or "" if it is missing.
        predicts: whether to fill `watches` and `blocked_log_alerts`.
    """
    now = read_clock(stack.monitors[0].api)
    delivery = Delivery(stack, now)
    alertmanagers = _list_alertmanagers(stack)
    given = {notifier.url for notifier in stack.given_notifiers}
    # A discovered address must never get the login.
    has_login = bool(alertmanagers) and given.issuperset(alertmanagers)
    monitors = [
        {"url": one.url, "problem": explain_cut_off(stack, delivery, one, now) or explain_silence(one, now)}
        for one in stack.monitors
    ]
    result = Forecast(alertmanagers, username if has_login else "", monitors)
    paging = PagingLabels(stack.monitors, _TEST_ALERT)
    try:
        result.paging_labels = paging.choose()
        result.rule_labels = paging.list_label_sets()
        if predicts:
            _predict_faults(result, stack, delivery, promtool, now)
    except AlertingError as error:
        result.gap = str(error)
    return asdict(result)


def _list_alertmanagers(stack: Stack) -> list[str]:
    urls: set[str] = set()
    for monitor in stack.monitors:
        urls.update(notifier.url for notifier in monitor.notifiers)
        urls.update(monitor.unread_urls)
    return sorted(urls)


def _predict_faults(result: Forecast, stack: Stack, delivery: Delivery, promtool: str, now: float) -> None:
    """Add the watches and the log alerts to the result. Raises AlertingError."""
    if not promtool:
        raise AlertingError(
            "Cannot predict the alerts of a fault: the host that reads the monitoring has no promtool. "
            "Install it from Prometheus, or set monitoring_rules_promtool to its path."
        )
    watches = list(_iter_watches(stack))
    blocked_outputs = list(Failures(Estate(stack), now).block_log_output(_LOG_OUTPUT))
    failures = [watch.failure for watch in watches] + blocked_outputs
    predictor = _Predictor(Judge(stack, delivery, failures, promtool, now))
    result.watches = predictor.describe_watches(watches)
    # Any shipper may be among the drill's hosts, so the instance does not narrow these alerts.
    result.blocked_log_alerts = predictor.list_expected(blocked_outputs, "name", [_LOG_OUTPUT])
    has_prediction = result.watches or result.blocked_log_alerts
    if predictor.doubts and not has_prediction:
        raise AlertingError(predictor.doubts[0])


def _iter_watches(stack: Stack) -> Iterator[_Watch]:
    """Yield each address at which one Prometheus scrapes another."""
    watched: dict[tuple[Monitor, str], View] = {}
    for (watcher, target), server in stack.identities.items():
        if isinstance(server, Monitor) and server is not watcher:
            watched[watcher, _format_address(target.url)] = View(watcher, target)
    for (watcher, address), peer in watched.items():
        views = [View(watcher, target) for target in watcher.targets.values()]
        blocked = [view for view in views if get_address(view) == get_address(peer)]
        instances = [view.target.instance for view in blocked]
        failure = Failure(address, stop(blocked), targets=instances, horizon=_WATCH_HORIZON)
        yield _Watch(watcher, address, failure)


def _format_address(url: str) -> str:
    parts = urlsplit(url)
    return parts.netloc if parts.port else f"{parts.netloc}:{_DEFAULT_PORTS[parts.scheme]}"


class _Predictor:
    """Plays the faults. `doubts` has the reason for each alert that could not be played. Raises AlertingError."""

    def __init__(self, judge: Judge) -> None:
        self._judge = judge
        self.doubts: list[str] = []

    def describe_watches(self, watches: Sequence[_Watch]) -> list[dict[str, Any]]:
        """Return the watches whose alert reaches a receiver, the best first."""
        decided = [(self._judge.decide(watch.failure), watch) for watch in watches]
        described = []
        for outcome, watch in sorted(decided, key=lambda pair: pair[0].rank):
            if outcome.verdict == NOBODY:
                continue
            if not outcome.alert:
                self.doubts.append(f"Cannot predict the page of {watch.watcher.url}: {outcome.reason.rstrip('.')}.")
                continue
            seconds = max(_FAULT_SECONDS, outcome.seconds or 0)
            expected = self.list_expected([watch.failure], "instance", watch.failure.targets, seconds)
            described.append(
                {
                    "watcher": watch.watcher.url,
                    "address": watch.address,
                    "alert": outcome.alert,
                    "seconds": outcome.seconds,
                    "expected_alerts": expected,
                }
            )
        return described

    def list_expected(
        self, failures: Sequence[Failure], label: str, values: Collection[str], seconds: float = _FAULT_SECONDS
    ) -> list[ExpectedAlert]:
        """Return the alerts that may fire within `seconds`. An alert keeps the `label` if it has one of the values."""
        expected: list[ExpectedAlert] = []
        for labels in self._iter_alerts(failures, seconds):
            entry = {"alertname": re.escape(labels["alertname"])}
            if labels.get(label) in values:
                entry[label] = re.escape(labels[label])
            if entry not in expected:
                expected.append(entry)
        return sorted(expected, key=lambda entry: sorted(entry.items()))

    def _iter_alerts(self, failures: Sequence[Failure], seconds: float) -> Iterator[Mapping[str, str]]:
        """Yield the labels with which Alertmanager gets each alert."""
        simulations = [one for failure in failures for one in self._judge.simulate(failure, seconds)]
        for simulation in simulations:
            self.doubts += simulation.doubts
            for firing in simulation.firings:
                labels = relabel(firing.monitor.config, firing.labels) or {}
                if firing.earliest <= seconds and "alertname" in labels:
                    yield labels
