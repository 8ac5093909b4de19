# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give a simulation the real past of a job that loses a target.

A rule finds a vanished target by comparing with the past. It stays silent if the target, or the rule's own record of
that past, is too new.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import NamedTuple, Optional

from ...prometheus.matchers import Labels, format_selector, require
from .promtool import Course
from .rulebook import LoadedRule
from .series import Copier

_MAX_STEPS = 720


class Past(NamedTuple):
    """The seconds that the rules remember, and those of them in which the job had its present targets."""

    known: float
    complete: float

    def apply(self, courses: Sequence[Course]) -> list[Course]:
        """Return the courses, of which each begins when it really did."""
        return [one._replace(age=self.known if one.after else self.complete) for one in courses]


def read_past(copier: Copier, chain: Sequence[LoadedRule], courses: Sequence[Course]) -> Optional[Past]:
    """Return the past, if a target vanishes and the rules have not always seen it. Raises AlertingError."""
    history = math.ceil(sum(rule.inputs.history for rule in chain))
    lost = next((one.labels for one in courses if one.labels["__name__"] == "up" and not one.after), None)
    if not history or not lost:
        return None
    step = max(5, history // _MAX_STEPS)

    def measure(condition: str) -> float:
        return min(history, step * copier.read_number(f"count_over_time(({condition})[{history}s:{step}s])"))

    counts_targets = any(rule.inputs.counts_targets for rule in chain)
    names = ("__name__", "cluster", "job") if counts_targets else tuple(lost)
    targets = f"count({format_selector(require({name: lost.get(name, '') for name in names}))})"
    records = [_select_record(rule, lost) for rule in chain if _records_targets(rule, lost)]
    known = min(map(measure, records), default=history)
    complete = measure(" and on () ".join([f"{targets} >= {copier.read_number(targets)}", *records]))
    return Past(known, complete) if complete < history - 2 * step else None


def _records_targets(rule: LoadedRule, up: Labels) -> bool:
    return not rule.is_alert and rule.may_read(up)


def _select_record(rule: LoadedRule, up: Labels) -> str:
    """A record without the label job is about all jobs."""
    own = format_selector(require({**rule.output, "job": up.get("job", "")}))
    shared = format_selector(require({**rule.output, "job": ""}))
    return f"count({own} or {shared})"
