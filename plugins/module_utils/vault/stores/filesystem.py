# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A snapshot store in a local or mounted directory."""

from __future__ import annotations

import errno
import fnmatch
import os
import re
import shutil
import stat
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from datetime import datetime, timedelta, timezone
from itertools import islice
from pathlib import Path
from typing import IO, Any, ClassVar

from ...base.disk.files import explain, new_file, remove_unless_in_use, sync_directory, write_json
from ...base.disk.paths import make_directory, remove_empty_directory, remove_file
from ...base.errors import InvalidResponseError, RefusedError, StoreError
from ...report.model import Remark
from ..snapshot.manifest import Manifest, read_manifest
from ..snapshot.names import is_date_folder, taken_at
from .base import (
    EVIDENCE,
    LOCK,
    MANIFEST_SUFFIX,
    Listing,
    Store,
    StoredSnapshot,
    StoreType,
    check_name,
    find_ignored_names,
    is_valid_name,
    make_exists_error,
    sort_newest_first,
)
from .lifecycle import Lifecycle

MAX_ENTRIES = 250_000
"""Limit for the files in the directory. A listed snapshot needs about 2 KiB of memory."""
_CHUNK = 1024 * 1024
_OWN_PARTIAL = re.compile(r"\..+\.snap(\.json)?\.[0-9a-f]{16}\.partial")
"""The temporary names of `new_file`. Another program may be writing a file with a similar name."""


def _open_regular(path: str, _flags: int) -> int:
    """Open a file for reading. Refuse a link or a FIFO, which the listing omits too. Raises OSError."""
    handle = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC)
    if not stat.S_ISREG(os.fstat(handle).st_mode):
        os.close(handle)
        raise OSError(0, f"{path} is not a regular file")
    return handle


class _FileWriter:
    """Raise StoreError if a write fails, so that a full disk does not abort the uploads to other destinations."""

    def __init__(self, file: IO[bytes], path: Path) -> None:
        self._file = file
        self._path = path

    def write(self, data: bytes) -> None:
        try:
            self._file.write(data)
        except OSError as error:
            raise StoreError(
                f"Cannot write {self._path}: {explain(error)}. The file was not created. Free some space or choose "
                "another directory, then run this again."
            ) from error


