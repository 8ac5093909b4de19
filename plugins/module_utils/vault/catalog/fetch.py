# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Download or verify the snapshot that a request means, in some stores or in a directory on this host."""

from __future__ import annotations

import math
import os
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, replace
from datetime import datetime
from pathlib import Path
from typing import IO

from ...base.disk.files import explain, new_file, write_json
from ...base.errors import Code, FileError, SnapshotError, StoreError
from ...base.times import parse_datetime, parse_time
from ...report.model import Note, OpenPoint, Remark
from ..snapshot.archive import SnapshotInfo, SnapshotReader, verify_file
from ..snapshot.authentication import NO_KEYS, Keyring, Voucher
from ..snapshot.chosen import ChosenSnapshot, Replay, RestoreTest, describe_content
from ..snapshot.compression import unwrap
from ..snapshot.keys import Keys
from ..snapshot.manifest import Manifest, check_fields, manifest_path, read_manifest, remove_stale_manifest, verify
from ..snapshot.names import (
    LOG_FOLDER,
    SUFFIX,
    UNKNOWN_TIME,
    format_taken_at,
    get_local_name,
    is_snapshot_name,
    taken_at,
)
from ..stores.base import Store, StoredSnapshot, limit_size
from ..stores.filesystem import FilesystemStore
from . import passed_over
from .choice import Choice, Reason, Stage, State, add_obstacle, choose
from .copies import (
    MAX_COMPARED,
    Copy,
    describe_ignored,
    flag_if_misdated,
    get_time,
    isolate_store,
    list_ignored,
    list_store,
    sort_newest_first,
)
from .generations import describe_later_rekey
from .inventory import MAX_HEADERS, Inventory, take_inventory
from .lineage import get_source_index
from .request import LATEST, NEWEST, PREVIOUS, Request
from .search import Candidate, RejectedError, Search

_MAX_REJECTED = 100
_MAX_UNTRIED = 10


def _check_name(inventory: Inventory, name: str) -> None:
    """Raise SnapshotError for a word that is no snapshot, and may be a mistyped keyword or time."""
    if is_snapshot_name(name) or "/" in name or any(copy.entry.name == name for copy in inventory.copies):
        return
    if parse_time(f"{name}Z") or parse_time(f"{name}T00:00Z"):
        raise SnapshotError(
            f"The time '{name}' has no time zone. Write the date, the time and the zone without a blank, such as "
            "2026-11-24T05:30:00Z for UTC, because -e NAME=VALUE ends a value at its first blank."
        )
    raise SnapshotError(
        f"'{name}' is not a valid snapshot. Use '{LATEST}', '{PREVIOUS}', the name of a file in the store, or a time "
        "such as 2026-11-24T05:30:00Z."
    )


def _order(inventory: Inventory, request: Request, now: datetime) -> list[Copy]:
    """Return the copies in the order of the timeline: those with a manifest, newest first, and then the others."""
    own = sort_newest_first(inventory.own, now)
    if request.is_exact:
        return [*own, *inventory.unread]
    # A copy that has lost its manifest is not foreign. The manifest in another store may flag it.
    names = {copy.entry.name for copy in own}
    foreign = [copy for copy in inventory.foreign if copy.entry.name not in names]
    return [*own, *sort_newest_first(foreign, now, verified_only=False)]


def describe_not_found(
    name: str, copies: list[Copy], rejected: list[dict[str, str]], unreachable: list[dict[str, str]]
) -> str:
    """Return a message with the rejected copies, the unreachable stores, and the snapshots that were not tried."""
    reasons = [f"{entry['name']} in {entry['store']}: {entry['problem']}" for entry in rejected]
    if len(omitted := reasons[5:-5]) > 1:
        reasons[5:-5] = [f"{len(omitted)} more copies were rejected"]
    if not name.endswith(SUFFIX) and any("403 InvalidObjectState: " in entry["problem"] for entry in rejected):
        reasons.append("if only a manifest is archived, request the snapshot by name")
    reasons += [f"{entry['store']} could not be read: {entry['problem']}" for entry in unreachable]
    if not reasons:
        reasons.append("there is no snapshot that matches" if copies else "there is no snapshot")
    untried = sorted({copy.entry.name for copy in copies} - {entry["name"] for entry in rejected}, reverse=True)
    advice = (
        f" Not tried: {', '.join(untried[:5])}{' and more' if untried[5:] else ''}; you can request any of them by "
        "name."
    )
    return f"Cannot find a valid snapshot for '{name}': {'; '.join(reasons)}.{advice if untried else ''}"


