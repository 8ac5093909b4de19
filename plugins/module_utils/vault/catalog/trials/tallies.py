# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Count the scheduled restore tests of each cluster and calendar quarter (UTC). This is pure."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TypedDict

from ....base.times import format_exact_time
from ...snapshot.manifest import Manifest
from ..lineage import identify, relate
from .proven import Trial

MAX_TALLIES = 24


class Counts(TypedDict):
    """Numbers of restore tests."""

    passed: int
    failed: int


class Tally(Counts):
    """The tests of one quarter. `snapshot` identifies the cluster, and is empty for tests that found no snapshot."""

    quarter: str
    snapshot: Manifest


def name_quarter(date: str) -> str:
    """Return the quarter of an ISO 8601 date or time, such as ``2026 Q4``."""
    return f"{date[:4]} Q{(int(date[5:7]) + 2) // 3}"


def count_trial(tallies: Sequence[Tally], trial: Trial) -> list[Tally]:
    """Return the tallies with this trial. The least recently changed ones are dropped."""
    quarter, failed = name_quarter(format_exact_time(trial["ended_at"])), int(bool(trial["failed"]))
    new = Tally(quarter=quarter, snapshot=trial["snapshot"], passed=1 - failed, failed=failed)
    others = []
    for tally in tallies:
        if _get_key(tally) == _get_key(new):
            _add(new, tally)
        else:
            others.append(tally)
    return [*others, new][-MAX_TALLIES:]


def sum_by_quarter(tallies: Sequence[Tally], snapshot: Manifest) -> dict[str, Counts]:
    """Return the numbers for a snapshot's cluster and its predecessors."""
    sums: dict[str, Counts] = {}
    for tally in tallies:
        if relate(identify(tally["snapshot"]), identify(snapshot)).is_one_line:
            _add(sums.setdefault(tally["quarter"], Counts(passed=0, failed=0)), tally)
    return sums


def merge_counts(readings: Sequence[Counts]) -> Counts:
    """Combine readings of the same tests. A store may have missed some, and an earlier reading lacks the later ones."""
    return Counts(passed=max(one["passed"] for one in readings), failed=max(one["failed"] for one in readings))


def _add(total: Counts, counts: Counts) -> None:
    total["passed"] += counts["passed"]
    total["failed"] += counts["failed"]


def _get_key(tally: Tally) -> tuple[str, str, str]:
    return tally["quarter"], tally["snapshot"].get("cluster_id") or "", tally["snapshot"].get("cluster_name") or ""
