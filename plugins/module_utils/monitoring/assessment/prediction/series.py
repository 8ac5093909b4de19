# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Copy the present series from Prometheus with bounded queries, and describe how a failure changes them."""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Collection, Iterable
from typing import NamedTuple, Optional

from ....base.errors import AlertingError
from ...prometheus.api import Sample, Target
from ...prometheus.matchers import Labels, Matcher, format_selector
from ..stack import Monitor
from .expressions import Selector

MAX_SERIES = 5000
"""Maximum number of series in a query. promtool cannot hold more than 10,000 samples."""

_SMALL_JOB, _PEERS = 8, 2
_COUNTER = re.compile("_(total|count|sum|bucket)$")
_FIXED_TIME = re.compile("start|boot|creat|not_before|not_after|expir|renewal|baseline|reload|discard")
_YEAR = 365 * 86400


class Line(NamedTuple):
    """The value of a series at the moment of the failure, and its growth per second."""

    value: float
    slope: float = 0


class Effect(NamedTuple):
    """A change to the series of one target.

    Attributes:
        after: returns the line after the failure from the healthy line, or None if the series ends.
        healthy: replaces the present line.
        lasts: the seconds after which the changed series ends.
        relabel: returns the labels after the failure.
    """

    monitor: Monitor
    target: Target
    selector: Selector
    after: Callable[[Line], Optional[Line]]
    healthy: Optional[Line] = None
    lasts: float = math.inf
    relabel: Callable[[Labels], Labels] = dict


class Series(NamedTuple):
    """A series of a healthy system."""

    labels: Labels
    line: Line


def query_bounded(monitor: Monitor, expression: str, moment: Optional[float] = None) -> list[Sample]:
    """Return the whole result. Raises AlertingError, also if it has more than MAX_SERIES series."""
    samples = monitor.api.query(f"topk({MAX_SERIES + 1}, {expression})", moment)
    if len(samples) > MAX_SERIES:
        raise AlertingError(f"{expression:.150} has more than {MAX_SERIES} series.")
    return samples


class Copier:
    """Reads each selector of one server once. Of a large job, it keeps only the `failing` targets and a few peers."""

    def __init__(self, monitor: Monitor, failing: Collection[Target], now: float) -> None:
        self._monitor = monitor
        self._now = now
        self._results: dict[str, list[Sample]] = {}
        jobs: dict[str, list[Target]] = {}
        for target in monitor.targets.values():
            jobs.setdefault(target.job, []).append(target)
        large = {job: targets for job, targets in jobs.items() if len(targets) > _SMALL_JOB}
        kept = {one.instance for targets in large.values() for one in _choose_peers(targets, failing)}
        self._parts: list[Selector] = [()]
        if large:
            self._parts = [(Matcher("job", "!~", _join(large)),), (Matcher("instance", "=~", _join(kept | {""})),)]

    def list_changed(self, effect: Effect) -> list[Labels]:
        """Return the name and the job of the series that an effect changes. Raises AlertingError."""
        expression = f"count by (__name__, job) ({format_selector(effect.selector)})"
        return [sample.labels for sample in self._query(expression)]

    def copy(self, selector: Selector, *, is_counter: bool, all_targets: bool) -> list[Series]:
        """Return the series of a selector. Raises AlertingError."""
        parts = [format_selector(selector + part) for part in ([()] if all_targets else self._parts)]
        samples = self._query(" or ".join(parts))
        names = {sample.labels["__name__"] for sample in samples}
        rates = {}
        for name in names if is_counter else filter(_COUNTER.search, names):
            # rate() drops the name, and fails if that makes two series equal.
            named = format_selector([Matcher("__name__", "=", name)])[:-1]
            for sample in self._query(" or ".join(f"rate({named},{part[1:]}[5m])" for part in parts)):
                rates[identify({**sample.labels, "__name__": name})] = sample.value
        return [Series(one.labels, self._continue(one, rates.get(identify(one.labels), 0))) for one in samples]

    def read_number(self, expression: str) -> float:
        """Return the only value of a query, or 0. Raises AlertingError."""
        return next((sample.value for sample in self._query(expression) if math.isfinite(sample.value)), 0)

    def _continue(self, sample: Sample, rate: float) -> Line:
        """Return the healthy course. The time of a job's last run keeps its age, but a start or an expiry is fixed."""
        name = sample.labels["__name__"]
        is_past_time = re.search("time|last", name) and self._now - _YEAR < sample.value < self._now + 3600
        follows_clock = is_past_time and not _FIXED_TIME.search(name)
        return Line(sample.value, 1 if follows_clock else rate)

    def _query(self, expression: str) -> list[Sample]:
        if expression not in self._results:
            self._results[expression] = query_bounded(self._monitor, expression, self._now)
        return self._results[expression]


def identify(labels: Labels) -> frozenset[tuple[str, str]]:
    """Return a key for a series or an alert."""
    return frozenset(labels.items())


def _choose_peers(targets: list[Target], failing: Collection[Target]) -> list[Target]:
    """Return the targets of one job that a rule most likely joins or compares with a failing target."""
    chosen = []
    for victim in failing:
        host = victim.instance.rpartition(":")[0] or victim.instance
        closeness = {
            one: (
                one == victim,
                one.instance.startswith(f"{host}:"),
                len(identify(one.labels) & identify(victim.labels)),
            )
            for one in targets
        }
        chosen += sorted(targets, key=closeness.__getitem__, reverse=True)[: 1 + _PEERS]
    return chosen


def _join(values: Iterable[str]) -> str:
    return "|".join(re.sub(r"([\\.+*?()|\[\]{}^$])", r"\\\1", value) for value in sorted(values))