def _make_not_found(search: Search, inventory: Inventory, searched: Sequence[Store]) -> SnapshotError:
    rejected = [_reject(one.state) for one in search.list_rejected()]
    if other_seals := [state for state in search.timeline if state.reason is Reason.OTHER_SEAL]:
        rejected.append({**_reject(other_seals[0]), "name": f"{len(other_seals)} more"})
    rejected += list_ignored(searched)
    message = describe_not_found(search.request.text, inventory.copies, rejected, inventory.unreachable)
    error = SnapshotError(" ".join([message, *inventory.notes]))
    error.skipped = {"rejected": rejected[:_MAX_REJECTED]}
    return error


class _CannotWriteError(Exception):
    """The file cannot be written, so trying another copy would not help."""


@dataclass
class FetchResult:
    """The chosen snapshot.

    Attributes:
        copy: the copy that was downloaded, or would be downloaded in check mode.
        path: path of the file.
        manifest: manifest in the store, or None if there is none.
        info: metadata of the snapshot. None in check mode, unless the file was verified.
        changed: whether the file was, or would be, written.
        rejected: newer copies that are invalid, with ``name``, ``store`` and ``problem``.
        unreachable: stores that could not be read, with ``store`` and ``problem``.
        doubts: reasons to doubt the chosen snapshot.
        rekey: note that the cluster's keys changed later, or None if no newer snapshot shows a key change.
        restore_test: see `read_restore_test`.
        ignored: sentences that name the folders and files that were not considered.
        newer_foreign: the items of `rejected` that were passed over only because they have no manifest.
        alternatives: the copies that could have been chosen in its place, newest first. Empty for a request by name.
        seal_type: the seal type that was requested. `alternatives` can have other types.
        is_earlier_version: the snapshot was deleted or overwritten, and the copy is an earlier version of it.
        tampering: the statement of that, unless the retention can have deleted the snapshot.
        keyring, vouched_by: the keys of the run, and whether one of them authenticates the state.
        unauthentic: note that the copy may be forged. Only the lack of any other usable copy leads to that choice.
        possible_copy: why the snapshot may be from a copy of the cluster. A job that restores it makes that a risk.
        replay, base: set if `path`, `manifest` and `info` describe the copy together with its archived Raft log.
        log_notes: the items of `doubts` that are about that log.
        keys: the keys after a replay in check mode, which keeps no file.
        request, timeline, horizon: the arguments of `choice.choose`.
        rejected_copies: the examined copies among `rejected` that have a manifest, without those that may be forged.
        stores_with_log: the labels of the stores that have an archived log.
    """

    copy: Copy
    path: Path
    manifest: Manifest | None
    info: SnapshotInfo | None = None
    changed: bool = True
    rejected: list[dict[str, str]] = field(default_factory=list)
    unreachable: list[dict[str, str]] = field(default_factory=list)
    doubts: list[str] = field(default_factory=list)
    rekey: str | None = None
    restore_test: RestoreTest | None = None
    ignored: list[str] = field(default_factory=list)
    newer_foreign: list[dict[str, str]] = field(default_factory=list)
    alternatives: list[Copy] = field(default_factory=list)
    seal_type: str | None = None
    is_earlier_version: bool = False
    tampering: str = ""
    keyring: Keyring = NO_KEYS
    vouched_by: Voucher = Voucher.STORE
    unauthentic: str = ""
    possible_copy: str = ""
    replay: Replay | None = None
    base: FetchResult | None = None
    log_notes: list[str] = field(default_factory=list)
    keys: Keys | None = None
    request: Request = NEWEST
    timeline: list[State] = field(default_factory=list)
    horizon: float = math.inf
    rejected_copies: list[Copy] = field(default_factory=list)
    stores_with_log: list[str] = field(default_factory=list)

    @property
    def choice(self) -> Choice:
        """This state, and everything newer that it passes over."""
        return choose(self.request, self.timeline, self.horizon)

    @property
    def state(self) -> State:
        """This state as an item of a timeline."""
        manifest = self.manifest or {}
        own_index = self.info.index if self.info else manifest.get("index") or 0
        return State(
            self.copy.entry.name,
            self.copy.store.label,
            self.moment.timestamp(),
            get_source_index(manifest) or own_index,
            is_log=bool(self.replay),
            has_manifest=self.manifest is not None,
            stage=Stage.LOADED,
        )

    def pass_over(self, state: State) -> None:
        """Add a newer state that has an objection."""
        self.timeline = add_obstacle(self.timeline, state)

    def refuse(self, error: SnapshotError) -> SnapshotError:
        """Return the error that refuses this state, with the copies and the states that were skipped for it."""
        error.skipped = {"rejected": self.rejected, "passed_over": passed_over.record(self.choice.passed_over)}
        return error

    def describe_skipped(self) -> list[str]:
        """Return the lines about the states and the copies that the request has wanted, but does not get."""
        chosen = self.to_dict()
        return [*passed_over.describe(passed_over.list_left_behind(chosen)), *passed_over.describe_flaws(chosen)]

    def list_doubts(self) -> list[Remark]:
        """Return a note for each doubt that `describe_skipped` does not state."""
        return [Note(text) for text in passed_over.omit_described(self.doubts, self.to_dict())]

    def list_remarks(self) -> list[Remark]:
        """Return an open point for tampering, and notes on skipped states and doubts. A restore judges the risks."""
        open_points = [OpenPoint(self.tampering)] if self.tampering else []
        return [*open_points, *map(Note, self.describe_skipped()), *self.list_doubts()]

    @property
    def moment(self) -> datetime:
        """The time after which the file has no writes."""
        return parse_datetime(self.replay["recovered_to"]) if self.replay else self.copy.entry.taken_at

    @property
    def title(self) -> str:
        """The name for a message."""
        name = self.copy.entry.name
        return f"{name} with the log until {self.replay['recovered_to']}" if self.replay else name

    def to_dict(self) -> ChosenSnapshot:
        """Return the result of the module."""
        result: ChosenSnapshot = {
            "changed": self.changed,
            "path": str(self.path),
            "name": self.copy.entry.name,
            "store": self.copy.store.label,
            "taken_at": format_taken_at(self.copy.entry.taken_at),
            "verified": self.info is not None,
            "vouched_by": self.vouched_by.value,
            "manifest": self.manifest,
            "passport": (self.manifest or {}).get("passport"),
            "rekey": self.rekey,
            "restore_test": self.restore_test,
            "store_clock_offset": getattr(self.copy.store, "clock_offset", None),
            "rejected": self.rejected,
            "ignored": self.ignored,
            "unreachable_stores": self.unreachable,
        }
        if self.tampering:
            result["tampering"] = self.tampering
        if self.unauthentic:
            result["unauthentic"] = self.unauthentic
        if self.replay:
            result["replay"] = self.replay
        if self.log_notes:
            result["log_notes"] = self.log_notes
        if newer := self.choice.passed_over:
            result["passed_over"] = passed_over.record(newer)
        return {**result, **describe_content(self.info)} if self.info else result


