# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Processes and listeners are scanned in a child process, which may fail."""

from __future__ import annotations

import os
import signal
import time

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import programs
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import Scan


def test_blocked_child_does_not_block_this_process(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(programs, "MAX_SECONDS", 0.2)
    parent_pid = os.getpid()

    def work() -> dict[str, Scan]:
        if os.getpid() == parent_pid:
            pytest.fail("would hang")
        time.sleep(60)
        return {}

    with programs.BackgroundScan(work) as running:
        scans = running.finish()
    assert {name: scan.findings for name, scan in scans.items()} == {"processes": [], "listeners": []}
    (blind_spot,) = scans["processes"].blind_spots
    assert "/proc" in blind_spot


def test_scans_are_not_repeated_if_the_child_dies() -> None:
    parent_pid = os.getpid()

    def work() -> dict[str, Scan]:
        if os.getpid() != parent_pid:
            os.kill(os.getpid(), signal.SIGKILL)
        return {"processes": Scan([], ["here"])}

    with programs.BackgroundScan(work) as running:
        assert running.finish()["processes"].blind_spots[0].startswith("The scan of processes failed")
