# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Predict which alerts a failure fires on one Prometheus, and when.

Playing all rules on all series for a day would take hours. So a screening first plays the affected rules without
their `for`, in few steps and on few targets. Each alert that it finds then runs alone, with the history and the targets
that it needs, once with the failure and once without. Only the difference counts.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import NamedTuple

from ....base.errors import AlertingError
from ...prometheus.api import Target
from ...prometheus.matchers import Labels, matches, require
from ..stack import Monitor
from .past import read_past
from .promtool import Course, Fired, Promtool, Timing
from .query_offset import find_query_offset
from .rulebook import LoadedRule
from .series import Copier, Effect, Series, identify

_SCREENING_STEPS, _CONFIRMING_STEPS = 12, 60
_HORIZONS = (360, 1800, 7200, 43200, 259200)
_STEPS = (1, 2, 5, 10, 15, 30, 60, 120, 150, 300, 600, 1800, 3600, 7200, 21600, 43200, 86400)
"""These seconds divide the usual offsets. Otherwise, an offset would point between two distant samples."""
_MAX_SAMPLES = 1500
_SETTLE_SECONDS = 300
_WATCH_SECONDS = 60
"""Time after the first firing that shows whether an alert resolves before Alertmanager sends it."""


class Firing(NamedTuple):
    """A predicted alert. Times are in seconds.

    Attributes:
        delays: the parts of the longest time from the failure to the firing, by their name for the operator.
        earliest: the shortest time to the firing.
        lasts: the time until it resolves although the failure continues.
        is_scraped: whether this server scrapes the series itself, so that their delay is known.
        variations: the sets of labels in which the rule's alerts for other series differ from this one.
        has_unknown_offset: whether the delays may lack a query_offset.
    """

    monitor: Monitor
    labels: Labels
    delays: dict[str, float]
    earliest: float
    lasts: float
    is_scraped: bool
    variations: set[frozenset[str]]
    has_unknown_offset: bool


def list_horizons(limit: float) -> list[float]:
    """Return the ever longer times in seconds for which to look for an alert."""
    return [horizon for horizon in _HORIZONS if 1.5 * horizon < limit] + [limit]


