# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the newest valid snapshot in one or more stores, or in a directory on this host."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, replace
from datetime import datetime
from pathlib import Path
from typing import IO

from ..base.errors import FileError, RefusedError, SnapshotError, StoreError
from ..base.files import explain, new_file, write_json
from ..base.times import CLOCK_TOLERANCE, format_time, parse_datetime
from ..snapshot.archive import SnapshotInfo, SnapshotReader, verify_file
from ..snapshot.chosen import ChosenSnapshot, Replay, RestoreTest, describe_content
from ..snapshot.compression import unwrap
from ..snapshot.keys import Keys
from ..snapshot.manifest import Manifest, check_fields, manifest_path, read_manifest, remove_stale_manifest, verify
from ..snapshot.names import SUFFIX, UNKNOWN_TIME, format_taken_at, get_local_name, is_snapshot_name, taken_at
from ..stores.base import Store, StoredSnapshot, is_valid_name, limit_size
from ..stores.filesystem import FilesystemStore
from .copies import (
    MAX_CLOCK_SKEW,
    MAX_COMPARED,
    Copy,
    affects_one_item,
    date_by_header,
    describe_ignored,
    flag_if_misdated,
    get_time,
    isolate_store,
    list_ignored,
    list_store,
    sort_newest_first,
)
from .generations import describe_later_rekey
from .inventory import MAX_HEADERS, Inventory, get_likely_time, take_inventory
from .request import LATEST, PREVIOUS, Kind, Request, parse_cutoff
from .restore_tests import describe_damage, read_restore_test

_MAX_REJECTED = 100
_MAX_UNDATED = 10


def _select_by_name(inventory: Inventory, name: str) -> list[Copy]:
    """Return the copies to try, those with a manifest first. Raises SnapshotError."""
    copies = [copy for copy in inventory.copies if copy.entry.name == name]
    if copies or is_snapshot_name(name) or "/" in name:
        return copies
    if parse_cutoff(name):
        raise SnapshotError(f"The time '{name}' has no time zone. Add Z for UTC, or an offset such as +01:00.")
    raise SnapshotError(
        f"'{name}' is not a valid snapshot. Use '{LATEST}', '{PREVIOUS}', the name of a file in the store, or a time "
        "such as 2026-11-24T05:30:00Z."
    )


def _select_by_age(inventory: Inventory, request: Request, now: datetime) -> list[Copy]:
    """Return the copies to try: those with a manifest, newest first, and then the others."""
    cutoff = request.time
    own, foreign = (
        [copy for copy in copies if cutoff is None or UNKNOWN_TIME < copy.entry.taken_at <= cutoff]
        for copies in (inventory.own, inventory.foreign)
    )
    own = sort_newest_first(own, now)
    if request.kind is Kind.PREVIOUS and own:
        foreign = [copy for copy in foreign if UNKNOWN_TIME < copy.entry.taken_at < own[0].entry.taken_at]
    # A copy that has lost its manifest is not foreign. The manifest in another store may flag it.
    names = {copy.entry.name for copy in inventory.own}
    foreign = [copy for copy in foreign if copy.entry.name not in names]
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


def _make_not_found(name: str, inventory: Inventory, rejected: list[dict[str, str]]) -> SnapshotError:
    message = describe_not_found(name, inventory.copies, rejected, inventory.unreachable)
    return SnapshotError(" ".join([message, *inventory.notes]))


