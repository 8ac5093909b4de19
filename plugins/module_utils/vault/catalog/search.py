# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Examine the stored snapshots that `choice.choose` asks for, until one of them is usable."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import datetime
from typing import TypeVar

from ...base.errors import Code, CustodesError, FileError, RefusedError, SnapshotError
from ...base.text import escape_line, shorten_output
from ...base.times import CLOCK_TOLERANCE, format_time, parse_exact_time
from ..snapshot.authentication import Keyring
from ..snapshot.chosen import RestoreTest
from ..snapshot.manifest import Manifest, known_dependencies
from ..stores.base import is_valid_name
from .choice import Reason, Stage, State, choose
from .clusters import is_same_line
from .copies import MAX_CLOCK_SKEW, Authenticity, Copy, affects_one_item, date_by_header, isolate_store
from .inventory import get_likely_time
from .log_chains import has_entry_before
from .request import Kind, Request
from .trials.restore_tests import describe_damage, read_restore_test

_ROUNDING = 0.5
"""The server rounds the time in a tar header to the nearest second."""
_MAX_OFFERED = 10

_Loaded = TypeVar("_Loaded")


class RejectedError(CustodesError):
    """This copy cannot be used, but another one may be valid."""


class Candidate:
    """A copy, and what the search has read of it.

    Attributes:
        refusal: the store's answer instead of the manifest.
        unauthentic: why the copy may be forged, or "".
    """

    def __init__(self, copy: Copy) -> None:
        self.copy = copy
        self.manifest: Manifest | None = None
        self.restore_test: RestoreTest | None = None
        self.refusal = ""
        self.unauthentic = ""
        self.state = State(
            copy.entry.name,
            copy.store.label,
            copy.entry.taken_at.timestamp(),
            has_manifest=copy.entry.has_manifest,
            named_time=get_likely_time(copy).timestamp(),
            is_empty=not copy.entry.size,
        )

    def reject(self, reason: Reason, detail: str, request: str = "") -> None:
        self.state = self.state.reject(reason, detail, request)

    def reject_unreadable(self, error: CustodesError) -> None:
        self.reject(Reason.ENCRYPTED if error.cause is Code.NO_AGE_KEY else Reason.DAMAGED, str(error))