def fetch(
    stores: Sequence[Store],
    request: Request,
    dest: Path,
    candidates: int,
    now: datetime,
    check: bool = False,
    seal_type: str | None = None,
) -> FetchResult:
    """Download a snapshot to `dest`, verify it, and write its manifest. The files have mode 0600.

    Args:
        stores: stores to choose from.
        request: ``latest``, ``previous`` (the second newest), a name, or a time. Unless it is requested by name, a
            snapshot without a manifest is tried after all those with one.
        dest: file to replace, or a directory for a file with the name from `get_local_name`.
        candidates: maximum number of snapshots to try. Each may have copies in several stores. A snapshot that is
            requested by name is the only candidate.
        now: current time on this host.
        check: write no file, and read the snapshot only if its manifest has no passport, or its store has a log.
        seal_type: consider only snapshots whose manifest has this seal type.

    Raises:
        SnapshotError: there is no valid candidate. The message lists the rejected copies and the reasons.
        FileError: no store can be read, or the file cannot be written.
    """

    def load(copy: Copy, manifest: Manifest | None) -> FetchResult:
        # In check mode, the directory may not exist yet.
        is_directory = dest.is_dir() or (check and not dest.exists() and dest.suffix != SUFFIX)
        path = dest / get_local_name(copy.entry.name) if is_directory else dest
        fetched = FetchResult(copy, path, manifest)
        _download_if_needed(fetched, check)
        return fetched

    return _search_stores(stores, request, candidates, now, seal_type, load)


