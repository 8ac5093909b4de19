# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write files atomically with mode 0600 (write a temporary file, sync, rename), and read files with a size limit."""

from __future__ import annotations

import errno
import fcntl
import json
import os
import signal
import stat
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import IO, TYPE_CHECKING, Any, Union

from ..errors import CustodesError
from .untrusted import load_json

if TYPE_CHECKING:
    from pathlib import Path

Name = Union[str, "os.PathLike[str]"]
"""A path. Host scans avoid pathlib, because importing it takes 3 ms."""

RESERVED_BYTES = 64 * 1024
"""Bytes to reserve for a key file. Five key shares encrypted with 4096-bit PGP keys use a fifth of this space."""

MAX_JSON_BYTES = 64 * 1024 * 1024
"""Maximum size of a JSON file in bytes."""


class FileError(CustodesError):
    """A file cannot be written, read or locked. The message includes the file, the cause and the next step."""


def explain(error: OSError) -> str:
    """Return the system's error message."""
    return error.strerror or str(error)


@contextmanager
def new_file(dest: Name, *, sync: bool = True) -> Iterator[IO[bytes]]:
    """Write a temporary file that is renamed to `dest` when the block succeeds, and is deleted when it fails.

    Partial files left by killed runs are deleted the next time that `dest` is written. If `sync` is false, the file
    may have its old content or be empty after a power failure.

    Raises:
        FileError: the directory cannot be written, or the disk is full.
    """
    directory, name = os.path.split(os.fspath(dest))
    directory = directory or "."
    prefix, suffix = f".{name}.", ".partial"
    # Avoid tempfile: importing it would account for a tenth of a host scan's run time.
    partial = os.path.join(directory, f"{prefix}{os.urandom(8).hex()}{suffix}")
    try:
        for entry in os.listdir(directory):
            if entry.startswith(prefix) and entry.endswith(suffix):
                remove_unless_in_use(os.path.join(directory, entry))
        handle = os.open(partial, os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o600)
    except OSError as error:
        raise FileError(
            f"Cannot write to {directory}: {explain(error)}. "
            "Create the directory, or choose one that this user can write to."
        ) from error
    try:
        with os.fdopen(handle, "wb") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            yield file
            file.flush()
            if sync:
                os.fsync(file.fileno())
            os.replace(partial, dest)
            if sync:
                sync_directory(directory)
    except OSError as error:
        if error.filename is not None and os.fspath(error.filename) not in (partial, os.fspath(dest)):
            raise
        raise FileError(
            f"Cannot write {dest}: {explain(error)}. No partial file was left, and any existing file is unchanged. "
            "Free disk space or choose another directory, then run this again."
        ) from error
    finally:
        with suppress(FileNotFoundError):
            os.unlink(partial)


def remove_unless_in_use(path: Name) -> bool:
    """Delete a partial file if no process is still writing to it. Return whether it was deleted."""
    with suppress(OSError), open(path, "rb", opener=_open_nonblocking) as file:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        os.unlink(path)
        return True
    return False


def _open_nonblocking(path: str, flags: int) -> int:
    """Open a file without following a symlink or blocking on a FIFO, since an attacker could have planted either."""
    return os.open(path, flags | os.O_NOFOLLOW | os.O_NONBLOCK)


def sync_directory(directory: Name) -> None:
    """Sync a directory, so that renames and deletions in it survive a power failure. Raises OSError."""
    handle = os.open(directory, os.O_RDONLY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)


def write_json(dest: Name, value: Mapping[str, Any]) -> None:
    """Replace `dest` with this JSON object. Raises FileError."""
    with new_file(dest) as file:
        file.write((json.dumps(value, indent=2, sort_keys=True) + "\n").encode())


def check_unused(dest: Path) -> None:
    """Raise FileError if the file is not empty or cannot be read."""
    try:
        has_content = dest.exists() and dest.read_bytes().strip()
    except OSError as error:
        raise FileError(
            f"Cannot write {dest}: {explain(error)}. Choose a directory that this user can write to."
        ) from error
    if has_content:
        raise _exists_error(dest)


def _exists_error(dest: Path) -> FileError:
    return FileError(f"{dest} exists and was not overwritten: it may hold keys. Rename it or choose another file.")


