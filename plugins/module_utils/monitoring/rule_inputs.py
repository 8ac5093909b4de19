# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the alerts whose expressions lack their series. Reads only the PromQL that the collection's rules use."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

_TOKEN = re.compile(
    r'"[^"]*"|#.*|\[[^]]*\]|\b(?:by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)'
    r"|(?P<syntax>\b(?:or|unless)\b|\w*\(|\))"
    r'|\b(?P<metric>up\b|ALERTS|[a-z]\w*[_:][\w:]+)(?P<matchers>\{(?:"[^"]*"|[^"}])*\})?'
)
_JOB = re.compile(r'\bjob=~?"([^"]*)"')
_NOT_METRICS = ("count_values", "group_left", "group_right")

Rules = Sequence[Mapping[str, Any]]
HasSeries = Callable[[str, str], bool]
"""Takes the name of a metric, and a pattern for its job, which is empty if any job counts."""


def list_metrics(rules: Rules) -> set[str]:
    """Return the names of the metrics that the rules read."""
    return {token["metric"] for rule in rules for token in _TOKEN.finditer(rule["expr"]) if token["metric"]}


def find_alerts_without_series(rules: Rules, has_series: HasSeries) -> list[str]:
    """Return the alerts that can report nothing but the absence of their series."""
    recorded: dict[str, bool] = {}

    def is_available(metric: str, job: str) -> bool:
        return recorded[metric] if metric in recorded else has_series(metric, job)

    working = set()
    for rule in rules:
        has_input = _has_input(rule["expr"], is_available)
        if "record" in rule:
            recorded[rule["record"]] = has_input
        elif has_input:
            working.add(rule["alert"])
    return sorted({rule["alert"] for rule in rules if "alert" in rule} - working)


def _has_input(expression: str, has_series: HasSeries) -> bool:
    """Return whether all operands have series in one alternative of an `or`. The operand of `unless` needs none."""
    tokens = _TOKEN.finditer(expression)

    def read_group() -> bool:
        alternatives, is_exception = [True], False
        for token in tokens:
            syntax, is_present = token["syntax"], True
            if syntax == ")":
                break
            if syntax == "or":
                alternatives.append(True)
                is_exception = False
            elif syntax == "unless":
                is_exception = True
            elif syntax:
                is_present = read_group()
            elif token["metric"] and token["metric"] not in _NOT_METRICS:
                job = _JOB.search(token["matchers"] or "")
                is_present = has_series(token["metric"], job[1] if job else "")
            alternatives[-1] &= is_present or is_exception
        return any(alternatives)

    return read_group()
