# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Inspect the Raft data directory of a node, and move, copy or delete its data.

Layout (Vault's physical/raft): ``vault.db`` is a bbolt file, ``raft/`` holds the log (``raft.db`` or ``wal/``),
the snapshots and ``peers.json``, and ``node-id`` has a generated ID. bbolt holds an exclusive lock on a file that it
has open.
"""

from __future__ import annotations

import errno
import fcntl
import functools
import os
import shutil
import stat
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import IO, Any
from urllib.parse import urlsplit

from ...base.disk.directories import MAX_DEPTH, Directory, copy_owner_and_mode, open_directory
from ...base.disk.files import explain
from ...base.disk.paths import set_permissions
from ...base.errors import FileError, QuorumError
from ...base.untrusted import DataError
from ...base.waiting import poll
from ...formats.bolt import read_values
from ...net.ports import probe_ports
from ...vault_api.sites.stored_votes import CONFIGURATION, parse_configuration
from . import log_directory
from .raft_position import LOG, find_applied, find_logged, read_position

DATABASE, PEERS = "vault.db", Path("raft", "peers.json")
SERVER_ENTRIES = ("node-id", "raft", DATABASE)
"""The server's own entries. The directory may also hold the operator's files, such as certificates and plugins."""
BACKUP_PREFIX, PARTIAL_SUFFIX = "custodes-backup-", ".partial"
EARLIER_PREFIX = "aside-"
"""Prefix of the backup directories of the first releases."""
BACKUP_PREFIXES = (BACKUP_PREFIX, EARLIER_PREFIX)
UPLOAD_DIRECTORY = "/var/tmp"  # noqa: S108 - each upload has a private directory in it
CONNECT_TIMEOUT = 3.0
"""Timeout for a connection to a node, in seconds."""


def read_peers(database: Path) -> tuple[int, list[dict[str, Any]]]:
    """Return the latest Raft configuration that a node has stored, and its Raft index. Vault may be running.

    A follower can be a few entries behind, so its list of voters may be outdated.

    Returns:
        The index, and the peers with ``id``, ``address`` (host:port of the cluster port) and ``non_voter``. The index
        is 0 and the list is empty if the file has no configuration, or is damaged and no server uses it.

    Raises:
        FileError: The file cannot be read.
    """
    try:
        with open_directory(database.parent) as directory, directory.read(database.name) as file:
            return find_peers(file)
    except DataError as error:
        if is_in_use(database):
            raise FileError(f"Cannot read the peers from {database}: {error}. Read the server's log.") from error
        # A recovery must be able to replace the data of a node that has lost its database.
        return 0, []
    except OSError as error:
        raise FileError(f"Cannot read {database}: {explain(error)}. Check the path, and run this as root.") from error


def find_peers(database: IO[bytes]) -> tuple[int, list[dict[str, Any]]]:
    """Return the result of `read_peers` for an open file. Raises OSError and DataError."""
    [configuration] = read_values(database.fileno(), [CONFIGURATION])
    index, members = parse_configuration(configuration or b"")
    return index, [{"id": one["id"], "address": one["address"], "non_voter": not one["is_voter"]} for one in members]


def is_in_use(database: Path) -> bool:
    """Return True if a process (Vault) has the database open. Raise FileError if the lock cannot be checked."""
    try:
        with open_directory(database.parent) as directory, directory.read(database.name) as file:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    except FileNotFoundError:
        return False
    except OSError as error:
        raise FileError(f"Cannot check whether Vault has {database} open: {explain(error)}.") from error
    return False


def inspect_data(path: Path) -> dict[str, Any]:
    """Return the Raft peers, the sizes and the state of Vault's data directory. An empty directory is valid.

    ``index`` belongs to the list of peers. ``applied`` and ``logged`` are the last entries of the database and the log.

    Raises:
        FileError: The directory does not exist or cannot be read.
    """
    try:
        with open_directory(path) as directory:
            names = directory.names()
            size = _measure(directory, _filter_vault_entries(names)) if DATABASE in names else 0
        backups = sorted(
            name for name in names if name.startswith(BACKUP_PREFIXES) and not name.endswith(PARTIAL_SUFFIX)
        )
        free = shutil.disk_usage(path).free
        if DATABASE not in names:
            empty_state = {"present": False, "in_use": False, "index": 0, "peers": [], "data_bytes": 0}
            return {**empty_state, "applied": None, "logged": None, "free_bytes": free, "backups": backups}
    except OSError as error:
        raise FileError(f"Cannot read Vault's data directory {path}: {explain(error)}.") from error
    index, peers = read_peers(path / DATABASE)
    return {
        "present": True,
        "in_use": is_in_use(path / DATABASE),
        "index": index,
        "peers": peers,
        "applied": read_position(path / DATABASE, find_applied),
        "logged": read_position(path / LOG, find_logged),
        "data_bytes": size,
        "free_bytes": free,
        "backups": backups,
    }


def reachable_addresses(peers: Sequence[Mapping[str, Any]], urls: Sequence[str]) -> list[str]:
    """Return the API addresses and the peers' cluster addresses that accept a connection from this host."""
    endpoints = {}
    for address in [*urls, *(str(peer["address"]) for peer in peers)]:
        with suppress(ValueError):
            parts = urlsplit(address if "//" in address else f"//{address}")
            if parts.hostname:
                endpoints[address] = (parts.hostname, parts.port or (80 if parts.scheme == "http" else 443))
    return [
        address
        for address, reachable in zip(endpoints, probe_ports(list(endpoints.values()), CONNECT_TIMEOUT))
        if reachable
    ]


def _filter_vault_entries(names: Sequence[str]) -> list[str]:
    """Return the names of Vault's own entries."""
    return [name for name in names if name in SERVER_ENTRIES]


def _check_is_data_directory(path: Path, names: Sequence[str]) -> None:
    """Raise QuorumError if the directory has files, but no sign that a server has ever used it."""
    files = [name for name in names if name != "lost+found"]
    was_used = any(name in SERVER_ENTRIES or name.startswith(BACKUP_PREFIXES) for name in files)
    if files and not was_used:
        raise QuorumError(
            f"Cannot find Vault's Raft data in {path}: the directory contains {', '.join(files[:3])}. Nothing was "
            "moved or copied. Use the 'path' value from the storage stanza in Vault's configuration. If the path is "
            "right and the data is lost, create the empty directory 'raft' there."
        )


def _measure(directory: Directory, names: Sequence[str], depth: int = 0) -> int:
    """Return the size in bytes of the regular files in and below these entries. Links are not followed."""
    if depth > MAX_DEPTH:
        raise OSError(0, f"it has more than {MAX_DEPTH} levels of subdirectories")
    size = 0
    for name in names:
        # An entry may disappear during the scan, because a running Vault deletes old Raft snapshots.
        with suppress(FileNotFoundError):
            status = os.stat(name, dir_fd=directory.handle, follow_symlinks=False)
            if stat.S_ISREG(status.st_mode):
                size += status.st_size
            elif stat.S_ISDIR(status.st_mode):
                handle = directory.open(name, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
                try:
                    subdirectory = Directory(handle, os.path.join(directory.path, name))
                    size += _measure(subdirectory, subdirectory.names(), depth + 1)
                finally:
                    os.close(handle)
    return size


def wait_until_closed(
    path: Path,
    timeout: float,
    sleep: Callable[[float], None] = time.sleep,
    monotonic: Callable[[], float] = time.monotonic,
) -> None:
    """Wait until Vault has closed its database. Raise QuorumError after `timeout` seconds."""
    if not poll(lambda: not is_in_use(path / DATABASE), timeout, 0.2, sleep, monotonic):
        raise QuorumError(
            f"Vault still has {path / DATABASE} open, {timeout:g} s after it was stopped. The data was not "
            "changed. Stop Vault, check that its process has ended, and run this again."
        )


def back_up_data(path: Path, timestamp: str, move: bool, writes: bool = True) -> tuple[bool, Path]:
    """Copy or move Vault's data in `path` to the subdirectory ``custodes-backup-TIMESTAMP``. Other files stay.

    A move stays on the same file system. If an earlier run was killed, a move continues with the remaining files,
    and a copy starts from the beginning.

    Returns:
        True if there was data to copy or move, and the path of the subdirectory.

    Raises:
        QuorumError: `path` contains files, but no Vault data.
        FileError: The copy or move failed. An incomplete copy was removed.
    """
    backup_name = f"{BACKUP_PREFIX}{timestamp}"
    try:
        with open_directory(path) as data_directory:
            existing_names = data_directory.names()
            if f"{EARLIER_PREFIX}{timestamp}" in existing_names:
                backup_name = f"{EARLIER_PREFIX}{timestamp}"
            _check_is_data_directory(path, existing_names)
            entries = _filter_vault_entries(existing_names)
            if not entries or (backup_name in existing_names and not move):
                return False, path / backup_name
            if writes and move:
                move_entries(data_directory, backup_name, entries)
            elif writes:
                _copy_to_backup(data_directory, backup_name, entries)
    except OSError as error:
        raise FileError(
            f"Cannot back up the data in {path} to {path / backup_name}: {explain(error)}. Check the free space, the "
            "owner and the mounts, and run this again."
        ) from error
    return True, path / backup_name


def delete(path: Path, writes: bool = True) -> list[str]:
    """Delete Vault's Raft data, but not the directory. Return the deleted names. Raise FileError if that fails."""
    try:
        with open_directory(path) as data_directory:
            names = [name for name in data_directory.names() if name in (DATABASE, PEERS.parts[0])]
            # The database comes first, so that it is deleted even if the directory cannot be deleted.
            for name in reversed(names) if writes else []:
                _try_unless_mounted(name, functools.partial(data_directory.remove, name))
    except OSError as error:
        raise FileError(f"Cannot delete Vault's data in {path}: {explain(error)}.") from error
    return names


def move_entries(data_directory: Directory, backup_name: str, entries: Sequence[str]) -> None:
    """Move entries to a subdirectory, in their order. Raises OSError."""
    with suppress(FileExistsError):
        os.mkdir(backup_name, 0o700, dir_fd=data_directory.handle)
    with data_directory.open_subdirectory(backup_name) as backup_directory:
        # Set the owner first. Otherwise a killed run could leave a private directory, which the next run would refuse.
        status = data_directory.status
        set_permissions(data_directory, backup_directory, status.st_mode & 0o777, status.st_uid, status.st_gid)
        for name in entries:
            new_name = _find_unused_name(backup_directory, name)
            rename = functools.partial(data_directory.rename, name, backup_directory, new_name)
            if not _try_unless_mounted(name, rename):
                with data_directory.open_subdirectory(name) as log:
                    _copy_into(log, [*filter(log.contains, log_directory.ENTRIES)], backup_directory, new_name)
                os.sync()
                log_directory.clear(data_directory)


def _try_unless_mounted(name: str, action: Callable[[], None]) -> bool:
    """Return False if the entry is the log's mount point, which can be neither removed nor renamed."""
    try:
        action()
    except OSError as error:
        if name == log_directory.NAME and error.errno == errno.EBUSY:
            return False
        raise
    return True


def _find_unused_name(directory: Directory, name: str) -> str:
    """Return the name, with a number appended if an earlier run has already moved an entry of that name."""
    existing_names = directory.names()
    names = [name, *(f"{name}.{number}" for number in range(1, 1000))]
    return next(candidate for candidate in names if candidate not in existing_names)


def _copy_to_backup(data_directory: Directory, backup_name: str, entries: Sequence[str]) -> None:
    partial = f"{backup_name}{PARTIAL_SUFFIX}"
    data_directory.remove(partial)
    try:
        _copy_into(data_directory, entries, data_directory, partial)
        os.sync()
        data_directory.rename(partial, data_directory, backup_name)
    except OSError:
        data_directory.remove(partial)
        raise


def _copy_into(source: Directory, names: Sequence[str], parent: Directory, directory: str) -> None:
    """Copy these entries of `source` to a new directory with the same owner and mode. Raise OSError if that fails."""
    with parent.create(directory) as dest:
        for name in names:
            if stat.S_ISDIR(source.mode(name)):
                with source.open_subdirectory(name) as subdirectory:
                    _copy_into(subdirectory, subdirectory.names(), dest, name)
            else:
                _copy(source, name, dest)
        # Set the owner and mode last, so that only root can write to the directory during the copy.
        copy_owner_and_mode(source.handle, dest.handle)


def _copy(source: Directory, name: str, dest: Directory) -> None:
    with source.read(name) as file, dest.write(name) as target:
        shutil.copyfileobj(file, target, 1024 * 1024)
        target.flush()
        status = os.fstat(file.fileno())
        copy_owner_and_mode(file.fileno(), target.fileno())
        os.utime(target.fileno(), ns=(status.st_atime_ns, status.st_mtime_ns))