class _RejectedError(Exception):
    """This copy cannot be used, but another one may be valid."""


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
        warnings: reasons to doubt the chosen snapshot.
        rekey: warning that the cluster's keys changed later, or None if no newer snapshot shows a key change.
        restore_test: see `read_restore_test`.
        ignored: sentences that name the folders and files that were not considered.
        newer_foreign: the items of `rejected` that were passed over only because they have no manifest.
        alternatives: the copies that could have been chosen in its place, newest first. Empty for a request by name.
        seal_type: the seal type that was requested. `alternatives` can have other types.
        tampering: warning that the copy is an earlier version of a deleted or overwritten snapshot.
        replay, base: set if `path`, `manifest` and `info` describe the copy together with its archived Raft log.
        log_notes: the items of `warnings` that are about that log.
        keys: the keys after a replay in check mode, which keeps no file.
    """

    copy: Copy
    path: Path
    manifest: Manifest | None
    info: SnapshotInfo | None = None
    changed: bool = True
    rejected: list[dict[str, str]] = field(default_factory=list)
    unreachable: list[dict[str, str]] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    rekey: str | None = None
    restore_test: RestoreTest | None = None
    ignored: list[str] = field(default_factory=list)
    newer_foreign: list[dict[str, str]] = field(default_factory=list)
    alternatives: list[Copy] = field(default_factory=list)
    seal_type: str | None = None
    tampering: str = ""
    replay: Replay | None = None
    base: FetchResult | None = None
    log_notes: list[str] = field(default_factory=list)
    keys: Keys | None = None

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
        if self.replay:
            result["replay"] = self.replay
        if self.log_notes:
            result["log_notes"] = self.log_notes
        return {**result, **describe_content(self.info)} if self.info else result


def fetch(
    stores: Sequence[Store],
    name: str,
    dest: Path,
    candidates: int,
    now: datetime,
    check: bool = False,
    seal_type: str | None = None,
) -> FetchResult:
    """Download a snapshot to `dest`, verify it, and write its manifest. The files have mode 0600.

    Args:
        stores: stores to choose from.
        name: ``latest``, ``previous`` (the second newest), a snapshot name, or an ISO 8601 timestamp. A timestamp
            selects the newest snapshot taken at or before that time. Unless it is requested by name, a snapshot without
            a manifest is tried after all those with one.
        dest: file to replace, or a directory for a file with the name from `get_local_name`.
        candidates: maximum number of snapshots to try. Each may have copies in several stores. A snapshot that is
            requested by name is the only candidate.
        now: current time on this host.
        check: write no file, and read the snapshot only if its manifest has no passport.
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

    return _choose(stores, name, candidates, now, seal_type, load)


def preview(stores: Sequence[Store], candidates: int, now: datetime, max_bytes: int, name: str = LATEST) -> FetchResult:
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
        elif manifest and copy.entry.size not in (manifest.get("size"), manifest.get("stored_size")):
            raise _RejectedError("its size differs from its manifest")
        return fetched

    return _choose(stores, name, candidates, now, None, load)


def _choose(
    stores: Sequence[Store],
    name: str,
    candidates: int,
    now: datetime,
    seal_type: str | None,
    load: Callable[[Copy, Manifest | None], FetchResult],
) -> FetchResult:
    """Return the first snapshot that `load` accepts. See `fetch`."""
    request = Request.parse(name)
    cutoff = request.time
    by_name = request.kind is Kind.NAME
    if by_name:
        inventory = take_inventory(stores, name=name, limit=0)
        chosen = _select_by_name(inventory, name)
    else:
        inventory = take_inventory(stores, limit=max(candidates, MAX_COMPARED), before=cutoff)
        chosen = _select_by_age(inventory, request, now)

    def load_copy(copy: Copy, manifest: Manifest | None) -> FetchResult:
        if cutoff and manifest:
            _check_written_before(copy, manifest, cutoff)
        fetched = load(copy, manifest)
        fetched.unreachable = inventory.unreachable
        fetched.warnings = _get_copy_warnings(fetched, expects_manifest=True)
        return fetched

    fetched, rejected = _find_first_usable(
        chosen, load_copy, candidates, by_name=by_name, skip_newest=request.kind is Kind.PREVIOUS, seal_type=seal_type
    )
    searched = [] if by_name else stores
    if fetched is None:
        raise _make_not_found(name, inventory, rejected + list_ignored(searched))
    if not by_name:
        _report_ignored(fetched, stores, inventory)
        _report_undated(fetched, inventory.own if fetched.manifest else [*inventory.own, *inventory.foreign])
        # A snapshot with a manifest is chosen before all others, so they are no alternative to it.
        peers = (
            [copy for copy in chosen if copy.entry.has_manifest] if fetched.manifest else [*chosen, *inventory.unread]
        )
        _note_alternatives(fetched, peers, cutoff, seal_type)
    if not by_name and request.kind is not Kind.PREVIOUS:
        _report_newer_foreign(fetched, inventory.foreign, cutoff or now + MAX_CLOCK_SKEW)
    fetched.rekey = describe_later_rekey(fetched.copy, fetched.manifest or {}, inventory.own)
    return fetched