def preview(
    stores: Sequence[Store], candidates: int, now: datetime, max_bytes: int, request: Request = NEWEST
) -> FetchResult:
    """Return the choice of `fetch`, without writing a file. Raises the errors of `fetch`.

    A snapshot that is larger than `max_bytes`, or that is encrypted for a key that the store lacks, is not read. Its
    result has no `info`.
    """

    def load(copy: Copy, manifest: Manifest | None) -> FetchResult:
        fetched = FetchResult(copy, Path(os.devnull), manifest, changed=False)
        check_fields(manifest or {}, f"{copy.entry.name}.json")
        if copy.entry.size <= max_bytes and "age" not in (manifest or {}):
            fetched.info = _verify_remote(fetched)
            _check_manifest(manifest, fetched.info)
        elif manifest and _has_other_size(copy, manifest):
            raise RejectedError("its size differs from its manifest")
        return fetched

    return _search_stores(stores, request, candidates, now, None, load)


def _has_other_size(copy: Copy, manifest: Manifest) -> bool:
    sizes = [size for size in (manifest.get("size"), manifest.get("stored_size")) if size is not None]
    return bool(sizes) and copy.entry.size not in sizes


def _search_stores(
    stores: Sequence[Store],
    request: Request,
    candidates: int,
    now: datetime,
    seal_type: str | None,
    load: Callable[[Copy, Manifest | None], FetchResult],
) -> FetchResult:
    """Return the first snapshot that `load` accepts. See `fetch`."""
    if request.is_exact:
        inventory = take_inventory(stores, name=request.text, limit=0)
        _check_name(inventory, request.text)
    else:
        inventory = take_inventory(stores, limit=max(candidates, MAX_COMPARED), before=request.time)
    copies = _order(inventory, request, now)
    search = Search(request, copies, seal_type, now, Keyring.of(stores))
    fetched = _run(search, load, candidates)
    if fetched is None:
        raise _make_not_found(search, inventory, [] if request.is_exact else stores)
    fetched.unreachable = inventory.unreachable
    fetched.stores_with_log = inventory.with_log
    if not request.is_exact:
        _report_unexamined(fetched, stores, inventory)
        # A snapshot with a manifest is chosen before all others, so they are no alternative to it.
        with_manifest = [copy for copy in copies if copy.entry.has_manifest]
        _note_alternatives(fetched, with_manifest if fetched.manifest else [*copies, *inventory.unread], seal_type)
    fetched.rekey = describe_later_rekey(fetched.copy, fetched.manifest or {}, inventory.own)
    return fetched


