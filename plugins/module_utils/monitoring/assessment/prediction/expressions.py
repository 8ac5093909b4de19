# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the series that a PromQL expression reads, and how far it looks back. Only promtool evaluates it.

The expressions come from /api/v1/rules, so they have no comments and only one kind of quotes.
"""

from __future__ import annotations

import math
import re
from dataclasses import dataclass, field

from ...prometheus.api import parse_duration
from ...prometheus.matchers import BRACES, STRING, Matcher, parse_matchers

Selector = tuple[Matcher, ...]

_TOKEN = re.compile(
    rf"""{STRING}
    | (?P<counts>(?:sum|count|count_values|avg|quantile|stddev|stdvar|topk|bottomk)\b(?!:))
      \ ?(?P<grouping>(?:by|without)\ ?\([^()]*\))?
    | (?:by|without|on|ignoring|group_left|group_right)\ ?\([^()]*\)
    | offset\ -?(?P<offset>\w+)
    | (?:and|or|unless|bool|atan2|min|max|group|limitk|limit_ratio|Inf|NaN)\b(?!:)
    | \d[\w.]*
    | \[(?P<window>\w+)(?P<subquery>:\w*)?\]
    | (?P<call>\w*)\(
    | (?P<end>\))
    | (?P<selector>[A-Za-z_:][\w:]*(?:{BRACES})?|{BRACES})""",
    re.VERBOSE,
)
_CALENDAR = ("minute", "hour", "day_of_week", "day_of_month", "day_of_year", "days_in_month", "month", "year")
_NEEDS_ONE_SAMPLE = re.compile("(last|min|max|absent|present)_over_time")
"""For these functions, one healthy sample before the failure has the same effect as a whole window of them."""


@dataclass
class Inputs:
    """The inputs of an expression. Times are in seconds.

    Attributes:
        counters: the selectors whose rate the expression reads.
        history: the healthy time that must precede a failure.
        memory: the time after which the expression has forgotten the healthy state.
        shortest_window: the shortest range that needs several samples. It is 0 if their exact number matters.
        counts_targets: whether the number of other targets can change the result.
    """

    selectors: set[Selector] = field(default_factory=set)
    counters: set[Selector] = field(default_factory=set)
    history: float = 0
    memory: float = 0
    shortest_window: float = math.inf
    counts_targets: bool = False
    reads_calendar: bool = False


def find_inputs(expression: str) -> Inputs:
    """Return the inputs. Raises AlertingError."""
    inputs = Inputs()
    calls = [""]
    history = memory = 0.0
    for token in _TOKEN.finditer(expression):
        function = calls[-1]
        if token["call"] is not None:
            calls.append(token["call"])
            inputs.reads_calendar |= token["call"] in _CALENDAR
        elif token["end"] and len(calls) > 1:
            calls.pop()
        elif token["counts"]:
            inputs.counts_targets |= not _keeps_targets_apart(token["grouping"] or "")
        elif token["selector"]:
            selector = parse_matchers(token["selector"])
            inputs.selectors.add(selector)
            if function in ("rate", "irate", "increase"):
                inputs.counters.add(selector)
            history = memory = 0
        elif span := token["offset"] or token["window"]:
            seconds = parse_duration(span)
            needs_samples = token["window"] and not _NEEDS_ONE_SAMPLE.fullmatch(function)
            memory += seconds
            if needs_samples or token["offset"]:
                history += seconds
            if needs_samples:
                counts_samples = function in ("count_over_time", "sum_over_time")
                inputs.shortest_window = min(inputs.shortest_window, 0 if counts_samples else seconds)
        inputs.history = max(inputs.history, history)
        inputs.memory = max(inputs.memory, memory)
    return inputs


def _keeps_targets_apart(grouping: str) -> bool:
    names_target = bool(re.search(r"\b(instance|pod)\b", grouping))
    return names_target != grouping.startswith("without")


def move_clock(expression: str, seconds: float) -> str:
    """Return the expression for a clock that is behind by `seconds`, because the clock of promtool starts in 1970."""
    calls: list[str] = []

    def rewrite(token: re.Match[str]) -> str:
        if token["call"] is not None:
            calls.append(token["call"])
            if token["call"] in ("time", "timestamp"):
                return f"({token[0]}"
            if token["call"] in _CALENDAR and expression.startswith(")", token.end()):
                return f"{token[0]}vector(time() + {seconds})"
        elif token["end"] and calls and calls.pop() in ("time", "timestamp"):
            return f") + {seconds})"
        return token[0]

    return _TOKEN.sub(rewrite, expression)
