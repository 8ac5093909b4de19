# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test complete recoveries with their journal and record."""

from __future__ import annotations

import json
import os
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError, RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks import playbook_lock as lock
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import JOURNAL_FILE
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.builder import RunResult
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.record import (
    CANARY_STEP,
    FAILED,
    RECOVERED,
)
from unit.vault.recovery.recorder import Recorder

START = datetime(2026, 11, 24, 3, 0, tzinfo=timezone.utc)
NODES = ["https://vault-1:8200", "https://vault-2:8200"]
SNAPSHOT = {"path": "/b/x.snap", "taken_at": "2026-11-24T02:00:00+00:00", "index": 7, "rejected": []}
READABLE_CANARY = {"path": "secret/dr/canary", "node": NODES[0], "readable": True, "problem": None, "fields": ["value"]}


def time_at(seconds: float) -> datetime:
    return START + timedelta(seconds=seconds)


@pytest.fixture
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    holder = lock.Holder(os.getpid(), "Tue Nov 24 03:00:00 2026", "controller", "ops")
    monkeypatch.setattr(lock, "current_holder", lambda: holder)
    return tmp_path / "recovery"


def complete_recovery(directory: Path) -> dict[str, Any]:
    """Run a complete recovery that takes 20 seconds, and return its result."""
    recovery = Recorder(directory, writes=True)
    recovery.start(NODES, time_at(0))
    recovery.step("Choose the snapshot", {}, {"snapshot": SNAPSHOT, "initializing": True}, time_at(2))
    recovery.step(CANARY_STEP, {}, {"secrets": [READABLE_CANARY]}, time_at(12))
    return recovery.end(RunResult(RECOVERED, 900, versions={"ansible": "2.19"}), time_at(20))


class TestRun:
    def test_record_has_the_times(self, directory: Path) -> None:
        record = complete_recovery(directory)["record"]
        assert [step["seconds"] for step in record["steps"]] == [2, 10]
        assert (record["rto_seconds"], record["rpo_seconds"], record["rto_met"]) == (12, 3600, True)

    def test_continues_after_a_failure(self, directory: Path) -> None:
        recovery = Recorder(directory, writes=True)
        recovery.start(NODES, time_at(0))
        recovery.step("Begin the restore", {}, {"restore": "begun"}, time_at(5))
        failed = recovery.end(RunResult(FAILED, 900, problem="the leader went away"), time_at(9))
        assert (failed["record"]["status"], failed["record"]["problem"]) == ("failed", "the leader went away")
        resumed = Recorder(directory, writes=True).start(NODES, time_at(60))
        assert resumed["resumed"] is True
        assert resumed["journal"]["restore"] == "begun"
        assert resumed["journal"]["runs"] == 2

    def test_recovery_time_includes_the_time_between_runs(self, directory: Path) -> None:
        Recorder(directory, writes=True).start(NODES, time_at(0))
        recovery = Recorder(directory, writes=True)
        recovery.start(NODES, time_at(100))
        recovery.step(CANARY_STEP, {}, {"secrets": [READABLE_CANARY]}, time_at(103))
        record = recovery.end(RunResult(RECOVERED, 900), time_at(104))["record"]
        assert [step["seconds"] for step in record["steps"]] == [3]
        assert record["rto_seconds"] == 103


def test_lock_id_in_the_journal_cannot_be_a_path(directory: Path) -> None:
    journal = Recorder(directory, writes=True).start(NODES, time_at(0))["journal"]
    (directory / JOURNAL_FILE).write_text(json.dumps({**journal, "lock_id": "./../../opt/vault/data"}))
    with pytest.raises(RecoveryError, match="not a valid lock ID"):
        Recorder(directory, writes=True).start(NODES, time_at(1))


def test_directory_below_a_shared_parent_is_refused(directory: Path) -> None:
    directory.parent.chmod(0o777)
    with pytest.raises(FileError, match="one of its parent directories"):
        Recorder(directory, writes=True).start(NODES, time_at(0))
