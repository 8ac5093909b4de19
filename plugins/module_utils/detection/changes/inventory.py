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
import stat
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from itertools import islice
from typing import Any, NamedTuple, Optional, TypeVar

from ...base.host.budgets import ENTRY_BYTES, Budget, LimitExceededError, TextBudget
from ..findings import one_line
from .hashing import hash_file, is_settled, read_capabilities, sign_status
from .items import Item, make_item
from .routes import OPEN_FLAGS, Resolver, Route, SkippedError, open_parent, read_as, read_regular_file

MAX_FILE_BYTES = 4 * 2**20
"""Maximum bytes of a file to parse or to quote."""
MAX_HASHED_FILE_BYTES = 32 * 2**20
"""Maximum bytes of a file to hash. For a longer file, the size and the change time are recorded as well."""
MAX_HASHED_BYTES = 256 * 2**20
"""Maximum bytes to hash per run for each user, including root, because a user can create many links to a big file."""
MAX_ENTRIES = 20_000
"""Maximum number of entries to read from one directory."""
MAX_ENTRIES_PER_RUN = 100_000
"""Maximum number of entries to read per run for each user. The limit is ten times higher for root."""
MAX_USER_ERRORS = 50
"""Maximum number of blind spots that name a path of a user other than root."""

_NOT_FOUND_ERRNOS = (errno.ENOENT, errno.ENOTDIR, errno.ELOOP, errno.ESRCH)
"""Error numbers that mean that nothing exists at a path."""

Result = TypeVar("Result")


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


