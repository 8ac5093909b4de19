# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the state that a request means, and name everything newer that this passes over. This is pure.

The timeline lists the states of the stores, newest first. A store's snapshots without a manifest come last. search.py
adds the snapshots to it, and roll_forward.py the archived logs. Reading a store is slow, so they examine only the
state that `choose` returns, note the result in the timeline, and ask again.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import Enum, auto
from typing import NamedTuple

from ...base.times import CLOCK_TOLERANCE
from .request import Kind, Request

CANDIDATES = 3
"""The default number of snapshots to try."""


class Reason(Enum):
    """Why a state is passed over. The values are public: see docs/reference/passed-over.md."""

    NOT_REQUESTED = "not_requested"
    """The request excludes the state. Only the newest such state is listed."""
    OTHER_SEAL = "other_seal"
    """The seal type excludes the state. Only the newest such state is listed."""
    FLAGGED = "flagged"
    """The snapshot is flagged, or the log continues such a snapshot. See docs/guides/backups.md#a-flagged-snapshot."""
    MASS_DELETION = "mass_deletion"
    """The log has a mass deletion."""
    MAY_BE_LATER = "may_be_later"
    """The backup began before the requested time, but the snapshot may have later writes."""
    DAMAGED = "damaged"
    """The snapshot or its manifest is invalid or unreadable, or a restore test has found damage."""
    UNAUTHENTIC = "unauthentic"
    """The ``log_key`` should authenticate the snapshot, but does not. See
    docs/reference/backup-rules.md#authentic-snapshots.
    """
    ENCRYPTED = "encrypted"
    """The run lacks the private age key of the snapshot."""
    NO_MANIFEST = "no_manifest"
    """The file was not tried, because its cluster is unknown."""
    UNKNOWN_AGE = "unknown_age"
    """The file was not tried, because its time is unknown."""
    INVALID_NAME = "invalid_name"
    """The file was not tried, because its name is not safe."""
    UNREACHABLE = "unreachable"
    """The store cannot be listed."""
    LOG_UNAUTHENTICATED = "log_unauthenticated"
    """The run has no ``log_key``."""
    LOG_UNUSABLE = "log_unusable"
    """A part of the log is missing, damaged or not trusted, or has no usable snapshot."""
    NEW_ROOT_KEY = "new_root_key"
    """The seal key is lost, and no escrow snapshot opens the state."""


BY_REQUEST = (Reason.NOT_REQUESTED, Reason.OTHER_SEAL)
"""The operator has excluded such a state."""
NEEDS_DECISION = (Reason.FLAGGED, Reason.MASS_DELETION, Reason.MAY_BE_LATER)
"""Only the operator knows whether such a state is the right one."""
NEEDS_KEY = (Reason.ENCRYPTED, Reason.LOG_UNAUTHENTICATED)
"""Nothing is known to be wrong with such a state. A run with another setting can restore it."""
NEEDS_REPAIR = (Reason.DAMAGED, Reason.UNREACHABLE, Reason.LOG_UNUSABLE)
"""No run can read such a state until its store works again, or another copy is found."""

_ALLOWED_BY_NAME = (Reason.FLAGGED, Reason.OTHER_SEAL)
_NO_MANIFEST = "it is newer, but it has no manifest, so its cluster is unknown"
_UNKNOWN_AGE = "its age is unknown, because no time can be read from a manifest or from its tar header"


class Stage(Enum):
    """How much of a state was read."""

    LISTED = auto()
    MANIFEST = auto()
    LOADED = auto()


class State(NamedTuple):
    """A snapshot in one store, or its archived log up to some entry. Unknown values are empty or zero.

    Attributes:
        name: the snapshot. An unreadable store has none.
        time: the Unix time until which it has the cluster's writes.
        reason, detail: the objection to it, as a value and for the operator.
        request: the request that restores it despite the objection.
        named_time: the time in the name of another tool's snapshot, which counts only if its header has none.
    """

    name: str
    store: str
    time: float = 0
    raft_index: int = 0
    is_log: bool = False
    has_manifest: bool = True
    stage: Stage = Stage.LISTED
    reason: Reason | None = None
    detail: str = ""
    request: str = ""
    named_time: float = 0
    is_empty: bool = False

    def reject(self, reason: Reason, detail: str, request: str = "") -> State:
        """Return this state with an objection."""
        return self._replace(reason=reason, detail=detail[:2000], request=request)

    def is_newer_than(self, other: State) -> bool:
        """Return whether this state may have writes that the other one lacks.

        A snapshot is dated to the second, and by another clock than the log. So the Raft index decides between states
        of about the same time. It cannot order distant ones, because a restore can lower it.
        """
        is_ahead = self.raft_index > other.raft_index and self.time > other.time - CLOCK_TOLERANCE
        return self.time > other.time or is_ahead

    def exclude(self) -> State:
        """Return this state as one that the request does not mean."""
        return self.reject(Reason.NOT_REQUESTED, "it is newer than the requested state")


