# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the journal that lets a later run resume a recovery."""

from __future__ import annotations

import errno
import json
import os
from collections.abc import Callable
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import read_json
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError, RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks import playbook_lock as lock
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.playbook_lock import (
    Holder,
    LockHeldError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import (
    INIT_FILE,
    JOURNAL_FILE,
    Journal,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.builder import RunResult
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.files import (
    require_canary_step,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.record import (
    CANARY_STEP,
    FAILED,
    RECOVERED,
)
from unit.vault.recovery.recorder import Recorder

NODES = ["https://vault-1:8200", "https://vault-2:8200"]
START = datetime(2026, 11, 24, 3, 0, tzinfo=timezone.utc)
CURRENT_HOLDER = Holder(os.getpid(), "now", "controller", "root")
READABLE_CANARY = {"path": "secret/a", "node": NODES[0], "readable": True, "problem": None, "fields": ["a"]}
UNREADABLE_CANARY = {**READABLE_CANARY, "readable": False, "problem": "There is nothing."}


def time_at(seconds: float) -> datetime:
    return START + timedelta(seconds=seconds)


@pytest.fixture(autouse=True)
def holder(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(lock, "current_holder", lambda: CURRENT_HOLDER)


@pytest.fixture
def directory(tmp_path: Path) -> Path:
    return tmp_path / "recoveries" / "prod"


@pytest.fixture
def recovery(directory: Path) -> Recorder:
    return Recorder(directory, writes=True)


class TestJournal:
    def test_is_missing_before_the_first_run(self, tmp_path: Path) -> None:
        assert Journal.load(tmp_path) is None

    def test_is_written_after_each_change(self, tmp_path: Path) -> None:
        journal = Journal.new(tmp_path, NODES, START)
        assert not (tmp_path / JOURNAL_FILE).exists()
        changes: list[Callable[[], None]] = [
            lambda: journal.begin_run(time_at(1)),
            lambda: journal.record_facts(restore="begun"),
            lambda: journal.add("Restore", {"leader": "v"}, time_at(3)),
        ]
        for change in changes:
            change()
            saved_journal = Journal.load(tmp_path)
            assert saved_journal is not None
            assert saved_journal.data == journal.data

    def test_step_starts_at_the_end_of_the_previous_one(self, tmp_path: Path) -> None:
        journal = Journal.new(tmp_path, NODES, START)
        journal.begin_run(time_at(1))
        journal.add("One", {}, time_at(3.5))
        journal.add("Two", {"a": 1}, time_at(4))
        first, second = journal.data["steps"]
        assert (first["name"], first["seconds"], first["run"]) == ("One", 2.5, 1)
        assert (second["seconds"], second["detail"], second["started_at"]) == (
            0.5,
            {"a": 1},
            time_at(3.5).isoformat(timespec="milliseconds"),
        )

    def test_time_between_runs_belongs_to_no_step(self, tmp_path: Path) -> None:
        journal = Journal.new(tmp_path, NODES, START)
        journal.begin_run(time_at(1))
        journal.add("One", {}, time_at(2))
        reloaded = Journal.load(tmp_path)
        assert reloaded is not None
        reloaded.begin_run(time_at(1000))
        reloaded.add("Two", {}, time_at(1003))
        assert [(step["seconds"], step["run"]) for step in reloaded.data["steps"]] == [(1.0, 1), (3.0, 2)]
        assert reloaded.data["started_at"].startswith("2026-11-24T03:00:00.000")

    @pytest.mark.parametrize(("value", "expected"), [(None, None), ("", None), ("begun", "begun"), ("done", "done")])
    def test_records_the_restore_state(self, tmp_path: Path, value: Any, expected: Any) -> None:
        assert Journal(tmp_path, {"restore": value}).restore == expected
        assert Journal(tmp_path, {}).restore is None

    def test_close_removes_the_keys(self, tmp_path: Path) -> None:
        journal = Journal.new(tmp_path, NODES, START)
        journal.begin_run(START)
        journal.record_facts(initializing=True)
        (tmp_path / INIT_FILE).write_text("{}")
        (tmp_path / "init.1.json").write_text("{}")
        journal.close()
        journal.close()
        assert [path.name for path in tmp_path.iterdir()] == ["init.1.json"]

    def test_reports_keys_that_cannot_be_removed(self, tmp_path: Path) -> None:
        (tmp_path / INIT_FILE).mkdir()
        journal = Journal.new(tmp_path, NODES, START)
        journal.record_facts(initializing=True)
        with pytest.raises(FileError, match=r"Cannot remove .*/init\.json.*Remove the file yourself"):
            journal.close()

    def test_close_keeps_keys_that_the_recovery_did_not_create(self, tmp_path: Path) -> None:
        (tmp_path / INIT_FILE).write_text("{}")
        Journal.new(tmp_path, NODES, START).close()
        assert (tmp_path / INIT_FILE).exists()


class TestStart:
    def test_creates_a_private_directory(self, recovery: Recorder, directory: Path) -> None:
        result = recovery.start(NODES, START)
        assert (result["resumed"], result["journal"]["runs"]) == (False, 1)
        assert directory.stat().st_mode & 0o777 == 0o700
        assert read_json(directory / JOURNAL_FILE) == result["journal"]

    def test_continues_a_killed_run(self, recovery: Recorder) -> None:
        recovery.start(NODES, START)
        recovery.step("Restore", {}, {"restore": "begun"}, time_at(5))
        result = recovery.start(NODES, time_at(60))
        assert (result["resumed"], result["journal"]["runs"], result["journal"]["restore"]) == (True, 2, "begun")
        assert result["journal"]["started_at"].startswith("2026-11-24T03:00:00.000")

    @pytest.mark.parametrize(
        ("hours", "facts", "resumed"),
        [
            (24, {"product": "Vault"}, True),
            (24.001, {"product": "Vault"}, False),
            (25, {"restore": "done"}, True),
            (25, {"failover": {"to": "b"}}, True),
            (2500, {"quorum": {"timestamp": "20261124T030000Z"}}, True),
        ],
    )
    @pytest.mark.parametrize("writes", [True, False])
    def test_only_a_journal_that_has_changed_no_node_expires(self, directory, hours, facts, resumed, writes):
        Recorder(directory, writes=True).start(NODES, START)
        Recorder(directory, writes=True).step("Restore", {}, facts, time_at(60))
        (directory / INIT_FILE).write_text("{}")
        result = Recorder(directory, writes=writes).start(NODES, time_at(60 + hours * 3600))
        assert (result["resumed"], facts.items() <= result["journal"].items()) == (resumed, resumed)
        archived_journal = directory / "journal-20261124T030000Z.json"
        assert archived_journal.exists() is (writes and not resumed)
        # The keys stay, because only the keys themselves can identify their cluster.
        assert (directory / INIT_FILE).exists()
        kept = read_json(archived_journal if archived_journal.exists() else directory / JOURNAL_FILE)
        assert facts.items() <= kept.items()

    @pytest.mark.parametrize("nodes", [["https://vault-9:8200"], [*NODES, "https://vault-9:8200"], NODES[::-1], []])
    def test_refuses_the_journal_of_another_cluster(
        self, recovery: Recorder, directory: Path, nodes: list[str]
    ) -> None:
        recovery.start(NODES, START)
        recovery.step("Initialize", {}, {"temporary_cluster_id": "id-1"}, time_at(1))
        before = (directory / JOURNAL_FILE).read_bytes()
        with pytest.raises(RecoveryError, match=f"unfinished recovery of {', '.join(NODES)}"):
            recovery.start(nodes, time_at(60))
        assert (directory / JOURNAL_FILE).read_bytes() == before

    def test_run_without_changes_does_not_block_another_recovery(self, recovery: Recorder, directory: Path) -> None:
        recovery.start(NODES, START)
        recovery.step("Preflight", {}, {"checks": []}, time_at(1))
        result = recovery.start(["https://vault-9:8200"], time_at(60))
        assert (result["resumed"], result["journal"]["nodes"]) == (False, ["https://vault-9:8200"])

    @pytest.mark.parametrize("facts", [{"restore": "begun"}, {"safety_snapshot": "/x"}, {"temporary_cluster_id": "i"}])
    def test_continues_without_a_node_that_failed(
        self, recovery: Recorder, directory: Path, facts: dict[str, str]
    ) -> None:
        recovery.start(NODES, START)
        recovery.step("x", {}, facts, time_at(1))
        result = recovery.start(NODES[1:], time_at(60))
        assert (result["resumed"], result["journal"]["nodes"]) == (True, NODES[1:])
        # The node cannot return to this recovery. It joins the recovered cluster later.
        with pytest.raises(RecoveryError, match="You may leave out nodes that have failed since"):
            recovery.start(NODES, time_at(120))

    def test_initialization_counts_as_a_change(self, recovery: Recorder, directory: Path) -> None:
        recovery.start(NODES, START)
        recovery.step("Begin to initialize", {}, {"initializing": True}, time_at(1))
        with pytest.raises(RecoveryError, match="unfinished recovery"):
            recovery.start(["https://vault-9:8200"], time_at(60))

    def test_refuses_a_simultaneous_recovery(
        self, recovery: Recorder, directory: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        recovery.start(NODES, START)
        monkeypatch.setattr(lock, "current_holder", lambda: Holder(os.getpid(), "now", "controller", "alice"))
        with pytest.raises(LockHeldError, match="Another recovery is running"):
            recovery.start(NODES, time_at(1))
        assert read_json(directory / JOURNAL_FILE)["runs"] == 1

    def test_refuses_a_damaged_journal(self, recovery: Recorder, directory: Path) -> None:
        directory.mkdir(parents=True)
        (directory / JOURNAL_FILE).write_text("{")
        with pytest.raises(FileError, match="is damaged"):
            recovery.start(NODES, START)

    def test_fails_if_the_directory_cannot_be_created(self, tmp_path: Path) -> None:
        (tmp_path / "file").touch()
        with pytest.raises(FileError, match=r"Cannot create .*Choose another directory"):
            Recorder(tmp_path / "file" / "x", writes=True).start(NODES, START)


class TestStep:
    def test_records_when_the_canaries_were_readable(self, recovery: Recorder) -> None:
        recovery.start(NODES, START)
        journal = recovery.step("Read", {}, {"secrets": [READABLE_CANARY, READABLE_CANARY]}, time_at(14))["journal"]
        assert journal["readable_at"] == time_at(14).isoformat(timespec="milliseconds")

    @pytest.mark.parametrize(
        ("steps", "seconds"), [(["Read"], 14), (["Read", "Issue"], 2001), (["Restart", "Read"], 2001)]
    )
    def test_a_resumed_run_keeps_the_time_if_it_only_reads_again(self, recovery, steps, seconds):
        recovery.start(NODES, START)
        recovery.step("Read", {}, {"secrets": [READABLE_CANARY]}, time_at(14))
        recovery.start(NODES, time_at(1000))
        for moment, name in enumerate(steps, 2000):
            facts = {"readable_at": None} if name == "Restart" else {"secrets": [READABLE_CANARY]}
            journal = recovery.step(name, {}, facts, time_at(moment))["journal"]
        assert journal["readable_at"] == time_at(seconds).isoformat(timespec="milliseconds")

    @pytest.mark.parametrize("secrets", [[], [READABLE_CANARY, UNREADABLE_CANARY]])
    def test_records_no_time_if_a_canary_is_missing(self, recovery: Recorder, secrets: list[Any]) -> None:
        recovery.start(NODES, START)
        assert recovery.step("Read", {}, {"secrets": secrets}, time_at(14))["journal"]["readable_at"] is None

    @pytest.mark.parametrize("secrets", [[], [READABLE_CANARY, UNREADABLE_CANARY]])
    def test_readable_at_is_cleared_if_a_later_read_fails(self, recovery: Recorder, secrets: list[Any]) -> None:
        recovery.start(NODES, START)
        recovery.step("Read", {}, {"secrets": [READABLE_CANARY]}, time_at(14))
        assert recovery.step("Other", {}, {"restore": "done"}, time_at(15))["journal"]["readable_at"] is not None
        assert recovery.step("Read", {}, {"secrets": secrets}, time_at(16))["journal"]["readable_at"] is None

    def test_reports_a_full_disk(self, recovery: Recorder, monkeypatch: pytest.MonkeyPatch) -> None:
        def raise_disk_full(_handle: int) -> None:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

        recovery.start(NODES, START)
        monkeypatch.setattr(os, "fsync", raise_disk_full)
        with pytest.raises(FileError, match="No space left"):
            recovery.step("One", {}, {}, time_at(1))


class TestEnd:
    def start(self, recovery: Recorder, directory: Path) -> None:
        recovery.start(NODES, START)
        (directory / INIT_FILE).write_text('{"root_token": "hvs.t"}')
        recovery.step(CANARY_STEP, {}, {"secrets": [READABLE_CANARY], "initializing": True}, time_at(14.25))

    def test_success_writes_the_record_and_removes_the_journal(self, recovery: Recorder, directory: Path) -> None:
        self.start(recovery, directory)
        result = recovery.end(RunResult(RECOVERED, 900, versions={"ansible": "2.19"}), time_at(20))
        names = [f"recovery-20261124T030020Z.{kind}" for kind in ("json", "md", "html")]
        assert result["record_files"] == [str(directory / name) for name in names]
        assert sorted(path.name for path in directory.iterdir()) == sorted(["recovery.lock", *names])
        assert {(directory / name).stat().st_mode & 0o777 for name in names} == {0o600}
        record = json.loads((directory / names[0]).read_text())
        assert record == result["record"]
        assert (record["status"], record["rto_seconds"], record["rto_met"]) == ("recovered", 14.25, True)
        assert (directory / names[1]).read_text().startswith("# Vault recovery of ")

    def test_failure_keeps_journal_and_keys_for_the_next_run(self, recovery: Recorder, directory: Path) -> None:
        self.start(recovery, directory)
        result = recovery.end(RunResult(FAILED, 900, problem="The leader refused."), time_at(20))
        assert (result["record"]["status"], result["record"]["problem"]) == ("failed", "The leader refused.")
        assert {JOURNAL_FILE, INIT_FILE} <= {path.name for path in directory.iterdir()}
        assert recovery.start(NODES, time_at(60))["resumed"] is True

    def test_refuses_success_if_the_canaries_were_not_read(self, recovery: Recorder, directory: Path) -> None:
        """This happens with --start-at-task, --tags and --skip-tags."""
        self.start(recovery, directory)
        recovery.start(NODES, time_at(16))
        with pytest.raises(RecoveryError, match="this run did not read the canaries"):
            require_canary_step(recovery.load(time_at(20)))
        assert {JOURNAL_FILE, INIT_FILE} <= {path.name for path in directory.iterdir()}

    def test_refuses_success_of_a_run_that_was_not_started(
        self, recovery: Recorder, directory: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        self.start(recovery, directory)
        monkeypatch.setattr(lock, "current_holder", lambda: Holder(os.getpid(), "later", "controller", "root"))
        with pytest.raises(RecoveryError, match="--start-at-task"):
            require_canary_step(recovery.load(time_at(20)))

    @pytest.mark.parametrize("status", [RECOVERED, FAILED])
    def test_releases_the_lock(
        self, recovery: Recorder, directory: Path, monkeypatch: pytest.MonkeyPatch, status: str
    ) -> None:
        self.start(recovery, directory)
        recovery.end(RunResult(status, 900), time_at(20))
        monkeypatch.setattr(lock, "current_holder", lambda: Holder(os.getpid(), "now", "controller", "alice"))
        recovery.start(NODES, time_at(60))


class TestCheckMode:
    def test_complete_recovery_writes_nothing(self, directory: Path) -> None:
        recovery = Recorder(directory, writes=False)
        assert recovery.start(NODES, START)["journal"]["nodes"] == NODES
        recovery.step("One", {}, {"restore": "begun", "secrets": [READABLE_CANARY]}, time_at(1))
        for status in (FAILED, RECOVERED):
            result = recovery.end(RunResult(status, 900), time_at(2))
            assert result["record"]["steps"] == []
            assert "record_files" not in result
        assert not directory.exists()

    def test_does_not_change_the_journal_of_a_killed_run(self, directory: Path) -> None:
        Recorder(directory, writes=True).start(NODES, START)
        before = {path.name: path.read_bytes() for path in directory.iterdir()}
        recovery = Recorder(directory, writes=False)
        assert recovery.start(NODES, time_at(60))["resumed"] is True
        recovery.step("One", {}, {"restore": "begun"}, time_at(61))
        recovery.end(RunResult(RECOVERED, 900), time_at(62))
        assert {path.name: path.read_bytes() for path in directory.iterdir()} == before
