# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A program renames its log file to a name that the input of a real Fluent Bit also matches. Each line arrives once."""

from __future__ import annotations

import time
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import inputs
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import logrotate
from lab.log_files import Shipper
from lab.processes import wait_for

pytestmark = pytest.mark.usefixtures("fluent_bit_path")

STAMPS = (".1", "-20270104", ".2027-01-04", "-20270104-1", "-2027-01-04T10-00-00.000")


@pytest.mark.parametrize("ending", ["rotate_wait", "stop", "kill"])
def test_a_renamed_file_is_shipped_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, ending: str) -> None:
    monkeypatch.setattr(logrotate, "CONFIG", str(tmp_path / "absent"))
    if ending == "rotate_wait":
        monkeypatch.setattr(inputs, "ROTATE_WAIT", 1)
    logs = tmp_path / "logs"
    with Shipper(tmp_path, [{"type": "files", "path": f"{logs}/*.log"}]) as shipper:
        for _ in range(2):
            for number in range(len(STAMPS)):
                shipper.write(logs / f"app{number}.log")
            # A program writes to these names directly.
            for name in ("worker.log", "worker.1.log", "worker-20270104.log"):
                shipper.write(logs / name)
            shipper.wait(shipper.written)
            for number, stamp in enumerate(STAMPS):
                current, rotated = logs / f"app{number}.log", logs / f"app{number}{stamp}.log"
                if rotated.exists():
                    rotated.rename(logs / f"app{number}.2.log")
                shipper.write(current)
                current.rename(rotated)
                shipper.write(rotated)
            shipper.wait(shipper.written)
            if ending == "rotate_wait":
                time.sleep(3)
            else:
                # After a kill, Fluent Bit sends a queued chunk again.
                wait_for("an empty queue", lambda: not list(shipper.storage.glob("tail.*/*.flb")))
                getattr(shipper.fluent_bit, ending)()
                shipper.start()
            shipper.wait_for_scan(logs)
        assert shipper.lines() == dict.fromkeys(shipper.written, 1)
