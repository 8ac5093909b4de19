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
from contextlib import ExitStack, contextmanager, suppress
from typing import IO, TYPE_CHECKING, Any

from ..errors import FileError
from ..text_files import decode_text
from ..untrusted import MAX_BYTES, dump_exact_json, load_json
from .acl import remove_foreign_acl
from .directories import Directory, PathName, RefusedPathError, open_directory
from .input_files import open_input
from .paths import open_file, open_for_reading, open_private_directory, split

if TYPE_CHECKING:
    from pathlib import Path

Name = PathName

RESERVED_BYTES = 64 * 1024
"""Bytes to reserve for a key file. Five key shares encrypted with 4096-bit PGP keys use a fifth of this space."""

MAX_SECRET_BYTES = 1024 * 1024
"""Maximum size of a file with a secret in bytes. systemd has the same limit for credentials."""

RENAME_ADVICE = "Rename it if it is not needed."


def explain(error: OSError) -> str:
    """Return the system's error message."""
    return error.strerror or str(error)


@contextmanager
def new_file(dest: Name, *, sync: bool = True) -> Iterator[IO[bytes]]:
    """Write a temporary file that is renamed to `dest` when the block succeeds, and is deleted when it fails.

    Partial files left by killed runs are deleted the next time that `dest` is written. If `sync` is false, the file
    may have its old content or be empty after a power failure. A link at `dest` is replaced, not followed.

    Raises:
        FileError: the directory cannot be written, `open_directory` refuses its path, or the disk is full.
    """
    parent, name = split(dest)
    prefix, suffix = f".{name}.", ".partial"
    # Avoid tempfile: importing it would account for a tenth of a host scan's run time.
    partial = f"{prefix}{os.urandom(8).hex()}{suffix}"
    with ExitStack() as stack:
        try:
            directory = stack.enter_context(open_directory(parent))
            for entry in directory.names():
                if entry.startswith(prefix) and entry.endswith(suffix):
                    _remove_unless_in_use(directory, entry)
            handle = directory.open(partial, os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_NOFOLLOW | os.O_CLOEXEC)
        except OSError as error:
            advice = (
                "Nothing was written. Choose a path that no other user controls."
                if is_refusal(error)
                else "Create the directory, or choose one that this user can write to."
            )
            raise FileError(f"Cannot write to {parent}: {explain(error)}. {advice}") from error
        try:
            with os.fdopen(handle, "wb") as file:
                fcntl.flock(file, fcntl.LOCK_EX)
                remove_foreign_acl(handle, directory.handle)
                yield file
                file.flush()
                if sync:
                    os.fsync(file.fileno())
                directory.rename(partial, directory, name)
                if sync:
                    os.fsync(directory.handle)
        except OSError as error:
            if error.filename is not None and os.fspath(error.filename) not in (partial, os.fspath(dest)):
                raise
            raise FileError(
                f"Cannot write {dest}: {explain(error)}. No partial file was left, and any existing file is unchanged. "
                "Free disk space or choose another directory, then run this again."
            ) from error
        finally:
            with suppress(FileNotFoundError):
                os.unlink(partial, dir_fd=directory.handle)


def is_refusal(error: OSError) -> bool:
    """Return whether this package, and not the system, raised the error because another user controls the path."""
    return isinstance(error, RefusedPathError)


def remove_unless_in_use(path: Name) -> bool:
    """Delete a partial file if no process is still writing to it. Return whether it was deleted."""
    parent, name = split(path)
    with suppress(OSError), open_directory(parent) as directory:
        return _remove_unless_in_use(directory, name)
    return False


def _remove_unless_in_use(directory: Directory, name: str) -> bool:
    with suppress(OSError), directory.read(name) as file:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        os.unlink(name, dir_fd=directory.handle)
        return True
    return False


def sync_directory(directory: Name) -> None:
    """Sync a directory, so that renames and deletions in it survive a power failure. Raises OSError."""
    with open_directory(directory) as opened:
        os.fsync(opened.handle)


def write_json(
    dest: Name, value: Mapping[str, Any], *, for_directory_owner: bool = False, indent: int | None = 2
) -> None:
    """Replace `dest` with this JSON object. Raises FileError, also if `read_json` would reject the content."""
    data = (json.dumps(value, indent=indent, sort_keys=True) + "\n").encode()
    try:
        load_json(data.decode(), surrogates=True)
    except ValueError as error:
        raise FileError(f"Cannot write {dest}: the new content is invalid: {error}. The file is unchanged.") from error
    with new_file(dest) as file:
        file.write(data)
        if for_directory_owner:
            # Only root may do this, and not on every file system.
            with suppress(OSError), open_directory(split(dest)[0]) as directory:
                os.fchown(file.fileno(), directory.status.st_uid, -1)


def append_line(path: Path, line: str) -> None:
    """Append a line to a private file, and sync it. Create the file and its directory if needed. Raises FileError."""
    try:
        with open_private_directory(path.parent, create=True):
            handle = open_file(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, own=True)
        with os.fdopen(handle, "a", encoding="utf-8") as file:
            file.write(f"{line}\n")
            file.flush()
            os.fsync(handle)
    except OSError as error:
        raise FileError(f"Cannot write {path}: {explain(error)}. Use another directory.") from error