def find(path: Path, candidates: int, now: datetime, seal_type: str | None = None) -> FetchResult:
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
        try:
            info = verify(file)
        except OSError as error:
            raise _RejectedError(f"{file} cannot be read: {explain(error)}") from error
        if is_directory:
            _check_index(manifest, info)
        if manifest is None and (reason := copy.describe_repetition(info.sha256, info.index)):
            raise _RejectedError(reason)
        found = FetchResult(copy, file, manifest, info, changed=False)
        found.warnings = _get_copy_warnings(found, expects_manifest=False)
        return found

    chosen = sort_newest_first(copies, now, verified_only=False)
    fetched, rejected = _find_first_usable(chosen, load_copy, candidates, by_name=not is_directory, seal_type=seal_type)
    if fetched is None:
        raise _make_not_found(str(path), inventory, rejected + list_ignored([store]))
    _report_ignored(fetched, [store] if is_directory else [], inventory)
    _report_undated(fetched, copies)
    _note_alternatives(fetched, chosen, None, seal_type)
    with suppress(FileError):
        neighbors = copies if is_directory else list_store(store)
        fetched.rekey = describe_later_rekey(fetched.copy, fetched.manifest or {}, neighbors)
    return fetched


def _note_alternatives(
    fetched: FetchResult, copies: Sequence[Copy], cutoff: datetime | None, seal_type: str | None
) -> None:
    """Keep the copies that were not rejected."""
    rejected = {rejection["name"] for rejection in fetched.rejected}
    in_time = [copy for copy in copies if cutoff is None or copy.entry.taken_at <= cutoff]
    fetched.seal_type = seal_type
    fetched.alternatives = [copy for copy in in_time if copy.entry.name not in rejected]


def _report_ignored(fetched: FetchResult, stores: Sequence[Store], inventory: Inventory) -> None:
    """Warn about snapshots with invalid names, and list them as rejected unless they are older than the chosen one."""
    fetched.ignored = inventory.notes
    fetched.warnings += describe_ignored(stores)
    fetched.rejected += list_ignored(stores, fetched.copy.entry.taken_at)


def _report_newer_foreign(fetched: FetchResult, foreign: Sequence[Copy], until: datetime) -> None:
    """List the copies without a manifest that are newer than the chosen one, by their header or else by their name."""
    reported = {fetched.copy.entry.name, *(rejection["name"] for rejection in fetched.rejected)}
    newer = [
        copy
        for copy in foreign
        if copy.entry.name not in reported and fetched.copy.entry.taken_at < get_likely_time(copy) <= until
    ]
    problem = "it is newer, but it has no manifest, so its cluster is unknown. To use it, request it by name"
    fetched.newer_foreign = [_reject(copy, problem) for copy in newer[:_MAX_UNDATED]]
    fetched.rejected += fetched.newer_foreign


def _report_undated(fetched: FetchResult, copies: Sequence[Copy]) -> None:
    """List the copies of unknown age as rejected. They were not tried, but any of them may be the newest."""
    reported = {fetched.copy.entry.name, *(rejection["name"] for rejection in fetched.rejected)}
    undated = [copy for copy in copies if copy.entry.taken_at == UNKNOWN_TIME and copy.entry.name not in reported]
    problem = "its age is unknown, because no time can be read from a manifest or from its tar header"
    fetched.rejected += [
        _reject(copy, problem if copy.entry.size else "it is empty") for copy in undated[:_MAX_UNDATED]
    ]


