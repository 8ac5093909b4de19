# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Record a host's files and directories in a form that can be compared between runs.

The files are untrusted: an intruder may have created them, and may change them during the scan. The reader opens only
regular files, limits every read, and never touches a network file system, because an unavailable server would block
the scan forever.
"""

from __future__ import annotations

import errno
import hashlib
import os
import re
import stat
from collections.abc import Callable, Sequence
from itertools import islice
from typing import Any, NamedTuple, Optional, TypeVar

from .findings import one_line

MAX_FILE_BYTES = 4 * 2**20
"""Maximum bytes of a file to hash. For a longer file the size is recorded as well."""
MAX_HASHED_BYTES = 256 * 2**20
"""Maximum bytes to hash per run, because a user can create many links to a big file. Root's files count separately."""
MAX_ENTRIES = 20_000
"""Maximum number of entries to read from one directory."""
MAX_ENTRIES_PER_RUN = 100_000
"""Maximum number of entries to read in one run. The limit is ten times higher for root-owned directories."""
ROOT_UID = 0
MAX_SYMLINKS = 40
"""Maximum number of symbolic links in one path, as in Linux (path_resolution(7))."""

_CHUNK = 128 * 2**10
_FLAGS = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC | os.O_NOCTTY
_KINDS = {
    stat.S_IFREG: "file",
    stat.S_IFLNK: "link",
    stat.S_IFDIR: "folder",  # Existing baselines contain this name.
    stat.S_IFIFO: "fifo",
    stat.S_IFSOCK: "socket",
}
_NOT_FOUND_ERRNOS = (errno.ENOENT, errno.ENOTDIR, errno.ELOOP, errno.ESRCH)
"""Error numbers that mean that nothing exists at a path."""

_NETWORK_FILE_SYSTEMS = frozenset(
    ("9p", "afs", "autofs", "beegfs", "ceph", "cifs", "coda", "glusterfs", "gpfs", "lustre", "ncpfs")
)
_NETWORK_FILE_SYSTEMS |= {"nfs", "nfs4", "orangefs", "smb3", "smbfs"}
"""File systems whose server may be unavailable. FUSE is treated the same way, because any user may run the server."""

Result = TypeVar("Result")


class Item(NamedTuple):
    """A file, link, directory or account.

    Attributes:
        rule: the rule that reports its addition, change or deletion, a key of RULES.
        kind: file, link, folder (a directory), fifo, socket, device or account.
        sha256: hash of the content (for a link, the target's content), or "" if the content is not read.
        uid, gid, mode: for a link, these describe the target if its content is read. The mode has twelve bits.
        note: target of a link, or size of a file that is too long to hash completely.
    """

    rule: str
    kind: str
    sha256: str
    uid: int
    gid: int
    mode: int
    note: str = ""


class Inventory(NamedTuple):
    """Result of scanning files.

    Attributes:
        items: keyed by path, or by path and name if a file has several items ("/etc/passwd:toor").
        blind_spots: a message for each location that could not be read.
        unscanned_paths: paths that could not be read. Baseline items at or below them do not count as deleted.
    """

    items: dict[str, Item]
    blind_spots: list[str]
    unscanned_paths: set[str]

    def add_blind_spot(self, path: str, message: str) -> None:
        """Record that a path could not be read, and why. Duplicate messages are ignored."""
        self.unscanned_paths.add(path)
        message = one_line(message)
        if message not in self.blind_spots:
            self.blind_spots.append(message)

    def is_unscanned(self, path: str) -> bool:
        """Return whether the path is at or below a location that could not be read."""
        while path and self.unscanned_paths:
            if path in self.unscanned_paths:
                return True
            path = path.rpartition("/")[0]
        return "/" in self.unscanned_paths


def empty_inventory() -> Inventory:
    """Return an empty inventory."""
    return Inventory({}, [], set())


