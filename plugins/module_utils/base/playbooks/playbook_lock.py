# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Allow only one recovery or drill at a time, using a lock that is released when ansible-playbook exits.

The lock is a kernel lock (flock), which does not depend on clock, locale, user or namespace. The process that runs a
task exits when the task ends, so it cannot hold the lock. A separate "keeper" process holds the lock file open until
ansible-playbook exits for any reason.
"""

from __future__ import annotations

import fcntl
import json
import os
import platform
import subprocess
import sys
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import IO

from ..disk.files import explain, is_refusal
from ..disk.paths import open_file
from ..errors import FileError
from ..host.user import user_name
from ..times import format_now
from ..untrusted import load_json
from ..waiting import attempts

_KEEPER_SCRIPT = """
import os, select, sys, time
lock, pid, pidfd = map(int, sys.argv[1:])
poll = select.poll()
if pidfd >= 0:
    poll.register(pidfd, select.POLLIN)
def is_running():
    if pidfd >= 0:
        return not poll.poll(200)
    time.sleep(0.2)
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    except PermissionError:
        pass
    return True
while os.fstat(lock).st_size and is_running():
    pass
"""
"""Keeper script. It exits and releases the lock when ansible-playbook exits or the lock file is emptied."""

_SETTLE_SECONDS = 2.0
"""Seconds to wait if the file is locked but empty. Either the lock is being released, or another run is starting."""


class LockHeldError(FileError):
    """Another ansible-playbook holds the lock."""


@dataclass(frozen=True)
class Holder:
    """A run of ansible-playbook.

    Attributes:
        pid: ID of the main process, in its own PID namespace.
        process: PID namespace and start time. They identify the process even if another process has the same PID.
        host, user: names of the host and the user.
    """

    pid: int
    process: str
    host: str
    user: str


def current_holder() -> Holder:
    """Return the ansible-playbook run that is the parent of this process."""
    pid = os.getppid()
    return Holder(pid, _read_process_identity(pid), platform.node(), user_name())


def _read_process_identity(pid: int) -> str:
    """Return the PID namespace and start time of a process, or "" on systems without /proc, such as macOS."""
    with suppress(OSError):
        namespace = os.stat("/proc/self/ns/pid").st_ino
        return f"{namespace}:{Path(f'/proc/{pid}/stat').read_text().rpartition(')')[2].split()[19]}"
    return ""


def lock_file(directory: Path, run_kind: str) -> Path:
    """Return the path of the lock file."""
    return directory / f"{run_kind}.lock"


def acquire(directory: Path, holder: Holder, run_kind: str) -> None:
    """Acquire the lock. Acquiring it again for the same holder succeeds.

    Args:
        run_kind: the kind of run to lock, such as ``recovery``. It becomes part of the name of the lock file.

    Raises:
        LockHeldError: another run holds the lock.
        FileError: the lock cannot be acquired.
    """
    path = lock_file(directory, run_kind)
    with _open(path, run_kind) as file:
        for _attempt in attempts(_SETTLE_SECONDS, 0.05):
            is_locked = _try_lock(file, path)
            if is_locked or (lock_data := _read(file)):
                break
        if not is_locked:
            if _is_held_by(lock_data, asdict(holder)):
                return
            other = {name: lock_data.get(name, "unknown") for name in ("pid", "process", "host", "user", "since")}
            raise LockHeldError(
                f"Another {run_kind} is running: ansible-playbook with process id {other['pid']} was started by "
                f"{other['user']} on {other['host']} at {other['since']} ({path}). Two simultaneous runs would "
                "interfere with each other. Nothing was changed. Wait until that process has ended, then run this "
                "again."
            )
        since = format_now()
        file.seek(0)
        file.truncate()
        file.write(json.dumps({**asdict(holder), "since": since}))
        file.flush()
        _start_keeper(file, holder.pid, path)


def is_held(directory: Path, holder: Holder, run_kind: str) -> bool:
    """Return whether this holder has the lock. Raises FileError."""
    if not lock_file(directory, run_kind).exists():
        return False
    with _open(lock_file(directory, run_kind), run_kind) as file:
        return _is_held_by(_read(file), asdict(holder))


def is_alive(path: Path, holder: Mapping[str, object]) -> bool:
    """Return whether this holder has the lock at `path` and its ansible-playbook is still running.

    Raises:
        FileError: the file cannot be read.
    """
    if not path.exists():
        return False
    with _open(path, path.stem) as file:
        return _is_held_by(_read(file), holder) and not _try_lock(file, path)


def release(directory: Path, holder: Holder, run_kind: str) -> None:
    """Release the lock if this holder owns it. Raises FileError."""
    path = lock_file(directory, run_kind)
    if not path.exists():
        return
    with _open(path, run_kind) as file:
        if _is_held_by(_read(file), asdict(holder)):
            # Do not delete the file: another run may have it open while waiting for the lock.
            file.truncate(0)


def _is_held_by(lock_data: Mapping[str, object], holder: Mapping[str, object]) -> bool:
    # Compare the values as strings, because a template may have converted the process ID to a string.
    return all(str(lock_data.get(name)) == str(value) for name, value in holder.items())


def _start_keeper(file: IO[str], pid: int, path: Path) -> None:
    pidfd = -1
    try:
        if hasattr(os, "pidfd_open"):
            pidfd = os.pidfd_open(pid)
        else:
            # macOS and some builds of Python lack that function, so the keeper polls instead.
            os.kill(pid, 0)
        fds = [file.fileno(), *([pidfd] if pidfd >= 0 else [])]
        # pylint: disable-next=ansible-bad-function
        subprocess.Popen(  # The keeper outlives this process.
            [sys.executable, "-I", "-S", "-c", _KEEPER_SCRIPT, str(file.fileno()), str(pid), str(pidfd)],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            cwd="/",
            start_new_session=True,
            pass_fds=fds,
        )
    except OSError as error:
        raise FileError(
            f"Cannot hold the lock {path} for process {pid}: {explain(error)}. Nothing was changed."
        ) from error
    finally:
        if pidfd >= 0:
            os.close(pidfd)


def _try_lock(file: IO[str], path: Path) -> bool:
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    except OSError as error:
        raise FileError(
            f"Cannot lock {path}: {explain(error)}. Choose a directory on a file system that supports locks."
        ) from error
    return True


def _open(path: Path, run_kind: str) -> IO[str]:
    try:
        return os.fdopen(open_file(path, os.O_RDWR | os.O_CREAT, own=True), "r+", encoding="utf-8")
    except OSError as error:
        hint, foreign_owner = "Choose a directory that this user can write to.", False
        with suppress(OSError):
            foreign_owner = path.parent.stat().st_uid not in (os.geteuid(), 0)
        if is_refusal(error):
            hint = "Find out who created this path, or choose a directory that only this user can write to."
        elif isinstance(error, PermissionError) and (foreign_owner or os.path.lexists(path)):
            hint = (
                f"The lock belongs to another user, whose {run_kind} may be running. Ask that user before you choose "
                "another directory."
            )
        raise FileError(f"Cannot lock {path}: {explain(error)}. {hint} Nothing was changed.") from error


def _read(file: IO[str]) -> dict[str, object]:
    try:
        file.seek(0)
        lock_data = load_json(file.read(2**20), surrogates=True)
    except ValueError:
        return {}
    return lock_data if isinstance(lock_data, dict) else {}