def _set_time(fetched: FetchResult) -> None:
    """Replace the time from the listing with the time in the manifest or the archive."""
    copy, time = fetched.copy, get_time(fetched.manifest, fetched.info.written_at if fetched.info else 0)
    fetched.copy = replace(copy, entry=replace(copy.entry, taken_at=time))
    if time == UNKNOWN_TIME:
        fetched.warnings.append(f"The age of {copy.entry.name} is unknown: no manifest or tar header has its time.")


def _find_first_usable(
    chosen: Sequence[Copy],
    load_copy: Callable[[Copy, Manifest | None], FetchResult],
    candidates: int,
    *,
    by_name: bool,
    skip_newest: bool = False,
    seal_type: str | None = None,
) -> tuple[FetchResult | None, list[dict[str, str]]]:
    """Return the first valid copy, and the copies that were rejected before it.

    Args:
        chosen: copies, in the order in which they are tried.
        load_copy: function that verifies a copy.
        candidates: maximum number of snapshots to try.
        by_name: the operator requested this snapshot by name, so it may be flagged or have an archived manifest.
        skip_newest: skip the newest snapshot that is not flagged.
        seal_type: skip snapshots with a different seal type, unless they were requested by name.
    """
    rejected: list[dict[str, str]] = []
    tried: set[str] = set()
    other_seals: list[Copy] = []
    skipped = ""
    # If the store refuses to return the manifest of a copy requested by name, that copy moves to the end of the queue,
    # with the error. Copies that can be compared with their manifest are therefore tried first.
    queue = [(copy, "") for copy in chosen]
    for copy, refusal in queue:
        name = copy.entry.name
        if name not in tried and len(tried) >= max(candidates, 1):
            break
        try:
            # A file that is specified by path may have a name that is not valid in a store.
            may_have_manifest = is_valid_name(name) or copy.entry.has_manifest
            manifest = copy.compared_manifest() if may_have_manifest and not refusal else None
        except FileError as error:
            if by_name and isinstance(error, RefusedError):
                queue.append((copy, str(error)))
                continue
            # Damaged manifests do not count as tried. If they did, a few of them would use up all candidates.
            if not affects_one_item(error):
                tried.add(name)
            rejected.append(_reject(copy, str(error)))
            continue
        try:
            if not by_name and seal_type not in (None, (manifest or {}).get("seal_type")):
                other_seals.append(copy)
                continue
            is_lost = manifest is None and copy.entry.has_manifest
            flagged = "its manifest has disappeared" if is_lost else (manifest or {}).get("flagged")
            if flagged and not by_name:
                # Flagged snapshots do not count as tried. If they did, they could use up all candidates before the
                # search reaches a valid snapshot.
                rejected.append(_reject(copy, f"it is flagged: {flagged}"))
                continue
            if skip_newest and skipped in ("", name):
                skipped = name
                continue
            restore_test = read_restore_test(copy.store, copy.entry, manifest)
            # This counts as tried, so that forged results cannot force the choice of an arbitrarily old snapshot.
            if not by_name and (damage := describe_damage(restore_test)):
                raise _RejectedError(damage)  # noqa: TRY301
            fetched = load_copy(copy, manifest)
            fetched.restore_test = restore_test
        except (FileError, SnapshotError, _RejectedError) as error:
            # Archived snapshots do not count as tried. If they did, they could use up all candidates before the search
            # reaches an older, readable copy in another store.
            if getattr(error.__cause__, "code", None) != "InvalidObjectState":
                tried.add(name)
            rejected.append(_reject(copy, str(error)))
        except _CannotWriteError as error:
            raise StoreError(str(error)) from error
        else:
            # The list is stored in the journal of a recovery, which has a size limit.
            if omitted := rejected[_MAX_REJECTED:]:
                rejected[_MAX_REJECTED:] = [{**omitted[0], "name": f"{len(omitted)} more", "problem": "not listed"}]
            fetched.rejected = rejected
            if refusal:
                fetched.warnings = [f"{name} was not compared with its manifest, and may be flagged. {refusal}"]
            _set_time(fetched)
            return fetched, rejected
    if other_seals:
        rejected.append(
            {**_reject(other_seals[0], f"the seal type is not {seal_type}"), "name": f"{len(other_seals)} more"}
        )
    return None, rejected


