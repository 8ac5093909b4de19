# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Conclude from the log archive how many seconds are at risk, and what is wrong with it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from ...report.charts import duration
from .estate import Estate, Finding
from .facts import Backups, Log, Snapshot, Unknown

MAX_PROOF_AGE = 26 * 3600
"""The archive proves itself daily."""


class Risk(NamedTuple):
    """The seconds that a recovery would lose. `why` has the part of the archive in that, and may be empty."""

    seconds: int
    is_too_high: bool = False
    why: str = ""
    doubt: Unknown | None = None


def measure_risk(estate: Estate, store: Backups, age: int) -> Risk:
    """Return the risk of a store whose snapshot has this age in seconds."""
    log = store.log
    # A snapshot is only by chance younger than an objective of seconds.
    needs_log = estate.requires_log or age > estate.objective
    if not isinstance(log, Log):
        if log and estate.requires_log:
            return Risk(age, doubt=log)
        return Risk(age, needs_log, "No archived Raft log has the later writes." if estate.requires_log else "")
    if doubt := log.doubt or (None if log.problem else _doubt_proof(estate, log)):
        return Risk(age, doubt=doubt if needs_log else None)
    seconds = min(age, log.seconds_at_risk)
    why = f"With the archived Raft log, {duration(seconds)} of writes are at risk. {log.problem}".strip()
    if log.rpo > estate.objective:
        return Risk(seconds, True, f"{why} The archive may lag by {duration(log.rpo)}.")
    is_behind = bool(log.problem) or log.seconds_at_risk > estate.objective
    return Risk(seconds, needs_log and is_behind, why)


def check_log_archives(estate: Estate) -> Iterator[Finding]:
    """Yield the findings of each store that has an archive, or needs one."""
    for store in estate.stores:
        if estate.find_move(store):
            continue
        log, snapshot = store.log, store.snapshot
        needs_log = estate.requires_log and isinstance(snapshot, Snapshot) and not snapshot.is_escrow
        if isinstance(log, Log):
            yield from _check_log(estate, store.label, log)
        elif needs_log and log:
            yield Finding("log_lagging", f"The archived Raft log may lag. {log.reason}", checked=False)
        elif needs_log:
            message = f"{store.label} has no archived Raft log of the writes after its newest snapshot."
            yield Finding("log_lagging", message, estate.fixes.protect())


def _check_log(estate: Estate, label: str, log: Log) -> Iterator[Finding]:
    subject, fix = f"The archived Raft log in {label}", estate.fixes.protect()
    advice = "Check custodes-raft-log.service on the leader."
    if log.doubt:
        yield Finding("log_lagging", f"{subject} may lag. {log.doubt.reason}", checked=False)
    elif log.problem:
        yield Finding("log_untrusted", f"{subject} cannot be replayed to its end. {log.problem}", fix)
    elif log.seconds_at_risk > log.rpo:
        yield Finding("log_lagging", f"{subject} is {duration(log.seconds_at_risk)} behind. {advice}", fix)
    elif log.is_silent:
        yield Finding("log_lagging", f"{subject} has every write so far, but is no longer updated. {advice}", fix)
    if doubt := _doubt_proof(estate, log):
        yield Finding("log_unproven", f"{label}: {doubt.reason}", fix)


def _doubt_proof(estate: Estate, log: Log) -> Unknown | None:
    if estate.now - log.proven_at <= MAX_PROOF_AGE:
        return None
    if not log.proven_at:
        return Unknown(
            "The archived Raft log is not verified yet. The first check runs about a minute after its start."
        )
    return Unknown(f"The archived Raft log has not been verified in the last {duration(MAX_PROOF_AGE)}.")