class FilesystemStore(StoreType):
    """A directory. The first write creates it with mode 0700 if its parent directory exists."""

    kind = "filesystem"
    url_forms = (r"file:(?://(?:localhost)?(?=[/~.])|(?!//))(?P<path>.+)",)
    option_specs: ClassVar = {"path": {"type": "path"}}
    required_options = ("path",)

    def __init__(self, path: str, log_key: str | None = None, authenticated_since: str | None = None) -> None:
        self.label = path
        self.log_key = log_key
        self.authenticated_since = authenticated_since
        self._directory = Path(path)
        self.ignored_names: list[str] = []
        """Snapshots that the last listing left out because of their names."""
        self.lacks_directory = False
        """Whether the last listing found no directory."""

    @contextmanager
    def writer(self, name: str) -> Iterator[_FileWriter]:
        path = self._path(name)
        self._make_directory()
        if os.path.lexists(path):
            raise make_exists_error(path)
        with new_file(path) as file:
            yield _FileWriter(file, path)

    def list_snapshots(self) -> list[StoredSnapshot]:
        entries = self._list(date_folders=False).get_snapshots()
        return sort_newest_first(entry for entry in entries if is_valid_name(entry.name))

    def open_earlier(self, since: datetime, start: str) -> list[Store]:  # noqa: ARG002 - Store interface
        return []

    def list_files(self) -> Listing:
        return self._list(date_folders=True)

    def _list(self, *, date_folders: bool) -> Listing:
        listing, pending, room = Listing(), [""], MAX_ENTRIES
        self.lacks_directory = False
        while pending:
            folder = pending.pop()
            try:
                with os.scandir(self._directory / folder) as scan:
                    entries = list(islice(scan, room + 1))
                if (room := room - len(entries)) < 0:
                    raise InvalidResponseError(
                        f"Cannot list {self._directory}: it has more than {MAX_ENTRIES} entries. Move the files "
                        "that are not snapshots to another directory, or request a snapshot by name."
                    )
                for entry in entries:
                    name = folder + entry.name
                    if entry.is_dir(follow_symlinks=False):
                        (pending if date_folders and is_date_folder(name) else listing.folders).append(f"{name}/")
                    elif not entry.is_file(follow_symlinks=False):
                        listing.links.append(name)
                    else:
                        # Retention may delete a snapshot after the scan.
                        with suppress(FileNotFoundError):
                            listing.sizes[name] = entry.stat(follow_symlinks=False).st_size
            except FileNotFoundError:
                self._check_parent()
                if not folder:
                    self.lacks_directory = True
            except OSError as error:
                if not folder:
                    raise self._unreadable(error) from error
                listing.problems.append(f"Cannot read {self._directory / folder}: {explain(error)}.")
        self.ignored_names = find_ignored_names(listing.sizes)
        return listing

    def look_up(self, name: str) -> StoredSnapshot:
        path = self._path(name, reading=True)
        try:
            status = path.lstat()
        except OSError as error:
            raise StoreError(f"Cannot read {path}: {explain(error)}.") from error
        if not stat.S_ISREG(status.st_mode):
            raise StoreError(f"Cannot read {path}: it is not a regular file.")
        has_manifest = os.path.lexists(self._path(name, MANIFEST_SUFFIX, reading=True))
        stored_at = datetime.fromtimestamp(status.st_mtime, timezone.utc)
        return StoredSnapshot(name, taken_at(name), status.st_size, has_manifest, stored_at=stored_at)

    @contextmanager
    def reader(self, name: str) -> Iterator[Iterator[bytes]]:
        path = self._path(name, reading=True)
        try:
            # Check only the file, not its directories: a recovery must be able to read a mounted store with any owner.
            file = open(path, "rb", opener=_open_regular)  # noqa: SIM115 - closed below
        except FileNotFoundError as error:
            raise StoreError(
                f"{path} does not exist. List the snapshots in this store, and use one of them."
            ) from error
        except OSError as error:
            raise self._unreadable(error) from error
        with file:
            yield self._chunks(file)

    def checksum_matches(self, name: str, sha256: str) -> bool | None:  # noqa: ARG002 - Store interface
        """Return None, because a file system reports no checksum. The caller reads the file back."""
        return None

    def extend_lock(self, name: str, until: datetime) -> None:
        """Do nothing, because a directory has no object lock."""

    def check_protection(self, name: str) -> list[Remark]:  # noqa: ARG002 - Store interface
        """Return no remarks, because a directory has no options for encryption or object lock."""
        return []

    def write_manifest(self, name: str, manifest: Mapping[str, Any]) -> None:
        # The restore test runs as root, but the backup's user must own the directory, and read the record.
        is_evidence = name == EVIDENCE
        if not is_evidence:
            self._make_directory()
        write_json(self._path(name, MANIFEST_SUFFIX), manifest, for_directory_owner=is_evidence)

    def read_manifest(self, name: str) -> Manifest | None:
        return read_manifest(self._path(name, reading=True))

    def write_file(self, name: str, data: bytes) -> None:
        self._make_directory()
        self._make_directory(os.path.dirname(name))
        with new_file(self._directory / name) as file:
            file.write(data)

    def read_file(self, name: str, limit: int) -> bytes:
        with self.reader(name) as chunks:
            return b"".join(islice(chunks, limit // _CHUNK + 1))

    def list_folder(self, folder: str, after: str = "") -> list[str]:
        try:
            with os.scandir(self._directory / folder) as scan:
                entries = islice(scan, MAX_ENTRIES)
                names = [f"{one.name}/" if one.is_dir(follow_symlinks=False) else one.name for one in entries]
                return [name for name in names if name > after]
        except (FileNotFoundError, NotADirectoryError):
            self._check_parent()
            return []
        except OSError as error:
            raise self._unreadable(error) from error

    def delete_empty_folder(self, folder: str) -> None:
        try:
            remove_empty_directory(self._directory / folder)
        except OSError as error:
            if error.errno not in (errno.ENOENT, errno.ENOTDIR, errno.ENOTEMPTY, errno.EEXIST):
                raise StoreError(f"Cannot delete {folder} in {self._directory}: {explain(error)}.") from error

    def delete_file(self, name: str) -> None:
        try:
            remove_file(self._directory / name)
        except FileNotFoundError:
            return
        except OSError as error:
            raise StoreError(f"Cannot delete {name} in {self._directory}: {explain(error)}.") from error
        # As in a bucket, a folder disappears with its last file.
        with suppress(OSError):
            while name := os.path.dirname(name):
                remove_empty_directory(self._directory / name)

    def list_locks(self) -> list[str]:
        try:
            names = fnmatch.filter(os.listdir(self._directory), LOCK.format("*") + MANIFEST_SUFFIX)
        except FileNotFoundError:
            return []
        except OSError as error:
            raise self._unreadable(error) from error
        return [name[: -len(MANIFEST_SUFFIX)] for name in names]

    def delete(self, name: str) -> None:
        try:
            remove_file(self._path(name, MANIFEST_SUFFIX))
            remove_file(self._path(name))
            sync_directory(self._directory)
        except OSError as error:
            raise StoreError(
                f"Cannot delete {name} in {self._directory}: {explain(error)}. Check the directory's owner, mode and "
                "mount."
            ) from error

    def clean(self, older_than: timedelta) -> list[str]:  # noqa: ARG002 - Store interface
        """Remove partial files of any age. Keep a locked file, because a process is still writing to it."""
        partial = sorted(path for path in self._directory.glob(".*.partial") if _OWN_PARTIAL.fullmatch(path.name))
        return [f"unfinished file {path}" for path in partial if remove_unless_in_use(path)]

    def read_lifecycle(self) -> Lifecycle:
        return Lifecycle()

    def list_weaknesses(self) -> list[str]:
        try:
            mode = stat.S_IMODE(self._directory.stat().st_mode)
            free = shutil.disk_usage(self._directory).free
        except FileNotFoundError:
            self._check_parent()
            return []
        except OSError as error:
            raise self._unreadable(error) from error
        messages = []
        if mode & 0o077:
            messages.append(f"{self._directory} has mode {mode:04o}, so other users have access: set its mode to 0700.")
        largest = max((stored.size for stored in self.list_snapshots()), default=0)
        if free < 2 * largest:
            messages.append(
                f"{self._directory} has {free} bytes free, but two more snapshots may need {2 * largest} bytes. Free "
                "some space."
            )
        return messages

    def _path(self, name: str, suffix: str = "", *, reading: bool = False) -> Path:
        check_name(name, reading=reading)
        return self._directory / (name + suffix)

    def _chunks(self, file: IO[bytes]) -> Iterator[bytes]:
        try:
            while chunk := file.read(_CHUNK):
                yield chunk
        except OSError as error:
            raise StoreError(
                f"Cannot read {file.name}: {explain(error)}. Check the disk, or use another copy."
            ) from error

    def _make_directory(self, folder: str = "") -> None:
        self._check_parent()
        try:
            make_directory(self._directory / folder)
        except OSError as error:
            raise StoreError(
                f"Cannot create the directory {self._directory / folder}: {explain(error)}. Create it manually."
            ) from error

    def _check_parent(self) -> None:
        # Do not create the parent. Its file system may not be mounted yet, and a later mount would hide the snapshots.
        if not self._directory.parent.is_dir():
            raise StoreError(
                f"Cannot use the directory {self._directory}: {self._directory.parent} does not exist. Mount or create "
                "it."
            )

    def _unreadable(self, error: OSError) -> StoreError:
        kind = RefusedError if isinstance(error, PermissionError) else StoreError
        return kind(f"Cannot read {self._directory}: {explain(error)}. Check its owner, mode and mount.")