class Choice(NamedTuple):
    """The answer to a request.

    Attributes:
        state: the item of the timeline to restore, or None if none is usable.
        passed_over: the states that have, or may have, newer writes. Of those that the request itself excludes,
            only the newest one is listed.
    """

    state: State | None
    passed_over: list[State]


def choose(request: Request, timeline: Sequence[State], horizon: float) -> Choice:
    """Return the first requested state that has no objection. No true date is after `horizon`."""
    skipped: list[State] = []
    for state in _judge(request, timeline):
        is_allowed = request.is_exact and state.stage is Stage.MANIFEST and state.reason in _ALLOWED_BY_NAME
        if state.reason is None or is_allowed:
            untried = _list_untried(request, state, timeline[len(skipped) + 1 :], horizon)
            return Choice(state, _list_newer(request, state, [*skipped, *untried]))
        skipped.append(state)
    return Choice(None, skipped)


def _judge(request: Request, timeline: Sequence[State]) -> Iterator[State]:
    """Yield each state, with the objection of the request if it has no other."""
    newest_own = next((state for state in timeline if state.has_manifest), None)
    latest = ""
    for state in timeline:
        if state.reason or state.stage is Stage.LOADED:
            yield state
        elif request.kind is Kind.NAME:
            yield state if state.name == request.text else state.exclude()
        elif request.kind is Kind.TIME and not state.time:
            yield _reject_undated(state)
        elif request.kind is not Kind.PREVIOUS:
            yield state if state.time <= request.until else state.exclude()
        elif newest_own and not state.has_manifest and not 0 < state.time < newest_own.time:
            yield state.exclude()
        elif state.stage is Stage.MANIFEST and latest in ("", state.name):
            latest = state.name
            yield state.exclude()
        else:
            yield state


def _list_untried(request: Request, chosen: State, remaining: Sequence[State], horizon: float) -> Iterator[State]:
    """Yield the states that come after the chosen one although they may be newer."""
    if request.is_exact:
        return
    prefers_manifests = request.kind in (Kind.LATEST, Kind.TIME)
    for state in remaining:
        is_peer = state.has_manifest or not chosen.has_manifest or request.is_path
        is_newer = chosen.time < (state.time or state.named_time) <= min(request.until, horizon)
        if is_peer and not state.time and not state.reason:
            yield _reject_undated(state)
        elif prefers_manifests and is_newer and not state.has_manifest:
            yield _reject_foreign(state)


def _reject_foreign(state: State) -> State:
    if state.is_empty:
        return _reject_undated(state)
    return state.reject(Reason.NO_MANIFEST, _NO_MANIFEST, state.name)


def _reject_undated(state: State) -> State:
    return state.reject(Reason.UNKNOWN_AGE, "it is empty" if state.is_empty else _UNKNOWN_AGE)


def _list_newer(request: Request, chosen: State, skipped: Sequence[State]) -> list[State]:
    # Another store's copy of the chosen snapshot has no newer write.
    others = [state for state in skipped if state.is_log or state.name != chosen.name]
    has_every_write = chosen.is_log and chosen.time >= request.until
    if has_every_write:
        others = [state.exclude() for state in others]
    excluded = [state for state in others if state.reason in BY_REQUEST and chosen.time and state.is_newer_than(chosen)]
    return excluded[:1] + [state for state in others if state.reason not in BY_REQUEST]


def add_obstacle(timeline: Sequence[State], passed: State) -> list[State]:
    """Return the timeline with a state that has an objection, and that is newer than the loaded one."""
    for position, state in enumerate(timeline):
        if state.stage is Stage.LOADED or not state.is_newer_than(passed):
            return [*timeline[:position], passed, *timeline[position:]]
    return [*timeline, passed]


def fall_back(timeline: Sequence[State], reason: Reason, detail: str, instead: Sequence[State]) -> list[State]:
    """Return the timeline in which the loaded state has an objection, and the timeline `instead` follows it."""
    position = [state.stage for state in timeline].index(Stage.LOADED)
    refused = timeline[position].reject(reason, detail)._replace(stage=Stage.LISTED)
    return [*timeline[:position], refused, *instead]


def add_replay(timeline: Sequence[State], replayed: State, base_time: float) -> list[State]:
    """Return the timeline with a replay's result, and without the snapshots that this includes or has replaced."""

    def is_included(state: State) -> bool:
        if state.is_log or not state.time:
            return False
        # A snapshot is dated to the second, so only its index shows whether it is from before a deletion.
        return state.time <= base_time or (state.time <= replayed.time and state.raft_index <= replayed.raft_index)

    return [
        replayed if state.stage is Stage.LOADED else state
        for state in timeline
        if state.stage is Stage.LOADED or not is_included(state)
    ]