def _reject(copy: Copy, problem: str) -> dict[str, str]:
    return {"name": copy.entry.name, "store": copy.store.label, "problem": problem[:2000]}


def describe_foreign(copy: Copy) -> str:
    """Return the warning about a chosen snapshot without a manifest."""
    return f"{copy.entry.name} in {copy.store.label} has no manifest, so its source cluster is unknown."


def _get_copy_warnings(fetched: FetchResult, *, expects_manifest: bool) -> list[str]:
    copy, manifest = fetched.copy, fetched.manifest or {}
    location = f"{copy.entry.name} in {copy.store.label}"
    if fetched.manifest is None and expects_manifest:
        return [describe_foreign(copy)]
    if manifest.get("flagged"):
        return [f"{location} is flagged: {manifest['flagged']}. Restore it only if you know why this happened."]
    if ahead := copy.find_higher_index(fetched.info.index if fetched.info else manifest.get("index") or 0):
        warning = (
            f"{location} has a lower Raft index than the older snapshot {ahead}. This is expected only if the cluster "
            "was restored or rebuilt between the two snapshots. Otherwise, request the older snapshot by name."
        )
        return [warning]
    return []


def _check_written_before(copy: Copy, manifest: Manifest, cutoff: datetime) -> None:
    """Reject a snapshot that the server wrote after the requested time. The date of a backup can be earlier."""
    if manifest.get("escrow_of") or "age" in manifest:
        return
    written_at = date_by_header(copy.store, copy.entry).taken_at
    delay = (written_at - copy.entry.taken_at).total_seconds()
    # A listing shows the date of the backup, and a request for exactly that date means this snapshot.
    is_meant = cutoff == copy.entry.taken_at and delay <= CLOCK_TOLERANCE
    if written_at > cutoff and not is_meant:
        raise _RejectedError(f"the server wrote it at {format_time(written_at.timestamp())}, after the requested time")


def _check_index(manifest: Manifest | None, info: SnapshotInfo) -> None:
    """Reject a manifest that claims another Raft index, because the choice of a snapshot relies on that index."""
    if manifest is not None and manifest.get("index") not in (None, info.index):
        raise _RejectedError(f"its Raft index is {info.index}, but its manifest has {manifest['index']}")


def _check_manifest(manifest: Manifest | None, info: SnapshotInfo) -> None:
    if manifest is not None and manifest.get("sha256") != info.sha256:
        raise _RejectedError(
            f"it is a valid snapshot, but its manifest describes a different snapshot (sha256 {info.sha256}, "
            f"expected {manifest.get('sha256')})"
        )
    _check_index(manifest, info)


def _download_if_needed(fetched: FetchResult, check: bool) -> None:
    """Download the chosen copy unless the file already has the same content."""
    path, manifest = fetched.path, fetched.manifest
    if "age" in (manifest or {}):
        raise _RejectedError("it is encrypted. Give the private age key with --identity, or in age_identity")
    # The reason for a flag may have made the manifest too large for the restore.
    check_fields(manifest or {}, f"{fetched.copy.entry.name}.json")
    if path.is_file():
        with suppress(SnapshotError, FileError, OSError):
            info = verify(path) if manifest is None else verify_file(path)
            if info.sha256 == (_verify_remote(fetched).sha256 if manifest is None else manifest.get("sha256")):
                _check_index(manifest, info)
                fetched.info = info
                fetched.changed = manifest is not None and read_manifest(path) != manifest
    if check and fetched.info is None and not (manifest or {}).get("passport"):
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
        raise _RejectedError(str(error)) from error