class Search:
    """One request to some copies, which are in the order of the timeline."""

    def __init__(
        self, request: Request, copies: Sequence[Copy], seal_type: str | None, now: datetime, keyring: Keyring
    ) -> None:
        self.request = request
        self.seal_type = seal_type
        self.horizon = (now + MAX_CLOCK_SKEW).timestamp()
        self.candidates = [Candidate(copy) for copy in copies]
        self.keyring = keyring
        self._authenticity = Authenticity(copies, keyring)
        self._tries_unauthentic = False
        self._tried: set[str] = set()

    @property
    def timeline(self) -> list[State]:
        return [candidate.state for candidate in self.candidates]

    def list_rejected(self) -> list[Candidate]:
        """Return the copies that were examined, and are flagged or unusable."""
        return [one for one in self.candidates if one.state.reason not in (None, Reason.OTHER_SEAL)]

    def run(self, load: Callable[[Candidate], _Loaded], limit: int) -> _Loaded | None:
        """Return the first result of `load`, or None if there is none among `limit` snapshots.

        Flagged, unauthentic and archived snapshots and damaged manifests do not count. They could otherwise use up
        the limit before the search reaches a valid snapshot. If nothing else is usable, the result is a snapshot that
        may be forged, because a lost key must not make the backups useless. Its candidate says so.
        """
        loaded = self._find(load, limit)
        doubted = [one for one in self.candidates if one.state.reason is Reason.UNAUTHENTIC]
        if loaded is not None or not doubted:
            return loaded
        self._tries_unauthentic = True
        for candidate in doubted:
            candidate.state = candidate.state._replace(stage=Stage.LISTED, reason=None, detail="", request="")
        return self._find(load, limit)

    def _find(self, load: Callable[[Candidate], _Loaded], limit: int) -> _Loaded | None:
        while state := choose(self.request, self.timeline, self.horizon).state:
            if state.name not in self._tried and len(self._tried) >= max(limit, 1):
                break
            position = self.timeline.index(state)
            if state.stage is Stage.LISTED:
                self._read_manifests(position)
            elif self._admit_flagged(position):
                continue
            elif (loaded := self._load(self.candidates[position], load)) is not None:
                self._offer_flagged(self.candidates[position].manifest or {})
                return loaded
        return None

    def _admit_flagged(self, position: int) -> bool:
        """Let a request for a time use the flagged snapshots that follow a candidate. Return whether there are any.

        A flag keeps a loss of keys out of ``latest``. A time means the state of that time, including the loss. A
        lower Raft index may also be an old snapshot under a new name, so only a log or a name leads there.
        """
        if not self.request.time:
            return False
        base = self.candidates[position]
        index, has_admitted = base.state.raft_index, False
        for candidate in reversed(self.candidates[:position]):
            if candidate.state.reason is not Reason.FLAGGED or not (base.manifest and candidate.manifest):
                continue
            is_successor = candidate.state.raft_index >= index and is_same_line(base.manifest, candidate.manifest)
            if is_successor and was_flagged_by_backup(candidate.copy):
                candidate.state = candidate.state._replace(reason=None, detail="")
                index, has_admitted = candidate.state.raft_index, True
        return has_admitted

    def _read_manifests(self, position: int) -> None:
        """Thousands of snapshots in a row can be flagged, so go on without another choice for each of them."""
        for candidate in self.candidates[position:]:
            is_due = candidate is self.candidates[position]
            is_next = candidate.state.has_manifest and 0 < candidate.state.time <= self.request.until
            if not (is_due or is_next):
                return
            self._read_manifest(candidate)
            if self.request.is_exact or candidate.state.reason is None or candidate.state.name in self._tried:
                return

    def _read_manifest(self, candidate: Candidate) -> None:
        entry = candidate.copy.entry
        candidate.state = candidate.state._replace(stage=Stage.MANIFEST)
        try:
            # A file that is specified by path may have a name that is not valid in a store.
            if is_valid_name(entry.name) or entry.has_manifest:
                candidate.manifest = candidate.copy.compared_manifest(self.keyring)
        except FileError as error:
            self._note_unread_manifest(candidate, error)
            return
        manifest = candidate.manifest or {}
        candidate.state = candidate.state._replace(raft_index=manifest.get("index") or 0)
        candidate.unauthentic = self._find_objection(candidate)
        if candidate.unauthentic and not self._tries_unauthentic:
            candidate.reject(Reason.UNAUTHENTIC, f"it may be forged: {candidate.unauthentic}")
        elif self.seal_type not in (None, manifest.get("seal_type")):
            candidate.reject(Reason.OTHER_SEAL, f"the seal type is not {self.seal_type}")
        elif candidate.manifest is None and entry.has_manifest:
            candidate.reject(Reason.FLAGGED, "it is flagged: its manifest has disappeared")
        elif manifest.get("flagged"):
            candidate.reject(Reason.FLAGGED, f"it is flagged: {manifest['flagged']}")

    def _find_objection(self, candidate: Candidate) -> str:
        if self.request.is_exact:
            return self._authenticity.find_objection_by_name(candidate.copy, candidate.manifest)
        # Right after an upgrade, the previous snapshot is one of the earlier release.
        wanted_time = 0 if self.request.kind is Kind.PREVIOUS else self.request.until
        return self._authenticity.find_objection(candidate.copy, candidate.manifest, wanted_time)

    def _note_unread_manifest(self, candidate: Candidate, error: FileError) -> None:
        if self.request.is_exact and isinstance(error, RefusedError):
            # The copies that can be compared with their manifest are tried first.
            candidate.refusal = str(error)
            self.candidates.remove(candidate)
            self.candidates.append(candidate)
            return
        if not affects_one_item(error):
            self._tried.add(candidate.state.name)
        candidate.reject_unreadable(error)

    def _load(self, candidate: Candidate, load: Callable[[Candidate], _Loaded]) -> _Loaded | None:
        copy, name = candidate.copy, candidate.state.name
        try:
            candidate.restore_test = read_restore_test(copy.store, copy.entry, candidate.manifest, self.keyring)
            # This counts as tried, so that forged results cannot force the choice of an arbitrarily old snapshot.
            if not self.request.is_exact and (damage := describe_damage(candidate.restore_test)):
                raise RejectedError(damage)  # noqa: TRY301
            if doubt := describe_later_writes(copy, candidate.manifest, self.request):
                self._tried.add(name)
                candidate.reject(Reason.MAY_BE_LATER, doubt, name)
                return None
            loaded = load(candidate)
        except (FileError, SnapshotError, RejectedError) as error:
            if getattr(error.__cause__, "code", None) != "InvalidObjectState":
                self._tried.add(name)
            candidate.reject_unreadable(error)
            return None
        candidate.state = candidate.state._replace(stage=Stage.LOADED, reason=None, detail="")
        return loaded

    def _offer_flagged(self, chosen: Manifest) -> None:
        """Give the newest flagged snapshots of the chosen cluster their request, and say which mounts they lack."""
        flagged = [one for one in self.candidates if one.state.reason is Reason.FLAGGED]
        own = [one for one in flagged if one.manifest and is_same_line(chosen, one.manifest)]
        for candidate in own[:_MAX_OFFERED]:
            if was_flagged_by_backup(candidate.copy):
                detail = candidate.state.detail + _describe_lost_mounts(chosen, candidate.manifest or {})
                candidate.reject(Reason.FLAGGED, detail, candidate.state.name)


