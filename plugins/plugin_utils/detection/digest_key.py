# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give the hosts of a fleet one key for their digests, so that an equal change has an equal ID. See keyed.py.

A host keeps the key that it has. A new host gets the key in the rollout's directory. A controller without that file
takes the key from the first host that has one, so a second controller does not split the fleet.
"""

from __future__ import annotations

import fcntl
import hashlib
import os
import re
from contextlib import suppress
from pathlib import Path

from ansible import constants

from ...module_utils.base.disk.files import new_file
from ...module_utils.base.disk.paths import make_directory, open_file
from ...module_utils.base.errors import ConfigError, FileError
from ...module_utils.detection import keyed
from ...module_utils.detection.fleet.installation import KEY_PATTERN
from ...module_utils.report.model import Note
from .. import run_state
from ..ansible_core import name_host
from ..door.task import Task
from ..inputs.variables import render_variable

NAME = "digest.key"

_DIRECTORY = "__host_detection_directory"
_MIN_LENGTH = 32
_OTHER_KEY = (
    "The scanner has another key than the rest of the fleet, so a change with a hidden part gets an ID of its own. "
    "To give all hosts one key, set host_detection_digest_key."
)


def derive(secret: str) -> str:
    """Return the key for the value of host_detection_digest_key. Raises ConfigError."""
    if len(secret) < _MIN_LENGTH:
        raise ConfigError(
            f"Cannot use host_detection_digest_key: it has fewer than {_MIN_LENGTH} characters. Nothing was changed. "
            "Create one with: openssl rand -hex 32"
        )
    return hashlib.sha256(secret.encode()).hexdigest()


def choose(task: Task, installed: str) -> str:
    """Return the key for the task's host. `installed` is the key that it has, or ""."""
    shared = _share(task, installed or keyed.create_key())
    if installed and installed != shared:
        run_state.report(Note(_OTHER_KEY), host=name_host(task.variables))
    return installed or shared


def _share(task: Task, proposal: str) -> str:
    """Without a writable directory, the key lasts for this run. The rollout's summary reports that directory."""
    if _DIRECTORY in task.variables and not task.check_mode:
        directory = Path(render_variable(task.templar, _DIRECTORY)).absolute()
        with suppress(OSError, FileError):
            make_directory(directory)
            return _read_or_write(directory, proposal)
    return _read_or_write(Path(constants.DEFAULT_LOCAL_TMP), proposal)


def _read_or_write(directory: Path, proposal: str) -> str:
    with os.fdopen(open_file(directory / NAME, os.O_RDWR | os.O_CREAT, own=True), "r+b") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        stored = file.read(100).decode(errors="replace").strip()
        if re.fullmatch(KEY_PATTERN, stored):
            return stored
        if not (directory / ".gitignore").exists():
            with new_file(directory / ".gitignore") as ignored:
                ignored.write(f"{NAME}\n".encode())
        file.seek(0)
        file.truncate()
        file.write(f"{proposal}\n".encode())
    return proposal
