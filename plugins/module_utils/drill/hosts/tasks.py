# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The work of a drill on one host. The neighboring files describe each ``answer``."""

from __future__ import annotations

import os
import time
from collections.abc import Sequence
from typing import Any

from ...base.door.marks import Seconds, WholeSeconds, on_host
from ...base.door.tasks import HostTask
from ...base.waiting import is_empty, poll
from ...detection.health import Scanner
from . import miner, scanner, survey

Json = dict[str, Any]


@on_host
def search_host(task: HostTask, is_whole: bool, programs: Sequence[str], addresses: Sequence[str]) -> Json:
    """Find the parts of a drill that this host has."""
    if obstacle := survey.find_obstacle():
        return {"answer": {"obstacle": obstacle}}
    return {"answer": survey.survey(task.run_program, is_whole, programs, addresses)}


@on_host
def check_renewal(task: HostTask, programs: Sequence[str], files: Sequence[str], program: str = "") -> Json:
    """Find the `program` of the forced renewal, and the jobs that renew the `files`."""
    return {"answer": survey.check_renewal(task.run_program, program, programs, files)}


@on_host
def await_files(files: Sequence[str], wait: Seconds) -> Json:
    """Wait until an agent has written the files of its certificate. Return those that are still ``missing``."""
    missing = poll(lambda: [file for file in files if not os.path.exists(file)], wait, 1, until=is_empty)
    return {"answer": {"missing": missing}}


@on_host
def check_scanner(task: HostTask) -> Json:
    """Describe the scanner of host detection."""
    if obstacle := survey.find_obstacle():
        return {"answer": {"obstacle": obstacle}}
    return {"answer": scanner.describe_scanner(Scanner(task.run_program, time.time()))}


@on_host
def await_scan(task: HostTask, marker: str, since: float, wait: Seconds) -> Json:
    """Wait for a scan that could see the simulated miner. Call this only if `check_scanner` has found a scanner."""
    return {"answer": scanner.await_scan(task.run_program, marker, since, wait)}


@on_host
def start_miner(task: HostTask, parent: str, marker: str, seconds: WholeSeconds) -> Json:
    """Start another simulated miner."""
    answer = {} if task.check_mode else miner.start_miner(parent, marker, seconds)
    return {"changed": True, "answer": answer}


@on_host
def remove_miner(task: HostTask, directory: str, pid: int, pid_started: str | None = None) -> Json:
    """Remove a simulated miner."""
    if not task.check_mode:
        miner.remove_miner(directory, pid, pid_started)
    return {"changed": True}
