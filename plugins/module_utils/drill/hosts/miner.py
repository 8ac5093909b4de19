# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run `sleep` under the name of a crypto miner, and remove it again."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import tempfile
import time
from contextlib import suppress
from typing import Any

from ...base.disk.files import explain
from ...base.disk.paths import remove_tree
from ...base.errors import DrillError
from ..faults.rollback_timer import read_start_time

_NAME = "xmrig"


def start_miner(parent: str, marker: str, seconds: int) -> dict[str, Any]:
    """Start the program, which ends after `seconds` even if the drill is killed. Raises DrillError.

    Returns the Unix time ``started_at``, and the values that `remove_miner` needs.
    """
    directory = ""
    try:
        # The name of a miner alone is only a hint. The hidden directory is a second sign.
        # Not through base/: this creates a private directory with a random name.
        directory = tempfile.mkdtemp(prefix=f".{marker}", dir=parent)
        program = os.path.join(directory, _NAME)
        # Not through base/: the directory is private to this run.
        shutil.copy("/bin/sleep", program)
        null = subprocess.DEVNULL
        # pylint: disable-next=ansible-bad-function
        process = subprocess.Popen(
            [program, str(seconds)], stdin=null, stdout=null, stderr=null, start_new_session=True
        )
    except OSError as error:
        if directory:
            # Not through base/: the directory is private to this run.
            shutil.rmtree(directory, ignore_errors=True)
        raise DrillError(
            f"Cannot start the simulated miner in {parent}: {explain(error)}. Set dr_drill_host_detection_directory to "
            "a directory that is not mounted with noexec."
        ) from error
    identity = {"pid": process.pid, "pid_started": read_start_time(process.pid)}
    return {"started_at": time.time(), "directory": directory, **identity}


def remove_miner(directory: str, pid: int, pid_started: str | None) -> None:
    """End the process of a result of `start_miner`, and delete its directory. Raises FileError."""
    if pid_started and read_start_time(pid) == pid_started:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    remove_tree(directory)