def find(
    path: Path, candidates: int, now: datetime, seal_type: str | None = None, keyring: Keyring = NO_KEYS
) -> FetchResult:
    """Find the newest valid snapshot in a directory, or verify a single file. A manifest is not required.

    Args:
        path: a directory, or a file with any name.
        candidates: maximum number of snapshots to try in a directory.
        now: current time on this host.
        seal_type: consider only snapshots whose manifest has this seal type.

    Raises:
        SnapshotError: there is no valid candidate. The message lists the rejected ones and the reasons.
    """
    try:
        is_directory, status = path.is_dir(), path.stat()
    except FileNotFoundError:
        raise SnapshotError(f"{path} does not exist. Specify a snapshot file or its directory.") from None
    except OSError as error:
        raise SnapshotError(f"Cannot read {path}: {explain(error)}. Check its owner and mode.") from error
    store = FilesystemStore(str(path if is_directory else path.parent))
    if is_directory:
        inventory = take_inventory([store], limit=MAX_HEADERS)
    else:
        entry = StoredSnapshot(path.name, taken_at(path.name), status.st_size, False)
        inventory = Inventory([], [], [Copy(store, entry)])
    copies = [*inventory.own, *inventory.foreign]

    def load_copy(copy: Copy, manifest: Manifest | None) -> FetchResult:
        file = path / copy.entry.name if is_directory else path
        if not is_directory:
            manifest = flag_if_misdated(copy.entry, read_manifest(file))
        _refuse_encrypted(manifest)
        try:
            info = verify(file)
        except OSError as error:
            raise RejectedError(f"{file} cannot be read: {explain(error)}") from error
        if is_directory:
            _check_index(manifest, info)
        if manifest is None and (reason := copy.describe_repetition(info.sha256, info.index)):
            raise RejectedError(reason)
        return FetchResult(copy, file, manifest, info, changed=False)

    ordered = sort_newest_first(copies, now, verified_only=False)
    search = Search(Request.at_path(str(path)), ordered, seal_type, now, keyring)
    fetched = _run(search, load_copy, candidates)
    if fetched is None:
        raise _make_not_found(search, inventory, [store])
    fetched.stores_with_log = inventory.with_log
    _report_unexamined(fetched, [store] if is_directory else [], inventory)
    _note_alternatives(fetched, ordered, seal_type)
    with suppress(FileError):
        neighbors = copies if is_directory else list_store(store)
        fetched.rekey = describe_later_rekey(fetched.copy, fetched.manifest or {}, neighbors)
    return fetched


def _run(search: Search, load: Callable[[Copy, Manifest | None], FetchResult], candidates: int) -> FetchResult | None:
    """Return the result of a search, with its timeline and the copies that it has rejected."""

    def load_candidate(candidate: Candidate) -> FetchResult:
        loaded = load(candidate.copy, candidate.manifest)
        loaded.restore_test = candidate.restore_test
        loaded.doubts = _list_copy_doubts(loaded, expects_manifest=not search.request.is_path)
        if refusal := candidate.refusal:
            loaded.doubts = [f"{loaded.title} was not compared with its manifest, and may be flagged. {refusal}"]
        loaded.keyring = search.keyring
        if candidate.unauthentic:
            loaded.unauthentic = f"{loaded.title} may be forged: {candidate.unauthentic}. No other snapshot is usable."
            loaded.doubts.append(loaded.unauthentic)
        elif search.keyring.authenticates(loaded.manifest):
            loaded.vouched_by = Voucher.KEY
        _set_time(loaded)
        candidate.state = loaded.state
        return loaded

    try:
        fetched = search.run(load_candidate, candidates)
    except _CannotWriteError as error:
        raise StoreError(str(error)) from error
    if fetched is None:
        return None
    fetched.request = search.request
    fetched.timeline = search.timeline
    fetched.horizon = search.horizon
    # The list is stored in the journal of a recovery, which has a size limit.
    listed, omitted = search.list_rejected()[:_MAX_REJECTED], search.list_rejected()[_MAX_REJECTED:]
    trusted = [one for one in listed if one.state.reason is not Reason.UNAUTHENTIC]
    fetched.rejected_copies = [one.copy for one in trusted if one.copy.entry.has_manifest]
    fetched.rejected = [_reject(one.state) for one in listed]
    if omitted:
        fetched.rejected.append({**_reject(omitted[0].state), "name": f"{len(omitted)} more", "problem": "not listed"})
    return fetched


