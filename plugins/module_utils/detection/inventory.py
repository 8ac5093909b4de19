# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Record a host's files and folders in a form that can be compared between runs.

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

HASHED = 4 * 2**20
"""Maximum bytes of a file to hash. For a longer file the size is recorded as well."""
MAX_HASHED = 256 * 2**20
"""Maximum bytes to hash in one run: a user can create thousands of links to a big file. Root has its own limit."""
MAX_ENTRIES = 20_000
"""Maximum number of entries to read from one folder."""
MAX_LISTED = 100_000
"""Maximum number of entries to read in one run. The limit is ten times higher for root-owned folders."""
ROOT = 0
MAX_SYMLINKS = 40
"""Maximum number of symbolic links in one path, as in Linux (path_resolution(7))."""

_CHUNK = 128 * 2**10
_FLAGS = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC | os.O_NOCTTY
_KINDS = {
    stat.S_IFREG: "file",
    stat.S_IFLNK: "link",
    stat.S_IFDIR: "folder",
    stat.S_IFIFO: "fifo",
    stat.S_IFSOCK: "socket",
}
_NOT_FOUND_ERRNOS = (errno.ENOENT, errno.ENOTDIR, errno.ELOOP, errno.ESRCH)
"""Error numbers that mean that nothing exists at a path."""

_NETWORK_FILE_SYSTEMS = frozenset(
    ("9p", "afs", "autofs", "beegfs", "ceph", "cifs", "coda", "glusterfs", "gpfs", "lustre", "ncpfs")
)
_NETWORK_FILE_SYSTEMS |= {"nfs", "nfs4", "orangefs", "smb3", "smbfs"}
"""File systems whose server may be unavailable. FUSE (fuse, fuse.sshfs …) counts too: a user may run the server."""

Result = TypeVar("Result")


class Item(NamedTuple):
    """A file, link, folder or account.

    Attributes:
        rule: the rule that reports its addition, change or deletion, a key of RULES.
        kind: file, link, folder, fifo, socket, device or account.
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
        items: by path, or by path and name for files with several items ("/etc/passwd:toor").
        blind: a message for each location that could not be read.
        unseen: paths that could not be read. Baseline items at or below them do not count as deleted.
    """

    items: dict[str, Item]
    blind: list[str]
    unseen: set[str]

    def add_blind(self, path: str, message: str) -> None:
        """Record that a path could not be read, and the reason, once."""
        self.unseen.add(path)
        message = one_line(message)
        if message not in self.blind:
            self.blind.append(message)

    def is_unseen(self, path: str) -> bool:
        """Return whether the path is at or below a location that could not be read."""
        while path and self.unseen:
            if path in self.unseen:
                return True
            path = path.rpartition("/")[0]
        return "/" in self.unseen


def empty() -> Inventory:
    """Return an empty inventory."""
    return Inventory({}, [], set())


def merge(*parts: Inventory) -> Inventory:
    """Merge inventories. If a path appears in more than one, the first takes precedence."""
    merged = empty()
    for part in parts:
        for path, item in part.items.items():
            merged.items.setdefault(path, item)
        merged.blind.extend(message for message in part.blind if message not in merged.blind)
        merged.unseen.update(part.unseen)
    return merged


class _SkippedError(OSError):
    """A path is in a skipped folder or on a network file system (`place`, `kind`)."""

    def __init__(self, place: str, kind: str) -> None:
        super().__init__(f"{place} is skipped")
        self.place, self.kind = place, kind


class _LimitExceededError(OSError):
    """A per-run limit was reached. `sentence` describes the limit."""

    def __init__(self, sentence: str) -> None:
        super().__init__(sentence)
        self.sentence = sentence