class Simulation:
    """One failure on one server. Raises AlertingError.

    Attributes:
        firings: the alerts that were found so far.
        doubts: the reason for each alert that could not be played.
        standing: the alerts that are active for a failing target and outlast its failure, which may have happened.
    """

    def __init__(self, monitor: Monitor, copier: Copier, promtool: Promtool, effects: Sequence[Effect]) -> None:
        self._monitor = monitor
        self._copier = copier
        self._promtool = promtool
        self._effects = effects
        self._targets: dict[LoadedRule, set[Target]] = {}
        for effect in effects:
            for rule in monitor.rulebook.find_affected(copier.list_changed(effect)):
                self._targets.setdefault(rule, set()).add(effect.target)
        self._open = [rule for rule in monitor.rulebook.rules if rule.is_alert and rule in self._targets]
        self._horizon = 0.0
        self._screened: set[tuple[LoadedRule, object]] = set()
        self.firings: list[Firing] = []
        self.doubts: list[str] = []
        self.standing: set[LoadedRule] = set()

    def advance(self, horizon: float) -> None:
        """Add the alerts whose condition is met within `horizon` seconds."""
        if self._horizon:
            self._open = [alert for alert in self._open if self._may_fire_after(alert, self._horizon)]
        self._horizon = horizon
        candidates: dict[LoadedRule, float] = {}
        instances = {effect.target.instance for effect in self._effects}
        self.standing.difference_update(self._open)
        for fired in self._screen(list(self._open), horizon):
            is_lasting = fired.last >= horizon - _SCREENING_STEPS
            if is_lasting and fired.labels.get("instance") in instances and _is_active(fired):
                self.standing.add(fired.rule)
            key = (fired.rule, identify(fired.labels))
            if fired.rule in self._open and key not in self._screened and not _is_active(fired):
                self._screened.add(key)
                candidates[fired.rule] = max(fired.first, candidates.get(fired.rule, 0))
        for alert, seconds in candidates.items():
            try:
                self.firings += self._confirm(alert, seconds)
            except AlertingError as error:
                self._give_up(alert, error)

    def _may_fire_after(self, alert: LoadedRule, horizon: float) -> bool:
        """Return whether the result of a rule can still change. Most rules need only the first horizon."""
        chain = self._monitor.rulebook.add_sources([alert], self._targets)
        courses = self._copy(chain, all_targets=False)
        changed = [one for one in courses if one.before != one.after]
        if not changed and not any(math.isfinite(one.lasts) for one in courses):
            return False
        lacked_history = horizon == _HORIZONS[0] and any(rule.inputs.history for rule in chain)
        drifts = any(one.before and one.after and one.before.slope != one.after.slope for one in changed)
        reads_levels = any(rule.inputs.selectors != rule.inputs.counters for rule in chain)
        reads_calendar = any(rule.inputs.reads_calendar for rule in chain)
        return lacked_history or reads_calendar or (drifts and reads_levels) or horizon < _sum_memory(chain, courses)

    def _give_up(self, alert: LoadedRule, error: AlertingError) -> None:
        self._open.remove(alert)
        self.doubts.append(f"Cannot predict {alert.name}: {error}")

    def _screen(self, alerts: Sequence[LoadedRule], horizon: float) -> list[Fired]:
        if not alerts:
            return []
        chain = self._monitor.rulebook.add_sources(alerts, self._targets)
        step = max(1, int(horizon / _SCREENING_STEPS))
        history = min(horizon, max(rule.inputs.history for rule in chain))
        if horizon == _HORIZONS[0]:
            # Most failures end at this horizon, and the next one has the full history.
            history = min(history, step)
        # A range that holds too few of these samples has had its turn at a shorter horizon.
        spacing = self._get_scrape_interval(alerts) if horizon <= _HORIZONS[1] else step
        timing = _align(step, spacing, history, step * _SCREENING_STEPS)
        try:
            return self._promtool.play(dict.fromkeys(chain, 0), self._copy(chain, all_targets=False), timing)
        except AlertingError as error:
            if len(alerts) == 1:
                self._give_up(alerts[0], error)
                return []
        # One rule that fails ends the whole run.
        middle = len(alerts) // 2
        return self._screen(alerts[:middle], horizon) + self._screen(alerts[middle:], horizon)

    def _confirm(self, alert: LoadedRule, screened_at: float) -> list[Firing]:
        chain = self._monitor.rulebook.add_sources([alert], self._targets)
        failing = self._copy(chain, all_targets=any(rule.inputs.counts_targets or rule.limit for rule in chain))
        history = sum(rule.inputs.history for rule in chain)
        if past := read_past(self._copier, chain, failing):
            failing, history = past.apply(failing), past.known
        healthy = [Course(one.labels, one.before, one.before, age=one.age) for one in failing if one.before]
        # A condition that outlasts the memory of its rules stays true.
        held = min(alert.duration, _sum_memory(chain, failing) + _SETTLE_SECONDS)
        # With its whole history, an average can cross the threshold later than in the screening.
        for patience in sorted({0, history}):
            timing = self._choose_timing(chain, history, screened_at + patience + held + _WATCH_SECONDS)
            durations = {rule: _round_up(held if rule is alert else rule.duration, timing.step) for rule in chain}
            fired = [one for one in self._promtool.play(durations, failing, timing) if one.rule is alert]
            if not fired:
                continue
            if 0 < alert.limit < len(fired):
                raise AlertingError(
                    f"it would fail with {len(fired)} alerts, because its group has limit: {alert.limit}."
                )
            if alert.may_never_fire:
                raise AlertingError(
                    "a label contains $value, so the alert stays pending while that value changes. "
                    "Move $value to an annotation."
                )
            anyway = [one.labels for one in self._promtool.play(durations, healthy, timing)]
            if caused := [one for one in fired if one.labels not in anyway]:
                return [self._describe(one, chain, failing, durations[alert], timing) for one in caused]
        if past:
            raise AlertingError(
                "it compares with the past, and the job's present targets or the rules are too new. Assess again "
                "later, or give the rule a fixed number, such as monitoring_rules_expected_targets."
            )
        return []

    def _choose_timing(self, chain: Sequence[LoadedRule], history: float, after: float) -> Timing:
        scrape = self._get_scrape_interval(chain[-1:])
        finest = max((history + after) / _CONFIRMING_STEPS, min(scrape, 10))
        step = next((one for one in _STEPS if one >= finest), _round_up(finest, _STEPS[-1]))
        window = min(rule.inputs.shortest_window for rule in chain)
        spacing = scrape if window < 10 * step else max(step, scrape)
        if (history + after) / spacing > _MAX_SAMPLES:
            spacing = next((one for one in reversed(_STEPS) if scrape <= one <= window / 4), scrape)
        if (history + after) / spacing > 6 * _MAX_SAMPLES:
            raise AlertingError("it needs more samples than promtool can hold.")
        return _align(step, spacing, history, after + 2 * step)

    def _get_scrape_interval(self, alerts: Sequence[LoadedRule]) -> int:
        return math.ceil(min(max(target.interval for target in self._targets[alert]) for alert in alerts))

    def _describe(
        self, fired: Fired, chain: Sequence[LoadedRule], courses: Sequence[Course], held: float, timing: Timing
    ) -> Firing:
        alert, targets = fired.rule, self._targets[fired.rule]
        condition = max(0, fired.first - held)
        earliest = max(0, condition - timing.step) + alert.duration
        has_range = any(math.isfinite(rule.inputs.shortest_window) for rule in chain)
        if condition and has_range:
            # One sample of the copy stands for several real ones, of which an average needs the last.
            condition += timing.spacing - self._get_scrape_interval([alert])
        offset = find_query_offset(self._monitor, chain)
        delays = {
            "scrape_interval and scrape_timeout": max(target.interval + target.timeout for target in targets),
            "the rule's condition": condition,
            "query_offset": offset or 0,
            "evaluation_interval": self._monitor.rulebook.sum_intervals(chain),
            "the rule's 'for' duration": math.ceil(alert.duration / alert.interval) * alert.interval,
        }
        has_resolved = fired.last < timing.after
        lasts = fired.last - fired.first + held - alert.duration if has_resolved else math.inf
        is_scraped = all(target.url for target in targets)
        variations = _list_variations(fired, chain, courses)
        return Firing(self._monitor, fired.labels, delays, earliest, lasts, is_scraped, variations, offset is None)

    def _copy(self, chain: Sequence[LoadedRule], *, all_targets: bool) -> list[Course]:
        counters = {selector for rule in chain for selector in rule.inputs.counters}
        selectors = {selector for rule in chain for selector in rule.inputs.selectors}
        copied = {}
        # If two selectors have the same series, its rate wins.
        for selector in sorted(selectors - counters) + sorted(counters):
            for series in self._copier.copy(selector, is_counter=selector in counters, all_targets=all_targets):
                copied[identify(series.labels)] = series
        outputs = {require(rule.output) for rule in chain}
        inputs = [one for one in copied.values() if not any(matches(output, one.labels) for output in outputs)]
        interval = max(rule.interval for rule in chain)
        courses = {identify(series.labels): Course(series.labels, series.line, series.line) for series in inputs}
        for series in inputs:
            effect = next((one for one in self._effects if matches(one.selector, series.labels)), None)
            if effect:
                _apply(effect, series, courses, interval)
        return list(courses.values())