def _note_alternatives(fetched: FetchResult, copies: Sequence[Copy], seal_type: str | None) -> None:
    """Keep the copies that were not rejected."""
    rejected = {rejection["name"] for rejection in fetched.rejected}
    # The list of rejections is limited, and a flood of forged snapshots must not become rivals of the chosen one.
    rejected.update(state.name for state in fetched.timeline if state.reason is Reason.UNAUTHENTIC)
    in_time = [copy for copy in copies if copy.entry.taken_at.timestamp() <= fetched.request.until]
    fetched.seal_type = seal_type
    fetched.alternatives = [copy for copy in in_time if copy.entry.name not in rejected]


def _report_unexamined(fetched: FetchResult, stores: Sequence[Store], inventory: Inventory) -> None:
    """Add the stores and the files that the search has not tried, although they may have newer writes."""
    fetched.ignored = inventory.notes
    fetched.doubts += describe_ignored(stores)
    for one in inventory.unreachable:
        fetched.pass_over(State("", one["store"]).reject(Reason.UNREACHABLE, one["problem"]))
    for one in list_ignored(stores, fetched.copy.entry.taken_at):
        fetched.pass_over(State(one["name"], one["store"]).reject(Reason.INVALID_NAME, one["problem"]))
        fetched.rejected.append(one)
    newer = fetched.choice.passed_over
    undated = [_reject(state) for state in newer if state.reason is Reason.UNKNOWN_AGE]
    foreign = [_reject(state) for state in newer if state.reason is Reason.NO_MANIFEST]
    fetched.newer_foreign = foreign[:_MAX_UNTRIED]
    fetched.rejected += undated[:_MAX_UNTRIED] + fetched.newer_foreign


def _set_time(fetched: FetchResult) -> None:
    """Replace the time from the listing with the time in the manifest or the archive."""
    copy = fetched.copy
    # Only an entry that was dated by its header has an index. A preview may read no more of it.
    listed_at = int(copy.entry.taken_at.timestamp()) if copy.entry.index else 0
    time = get_time(fetched.manifest, fetched.info.written_at if fetched.info else listed_at)
    fetched.copy = replace(copy, entry=replace(copy.entry, taken_at=time))
    if time == UNKNOWN_TIME:
        fetched.doubts.append(f"The age of {copy.entry.name} is unknown: no manifest or tar header has its time.")


def _reject(state: State) -> dict[str, str]:
    return {"name": state.name, "store": state.store, "problem": state.detail}


def describe_foreign(copy: Copy) -> str:
    """Return the doubt about a chosen snapshot without a manifest."""
    return f"{copy.entry.name} in {copy.store.label} has no manifest, so its source cluster is unknown."


def _list_copy_doubts(fetched: FetchResult, *, expects_manifest: bool) -> list[str]:
    copy, manifest = fetched.copy, fetched.manifest or {}
    location = f"{copy.entry.name} in {copy.store.label}"
    if fetched.manifest is None and expects_manifest:
        return [describe_foreign(copy)]
    if manifest.get("flagged"):
        return [f"{location} is flagged: {manifest['flagged']}. Restore it only if you know why this happened."]
    if ahead := copy.find_higher_index(fetched.info.index if fetched.info else manifest.get("index") or 0):
        doubt = (
            f"{location} has a lower Raft index than the older snapshot {ahead}. This is expected only if the cluster "
            "was restored or rebuilt between the two snapshots. Otherwise, request the older snapshot by name."
        )
        return [doubt]
    return []


