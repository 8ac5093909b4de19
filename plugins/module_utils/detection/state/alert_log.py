# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the logs on the host: alerts.log with one JSON event per line (jsonlines.org), and a text log of the runs.

Logs are appended to and renamed, but never truncated or rewritten. Programs that follow a log by its inode therefore
do not miss any lines. The newest rotated file is ``alerts.log.1``.
"""

from __future__ import annotations

import json
import os
import stat
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from typing import Any, Optional

from ...base.disk.directories import open_directory
from ...base.disk.files import explain, sync_directory
from ...base.disk.paths import open_or_create_directory, split
from ...base.errors import DetectionError
from ...base.times import format_utc
from ...base.untrusted import load_json
from ..findings import Finding, create_finding, one_line

EXTRA_SEARCH_BYTES = 1024 * 1024
"""Extra bytes to read when searching for an interrupted run's events, because incomplete lines also take up space."""

_APPEND = os.O_RDWR | os.O_APPEND | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC
_READ = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC


def append(path: str, events: Sequence[Mapping[str, Any]], max_bytes: int, keep: int) -> dict[str, Any]:
    """Append the events that the log does not contain yet, and sync the file. Create the log if it does not exist.

    Args:
        path: path to the log. Its directory is created with mode 0700; the parent directory must exist.
        events: the events from ScanState.update. Events that an interrupted run has already written are skipped.
        max_bytes: the log is rotated before it exceeds this size. Events from one call go to the same file.
        keep: number of rotated files to keep.

    Returns the checkpoint that `detect_tampering` needs in the next run.

    Raises DetectionError if the log cannot be written or the directory is not safe. Retry with the same events.
    """
    lines = {str(event["id"]): _encode_event(event) for event in events}
    with _translate_os_errors(path), _open_directory(path) as directory:
        name = os.path.basename(path)
        if lines:
            search_bytes = sum(map(len, lines.values())) + EXTRA_SEARCH_BYTES
            for event_id in _find_logged_ids(directory, name, lines.keys(), search_bytes, keep):
                lines.pop(event_id, None)
        return _append(directory, path, b"".join(lines.values()), max_bytes, keep)


def append_text(path: str, line: str, now: float, max_bytes: int, keep: int) -> None:
    """Append a timestamped line of text. This works like `append`, but does not sync the file."""
    text = f"{format_utc(now)} {one_line(line)}\n"
    with _translate_os_errors(path), _open_directory(path) as directory:
        _append(directory, path, text.encode(), max_bytes, keep, sync=False)


def read_scan_count(path: str) -> Optional[int]:
    """Return the number at the end of the text log ("earlier scans: 7"), or None."""
    with suppress(OSError, ValueError), open_directory(os.path.dirname(path)) as directory:
        _start, found, count = _read_tail(directory.handle, os.path.basename(path), 64).rpartition(b"earlier scans: ")
        return int(count) if found else None
    return None


def detect_tampering(path: str, checkpoint: Mapping[str, Any]) -> list[Finding]:
    """Return a finding if the log was removed, replaced or truncated since `append` returned this checkpoint.

    A log that was renamed in the same directory (alerts.log.1, alerts.log-20260101) was rotated, which is legitimate.
    Raises DetectionError if the directory exists but cannot be read.
    """
    if checkpoint.get("path") != path:
        return []
    size = _find_current_size(path, checkpoint["inode"])
    if size is not None and size >= checkpoint["size"]:
        return []
    problem = "is missing" if size is None else f"was truncated to {size}"
    summary = f"The alert log had {checkpoint['size']} bytes after the last run, but {problem}. Events may be lost."
    evidence = {"inode": checkpoint["inode"], "size": checkpoint["size"], "size_now": size}
    return [
        create_finding(
            "log.tampered", path, summary, evidence, [path, str(checkpoint["inode"]), str(checkpoint["size"])]
        )
    ]


def _find_current_size(path: str, inode: int) -> Optional[int]:
    """Return the size of the previous log (possibly renamed within its directory), or None if it does not exist."""
    directory, name = os.path.split(path)
    try:
        sibling_names = [file_name for file_name in os.listdir(directory) if file_name.startswith(name)]
    except FileNotFoundError:
        return None
    except OSError as error:
        raise DetectionError(f"Cannot read {directory}: {explain(error)}.") from error
    for file_name in sibling_names:
        with suppress(FileNotFoundError):
            info = os.lstat(os.path.join(directory, file_name))
            if info.st_ino == inode:
                return info.st_size
    return None


def _encode_event(event: Mapping[str, Any]) -> bytes:
    # `_find_logged_ids` expects the ID at the start of the line.
    ordered = {"id": event["id"], **event}
    return json.dumps(ordered, ensure_ascii=True, separators=(",", ":")).encode("ascii") + b"\n"