def check_unused(dest: Path) -> None:
    """Raise FileError if the file is not empty or cannot be read."""
    try:
        with open_for_reading(dest) as file:
            has_content = file.read(MAX_BYTES).strip()
    except FileNotFoundError:
        return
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
    with ExitStack() as stack:
        try:
            directory = stack.enter_context(open_directory(dest.parent))
            file = stack.enter_context(os.fdopen(_open_for_keys(directory, dest), "r+b"))
        except OSError as error:
            raise FileError(
                f"Cannot write {dest}: {explain(error)}. Choose a directory that this user can write to."
            ) from error
        if file.read().strip():
            raise _exists_error(dest)
        try:
            os.fchmod(file.fileno(), 0o600)
            file.seek(0)
            file.write(b" " * RESERVED_BYTES)
            file.flush()
            os.fsync(file.fileno())
        except OSError as error:
            with suppress(FileNotFoundError):
                os.unlink(dest.name, dir_fd=directory.handle)
            raise FileError(
                f"Not enough space for {dest}: {explain(error)}. Nothing was changed. Free disk space first."
            ) from error

        def write(value: Mapping[str, Any]) -> None:
            file.seek(0)
            file.write((dump_exact_json(value, indent=2) + "\n").encode())
            file.truncate()
            file.flush()
            os.fsync(file.fileno())

        signal.pthread_sigmask(signal.SIG_BLOCK, blocked_signals)
        try:
            yield write
        finally:
            signal.pthread_sigmask(signal.SIG_UNBLOCK, blocked_signals)


def _open_for_keys(directory: Directory, dest: Path) -> int:
    """Create the file, or open the reserved empty file left by a killed run. Raises FileError and OSError."""
    flags = os.O_RDWR | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC
    with suppress(FileExistsError):
        return os.open(dest.name, flags | os.O_CREAT | os.O_EXCL, 0o600, dir_fd=directory.handle)
    # In a directory that other users can write to, an attacker could prepare a file or a link, and would then receive
    # the keys.
    refusal = FileError(
        f"Cannot write keys to {dest}: it already exists and is not a private file owned by this user. Nothing was "
        "changed. Find out who created it, rename it, and choose a directory that only this user can write to."
    )
    try:
        handle = directory.open_file(dest.name, flags)
    except OSError as error:
        if error.errno in (errno.EPERM, errno.EACCES, errno.ENXIO, errno.EISDIR):
            raise refusal from error
        raise
    status = os.fstat(handle)
    is_own_file = stat.S_ISREG(status.st_mode) and status.st_uid == os.geteuid() and status.st_nlink == 1
    if not is_own_file or stat.S_IMODE(status.st_mode) & 0o077:
        os.close(handle)
        raise refusal
    return handle


def read_secret(path: Name) -> str:
    """Return the stripped text of a file or of /dev/stdin. Raises OSError as `open_input` does."""
    with os.fdopen(open_input(path, allow_inherited=True), "rb") as file:
        data = read_at_most(file, MAX_SECRET_BYTES)
    try:
        return decode_text(data).strip()
    except ValueError as error:
        raise OSError(0, str(error)) from None


def read_regular(path: Name, max_bytes: int) -> bytes:
    """Return the content of a regular file of at most `max_bytes` bytes. Raises OSError as `open_input` does."""
    handle = open_input(path)
    try:
        data = b""
        while len(data) <= max_bytes and (part := os.read(handle, max_bytes + 1 - len(data))):
            data += part
    finally:
        os.close(handle)
    if len(data) > max_bytes:
        raise OSError(0, f"it is larger than {max_bytes} bytes")
    return data


def read_own_json(path: Name) -> dict[str, Any]:
    """Read a JSON object that an earlier run wrote. Refuse a file or a link that another user planted.

    Raises:
        FileNotFoundError: the file does not exist.
        FileError: the file is refused, cannot be read, or is not a JSON object.
    """
    try:
        with open_for_reading(path, own=True) as file:
            data = read_at_most(file, MAX_BYTES)
    except FileNotFoundError:
        raise
    except OSError as error:
        raise FileError(f"Cannot read {path}: {explain(error)}.") from error
    return parse_json(data, path)


def read_at_most(file: IO[bytes], max_bytes: int) -> bytes:
    """Return the content of an open file. Raises OSError if it has more than `max_bytes` bytes."""
    data = file.read(max_bytes + 1)
    if len(data) > max_bytes:
        raise OSError(0, f"it is larger than {max_bytes} bytes")
    return data


def read_json(path: Name, max_bytes: int = MAX_BYTES, unique: bool = False) -> dict[str, Any]:
    """Read a JSON object from a file of at most `max_bytes` bytes. With `unique`, refuse duplicate keys.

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
    return parse_json(data, path, unique)


def parse_json(data: bytes, source: Name, unique: bool = False) -> dict[str, Any]:
    """Parse a JSON object. Raises FileError with a message that names `source`."""
    try:
        value = load_json(decode_text(data), surrogates=True, unique=unique)
    except ValueError as error:
        raise damaged_file_error(source, str(error)) from error
    if not isinstance(value, dict):
        raise damaged_file_error(source, "it does not contain a JSON object")
    return value


def damaged_file_error(source: Name, reason: str) -> FileError:
    """Return the error for invalid content."""
    return FileError(f"{source} is damaged: {reason}. {RENAME_ADVICE}")