def _check_index(manifest: Manifest | None, info: SnapshotInfo) -> None:
    """Reject a manifest that claims another Raft index, because the choice of a snapshot relies on that index."""
    if manifest is not None and manifest.get("index") not in (None, info.index):
        raise RejectedError(f"its Raft index is {info.index}, but its manifest has {manifest['index']}")


def _check_manifest(manifest: Manifest | None, info: SnapshotInfo) -> None:
    if manifest is not None and manifest.get("sha256") != info.sha256:
        raise RejectedError(
            f"it is a valid snapshot, but its manifest describes a different snapshot (sha256 {info.sha256}, "
            f"expected {manifest.get('sha256')})"
        )
    _check_index(manifest, info)


def _refuse_encrypted(manifest: Manifest | None) -> None:
    if "age" in (manifest or {}):
        problem = "it is encrypted. Give the private age key with --identity, or in age_identity"
        raise RejectedError(problem).with_code(Code.NO_AGE_KEY)


def _download_if_needed(fetched: FetchResult, check: bool) -> None:
    """Download the chosen copy unless the file already has the same content."""
    path, manifest = fetched.path, fetched.manifest
    _refuse_encrypted(manifest)
    # The reason for a flag may have made the manifest too large for the restore.
    check_fields(manifest or {}, f"{fetched.copy.entry.name}.json")
    if path.is_file():
        with suppress(SnapshotError, FileError, OSError):
            info = verify(path) if manifest is None else verify_file(path)
            if info.sha256 == (_verify_remote(fetched).sha256 if manifest is None else manifest.get("sha256")):
                _check_index(manifest, info)
                fetched.info = info
                fetched.changed = manifest is not None and read_manifest(path) != manifest
    # The replay of a log would find a damaged snapshot only after the choice.
    lacks_passport = not (manifest or {}).get("passport")
    if check and fetched.info is None and (lacks_passport or _has_usable_log(fetched.copy.store)):
        fetched.info = _verify_remote(fetched)
        _check_manifest(manifest, fetched.info)
    if check or not fetched.changed:
        return
    if fetched.info is None:
        fetched.info = _download(fetched.copy, path, manifest)
    if manifest is not None:
        try:
            write_json(manifest_path(path), manifest)
        except FileError as error:
            raise _CannotWriteError(
                f"{path} was written and verified, but its manifest could not be written: {error}"
            ) from error


def _has_usable_log(store: Store) -> bool:
    with suppress(FileError), isolate_store(store):
        return bool(Keyring.of([store]).keys and store.list_folder(f"{LOG_FOLDER}/"))
    return False


def _verify_remote(fetched: FetchResult) -> SnapshotInfo:
    # Not through base/: this opens the null device.
    with Path(os.devnull).open("wb") as sink:
        return _receive(fetched.copy, fetched.path, sink)


def _download(copy: Copy, path: Path, manifest: Manifest | None) -> SnapshotInfo:
    try:
        with new_file(path) as file:
            info = _receive(copy, path, file)
            _check_manifest(manifest, info)
            remove_stale_manifest(path, file)
    except FileError as error:
        raise _CannotWriteError(str(error)) from error
    return info


def _receive(copy: Copy, path: Path, file: IO[bytes]) -> SnapshotInfo:
    reader = SnapshotReader()
    try:
        with ExitStack() as stack:
            with isolate_store(copy.store):
                chunks = stack.enter_context(copy.store.reader(copy.entry.name))
            for chunk in unwrap(limit_size(chunks, copy.entry.name, copy.entry.size)):
                reader.feed(chunk)
                try:
                    file.write(chunk)
                except OSError as error:
                    raise _CannotWriteError(
                        f"Cannot write {path}: {explain(error)}. Free up disk space or choose another directory, then "
                        "run this again."
                    ) from error
        return reader.finish()
    except (FileError, SnapshotError) as error:
        raise RejectedError(str(error)) from error
