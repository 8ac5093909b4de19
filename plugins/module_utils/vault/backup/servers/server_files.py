# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the programs and plugins of the servers in a folder of a store, once for each SHA-256.

A copy is named ``SHA256-NUMBER.snap``, because a store writes only that suffix and never overwrites an object.
A copy with the next number replaces a damaged one, which may be locked.

The backups never delete a copy. The next backup uploads a deleted program again, but only protect_vault replaces a
plugin.
"""

from __future__ import annotations

import hashlib
import os
import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import nullcontext, suppress
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import IO, Any

from ....base.disk.files import MAX_SECRET_BYTES, new_file
from ....base.errors import CustodesError, ManifestError, StoreError
from ....report.model import Note, OpenPoint, Remark
from ...snapshot.manifest import FORMAT
from ...snapshot.names import SERVER_FILES_FOLDER, SUFFIX, UNKNOWN_TIME
from ...stores import open_store
from ...stores.base import Store, StoredSnapshot, limit_size
from ...stores.encrypted import EncryptedStore
from ...stores.spec import AGE_OPTIONS, StoreSpec
from ...streams import hash_chunks, iter_chunks, open_large
from ..lock_times import get_longest_days, outlast_snapshots


def _open_plain(store: StoreSpec) -> Store:
    """Return the folder of a store, without age. A node has no private key, so it checks the encrypted bytes."""
    return open_store(store.in_folder(SERVER_FILES_FOLDER).without(AGE_OPTIONS))


def upload(
    options: StoreSpec,
    file: IO[bytes],
    sha256: str,
    report: Callable[[Remark], None],
    *,
    reads_back: bool = False,
    check_mode: bool = False,
) -> bool:
    """Store a file unless the store has it. Return whether it was missing. Raises CustodesError and OSError.

    An existing copy is compared by its size, and with `reads_back` by its content.
    """
    # A recovery must be able to read the program immediately, whatever the class of the snapshots.
    folder = options.in_folder(SERVER_FILES_FOLDER).without(["storage_class"])
    plain = _open_plain(options)
    recipients = hashlib.sha256(str(sorted(options.get("age_recipients") or ())).encode()).hexdigest()
    copies = _list_copies(plain, sha256)
    number, lock_days = max(copies, default=0), get_longest_days(options)
    if copies:
        flaw = _find_flaw(plain, copies[number], recipients, reads_back=reads_back)
        if not flaw:
            if not check_mode:
                _extend_lock(plain, copies[number].name, lock_days, report)
            return False
        report(Note(f"{plain.label}/{copies[number].name} {flaw}, so a new copy replaces it."))
    if check_mode:
        return True
    store, name = open_store(folder), f"{sha256}-{number + 1}{SUFFIX}"
    with suppress(StoreError):
        store.clean(timedelta(days=1))
    with store.writer(name) as writer:
        if hash_chunks(iter_chunks(file), writer.write) != sha256:
            raise StoreError("The file has changed during this run, and was not stored. Run this again.")
    if not _is_written(store, name, sha256, file.tell()):
        raise StoreError(
            f"The new copy {store.label}/{name} has a wrong checksum. Check the store, and run this again."
        )
    for remark in store.check_protection(name):
        report(remark)
    manifest = {"format": FORMAT, "name": name, "size": file.tell(), "sha256": sha256, "recipients": recipients}
    store.write_manifest(name, {**manifest, "is_public": True})
    _extend_lock(plain, name, lock_days, report)
    return True


def list_damaged(options: StoreSpec, checksums: Collection[str]) -> list[str]:
    """Return the checksums of the files that a store lacks, or cannot return. Raises CustodesError."""
    if not checksums:
        return []
    folder = _open_plain(options)
    return [sha256 for sha256 in checksums if _inspect(folder, _list_copies(folder, sha256))]


def _inspect(folder: Store, copies: Mapping[int, StoredSnapshot]) -> str:
    return _find_damage(folder, copies[max(copies)]) if copies else "is missing"


def keep(options: StoreSpec, sha256: str, program: str, report: Callable[[Remark], None]) -> bool:
    """Extend the lock of a file, or store it again if it is this host's `program`. Return whether it is usable.

    Raises CustodesError and OSError.
    """
    folder = _open_plain(options)
    copies = _list_copies(folder, sha256)
    flaw = _inspect(folder, copies)
    if not flaw:
        _extend_lock(folder, copies[max(copies)].name, get_longest_days(options), report)
        return True
    subject = f"The server's file with the SHA-256 {sha256} in {folder.label} {flaw}."
    if os.access(program, os.R_OK):
        with open_large(os.path.realpath(program)) as file:
            if hash_chunks(iter_chunks(file)) == sha256:
                upload(options, file, sha256, report)
                report(Note(f"{subject} It was uploaded again. Check the lifecycle rules."))
                return True
    report(Note(f"{subject} Check the lifecycle rules, and run protect_vault."))
    return False


def is_intact(options: StoreSpec, sha256: str) -> bool:
    """Return whether a recovery finds a copy without visible damage. This reads only its start. Raises FileError."""
    versions = _iter_versions(_open_plain(options), sha256)
    return any(not _find_damage(store, copy) for store in versions for copy in _list_copies(store, sha256).values())


def _extend_lock(folder: Store, name: str, days: float, report: Callable[[Remark], None]) -> None:
    try:
        outlast_snapshots(folder, name, days, datetime.now(timezone.utc))
    except StoreError as error:
        report(OpenPoint(f"{error} When its lock ends, the backup's key can delete this file of the server."))


def iter_exposures(options: StoreSpec, current: Collection[str]) -> Iterator[str]:
    """Yield a sentence for each script or key that an earlier version may have uploaded. Raises CustodesError.

    The operator deletes such a copy, because an older kit needs it, and the agent cannot delete a locked version.
    """
    folder = _open_plain(options)
    for copy in folder.list_snapshots():
        if copy.name.partition("-")[0] in current or _read_manifest(folder, copy).get("is_public"):
            continue
        start = read_start(folder, copy)
        if start is None or start.startswith(b"age-encryption.org/"):
            # Only the size is known, and a compiled plugin has many megabytes.
            is_program = copy.size > MAX_SECRET_BYTES
        else:
            is_program = start.startswith(b"\x7fELF")
        if not is_program:
            yield (
                f"An earlier run has uploaded {folder.label}/{copy.name}, which may be a script or a key from the "
                "plugin directory. Its name begins with the file's SHA-256. Change any secret in that file, "
                "and delete the object with all its versions."
            )


def read_start(store: Store, copy: StoredSnapshot) -> bytes | None:
    """Return the first bytes of a copy, or None if it is archived."""
    try:
        with store.reader(copy.name) as chunks:
            return next(chunks, b"")
    except StoreError as error:
        # The code is that of S3, and the status is Azure's. Google serves all its classes immediately.
        if getattr(error, "code", "") == "InvalidObjectState" or getattr(error, "status", 0) == 409:
            return None
        raise


def _read_manifest(store: Store, copy: StoredSnapshot) -> Mapping[str, Any]:
    with suppress(ManifestError):
        return store.read_manifest(copy.name) or {}
    return {}


def download(stores: Sequence[StoreSpec], sha256: str, size: int, directory: Path | None) -> Path | None:
    """Return ``directory/SHA256``, verified against this checksum from the kit. Raises FileError.

    Without a directory, only verify the file in the store.
    """
    path = directory / sha256 if directory else None
    if path:
        with suppress(OSError), open_large(str(path)) as file:
            if hash_chunks(iter_chunks(file)) == sha256:
                return path

    problems: list[str] = []
    for store, name in _iter_sources(stores, sha256, problems):
        try:
            _copy(store, name, sha256, size, path)
        except StoreError as error:
            problems.append(str(error))
        else:
            return path
    raise StoreError(f"Cannot download the file with the SHA-256 {sha256}. {' '.join(problems) or 'No store has it.'}")


def _copy(store: Store, name: str, sha256: str, size: int, path: Path | None) -> None:
    with store.reader(name) as chunks, new_file(path, sync=False) if path else nullcontext() as file:
        if hash_chunks(limit_size(chunks, name, size), file.write if file else None) != sha256:
            raise StoreError(f"{store.label}/{name} does not have the checksum that the kit expects.")


def _iter_sources(stores: Sequence[StoreSpec], sha256: str, problems: list[str]) -> Iterator[tuple[Store, str]]:
    for options in stores:
        try:
            for store in _iter_versions(open_store(options.in_folder(SERVER_FILES_FOLDER)), sha256):
                copies = _list_copies(store, sha256)
                yield from ((store, copies[number].name) for number in sorted(copies, reverse=True))
        except CustodesError as error:
            problems.append(str(error))


def _iter_versions(store: Store, sha256: str) -> Iterator[Store]:
    yield store
    yield from store.open_earlier(UNKNOWN_TIME, sha256)


def _list_copies(store: Store, sha256: str) -> dict[int, StoredSnapshot]:
    pattern = re.compile(rf"{re.escape(sha256)}-([0-9]+){SUFFIX}")
    return {int(match[1]): copy for copy in store.list_snapshots() if (match := pattern.fullmatch(copy.name))}


def _find_damage(store: Store, copy: StoredSnapshot) -> str:
    if read_start(store, copy) is None:
        return "is in an archive storage class"
    manifest = _read_manifest(store, copy)
    if not manifest:
        return "has no valid manifest"
    return "has a wrong size" if copy.size != manifest.get("stored_size", manifest.get("size")) else ""


def _find_flaw(store: Store, copy: StoredSnapshot, recipients: str, *, reads_back: bool) -> str:
    if damage := _find_damage(store, copy):
        return damage
    manifest = _read_manifest(store, copy)
    if manifest.get("recipients") != recipients:
        return "was stored with other age keys"
    expected = manifest.get("stored_sha256") or copy.name.partition("-")[0]
    if reads_back and _read_checksum(store, copy.name, copy.size) != expected:
        return "has a wrong checksum"
    return ""


def _is_written(store: Store, name: str, sha256: str, size: int) -> bool:
    if isinstance(store, EncryptedStore):
        return bool(store.verify_ciphertext(name, read_back=False))
    matches = store.checksum_matches(name, sha256)
    return _read_checksum(store, name, size) == sha256 if matches is None else matches


def _read_checksum(store: Store, name: str, size: int) -> str:
    with store.reader(name) as chunks:
        return hash_chunks(limit_size(chunks, name, size))