def was_flagged_by_backup(copy: Copy) -> bool:
    """Return False if only a reader has flagged it: an old snapshot with a newer name has no newer write."""
    with suppress(FileError), isolate_store(copy.store):
        stored = copy.store.read_manifest(copy.entry.name) or {}
        return bool(stored.get("flagged")) and stored.get("name") == copy.entry.name
    return False


def _describe_lost_mounts(older: Manifest, newer: Manifest) -> str:
    remaining = {mount["uuid"] for mount in known_dependencies(newer)["mounts"]}
    lost = [mount["path"] for mount in known_dependencies(older)["mounts"] if mount["uuid"] not in remaining]
    # A backup that may not list the mounts records none.
    return f". It lacks these mounts: {escape_line(shorten_output(', '.join(lost), 300))}" if lost and remaining else ""


def describe_later_writes(copy: Copy, manifest: Manifest | None, request: Request) -> str:
    """Return why the last entry of a snapshot may be after the requested time, or "". Raises FileError."""
    if not (request.time and manifest) or manifest.get("escrow_of") or "age" in manifest:
        return ""
    written_at = date_by_header(copy.store, copy.entry).taken_at.timestamp()
    # A listing shows the date of the backup, and a request for exactly that date means this snapshot.
    is_meant = request.time == copy.entry.taken_at and written_at - request.until <= CLOCK_TOLERANCE
    if is_meant or _bound_last_entry(manifest, written_at) <= request.until:
        return ""
    if has_entry_before(copy.store, manifest.get("sha256") or "", request.until):
        return ""
    return f"the server wrote it at {format_time(written_at)}, so it may have writes from after the requested time"


def _bound_last_entry(manifest: Manifest, written_at: float) -> float:
    """Return the latest time that the last entry can have. The agent's clock counts if the server's agrees."""
    answered_at = parse_exact_time(manifest.get("answered_at"))
    return answered_at if abs(answered_at - written_at) <= _ROUNDING else written_at + _ROUNDING
