# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The four cases of a failover, and the choice between them. decide.py has the steps of each.

==================  ===========================  =========================================================
the standby site    the old site has a leader    the old site has none
==================  ===========================  =========================================================
follows (OpenBao)   `MoveVotes` loses nothing    `Promote` loses the writes that had not reached the copy
is stopped (Vault)  `HandOver` loses nothing     `RestoreStaged` loses the writes since the snapshot
==================  ===========================  =========================================================

If the target is the active site already, no failover is needed: see `AlreadyActive`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from ..engine.stored import Stored
from .sites import Sites, read_indexes


@dataclass
class Case(Stored):
    """A way to make the target the active site."""

    @property
    def is_planned(self) -> bool:
        """Whether the target gets every write of the old site."""
        return False

    @property
    def fences(self) -> bool:
        """Whether the old site's data becomes outdated, so that this run stops or blocks all of its hosts."""
        return True

    @property
    def restores(self) -> bool:
        """Whether the target gets its data from a snapshot, so that the failover contains a restore."""
        return False


@dataclass
class MoveVotes(Case):
    """The non-voters of the target get the votes and the leader. The old site goes on as non-voters."""

    @property
    def is_planned(self) -> bool:
        """See `Case`."""
        return True

    @property
    def fences(self) -> bool:
        """See `Case`."""
        return False


@dataclass
class Promote(Case):
    """The non-voter with the most advanced copy restarts as the leader, and the other nodes join it empty.

    Attributes:
        is_promoted: an interrupted run has fenced the old site and promoted that node.
        old_indexes: the last Raft index of each old voter that reports one.
        knows_last_write: every acknowledged write is on one of these voters.
    """

    is_promoted: bool
    old_indexes: dict[str, int]
    knows_last_write: bool

    @property
    def fences(self) -> bool:
        """See `Case`."""
        return not self.is_promoted


@dataclass
class HandOver(Case):
    """The old site blocks its clients, takes a last snapshot, and stops. The target restores that snapshot.

    Attributes:
        has_last_snapshot: an interrupted run has verified that snapshot, so there is no way back.
    """

    has_last_snapshot: bool

    @property
    def is_planned(self) -> bool:
        """See `Case`."""
        return True

    @property
    def restores(self) -> bool:
        """See `Case`."""
        return True


@dataclass
class RestoreStaged(Case):
    """The target restores the newest snapshot that one of its hosts has fetched, or one from a store.

    Attributes:
        staged: ``host``, ``name``, ``taken_at``, ``index`` and ``encrypted`` of that copy. Empty if there is none.
    """

    staged: dict[str, Any]

    @property
    def restores(self) -> bool:
        """See `Case`."""
        return True


@dataclass
class AlreadyActive(Case):
    """The run stops old hosts that have returned, lets repaired hosts join, and ends an interrupted run.

    Attributes:
        was_planned: whether the change that an interrupted run has made was planned. True without such a run.
    """

    was_planned: bool

    @property
    def is_planned(self) -> bool:
        """See `Case`."""
        return self.was_planned

    @property
    def fences(self) -> bool:
        """See `Case`."""
        return False


def choose_case(sites: Sites) -> Case:
    """Return the case that these sites call for. refusals.py decides whether it may be carried out."""
    has_leader = sites.leader is not None
    if sites.is_settled:
        return AlreadyActive(was_planned=sites.earlier.get("planned", True))
    if sites.follows:
        if has_leader and sites.record["complete"]:
            return MoveVotes()
        # After the fence of an interrupted run, only the promoted node can be the leader.
        return Promote(has_leader, read_indexes(sites.old_voters), _knows_last_write(sites))
    # An interrupted run that has begun to stop the old site keeps its case, whoever leads now.
    if sites.earlier.get("stopping"):
        return HandOver(has_last_snapshot=True)
    if has_leader and not sites.is_committed:
        return HandOver(has_last_snapshot=False)
    return RestoreStaged(sites.staged or {})


def takes_last_snapshot(case: Case) -> bool:
    """Return whether the old site of Vault still serves its clients, until this run takes its last snapshot."""
    return isinstance(case, HandOver) and not case.has_last_snapshot


def promotes_copy(case: Case) -> bool:
    """Return whether a node of the target has yet to restart as the leader."""
    return isinstance(case, Promote) and not case.is_promoted


def _knows_last_write(sites: Sites) -> bool:
    """Return whether the voters that report no index are too few to acknowledge a write without the others."""
    count = len(sites.voters)
    # The Raft configuration may have voters that the inventory lacks.
    for member in sites.target:
        voters = [peer for peer in member.report.get("peers", ()) if not peer.get("non_voter")]
        count = max(count, len(voters))
    silent = count - len(read_indexes(sites.old_voters))
    return silent * 2 <= count
