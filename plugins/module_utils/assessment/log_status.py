# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out how far a store's log archive would take a recovery. Every request only reads."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace
from itertools import islice

from ..backup.schedule import MIN_RPO
from ..raft_log.archive import open_archive
from ..raft_log.chain import Chain
from ..raft_log.reading import Reading
from ..raft_log.shipper import IDLE_SECONDS
from ..stores.base import Store
from .facts import Log, Snapshot, Unknown

MAX_ENTRIES = 200_000
"""Number of entries to verify, which is about the size of the largest snapshot to verify."""
MAX_SILENCE = 2 * IDLE_SECONDS

_NO_KEY = Unknown("The log archive cannot be authenticated without its key. Assess in the kit, or with the inventory.")
_NO_INDEX = Unknown("The cluster reports no Raft index, so it is not known whether it is idle or its log archive lags.")


def observe_log(
    store: Store,
    snapshot: Snapshot,
    applied_index: int,
    clock: Callable[[], float] = time.time,
    sleep: Callable[[float], None] = time.sleep,
) -> Log | None:
    """Return the facts, or None if no archive continues the snapshot. Raises FileError.

    The first write after an idle time looks like a long lag, so the service gets the time of its objective to store it.
    """
    sha256 = snapshot.manifest.get("sha256")
    archive, started = open_archive(store, accept_unauthenticated=True), clock()
    while sha256 and (head := archive.read_head()):
        now = clock()
        reading = archive.read_after(sha256)
        lag = _measure_lag(head, applied_index, started, now)
        is_silent = now - head.complete_until > MAX_SILENCE
        is_behind = reading is None or (lag or 0) > head.rpo
        if is_behind and not is_silent and now - started < min(head.rpo, MIN_RPO):
            sleep(1)
            continue
        if reading is None:
            break
        if problem := _find_problem(reading, head):
            lag = max(now - reading.complete_until, 0)
        log = Log(head.rpo, round(lag or 0), _get_proof_time(head, now), is_silent, problem)
        if not archive.is_authenticated:
            return replace(log, doubt=_NO_KEY)
        return replace(log, doubt=_NO_INDEX) if lag is None else log
    return None


def _measure_lag(head: Chain, applied_index: int, started: float, now: float) -> float | None:
    """Return the seconds whose writes the archive lacks, or None if that is not known."""
    age = abs(now - head.complete_until)
    if age <= head.rpo:
        return age
    if not applied_index:
        return None
    return min(now - started, head.rpo) if head.index >= applied_index else age


def _get_proof_time(head: Chain, now: float) -> float:
    """The proof of an idle cluster does not age, because there is nothing new to compare."""
    if head.proof is None:
        return now if head.index <= head.snapshot_index else 0
    return now if head.index <= head.proof.raft_index else head.proof.at


def _find_problem(reading: Reading, head: Chain) -> str:
    """Read the entries as a recovery does, and return the reason why they end early, or ""."""
    count = sum(1 for _entry in islice(reading, MAX_ENTRIES))
    if problem := reading.problem or head.distrust:
        return problem
    if count < MAX_ENTRIES and reading.complete_until < head.complete_until:
        return "The newest segments do not continue the snapshot that a recovery chooses."
    return ""