def merge(*parts: Inventory) -> Inventory:
    """Merge inventories. If a path appears in more than one, the first takes precedence."""
    merged = empty_inventory()
    for part in parts:
        for path, item in part.items.items():
            merged.items.setdefault(path, item)
        merged.blind_spots.extend(message for message in part.blind_spots if message not in merged.blind_spots)
        merged.unscanned_paths.update(part.unscanned_paths)
    return merged


class _SkippedError(OSError):
    """A path is in a skipped directory or on a network file system (`directory`, `kind`)."""

    def __init__(self, directory: str, kind: str) -> None:
        super().__init__(f"{directory} is skipped")
        self.directory, self.kind = directory, kind


class _LimitExceededError(OSError):
    """A per-run limit was reached. `message` describes the limit."""

    def __init__(self, message: str) -> None:
        super().__init__(message)
        self.message = message


class Reader:
    """Reads the files of one host for one run, and caches resolved paths and results.

    Args:
        root: directory to use as "/". Links are resolved within it.
        skip: directories to skip deliberately; they are not reported as blind spots.
    """

    def __init__(self, root: str = "/", skip: Sequence[str] = ()) -> None:
        self.root = root.rstrip("/")
        self._skipped_directories = {**_find_network_mounts(self.root), **{path.rstrip("/"): "" for path in skip}}
        self._link_targets: dict[str, str] = {}
        self._resolved_paths: dict[str, str] = {}
        # Separate budgets, so that users cannot prevent the scan of root's files.
        self._budgets = {True: MAX_HASHED_BYTES, False: MAX_HASHED_BYTES}
        self._listed_count = 0
        self._results: dict[Callable[[Reader], Any], Any] = {}

    def run_once(self, work: Callable[[Reader], Result]) -> Result:
        """Call `work` with this reader on first use, and return the cached result afterward."""
        if work not in self._results:
            self._results[work] = work(self)
        result: Result = self._results[work]
        return result

    def resolve_path(self, path: str) -> str:
        """Return the path with all symbolic links resolved. Raises OSError, with ELOOP for too many links."""
        resolved = self._resolved_paths.get(path)
        if resolved is None:
            resolved = self._resolved_paths[path] = self._resolve(path)
        return resolved

    def _resolve(self, path: str) -> str:
        resolved, links = "", 0
        remaining_parts = path.split("/")
        remaining_parts.reverse()
        while remaining_parts:
            name = remaining_parts.pop()
            if name in ("", "."):
                continue
            if name == "..":
                resolved = resolved.rpartition("/")[0]
                continue
            current_path = f"{resolved}/{name}"
            target = self._link_targets.get(current_path)
            if target is None:
                target = self._read_link(current_path)
            if not target:
                resolved = current_path
                continue
            links += 1
            if links > MAX_SYMLINKS:
                raise OSError(errno.ELOOP, os.strerror(errno.ELOOP), path)
            if target.startswith("/"):
                resolved = ""
            remaining_parts.extend(reversed(target.split("/")))
        return resolved or "/"

    def _read_link(self, path: str) -> str:
        """Return the target of a link, or "" if the path is not a link."""
        kind = self._skipped_directories.get(path)
        if kind is not None:
            raise _SkippedError(path, kind)
        try:
            target = os.readlink(self.root + path)
        except OSError as error:
            if error.errno != errno.EINVAL:
                raise
            target = ""
        self._link_targets[path] = target
        return target

    def add_file(self, inventory: Inventory, path: str, rule: str, *, follow: bool = True) -> None:
        """Add the item at a path, if it exists.

        Args:
            follow: also read the target of a link.
        """
        directory, slash, name = path.rpartition("/")
        try:
            path = f"{self.resolve_path(directory).rstrip('/')}{slash}{name}"
            inventory.items[path] = self._read_item(path, rule, follow=follow)
        except OSError as error:
            self.record_error(inventory, path, error)

    def add_entry(
        self, inventory: Inventory, path: str, entry: os.DirEntry[str], rule: str, *, follow: bool = True
    ) -> None:
        """Add an entry from `list_directory`. `path` is the directory's resolved path with the entry's name."""
        try:
            if entry.is_file(follow_symlinks=False) and path not in self._skipped_directories:
                inventory.items[path] = self._read_file_item(path, rule)
            else:
                inventory.items[path] = self._read_item(path, rule, follow=follow)
        except OSError as error:
            self.record_error(inventory, path, error)

    def add_directory(
        self, inventory: Inventory, path: str, rule: str, name_filter: Callable[[str], bool] = bool
    ) -> None:
        """Add a directory and its entries, except subdirectories.

        Args:
            name_filter: returns whether to add the entry with this name.
        """
        real_path, entries = self.list_directory(inventory, path)
        if real_path:
            self.add_file(inventory, real_path, rule)
        for entry in entries:
            if name_filter(entry.name) and not entry.is_dir(follow_symlinks=False):
                self.add_entry(inventory, f"{real_path}/{entry.name}", entry, rule)

    def list_directory(
        self, inventory: Inventory, path: str, visited: Optional[set[str]] = None
    ) -> tuple[str, list[os.DirEntry[str]]]:
        """Return the resolved path of a directory ("" if it does not exist) and up to MAX_ENTRIES unsorted entries.

        Args:
            visited: resolved paths of directories to skip; this directory is added.
        """
        try:
            real_path = self.resolve_path(path)
            if visited is not None:
                if real_path in visited:
                    return "", []
                visited.add(real_path)
            with os.scandir(self.root + real_path) as listing:
                if self._listed_count > MAX_ENTRIES_PER_RUN and (
                    os.stat(self.root + real_path).st_uid != ROOT_UID or self._listed_count > 10 * MAX_ENTRIES_PER_RUN
                ):
                    raise _LimitExceededError(
                        f"There are more than {MAX_ENTRIES_PER_RUN} entries; the rest were not scanned."
                    )
                entries = list(islice(listing, MAX_ENTRIES + 1))
                self._listed_count += len(entries)
        except OSError as error:
            self.record_error(inventory, path, error)
            return "", []
        if len(entries) > MAX_ENTRIES:
            inventory.add_blind_spot(
                real_path, f"{real_path} contains more than {MAX_ENTRIES} entries; the rest were not scanned."
            )
        return real_path, entries[:MAX_ENTRIES]

    def read_bytes(self, path: str, limit: int = MAX_FILE_BYTES) -> bytes:
        """Return at most `limit` bytes from the start of a regular file. Follow links. Raises OSError."""
        full_path = self.root + self.resolve_path(path)
        # Opening a device can have side effects, so only regular files are opened.
        if not stat.S_ISREG(os.lstat(full_path).st_mode):
            raise OSError(errno.ENOENT, "is not a regular file", path)
        handle = os.open(full_path, _FLAGS)
        try:
            parts: list[bytes] = []
            while limit > 0 and (part := os.read(handle, min(_CHUNK, limit))):
                parts.append(part)
                limit -= len(part)
            return b"".join(parts)
        finally:
            os.close(handle)

    def read_text(self, inventory: Inventory, path: str, limit: int = MAX_FILE_BYTES) -> str:
        """Return the start of a file as text, or "" if it does not exist or cannot be read."""
        try:
            return os.fsdecode(self.read_bytes(path, limit))
        except OSError as error:
            self.record_error(inventory, path, error)
            return ""

    def record_error(self, inventory: Inventory, path: str, error: OSError) -> None:
        """Record why a path could not be read, unless nothing exists there."""
        if isinstance(error, _SkippedError):
            if error.kind:
                message = f"{error.directory} was not scanned: it is a network or FUSE file system ({error.kind})."
                inventory.add_blind_spot(error.directory, message)
            inventory.unscanned_paths.update((error.directory, path))
        elif isinstance(error, _LimitExceededError):
            inventory.add_blind_spot(path, error.message)
        elif error.errno not in _NOT_FOUND_ERRNOS:
            inventory.add_blind_spot(path, f"{path} cannot be read: {error.strerror or error}.")

    def _read_item(self, path: str, rule: str, *, follow: bool, link_owner_uid: Optional[int] = None) -> Item:
        """Return the item at a path. The parent directory must already be resolved. Raises OSError."""
        mount_type = self._skipped_directories.get(path)
        if mount_type is not None:
            raise _SkippedError(path, mount_type)
        full_path = self.root + path
        status = os.lstat(full_path)
        kind = _KINDS.get(stat.S_IFMT(status.st_mode), "device")
        if kind == "file":
            return self._read_file_item(path, rule, link_owner_uid)
        if kind == "link":
            return self._read_link_item(path, rule, status, follow=follow)
        return _make_unhashed_item(rule, kind, status)

    def _read_link_item(self, path: str, rule: str, status: os.stat_result, *, follow: bool) -> Item:
        target = os.readlink(self.root + path)
        if follow:
            try:
                # The hashed bytes count against the link owner's budget, not the file owner's.
                return self._read_item(
                    self.resolve_path(path), rule, follow=False, link_owner_uid=status.st_uid
                )._replace(kind="link", note=target)
            except OSError as error:
                if error.errno not in _NOT_FOUND_ERRNOS:
                    raise
        return _make_unhashed_item(rule, "link", status)._replace(note=target)

    def _read_file_item(self, path: str, rule: str, link_owner_uid: Optional[int] = None) -> Item:
        handle = os.open(self.root + path, _FLAGS)
        try:
            status = os.fstat(handle)
            # The file may have been replaced since it was checked.
            if not stat.S_ISREG(status.st_mode):
                return _make_unhashed_item(rule, _KINDS.get(stat.S_IFMT(status.st_mode), "device"), status)
            owned_by_root = (status.st_uid if link_owner_uid is None else link_owner_uid) == ROOT_UID
            digest, length = _hash_file(handle, status.st_size, min(MAX_FILE_BYTES, self._budgets[owned_by_root]))
        finally:
            os.close(handle)
        self._budgets[owned_by_root] -= length
        if self._budgets[owned_by_root] <= 0:
            raise _LimitExceededError(
                f"There are more than {MAX_HASHED_BYTES} bytes to hash; the rest was not scanned."
            )
        is_partial = length == MAX_FILE_BYTES < status.st_size
        note = f"{status.st_size} bytes, the first {MAX_FILE_BYTES} hashed" if is_partial else ""
        return Item(rule, "file", digest, status.st_uid, status.st_gid, stat.S_IMODE(status.st_mode), note)


