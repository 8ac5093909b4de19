# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The work directories of ephemeral nodes, which leave nothing behind."""

from __future__ import annotations

import _thread
import fcntl
import os
import resource
import shutil
import signal
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

from ...base.disk.directories import Directory, open_path
from ...base.disk.files import explain
from ...base.disk.paths import make_directory, make_temporary_directory, open_file, open_private_directory, remove_tree
from ...base.errors import BusyError, FileError, RestoredNodeError

DISK_FACTOR = 5
"""Disk space as a multiple of the uncompressed data: the download, the server's copies of it, and its database."""
BASE_BYTES = 512 * 2**20
"""Disk space and memory that a server needs for a small snapshot."""
TAKEOVER_SECONDS = 60.0
ESCROW_PREFIX = "custodes-escrow-"

_EXIT_SIGNALS = (signal.SIGTERM, signal.SIGHUP, signal.SIGINT)
"""In an action, Ansible's own handler of SIGINT would end the process without any cleanup."""


def get_default_directory() -> Path:
    """Return the work directory of this user."""
    return Path("/var/lib/custodes/restored" if os.geteuid() == 0 else os.path.expanduser("~/.cache/custodes/restored"))


@contextmanager
def workspace(parent: Path, *, is_scheduled: bool = False) -> Iterator[Path]:
    """Yield an empty directory, and remove it when the block ends. This also removes what a killed run has left.

    An operator's run stops a scheduled one. During the block, SIGTERM, SIGHUP and SIGINT raise SystemExit.

    Raises:
        BusyError: another restored node is running.
        FileError: the directory cannot be used or removed.
    """
    directory = parent / "node"
    # A core dump would contain keys and secrets. The server inherits this limit.
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    with ExitStack() as stack:
        try:
            stack.enter_context(open_private_directory(parent, create=True))
            lock = open_file(parent / "node.lock", os.O_RDWR | os.O_CREAT, own=True)
            stack.callback(os.close, lock)
            _acquire(lock, parent, is_scheduled=is_scheduled)
            remove_directory(directory)
            make_directory(directory)
        except OSError as error:
            raise FileError(
                f"Cannot use the work directory {parent}: {explain(error)}. Nothing was started. Choose a directory "
                "that only this user can write to."
            ) from error
        _remove_at_end(stack, directory)
        yield directory


def _acquire(lock: int, parent: Path, *, is_scheduled: bool) -> None:
    deadline, stopped = time.monotonic() + TAKEOVER_SECONDS, b""
    while True:
        with suppress(BlockingIOError):
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            os.pwrite(lock, (b"%d %s" % (os.getpid(), b"scheduled" if is_scheduled else b"manual")).ljust(32), 0)
            return
        pid, _space, kind = os.pread(lock, 32, 0).strip().partition(b" ")
        if is_scheduled or kind != b"scheduled" or time.monotonic() > deadline:
            raise BusyError(
                f"Cannot start a restored node: process {os.fsdecode(pid)} already runs one in {parent}. Nothing was "
                "started. Wait until that process ends, or stop it."
            )
        if pid != stopped:
            with suppress(ProcessLookupError):
                os.kill(int(stopped := pid), signal.SIGTERM)
        time.sleep(0.1)


@contextmanager
def temporary_directory(parent: Path) -> Iterator[Path]:
    """Yield a new directory for an escrow run, as `workspace` does. Several runs can share `parent`, such as /var/tmp.

    Raises:
        FileError: the directory cannot be created or removed.
    """
    with ExitStack() as stack:
        try:
            with open_path(parent, protected=True) as parent_directory:
                for name in parent_directory.names():
                    if name.startswith(ESCROW_PREFIX):
                        _remove_unless_in_use(parent_directory, name)
            directory = Path(make_temporary_directory(parent, ESCROW_PREFIX))
            lock = open_file(directory / "lock", os.O_RDWR | os.O_CREAT)
        except OSError as error:
            raise FileError(
                f"Cannot create a work directory in {parent}: {explain(error)}. Choose another directory."
            ) from error
        stack.callback(os.close, lock)
        _remove_at_end(stack, directory)
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield directory


def _remove_unless_in_use(parent: Directory, name: str) -> None:
    """Remove a directory left by a killed run. Skip directories owned by other users, who control their content."""
    with suppress(OSError), parent.open_subdirectory(name) as leftover:
        if leftover.status.st_uid == os.geteuid():
            with leftover.read("lock") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                parent.remove(name)


def _remove_at_end(stack: ExitStack, directory: Path) -> None:
    """Remove the directory when `stack` ends, also after one of _EXIT_SIGNALS. They do not interrupt the removal."""
    stack.callback(setattr, sys, "unraisablehook", sys.unraisablehook)
    sys.unraisablehook = partial(_repeat_lost_signal, sys.unraisablehook)
    for number in _EXIT_SIGNALS:
        stack.callback(signal.signal, number, signal.signal(number, _exit_on_signal))
    stack.callback(remove_directory, directory)
    for number in _EXIT_SIGNALS:
        stack.callback(signal.signal, number, signal.SIG_IGN)


def _exit_on_signal(number: int, _frame: object) -> None:
    # A second signal must not interrupt the cleanup.
    for other in _EXIT_SIGNALS:
        signal.signal(other, signal.SIG_IGN)
    raise SystemExit(128 + number)


def _repeat_lost_signal(previous_hook: Callable[[Any], object], lost: Any) -> None:
    """Python discards an exception in a finalizer, also that of a signal. The run would then ignore the signal."""
    code = lost.exc_value.code if isinstance(lost.exc_value, SystemExit) else None
    if not isinstance(code, int) or code - 128 not in _EXIT_SIGNALS:
        previous_hook(lost)
        return
    signal.signal(code - 128, _exit_on_signal)
    # A finalizer can interrupt the module threading, so this does without its locks.
    _thread.start_new_thread(_send_later, (code - 128,))


def _send_later(number: int) -> None:
    time.sleep(0.1)
    os.kill(os.getpid(), number)


def remove_directory(directory: Path) -> None:
    """Remove the files of a node. Raises FileError."""
    try:
        for parent, names, _files in os.walk(directory) if os.geteuid() else ():
            for path in (os.path.join(parent, name) for name in names):
                if not os.path.islink(path):
                    # Not through base/: these are this user's own directories, to which the server gave mode 0600.
                    os.chmod(path, 0o700)
        remove_tree(directory)
    except OSError as error:
        raise FileError(
            f"Cannot remove {directory}: {explain(error)}. It contains an encrypted copy of Vault's data. Remove it."
        ) from error


def check_resources(directory: Path, state_size: int) -> None:
    """Raise RestoredNodeError unless disk and memory suffice for `state_size` bytes of uncompressed data."""
    available = Path("/proc/meminfo").read_text(encoding="ascii").partition("MemAvailable:")[2].split()[0]
    for name, free, needed in (
        (f"disk space in {directory.parent}", shutil.disk_usage(directory).free, DISK_FACTOR * state_size + BASE_BYTES),
        ("memory", int(available) * 1024, state_size // 2 + BASE_BYTES),
    ):
        if free < needed:
            raise RestoredNodeError(
                f"Cannot restore the snapshot: it needs {needed // 2**20} MiB of {name}, but only {free // 2**20} MiB "
                "are free. Nothing was started. Use another work directory or another host."
            )
