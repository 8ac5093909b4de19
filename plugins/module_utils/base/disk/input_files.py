# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open a file that the operator named, such as a token file, without following a link that another user controls."""

from __future__ import annotations

import errno
import os
import re
import stat
from contextlib import ExitStack, suppress

from .directories import (
    MAX_LINKS,
    SEARCH_FLAGS,
    Directory,
    PathName,
    close_and_switch,
    open_start,
    read_trusted_link,
    split_path,
)


def open_input(path: PathName, *, allow_inherited: bool = False) -> int:
    """Open a regular file for reading and return its descriptor. Never block on a FIFO.

    The function refuses symbolic and hard links that another user controls. Unlike `open_directory`, it accepts files
    and directories of any owner, and it needs only the search permission on the directories.
    If `allow_inherited` is true, it also accepts a pipe or a terminal that is already open, such as /dev/stdin.
    """
    if allow_inherited and re.fullmatch(r"/dev/(stdin|fd/\d+)", os.fspath(path)):
        # On macOS, these names are not links into /proc.
        return os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    current = open_start("/" if os.path.isabs(path) else ".")
    remaining_parts, links = split_path(os.fspath(path)), 0
    try:
        while True:
            name = remaining_parts.pop(0) if remaining_parts else "."
            target = read_trusted_link(current, name) or _read_volume_link(current, name)
            # Only the kernel can follow a link in /proc, because its text, such as pipe:[7], is not always a path.
            is_kernel_link = target is not None and _is_in_proc(current)
            if target is not None and not is_kernel_link:
                links += 1
                if links > MAX_LINKS:
                    raise OSError(errno.ELOOP, os.strerror(errno.ELOOP), path)
                remaining_parts = [*split_path(target), *remaining_parts]
                if target.startswith("/"):
                    current = close_and_switch(current, open_start("/"))
            elif remaining_parts:
                handle = current.open(name, SEARCH_FLAGS & ~os.O_NOFOLLOW if is_kernel_link else SEARCH_FLAGS)
                current = close_and_switch(current, Directory(handle, os.path.join(current.path, name)))
            elif is_kernel_link and allow_inherited:
                return current.open(name, os.O_RDONLY | os.O_CLOEXEC)
            else:
                return _open_input_file(current, name, 0 if is_kernel_link else os.O_NOFOLLOW)
    finally:
        os.close(current.handle)


def _open_input_file(directory: Directory, name: str, flags: int) -> int:
    handle = directory.open(name, flags | os.O_RDONLY | os.O_NONBLOCK | os.O_CLOEXEC)
    with ExitStack() as on_error:
        on_error.callback(os.close, handle)
        status = os.fstat(handle)
        if not stat.S_ISREG(status.st_mode):
            raise OSError(0, "it is not a regular file")
        if directory.is_shared():
            directory.check_hard_link(name, status)
        on_error.pop_all()
    return handle


def _read_volume_link(directory: Directory, name: str) -> str | None:
    """Return the target of a link that the kubelet created in a volume, or None for any other entry.

    A ConfigMap volume has mode 0777. Root's links there lead to ..data, and from there to ..TIMESTAMP.
    """
    status = os.stat(name, dir_fd=directory.handle, follow_symlinks=False)
    if not stat.S_ISLNK(status.st_mode) or (status.st_uid, directory.status.st_uid) != (0, 0):
        return None
    # Another user could replace the link after the check, so accept only targets with the kubelet's names.
    target = os.readlink(name, dir_fd=directory.handle)
    is_timestamp = name == "..data" and target.startswith("..2") and "/" not in target
    return target if is_timestamp or target == f"..data/{name}" else None


def _is_in_proc(directory: Directory) -> bool:
    with suppress(OSError):
        return directory.status.st_dev == os.lstat("/proc/self").st_dev
    return False