class Reader:
    """Reads the files of one host for one run, and caches resolved paths and results.

    An item is named by its resolved directory. But if a user's link leads to a directory that the user does not
    control, the item is named by the path with the link. A user therefore cannot replace or hide the items of others.

    Args:
        root: directory to use as "/". Links are resolved within it.
        skip: directories to skip deliberately; they are not reported as blind spots.
        since: the time of the baseline. It has recorded the capabilities of all files that are older.
    """

    def __init__(self, root: str = "/", skip: Sequence[str] = (), since: float = 0) -> None:
        self.root, self.since = root.rstrip("/"), since
        self.text_budget = TextBudget()
        self._resolver = Resolver(self.root, skip, self.text_budget)
        self._skipped_directories = self._resolver.skipped_directories
        self._bytes = Budget(MAX_HASHED_BYTES, MAX_HASHED_BYTES)
        self._entries = Budget(MAX_ENTRIES_PER_RUN, 10 * MAX_ENTRIES_PER_RUN)
        self._user_errors = 0
        self.known_files: dict[str, tuple[object, Item]] = {}
        """Items that are not read again while their status is the same. A resident process sets this."""
        self.change_times: dict[str, float] = {}
        """The change time of each program in the system directories, in seconds since the epoch."""
        # A resolved path does not show which users' links led to it, so the reader stores that route separately.
        self._entry_routes: dict[Optional[os.DirEntry[str]], Route] = {}
        self._item_routes: dict[str, set[Route]] = {}
        self._results: dict[Callable[[Reader], Any], Any] = {}

    def run_once(self, work: Callable[[Reader], Result]) -> Result:
        """Call `work` with this reader on first use, and return the cached result afterward."""
        if work not in self._results:
            self._results[work] = work(self)
        result: Result = self._results[work]
        return result

    def resolve_path(self, path: str) -> str:
        """Return the path with all symbolic links resolved. Raises OSError, with ELOOP for too many links."""
        return self._resolver.resolve(path)[0]

    def _trace(self, path: str, entry: Optional[os.DirEntry[str]] = None) -> tuple[str, Route]:
        """Return the resolved path and its route. If `entry` is given, prepend the route to the entry's directory."""
        real_path, route = self._resolver.resolve(path)
        return real_path, self._entry_routes.get(entry, Route()).join(route)

    def find_users(self, path: str) -> tuple[int, ...]:
        """Return the users other than root who control a path, as far as it exists."""
        return self._resolver.find_users(path)

    def find_payer(self, path: str) -> int:
        """Return the first user who controls a path, or 0 for root."""
        return next(iter(self.find_users(path)), 0)

    def is_public(self, path: str) -> bool:
        """Return whether a path is below a directory such as /tmp. Call `find_payer` for its directory first."""
        return path.startswith(tuple(self._resolver.public_directories))

    def is_skipped(self, directory: str) -> bool:
        """Return whether a resolved path is a skipped directory, or a network or kernel file system."""
        return directory in self._skipped_directories or f"{directory}/" in self._resolver.kernel_directories

    def get_status(self, path: str) -> Optional[os.stat_result]:
        """Return the status of a file or link, or None if it is missing or skipped."""
        directory, _slash, name = path.rpartition("/")
        with suppress(OSError):
            real_path = f"{self.resolve_path(directory).rstrip('/')}/{name}"
            return None if self.is_skipped(real_path) else os.lstat(self.root + real_path)
        return None

    def resolve_trusted_path(self, path: str) -> str:
        """Return the resolved path, or the path itself if it contains a user's link. Raises OSError."""
        real_path, route = self._resolver.resolve(path)
        return path if route.linkers else real_path

    def _name_directory(self, path: str, real_path: str, route: Route) -> str:
        is_foreign = route.linkers and not route.linkers.issubset(self.find_users(real_path))
        return path if is_foreign else real_path

    def add_file(self, inventory: Inventory, path: str, rule: str, *, follow: bool = True) -> None:
        """Add the item at a path, if it exists. If `follow` is true, also read the target of a link."""
        directory, slash, name = path.rpartition("/")
        try:
            real_path, route = self._trace(directory)
            path = f"{self._name_directory(directory, real_path, route).rstrip('/')}{slash}{name}"
            inventory.items[path] = self._read_item(f"{real_path.rstrip('/')}{slash}{name}", rule, route, follow=follow)
            self._item_routes.setdefault(path, set()).add(route)
        except OSError as error:
            self.record_error(inventory, path, error)

    def add_entry(
        self, inventory: Inventory, path: str, entry: os.DirEntry[str], rule: str, *, follow: bool = True
    ) -> None:
        """Add an entry from `list_directory`. `path` is the returned directory with the entry's name."""
        route = self._entry_routes.get(entry, Route())
        try:
            if route.users:
                inventory.items[path] = self._read_item(entry.path[len(self.root) :], rule, route, follow=follow)
            elif entry.is_file(follow_symlinks=False) and path not in self._skipped_directories:
                inventory.items[path] = self._read_file_item(self.root + path, None, rule, route)
            else:
                inventory.items[path] = self._read_item(path, rule, route, follow=follow)
            self._item_routes.setdefault(path, set()).add(route)
        except OSError as error:
            self.record_error(inventory, path, error)

    def add_directory(
        self, inventory: Inventory, path: str, rule: str, name_filter: Callable[[str], bool] = bool
    ) -> None:
        """Add a directory and the entries whose names pass `name_filter`, except subdirectories."""
        real_path, entries = self.list_directory(inventory, path)
        if real_path:
            self.add_file(inventory, real_path, rule)
        for entry in entries:
            if name_filter(entry.name) and not entry.is_dir(follow_symlinks=False):
                self.add_entry(inventory, f"{real_path}/{entry.name}", entry, rule)

    def list_directory(
        self,
        inventory: Inventory,
        path: str,
        visited: Optional[set[tuple[str, int]]] = None,
        entry: Optional[os.DirEntry[str]] = None,
        select: Optional[Callable[[os.DirEntry[str]], bool]] = None,
    ) -> tuple[str, list[os.DirEntry[str]]]:
        """Return the name of a directory ("" if it does not exist) and up to MAX_ENTRIES unsorted entries.

        Args:
            visited: directories to skip, as pairs of resolved path and Route.payer. The method adds this directory.
            entry: the directory entry for `path`, if an earlier listing returned one.
            select: returns whether to keep an entry. In a directory of root, such as /tmp, the entry's owner pays.
        """
        entries, count = [], 0
        try:
            real_path, route = self._trace(path, entry)
            if visited is not None:
                if (real_path, route.payer) in visited:
                    return "", []
                visited.add((real_path, route.payer))
            name = self._name_directory(path, real_path, route)
            with os.scandir(self.root + real_path) as listing:
                if self._entries.get_rest(route.payer) < 0:
                    raise LimitExceededError(
                        f"There are more than {MAX_ENTRIES_PER_RUN} entries; the rest were not scanned."
                    )
                for found in islice(listing, MAX_ENTRIES):
                    count += 1
                    try:
                        if select is None or select(found):
                            payer = route.payer or (found.stat(follow_symlinks=False).st_uid if select else 0)
                            if payer:
                                self.text_budget.spend(payer, max(found.path, name + found.name, key=len), ENTRY_BYTES)
                            entries.append(found)
                    except LimitExceededError as error:
                        self.record_error(inventory, name, error)
                        if route.payer:
                            break
                    except OSError as error:
                        self.record_error(inventory, f"{name}/{found.name}", error)
                count += count == MAX_ENTRIES and next(listing, None) is not None
                self._entries.charge(route.payer, count)
                if count > MAX_ENTRIES:
                    message = f"{name} contains more than {MAX_ENTRIES} entries; the rest were not scanned."
                    inventory.add_blind_spot(name, message)
        except OSError as error:
            self.record_error(inventory, path, error)
            return "", []
        if route.users:
            self._entry_routes.update(dict.fromkeys(entries, route))
        return name, entries

    def read_bytes(self, path: str, limit: int = MAX_FILE_BYTES) -> bytes:
        """Return at most `limit` bytes from the start of a regular file. Follow links. Raises OSError."""
        return b"".join(self.read_chunks(path, limit))

    def hash_whole_file(self, path: str, algorithm: str) -> str:
        """Return the hexadecimal digest of a file, for a comparison with a package. Raises OSError."""
        digest = hashlib.new(algorithm, usedforsecurity=False)
        for chunk in self.read_chunks(path, MAX_HASHED_FILE_BYTES if self.find_users(path) else 2**31):
            digest.update(chunk)
        return digest.hexdigest()

    def read_chunks(self, path: str, limit: int) -> Iterator[bytes]:
        """Yield what `read_bytes` returns, in parts. Raises OSError."""
        real_path, route = self._trace(path)
        if not (route.users and real_path.startswith(self._resolver.kernel_directories)):
            yield from read_regular_file(self.root, real_path, route, limit)

    def read_evidence(self, path: str) -> Optional[bytes]:
        """Return the start of an item's content, or None if it is unreadable or a user's link would disclose it."""
        for start in self._item_routes.get(path, {Route()}):
            with suppress(OSError):
                real_path, route = self._trace(path)
                if not real_path.startswith(self._resolver.kernel_directories):
                    return read_as(self.root, real_path, start.join(route), MAX_FILE_BYTES)
        return None

    def read_text(
        self, inventory: Inventory, path: str, limit: int = MAX_FILE_BYTES, entry: Optional[os.DirEntry[str]] = None
    ) -> str:
        """Return the start of a file as text, or "" if it does not exist or cannot be read.

        Args:
            entry: the directory entry for `path`. If it is given, the bytes count against the budget.
        """
        try:
            if entry is None:
                return os.fsdecode(self.read_bytes(path, limit))
            payer = self._trace(path, entry)[1].payer
            content = self.read_bytes(path, min(limit, self._bytes.get_rest(payer)))
            self._charge_bytes(payer, len(content))
            self.text_budget.spend(payer, extra=len(content))
            return os.fsdecode(content)
        except OSError as error:
            self.record_error(inventory, path, error)
            return ""

    def record_error(self, inventory: Inventory, path: str, error: OSError) -> None:
        """Record why a path could not be read. Ignore a path that does not exist."""
        if isinstance(error, SkippedError):
            if error.kind:
                message = f"{error.directory} was not scanned: it is a network or FUSE file system ({error.kind})."
                inventory.add_blind_spot(error.directory, message)
            inventory.unscanned_paths.update((error.directory, path))
        elif isinstance(error, LimitExceededError):
            inventory.add_blind_spot(path, error.message)
        elif error.errno not in _NOT_FOUND_ERRNOS:
            message = f"{path} cannot be read: {error.strerror or error}."
            if self.find_users(path):
                self._user_errors += 1
                if self._user_errors > MAX_USER_ERRORS:
                    message = f"More than {MAX_USER_ERRORS} paths of users cannot be read."
            inventory.add_blind_spot(path, message)

    def _read_item(self, path: str, rule: str, route: Route, *, follow: bool) -> Item:
        """Return the item at a path. The parent directory must already be resolved. Raises OSError."""
        mount_type = self._skipped_directories.get(path)
        if mount_type is not None:
            raise SkippedError(path, mount_type)
        parent, name = None, self.root + path
        status = os.lstat(name)  # Most paths do not exist, so this comes before the slower access by descriptor.
        try:
            if route.users:
                parent, name = open_parent(self.root, path)
                status = os.lstat(name, dir_fd=parent)
            if stat.S_ISREG(status.st_mode) and not (
                route.users and path.startswith(self._resolver.kernel_directories)
            ):
                return self._read_file_item(name, parent, rule, route)
            target = os.readlink(name, dir_fd=parent) if stat.S_ISLNK(status.st_mode) else ""
        finally:
            if parent is not None:
                os.close(parent)
        if target:
            self.text_budget.spend(route.payer, target)
        if target and follow:
            try:
                real_path, rest = self._trace(path)
                item = self._read_item(real_path, rule, route.join(rest), follow=False)
                return item._replace(kind="link", note=target)
            except OSError as error:
                if error.errno not in _NOT_FOUND_ERRNOS:
                    raise
        return make_item(rule, status, note=target)

    def _read_file_item(self, name: str, parent: Optional[int], rule: str, route: Route) -> Item:
        known = None if route.users else self.known_files.get(name)
        if known and known[0] == sign_status(os.lstat(name)) and known[1].rule == rule:
            return known[1]
        handle = os.open(name, OPEN_FLAGS, dir_fd=parent)
        try:
            status = os.fstat(handle)
            # The file may have been replaced since it was checked.
            if not stat.S_ISREG(status.st_mode):
                return make_item(rule, status)
            payer = route.payer or status.st_uid
            digest, length = hash_file(handle, status.st_size, min(MAX_HASHED_FILE_BYTES, self._bytes.get_rest(payer)))
            note = read_capabilities(handle) if rule == "persistence.setuid" else ""
        finally:
            os.close(handle)
        self._charge_bytes(payer, length)
        if length == MAX_HASHED_FILE_BYTES < status.st_size:
            note += f"{status.st_size} bytes, changed at {status.st_ctime_ns}"
        item = make_item(rule, status, digest, note)
        if not route.users and is_settled(status):
            self.known_files[name] = sign_status(status), item
        return item

    def _charge_bytes(self, payer: int, length: int) -> None:
        self._bytes.charge(payer, length)
        if self._bytes.get_rest(payer) <= 0:
            raise LimitExceededError(f"There are more than {MAX_HASHED_BYTES} bytes to hash; the rest was not scanned.")
