# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the parts of an archived log that a result lacks, so that its choice can name them."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import islice
from pathlib import Path

from ...base.times import format_utc
from ..raft_log.archive import name_owner, open_archive
from ..raft_log.entries import DELETE, Entry, UnknownOperationError
from ..raft_log.events import get_area
from ..snapshot.manifest import Manifest, known_dependencies
from ..snapshot.names import cluster_in_name
from ..stores.base import Store
from .choice import Reason, State
from .fetch import FetchResult
from .log_chains import StoredChains
from .log_offers import Offer, describe_chosen, list_offers

_SAMPLED_ENTRIES = 5000
_MAX_NAMED_MOUNTS = 5


def describe_end(offer: Offer) -> State:
    """Return the last state that the log of an offer gives."""
    return State(offer.base.entry.name, offer.store, offer.reach.time, offer.reach.raft_index, is_log=True)


def spell_request(state: State) -> str:
    """Return the request for a state of a log. A time means the beginning of its second."""
    return format_utc(math.ceil(state.time))


def describe_deleted(entries: Iterable[Entry], after: int, manifest: Manifest) -> str:
    """Return a sentence that names the mounts in which a mass deletion begins, or "" if the manifest has none."""
    areas: Counter[bytes] = Counter()
    for entry in islice((entry for entry in entries if entry.index > after), _SAMPLED_ENTRIES):
        with suppress(UnknownOperationError):
            areas.update(get_area(key) for kind, key, _value in entry.operations if kind == DELETE)
    mounts = [mount for mount in known_dependencies(manifest)["mounts"] if mount["uuid"]]
    paths = [
        mount["path"] for area, _count in areas.most_common() for mount in mounts if mount["uuid"].encode() in area
    ]
    return f"Entries were deleted in {', '.join(paths[:_MAX_NAMED_MOUNTS])}." if paths else ""


def find_after_flagged(result: FetchResult, store: Store, now: float, *, trusts_any: bool) -> State | None:
    """Return the end of the log that continues a flagged snapshot, unless the choice already offers that end."""
    if not result.request.wants_newest:
        return None
    offered = [state for state in result.choice.passed_over if state.request]
    flagged = {state.name: state for state in offered if state.reason is Reason.FLAGGED}
    for copy in (copy for copy in result.rejected_copies if copy.entry.name in flagged):
        base = FetchResult(copy, Path(), copy.manifest())
        offers = list_offers(base, [store], math.inf, now)
        offer = next((one for one in offers if one.archive.is_authenticated or trusts_any), None)
        if offer is None:
            continue
        if any(state.raft_index == offer.reach.raft_index for state in offered):
            return None
        detail = f"it continues {base.title}, and {flagged[base.title].detail}"
        end = describe_end(offer)
        return end.reject(Reason.FLAGGED, detail, spell_request(end))
    return None


def list_unreached(result: FetchResult, store: Store, now: float) -> Iterator[State]:
    """Yield the end of each chain of the result's cluster that has later writes. Raises FileError."""
    archive, reached = open_archive(store), result.state
    chains = StoredChains(archive, archive.list_chains(), (), now)
    own = chains.timeline.find_chain(describe_chosen(result.base or result))
    owner = name_owner(cluster_in_name(reached.name))
    of_owner = [chain for chain in chains.timeline.chains if chain.owner == owner]
    named_until = max((state.time for state in result.choice.passed_over if state.is_log), default=0)
    wants_log = result.request.wants_newest or result.request.time
    for chain in [own, *chains.timeline.list_later(own)] if own else of_owner:
        end = archive.read_end(chains.notes[chain.name])
        if end is None or not chain.bases or end.complete_until <= max(reached.time, named_until):
            continue
        known_index = chain.bases[0].raft_index if chain.began_at > reached.time else reached.raft_index
        if end.index <= known_index:
            continue
        member = chains.read_member(chain.bases[-1])
        state = State(member.name if member else "", store.label, end.complete_until, end.index, is_log=True)
        # The replay reports why it has ended early in its own chain, which a running cluster extends meanwhile.
        if wants_log and chain != own and chain.began_at <= result.request.until:
            yield state.reject(Reason.LOG_UNUSABLE, "no usable snapshot leads to that part of the log")
        elif not wants_log or state.time > result.request.until:
            yield state.exclude()
