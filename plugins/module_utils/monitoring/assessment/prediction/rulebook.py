# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Hold the rules of a running Prometheus, and find those that depend on a series."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from ....base.errors import AlertingError
from ...alerts.origin import is_ours
from ...prometheus.matchers import Labels, matches
from .expressions import Inputs, Selector, find_inputs


@dataclass(eq=False)
class LoadedRule:
    """A rule. `group` numbers its group, `active` has its alerts as the API lists them, and times are in seconds."""

    name: str
    is_alert: bool
    expression: str
    inputs: Inputs
    duration: float
    labels: Labels
    group: int
    group_name: str
    file: str
    interval: float
    limit: int
    error: str
    is_evaluated: bool
    active: Sequence[Mapping[str, Any]]

    @property
    def output(self) -> Labels:
        """Return the labels that all series of this rule have."""
        return {"__name__": "ALERTS", "alertname": self.name} if self.is_alert else {"__name__": self.name}

    @property
    def may_never_fire(self) -> bool:
        """Return whether a label may change at each evaluation. That makes a new alert, whose `for` begins again."""
        has_value = any(re.search(r"\{\{.*(?:\$value|\.Value|\bquery\b)", text) for text in self.labels.values())
        has_filter = re.search(r"\b(?:and|or|unless)\b", self.expression)
        is_constant = re.search(r"== ?[\d.]+\Z", self.expression) and not has_filter
        return bool(self.duration) and has_value and not is_constant

    @property
    def is_ours(self) -> bool:
        """Return whether this is an alert of the collection."""
        return is_ours({**self.labels, "alertname": self.name})

    @cached_property
    def reads_everything(self) -> bool:
        """Return whether the rule reads all series, such as to count them. No bounded query copies those."""
        for selector in self.inputs.selectors:
            names = {matcher.name for matcher in selector}
            if _may_select(selector, dict.fromkeys(names, "any_other_value")):
                return True
        return False

    def may_read(self, series: Labels) -> bool:
        """Return whether the rule may read a series of which only these labels are known."""
        return any(_may_select(selector, series) for selector in self.inputs.selectors)


def _may_select(selector: Selector, series: Labels) -> bool:
    try:
        return matches((matcher for matcher in selector if matcher.name in series), series)
    except AlertingError:
        return True


class Rulebook:
    """The rules of one server, from the groups of /api/v1/rules. Raises AlertingError."""

    def __init__(self, groups: Sequence[Mapping[str, Any]]) -> None:
        self.rules = [
            _parse_rule(rule, number, group) for number, group in enumerate(groups) for rule in group.get("rules") or []
        ]
        self._by_metric: dict[str, list[LoadedRule]] = {}
        for rule in self.rules:
            if rule.error or rule.reads_everything:
                continue
            for metric in {_get_metric(selector) for selector in rule.inputs.selectors}:
                self._by_metric.setdefault(metric, []).append(rule)
        self._sources: dict[LoadedRule, list[LoadedRule]] = {rule: [] for rule in self.rules}
        for rule in self.rules:
            for reader in self._list_readers(rule.output):
                self._sources[reader].append(rule)

    def list_active(self) -> list[tuple[LoadedRule, Mapping[str, Any]]]:
        """Return the alerts that fire or are pending, each with its rule."""
        return [(rule, alert) for rule in self.rules for alert in rule.active]

    def _list_readers(self, series: Labels) -> list[LoadedRule]:
        candidates = self._by_metric.get(series["__name__"], []) + self._by_metric.get("", [])
        return [rule for rule in candidates if rule.may_read(series)]

    def find_affected(self, changed: Iterable[Labels]) -> set[LoadedRule]:
        """Return the working rules that may read one of these series, also through other rules."""
        affected: set[LoadedRule] = set()
        waiting = list(changed)
        while waiting:
            readers = set(self._list_readers(waiting.pop())) - affected
            affected |= readers
            waiting += [rule.output for rule in readers]
        return affected

    def add_sources(self, alerts: Iterable[LoadedRule], affected: Collection[LoadedRule]) -> list[LoadedRule]:
        """Return the alerts, each after the recording rules and the affected alerts that it reads."""
        ordered: list[LoadedRule] = []
        seen: set[LoadedRule] = set()

        def visit(rule: LoadedRule) -> None:
            if rule in seen or rule.error or rule.reads_everything:
                return
            seen.add(rule)
            for source in self._sources[rule]:
                if source in affected or not source.is_alert:
                    visit(source)
            ordered.append(rule)

        for alert in alerts:
            visit(alert)
        return ordered

    def sum_intervals(self, chain: Sequence[LoadedRule]) -> float:
        """Return the longest time in which a new sample passes through a result of `add_sources` for one alert."""
        seconds: dict[LoadedRule, float] = {}
        for rule in chain:
            paths = [rule.interval]
            for source in seconds.keys() & self._sources[rule]:
                is_same_turn = source.group == rule.group and self.rules.index(source) < self.rules.index(rule)
                paths.append(seconds[source] if is_same_turn else seconds[source] + rule.interval)
            seconds[rule] = max(paths)
        return seconds[chain[-1]]


def _get_metric(selector: Selector) -> str:
    return next((value for name, operator, value in selector if (name, operator) == ("__name__", "=")), "")


def _parse_rule(rule: Mapping[str, Any], number: int, group: Mapping[str, Any]) -> LoadedRule:
    expression = rule.get("query") or ""
    return LoadedRule(
        name=rule.get("name") or "",
        is_alert=rule.get("type") != "recording",
        expression=expression,
        inputs=find_inputs(expression),
        duration=rule.get("duration") or 0,
        labels=rule.get("labels") or {},
        group=number,
        group_name=group.get("name") or "",
        file=group.get("file") or "",
        interval=group.get("interval") or 60,
        limit=group.get("limit") or 0,
        error=rule.get("lastError") or "",
        is_evaluated=rule.get("health") != "unknown",
        active=rule.get("alerts") or [],
    )