@contextmanager
def _translate_os_errors(path: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise DetectionError(
            f"Cannot write {path}: {explain(error)}. The next run retries up to 10,000 events, of which 1,000 may "
            "be about users other than root. Free disk space, or make the file writable."
        ) from error


@contextmanager
def _open_directory(path: str) -> Iterator[int]:
    """Open the log's directory, so that it cannot be replaced while in use. Raises OSError and DetectionError."""
    directory = os.path.dirname(path)
    is_new = not os.path.lexists(directory)
    with open_or_create_directory(directory) as opened:
        if is_new:
            sync_directory(split(directory)[0])
        info = opened.status
        if info.st_uid != os.geteuid() or info.st_mode & 0o022:
            raise DetectionError(
                f"{directory} belongs to user ID {info.st_uid} and has mode {stat.S_IMODE(info.st_mode):04o}, so "
                f"others could replace the log. Set the directory's owner to user ID {os.geteuid()} and its mode "
                "to 0700."
            )
        yield opened.handle


def _append(directory: int, path: str, text: bytes, max_bytes: int, keep: int, *, sync: bool = True) -> dict[str, Any]:
    name = os.path.basename(path)
    handle = _open(directory, path)
    try:
        info = os.fstat(handle)
        if text and info.st_size and info.st_size + len(text) > max_bytes:
            _terminate_line(handle, info.st_size)
            os.fsync(handle)
            _rotate(directory, name, keep)
            os.close(handle)
            handle = -1
            handle = _open(directory, path)
        elif info.st_size:
            _terminate_line(handle, info.st_size)
        while text:
            text = text[os.write(handle, text) :]
        if sync:
            os.fsync(handle)
        info = os.fstat(handle)
        return {"path": path, "inode": info.st_ino, "size": info.st_size}
    finally:
        if handle != -1:
            os.close(handle)


def _open(directory: int, path: str) -> int:
    """Open the log for appending; create it if it is missing. Raises OSError and DetectionError."""
    name = os.path.basename(path)
    try:
        handle = os.open(name, _APPEND, dir_fd=directory)
    except FileNotFoundError:
        handle = os.open(name, _APPEND | os.O_CREAT | os.O_EXCL, 0o600, dir_fd=directory)
        os.fsync(directory)
    info = os.fstat(handle)
    if not stat.S_ISREG(info.st_mode) or info.st_uid != os.geteuid():
        os.close(handle)
        raise DetectionError(
            f"{path} is not a regular file owned by this user. Find out who created it, then move it elsewhere."
        )
    if info.st_mode & 0o022:
        os.fchmod(handle, 0o600)
    return handle


def _terminate_line(handle: int, size: int) -> None:
    """End an incomplete line, left by a killed run or a full disk, so that the next event starts on a new line."""
    if os.pread(handle, 1, size - 1) != b"\n":
        os.write(handle, b"\n")


def _rotate(directory: int, name: str, keep: int) -> None:
    """Rename the log and the rotated files. If an interrupted rotation left a number unused, rename only up to it."""
    numbers = range(1, keep + 1)
    gap = next((number for number in numbers if not _exists(directory, f"{name}.{number}")), keep)
    for number in range(gap, 0, -1):
        source_name = name if number == 1 else f"{name}.{number - 1}"
        os.rename(source_name, f"{name}.{number}", src_dir_fd=directory, dst_dir_fd=directory)
    os.fsync(directory)


def _exists(directory: int, name: str) -> bool:
    try:
        os.stat(name, dir_fd=directory, follow_symlinks=False)
    except FileNotFoundError:
        return False
    return True


def _find_logged_ids(directory: int, name: str, event_ids: Iterable[str], search_bytes: int, keep: int) -> set[str]:
    """Return the IDs that are in complete lines within the last `search_bytes` of the log and the rotated files."""
    ids_by_prefix = {b'{"id":"%s"' % number.encode(): number for number in event_ids}
    logged_ids: set[str] = set()
    for file_name in (name, *(f"{name}.{number}" for number in range(1, keep + 1))):
        data = _read_tail(directory, file_name, search_bytes)
        search_bytes -= len(data)
        for line in data.split(b"\n"):
            number = ids_by_prefix.get(line[: line.find(b'"', 7) + 1])
            if number is not None and _is_complete_line(line):
                logged_ids.add(number)
        if search_bytes <= 0:
            break
    return logged_ids


def _is_complete_line(line: bytes) -> bool:
    try:
        load_json(line, surrogates=True)
    except ValueError:
        return False
    return True


def _read_tail(directory: int, name: str, max_bytes: int) -> bytes:
    """Return the last bytes of a file (empty if it does not exist or is not a regular file). Raises OSError."""
    try:
        handle = os.open(name, _READ, dir_fd=directory)
    except FileNotFoundError:
        return b""
    try:
        info = os.fstat(handle)
        if not stat.S_ISREG(info.st_mode):
            return b""
        with os.fdopen(os.dup(handle), "rb") as file:
            file.seek(max(0, info.st_size - max_bytes))
            return file.read(max_bytes)
    finally:
        os.close(handle)