def _apply(effect: Effect, series: Series, courses: dict[frozenset[tuple[str, str]], Course], interval: float) -> None:
    """Change the course of a series that rules read every `interval` seconds."""
    healthy = effect.healthy or series.line
    lasts = effect.lasts
    if math.isfinite(lasts):
        # The failure may happen right after a scrape, and that right after an evaluation.
        lasts -= lasts % effect.target.interval
        lasts -= lasts % interval
    courses[identify(series.labels)] = Course(series.labels, healthy, None)
    labels = effect.relabel(series.labels)
    earlier = courses.get(identify(labels), Course(labels, None, None))
    courses[identify(labels)] = earlier._replace(after=effect.after(healthy), lasts=lasts)


def _list_variations(fired: Fired, chain: Sequence[LoadedRule], courses: Sequence[Course]) -> set[frozenset[str]]:
    """Compare an alert with each series that its rules select in the same way as a failing one."""
    changed = [one.labels for one in courses if one.before != one.after]
    selectors = {selector for rule in chain for selector in rule.inputs.selectors}
    failing = [selector for selector in selectors if any(matches(selector, labels) for labels in changed)]
    inherited = fired.labels.keys() - fired.rule.labels.keys()
    variations = set()
    for labels in (one.labels for one in courses):
        if any(matches(selector, labels) for selector in failing):
            variations.add(frozenset(name for name in inherited & labels.keys() if labels[name] != fired.labels[name]))
    return variations - {frozenset()}


def _sum_memory(chain: Sequence[LoadedRule], courses: Sequence[Course]) -> float:
    """Return the seconds after which the rules read nothing from before the last change."""
    last_change = max((course.lasts for course in courses if math.isfinite(course.lasts)), default=0)
    return last_change + sum(rule.inputs.memory for rule in chain)


def _is_active(fired: Fired) -> bool:
    """Return whether the real server has this alert without the failure, and the copy has it from the start."""
    return fired.first == 0 and any(alert.get("labels") == fired.labels for alert in fired.rule.active)


def _align(step: int, spacing: int, history: float, after: float) -> Timing:
    """Return a timing in which an evaluation directly follows the first sample of the failure."""
    before = _round_up(history + 2 * max(step, spacing), math.lcm(step, spacing))
    return Timing(step, spacing, before, _round_up(after, step))


def _round_up(seconds: float, unit: int) -> int:
    return math.ceil(seconds / unit) * unit
