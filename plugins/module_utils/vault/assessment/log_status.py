# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out how far a store's log archive would take a recovery. Every request only reads."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from ...base.times import CLOCK_TOLERANCE
from ..backup.schedule import MIN_RPO
from ..catalog import passed_over
from ..catalog.clusters import read_keys
from ..catalog.copies import Copy
from ..catalog.fetch import FetchResult
from ..catalog.log_offers import Offer, list_offers
from ..catalog.roll_forward import Goal, roll_forward
from ..catalog.timeline import Role
from ..raft_log.archive import name_owner, open_archive
from ..raft_log.chain import Chain
from ..raft_log.shipper import IDLE_SECONDS
from ..snapshot.names import cluster_in_name
from ..state.escrow_choice import Opens
from ..stores.base import Store
from .facts import Log, Unknown

MAX_SILENCE = 2 * IDLE_SECONDS

_NO_KEY = Unknown(
    "The archived Raft log cannot be authenticated without its key. Assess in the recovery kit, or with the inventory."
)
_NO_INDEX = Unknown("The cluster reports no Raft index, so it may be idle, or its archived Raft log may lag.")


def observe_log(
    store: Store,
    found: FetchResult,
    applied_index: int,
    clock: Callable[[], float] = time.time,
    sleep: Callable[[float], None] = time.sleep,
) -> Log | None:
    """Return the facts, or None if no archive continues the snapshot. Raises FileError.

    The first write after an idle time looks like a long lag, so the service gets the time of its objective to store it.
    """
    archive, started = open_archive(store), clock()
    owner = name_owner(cluster_in_name(found.copy.entry.name))
    while head := archive.read_head(owner):
        now = clock()
        lag = _measure_lag(head, applied_index, started, now)
        is_silent = now - head.complete_until > MAX_SILENCE
        is_behind = lag is not None and lag > head.rpo
        if not is_behind or is_silent or now - started >= min(head.rpo, MIN_RPO):
            break
        sleep(1)
    if head is None or not (offers := list_offers(found, [store], math.inf, now)):
        return None
    offer = offers[0]
    if problem := _find_problem(offer, head):
        lag = max(now - offer.reach.time, 0)
    if stopped := _find_early_stop(store, found, offer):
        lag = max(now - stopped.moment.timestamp(), 0)
        problem = _describe_stop(stopped)
    log = Log(head.rpo, round(lag or 0), _get_proof_time(head, now), is_silent, problem)
    if not archive.is_authenticated:
        return replace(log, doubt=_NO_KEY)
    return replace(log, doubt=_NO_INDEX) if lag is None else log


def _find_early_stop(store: Store, found: FetchResult, offer: Offer) -> FetchResult | None:
    """Return the recovery's state if it is from before a mass deletion, or if the replay fails.

    Only a replay finds either. For a snapshot that was too large to read, a flagged one shows the deletion.
    """
    if found.info and offer.reach.raft_index != found.info.index:
        found = roll_forward(replace(found), [store], Goal(check=True))
        has_fallen_short = not found.replay or found.replay["index"] < offer.reach.raft_index
        if offer.archive.is_authenticated and has_fallen_short and found.log_notes:
            return found
    elif offer.start.role is Role.SUCCESSOR:
        return None
    return found if passed_over.list_offered(found.to_dict()) else None


def _describe_stop(stopped: FetchResult) -> str:
    if offered := passed_over.list_offered(stopped.to_dict()):
        newer = passed_over.describe(offered[:1])
        return " ".join(["Unless an operator chooses the newer state, a recovery restores the older one.", *newer])
    return " ".join(stopped.log_notes)


def find_opened_time(copy: Copy, opens: Opens, now: float) -> float:
    """Return the time until which an escrow snapshot opens a snapshot and its log. Raises FileError."""
    found = FetchResult(copy, Path(), copy.manifest())
    offers = list_offers(found, [copy.store], math.inf, now)
    times = [offer.limit(read_keys(copy), opens).time for offer in offers if offer.archive.is_authenticated]
    return max([copy.entry.taken_at.timestamp(), *times])


def _measure_lag(head: Chain, applied_index: int, started: float, now: float) -> float | None:
    """Return the seconds whose writes the archive lacks, or None if that is not known."""
    age = abs(now - head.complete_until)
    if age <= head.rpo:
        return age
    if not applied_index:
        return None
    # The index was read a moment ago. If the archive had passed it even before, the cluster was restored.
    has_passed_since = head.index > applied_index and head.complete_until >= started - CLOCK_TOLERANCE
    return min(now - started, head.rpo) if head.index == applied_index or has_passed_since else age


def _get_proof_time(head: Chain, now: float) -> float:
    """The proof of an idle cluster does not age, because there is nothing new to compare."""
    if head.proof is None:
        return now if head.index <= head.snapshot_index else 0
    return now if head.index <= head.proof.raft_index else head.proof.at


def _find_problem(offer: Offer, head: Chain) -> str:
    """Return the reason why a recovery's replay ends early, or ""."""
    if problem := offer.reading.problem or head.distrust:
        return problem
    if offer.start.chain.name != head.name or offer.reach.raft_index < head.index:
        return "The newest part of the log does not follow from the snapshot that a recovery chooses."
    return ""