def _hash_file(handle: int, size: int, limit: int) -> tuple[str, int]:
    """Return the SHA-256 of at most `limit` bytes, and the number of hashed bytes."""
    data = os.read(handle, min(size + 1, _CHUNK, limit))
    digest, length = hashlib.sha256(data), len(data)
    # The first read asks for one byte more than the size. If it returns exactly the size, it has reached the end.
    if length != size:
        while data and (data := os.read(handle, min(_CHUNK, limit - length))):
            digest.update(data)
            length += len(data)
    return digest.hexdigest(), length


def _make_unhashed_item(rule: str, kind: str, status: os.stat_result) -> Item:
    return Item(rule, kind, "", status.st_uid, status.st_gid, stat.S_IMODE(status.st_mode))


def _find_network_mounts(root: str) -> dict[str, str]:
    """Return mount points and types of file systems that may not respond, except for the root file system.

    Format reference: proc_pid_mountinfo(5).
    """
    try:
        with open(f"{root}/proc/self/mountinfo", "rb") as file:
            lines = os.fsdecode(file.read(MAX_FILE_BYTES)).split("\n")
    except OSError:
        return {}
    mounts: dict[str, str] = {}
    for line in lines:
        before, _separator, after = line.partition(" - ")
        kind = after.partition(" ")[0]
        if kind in _NETWORK_FILE_SYSTEMS or kind.startswith("fuse"):
            fields = before.split(" ")
            mounts[re.sub(r"\\([0-7]{3})", lambda octal: chr(int(octal.group(1), 8)), fields[4])] = kind
    mounts.pop("/", None)
    return mounts