class Reader:
    """Reads the files of one host for one run, and caches resolved paths and results.

    Args:
        root: folder to use as "/". Links are resolved within it.
        skip: folders to skip deliberately; they are not reported as blind spots.
    """

    def __init__(self, root: str = "/", skip: Sequence[str] = ()) -> None:
        self.root = root.rstrip("/")
        self._closed = {**_find_network_mounts(self.root), **dict.fromkeys((path.rstrip("/") for path in skip), "")}
        self._targets: dict[str, str] = {}
        self._real: dict[str, str] = {}
        # Separate budgets, so that users cannot prevent the scan of root's files.
        self._budgets = {True: MAX_HASHED, False: MAX_HASHED}
        self._listed = 0
        self._results: dict[Callable[[Reader], Any], Any] = {}

    def once(self, work: Callable[[Reader], Result]) -> Result:
        """Return the function's result for this reader. Call the function only once."""
        if work not in self._results:
            self._results[work] = work(self)
        result: Result = self._results[work]
        return result

    def real(self, path: str) -> str:
        """Return the path with all symbolic links resolved. Raises OSError, with ELOOP for too many links."""
        resolved = self._real.get(path)
        if resolved is None:
            resolved = self._real[path] = self._resolve(path)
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
            target = self._targets.get(current_path)
            if target is None:
                target = self._target(current_path)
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

    def _target(self, path: str) -> str:
        """Return the target of a link, or "" if the path is not a link."""
        kind = self._closed.get(path)
        if kind is not None:
            raise _SkippedError(path, kind)
        try:
            target = os.readlink(self.root + path)
        except OSError as error:
            if error.errno != errno.EINVAL:
                raise
            target = ""
        self._targets[path] = target
        return target

    def file(self, inventory: Inventory, path: str, rule: str, *, follow: bool = True) -> None:
        """Add the item at a path, if it exists.

        Args:
            follow: also read the target of a link.
        """
        folder, slash, name = path.rpartition("/")
        try:
            path = f"{self.real(folder).rstrip('/')}{slash}{name}"
            inventory.items[path] = self._item(path, rule, follow=follow)
        except OSError as error:
            self.failed(inventory, path, error)

    def entry(
        self, inventory: Inventory, path: str, entry: os.DirEntry[str], rule: str, *, follow: bool = True
    ) -> None:
        """Add one of the `entries` of a folder. `path` is the folder's resolved path with the entry's name."""
        try:
            if entry.is_file(follow_symlinks=False) and path not in self._closed:
                inventory.items[path] = self._file(path, rule)
            else:
                inventory.items[path] = self._item(path, rule, follow=follow)
        except OSError as error:
            self.failed(inventory, path, error)

    def folder(self, inventory: Inventory, path: str, rule: str, wanted: Callable[[str], bool] = bool) -> None:
        """Add a folder and its entries, except subfolders.

        Args:
            wanted: returns whether to add the entry with this name.
        """
        real_path, entries = self.entries(inventory, path)
        if real_path:
            self.file(inventory, real_path, rule)
        for entry in entries:
            if wanted(entry.name) and not entry.is_dir(follow_symlinks=False):
                self.entry(inventory, f"{real_path}/{entry.name}", entry, rule)

    def entries(
        self, inventory: Inventory, path: str, visited: Optional[set[str]] = None
    ) -> tuple[str, list[os.DirEntry[str]]]:
        """Return the resolved path of a folder, "" if it does not exist, and at most MAX_ENTRIES entries, unsorted.

        Args:
            visited: resolved paths of folders to skip; this folder is added.
        """
        try:
            real_path = self.real(path)
            if visited is not None:
                if real_path in visited:
                    return "", []
                visited.add(real_path)
            with os.scandir(self.root + real_path) as listing:
                if self._listed > MAX_LISTED and (
                    os.stat(self.root + real_path).st_uid != ROOT or self._listed > 10 * MAX_LISTED
                ):
                    raise _LimitExceededError(f"There are more than {MAX_LISTED} entries; the rest was not scanned.")
                entries = list(islice(listing, MAX_ENTRIES + 1))
                self._listed += len(entries)
        except OSError as error:
            self.failed(inventory, path, error)
            return "", []
        if len(entries) > MAX_ENTRIES:
            inventory.add_blind(
                real_path, f"{real_path} contains more than {MAX_ENTRIES} entries; the rest was not scanned."
            )
        return real_path, entries[:MAX_ENTRIES]

    def content(self, path: str, limit: int = HASHED) -> bytes:
        """Return at most `limit` bytes from the start of a regular file. Follow links. Raises OSError."""
        full_path = self.root + self.real(path)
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

    def text(self, inventory: Inventory, path: str, limit: int = HASHED) -> str:
        """Return the start of a file as text, or "" if it does not exist or cannot be read."""
        try:
            return os.fsdecode(self.content(path, limit))
        except OSError as error:
            self.failed(inventory, path, error)
            return ""

    def failed(self, inventory: Inventory, path: str, error: OSError) -> None:
        """Record why a path could not be read, unless nothing exists there."""
        if isinstance(error, _SkippedError):
            if error.kind:
                message = f"{error.place} was not scanned: it is a network or FUSE file system ({error.kind})."
                inventory.add_blind(error.place, message)
            inventory.unseen.update((error.place, path))
        elif isinstance(error, _LimitExceededError):
            inventory.add_blind(path, error.sentence)
        elif error.errno not in _NOT_FOUND_ERRNOS:
            inventory.add_blind(path, f"{path} cannot be read: {error.strerror or error}.")

    def _item(self, path: str, rule: str, *, follow: bool, asked: Optional[int] = None) -> Item:
        """Return the item at a path whose folder is resolved. Raises OSError."""
        mount_type = self._closed.get(path)
        if mount_type is not None:
            raise _SkippedError(path, mount_type)
        full_path = self.root + path
        status = os.lstat(full_path)
        kind = _KINDS.get(stat.S_IFMT(status.st_mode), "device")
        if kind == "file":
            return self._file(path, rule, asked)
        if kind == "link":
            return self._link(path, rule, status, follow=follow)
        return _make_unhashed_item(rule, kind, status)

    def _link(self, path: str, rule: str, status: os.stat_result, *, follow: bool) -> Item:
        target = os.readlink(self.root + path)
        if follow:
            try:
                # The hashed bytes count against the link owner's budget, not the file owner's.
                return self._item(self.real(path), rule, follow=False, asked=status.st_uid)._replace(
                    kind="link", note=target
                )
            except OSError as error:
                if error.errno not in _NOT_FOUND_ERRNOS:
                    raise
        return _make_unhashed_item(rule, "link", status)._replace(note=target)

    def _file(self, path: str, rule: str, asked: Optional[int] = None) -> Item:
        handle = os.open(self.root + path, _FLAGS)
        try:
            status = os.fstat(handle)
            # The file may have been replaced since it was checked.
            if not stat.S_ISREG(status.st_mode):
                return _make_unhashed_item(rule, _KINDS.get(stat.S_IFMT(status.st_mode), "device"), status)
            owned_by_root = (status.st_uid if asked is None else asked) == ROOT
            digest, length = _hash_file(handle, status.st_size, min(HASHED, self._budgets[owned_by_root]))
        finally:
            os.close(handle)
        self._budgets[owned_by_root] -= length
        if self._budgets[owned_by_root] <= 0:
            raise _LimitExceededError(f"There are more than {MAX_HASHED} bytes to hash; the rest was not scanned.")
        note = f"{status.st_size} bytes, the first {HASHED} hashed" if length == HASHED < status.st_size else ""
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
            lines = os.fsdecode(file.read(HASHED)).split("\n")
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
