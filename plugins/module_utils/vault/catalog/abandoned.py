# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Say which states of abandoned histories must stay. Both retentions ask `select_kept`. This is pure.

A restore or a failover *abandons* a history, whose newest state can have the only copy of some writes. In the log, a
later chain shows that. Among snapshots, only two neighbors show it, and the retention soon thins those out. So the
backup that sees the break records it in the field ``abandoned``, and each later manifest repeats it.

A restore by hand leaves no note, and raises the Raft index like any write. Within one Raft term, the leader's record
shows it. An election rewrites that record too, so a new term never excludes a restore. The field ``before_elections``
has those snapshots. It has its own limit, so that an unstable cluster does not displace the known breaks.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from ...base.untrusted import sanitize
from ..snapshot.manifest import Manifest
from ..snapshot.passport import get_passport
from ..stores.base import StoredSnapshot
from .copies import get_time
from .lineage import Line, Relation, identify, relate

KEPT_SECONDS = 30 * 86400
MAX_KEPT = 64
"""Limits the space and the requests, if a history breaks again and again."""


class Abandoned(NamedTuple):
    """The name of a snapshot or a chain, and the Unix time by which its history was abandoned.

    Attributes:
        is_before_election: the only sign is a new Raft term.
    """

    name: str
    at: int
    is_before_election: bool = False


def select_kept(abandoned: Iterable[Abandoned], now: float, doubt: float = 0) -> dict[str, int]:
    """Return the names that must stay, each with the time of its last abandonment. `now` may be `doubt` s ahead."""
    # A date from a clock that was far ahead must not keep a state for years.
    recent = [one for one in abandoned if -KEPT_SECONDS <= now - one.at <= KEPT_SECONDS + doubt]
    kept: dict[str, int] = {}
    for one in sorted(recent, key=lambda one: one.at, reverse=True):
        if len(kept) < MAX_KEPT:
            kept.setdefault(one.name, one.at)
    return kept


def list_recorded(manifest: Manifest) -> list[Abandoned]:
    """Return the abandoned snapshots that a manifest names."""
    known = sanitize(manifest.get("abandoned"), {str: int})
    suspected = sanitize(manifest.get("before_elections"), {str: int})
    return [
        *(Abandoned(name, at) for name, at in known.items()),
        *(Abandoned(name, at, is_before_election=True) for name, at in suspected.items()),
    ]


def record_kept(manifest: Manifest, abandoned: Sequence[Abandoned], now: float, doubt: float) -> None:
    """Add the snapshots that must stay to a new manifest. See `select_kept`."""
    if known := select_kept((one for one in abandoned if not one.is_before_election), now, doubt):
        manifest["abandoned"] = known
    if suspected := select_kept((one for one in abandoned if one.is_before_election), now, doubt):
        manifest["before_elections"] = suspected


def iter_abandoned(
    new: Manifest, line: Line, sample: Iterable[Manifest], listing: Sequence[StoredSnapshot]
) -> Iterator[Abandoned]:
    """Yield the abandoned snapshots of a store that gets a new one.

    Args:
        sample: manifests of the store, with the newest one of each cluster name, and the newest valid one.
        listing: all snapshots of the store, newest first.
    """
    own = [one for one in sample if line.relate(identify(one)).is_one_line]
    for manifest in own:
        yield from list_recorded(manifest)
    now = get_time(new)
    earlier = sorted((one for one in own if get_time(one) <= now), key=get_time, reverse=True)
    for number, last in enumerate(earlier):
        # An operator can confirm a predecessor late. Until then, the backups have taken it for a copy.
        was_compared = any(relate(identify(last), identify(later)).is_one_line for later in earlier[:number])
        has_break = not _continues(new, last)
        has_election = (new.get("term") or 0) > (last.get("term") or 0)
        if was_compared or not (has_break or has_election):
            continue
        # A replay of the log cannot begin at a flagged snapshot.
        valid = next((one for one in earlier[number:] if not one.get("flagged")), last)
        for manifest in (last, valid):
            yield Abandoned(manifest.get("name") or "", int(now.timestamp()), is_before_election=not has_break)
    if replaced := _find_replaced(line, listing):
        yield Abandoned(replaced.name, line.own.restored_at)


def _continues(new: Manifest, last: Manifest) -> bool:
    """Return whether nothing suggests a restore or a failover between two snapshots.

    A false sign only keeps a state longer.
    """
    after, before = identify(new), identify(last)
    was_recovered = before.taken_at.timestamp() < after.restored_at
    has_moved = relate(before, after) is not Relation.SAME or before.site_generation != after.site_generation
    term, last_term = new.get("term") or 0, last.get("term") or 0
    went_back = after.index < before.index or term < last_term
    # A restore into a running cluster raises the index, but the leader announces itself again without an election.
    last_mark = get_passport(last)["leader_mark"]
    was_restored_in_place = term == last_term and last_mark not in ("", get_passport(new)["leader_mark"])
    has_lost_flag = last.get("flagged") and not new.get("flagged")
    return not (was_recovered or has_moved or went_back or was_restored_in_place or has_lost_flag)


def _find_replaced(line: Line, listing: Sequence[StoredSnapshot]) -> StoredSnapshot | None:
    """Return the last snapshot before a recovery. Its first backup may have been too old a release to record that."""
    for entry in listing:
        is_earlier = entry.has_manifest and entry.taken_at.timestamp() < line.own.restored_at
        if is_earlier and line.relate(identify({"name": entry.name})).is_one_line:
            return entry
    return None