@contextmanager
def reserved_json(dest: Path) -> Iterator[Callable[[Mapping[str, Any]], None]]:
    """Reserve disk space before the caller fetches irreplaceable data. Yield a function that writes the data.

    SIGINT, SIGTERM and SIGHUP are blocked inside the block. A file with content is never overwritten, and a file that
    another user may have created is never used.

    Raises:
        FileError: the file exists, or there is not enough space. Nothing was fetched yet.
    """
    blocked_signals = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
    try:
        handle = _open_for_keys(dest)
    except OSError as error:
        raise FileError(
            f"Cannot write {dest}: {explain(error)}. Choose a directory that this user can write to."
        ) from error
    with os.fdopen(handle, "r+b") as file:
        if file.read().strip():
            raise _exists_error(dest)
        try:
            os.fchmod(file.fileno(), 0o600)
            file.seek(0)
            file.write(b" " * RESERVED_BYTES)
            file.flush()
            os.fsync(file.fileno())
        except OSError as error:
            dest.unlink(missing_ok=True)
            raise FileError(
                f"Not enough space for {dest}: {explain(error)}. Nothing was changed. Free disk space first."
            ) from error

        def write(value: Mapping[str, Any]) -> None:
            file.seek(0)
            file.write((json.dumps(value, indent=2, sort_keys=True) + "\n").encode())
            file.truncate()
            file.flush()
            os.fsync(file.fileno())

        signal.pthread_sigmask(signal.SIG_BLOCK, blocked_signals)
        try:
            yield write
        finally:
            signal.pthread_sigmask(signal.SIG_UNBLOCK, blocked_signals)


def _open_for_keys(dest: Path) -> int:
    """Create the file, or open the reserved empty file left by a killed run. Raises FileError and OSError."""
    flags = os.O_RDWR | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC
    with suppress(FileExistsError):
        return os.open(dest, flags | os.O_CREAT | os.O_EXCL, 0o600)
    # In a directory that other users can write to, an attacker could prepare a file or a link, and would then receive
    # the keys.
    refusal = FileError(
        f"Cannot write keys to {dest}: it already exists and is not a private file owned by this user. Nothing was "
        "changed. Find out who created it, rename it, and choose a directory that only this user can write to."
    )
    try:
        handle = os.open(dest, flags)
    except OSError as error:
        if error.errno in (errno.ELOOP, errno.EACCES, errno.ENXIO, errno.EISDIR):
            raise refusal from error
        raise
    status = os.fstat(handle)
    is_own_file = stat.S_ISREG(status.st_mode) and status.st_uid == os.geteuid() and status.st_nlink == 1
    if not is_own_file or stat.S_IMODE(status.st_mode) & 0o077:
        os.close(handle)
        raise refusal
    return handle


def read_regular(path: Name, max_bytes: int) -> bytes:
    """Return the content of a regular file of at most `max_bytes` bytes. Never block on a FIFO. Raises OSError."""
    handle = os.open(path, os.O_RDONLY | os.O_NONBLOCK | os.O_CLOEXEC)
    try:
        if not stat.S_ISREG(os.fstat(handle).st_mode):
            raise OSError(0, "it is not a regular file")
        data = b""
        while len(data) <= max_bytes and (part := os.read(handle, max_bytes + 1 - len(data))):
            data += part
    finally:
        os.close(handle)
    if len(data) > max_bytes:
        raise OSError(0, f"it is larger than {max_bytes} bytes")
    return data


def read_json(path: Name, max_bytes: int = MAX_JSON_BYTES) -> dict[str, Any]:
    """Read a JSON object from a file of at most `max_bytes` bytes.

    Raises:
        FileNotFoundError: the file does not exist.
        FileError: the file cannot be read, or is not a JSON object.
    """
    try:
        data = read_regular(path, max_bytes)
    except FileNotFoundError:
        raise
    except OSError as error:
        raise FileError(f"Cannot read {path}: {explain(error)}.") from error
    return parse_json(data, path)


def parse_json(data: bytes, source: Name) -> dict[str, Any]:
    """Parse a JSON object. Raises FileError with a message that names `source`."""
    try:
        value = load_json(data, surrogates=True)
    except ValueError as error:
        raise damaged_file_error(source, str(error)) from error
    if not isinstance(value, dict):
        raise damaged_file_error(source, "it does not contain a JSON object")
    return value


def damaged_file_error(source: Name, reason: str) -> FileError:
    """Return the error for invalid content."""
    return FileError(f"{source} is damaged: {reason}. Rename it if it is not needed.")
