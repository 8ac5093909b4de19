# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out whether this host is broken already, before the rollout takes its failure for that of our change.

A host that was broken before does not stop the rollout, but the run ends with an error for it.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence

from ...base.errors import DetectionError
from ...base.host.python_version import has_python
from ..health import AGENT, CONFIG, Scanner

MIN_FREE_BYTES = 16 * 2**20
"""The agent, its copy during the validation, and the first baseline need less than half of this."""

_DEFAULT_PYTHON = "/usr/bin/python3"
_INSTALLED_INTO = (os.path.dirname(AGENT), os.path.dirname(CONFIG), "/etc/systemd/system", "/run")


def check_systemd(scanner: Scanner) -> None:
    """Raise DetectionError if the host can neither install nor remove the scanner."""
    if not os.path.isdir(f"{scanner.root}/run/systemd/system"):
        raise DetectionError("systemd is not running on this host, but the scanner needs it.")


def check_installation(scanner: Scanner, private_directories: Sequence[str], interpreter: str) -> None:
    """Raise DetectionError if the host cannot take the scanner. `interpreter` is the operator's choice, or ""."""
    obstacles = dict.fromkeys(_iter_obstacles(scanner, private_directories, interpreter))
    if obstacles:
        raise DetectionError(" ".join(obstacles))


def _iter_obstacles(scanner: Scanner, private_directories: Sequence[str], interpreter: str) -> Iterator[str]:
    root = scanner.root
    # An installed agent keeps its interpreter.
    python = interpreter or ("" if os.path.exists(root + AGENT) else _DEFAULT_PYTHON)
    if python and not (os.path.exists(python) and has_python(python, scanner.run)):
        yield f"{python} is not a working Python 3.9 or newer. Install one, and set host_detection_python."
    for directory in (*_INSTALLED_INTO, *private_directories):
        yield from _check_space(root + directory)
    for directory in private_directories:
        if os.path.isdir(root + directory):
            status = os.stat(root + directory)
            if status.st_uid != os.geteuid() or status.st_mode & 0o022:
                yield f"Users other than root can write to {directory}."


def _check_space(directory: str) -> Iterator[str]:
    while not os.path.exists(directory):
        directory = os.path.dirname(directory)
    status = os.statvfs(directory)
    while not os.path.ismount(directory):
        directory = os.path.dirname(os.path.realpath(directory))
    free_bytes = status.f_bfree * status.f_frsize
    if status.f_flag & os.ST_RDONLY:
        yield f"The file system {directory} is read-only."
    elif status.f_blocks and free_bytes < MIN_FREE_BYTES:
        yield f"The file system {directory} is full: the scanner needs {MIN_FREE_BYTES >> 20} MiB of free space."
    elif status.f_files and not status.f_ffree:
        yield f"The file system {directory} has no free inode."
