# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The record of a drill: its verdict, its findings, and the record of a killed drill."""

from __future__ import annotations

import json
import os
import stat
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import jsonschema
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import INTERRUPTED, DrillError, FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks import playbook_lock
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.playbook_lock import (
    Holder,
    LockHeldError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import chain
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history.record import (
    JOURNAL,
    Drill,
    render_metrics,
)

START = datetime(2026, 11, 27, 9, tzinfo=timezone.utc)
SCHEMA = json.loads((Path(__file__).parents[3] / "docs/reference/schemas/drill-record.schema.json").read_text())
VALIDATOR = jsonschema.Draft202012Validator(SCHEMA)
OBJECTIVE = {"description": "time until the marker is in the secondary", "maximum": 30.0, "unit": "s"}
FAULT = {
    "description": "systemctl stop loki.service on log1",
    "injected_at": "2026-11-27T09:00:01.000Z",
    "confirmed_at": "2026-11-27T09:00:02.000Z",
    "rolled_back_at": "2026-11-27T09:00:09.000Z",
    "rolled_back_by": "drill",
}


def make_details(**overrides: Any) -> dict[str, Any]:
    defaults = {
        "mode": "drill",
        "scope": ["logs"],
        "operator": "alice",
        "reason": "Q4",
        "versions": {"ansible": "2.19"},
    }
    return {**defaults, **overrides}


def time_at(seconds: float) -> datetime:
    return START + timedelta(seconds=seconds)


@pytest.fixture(autouse=True)
def holder(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(playbook_lock, "current_holder", lambda: Holder(os.getpid(), "now", "controller", "alice"))


@pytest.fixture
def directory(tmp_path: Path) -> Path:
    return tmp_path / "drills"


def run_drill(
    directory: Path,
    result: dict[str, Any],
    start: float = 0,
    closed: Any = (),
    abort_reason: str | None = None,
    **overrides: Any,
) -> dict[str, Any]:
    drill = Drill(directory)
    drill.start(make_details(**overrides), closed, time_at(start))
    drill.start_part("logs", "Logs survive the loss of a backend", OBJECTIVE, time_at(start + 1))
    drill.finish_part("logs", result, time_at(start + 10))
    record: dict[str, Any] = drill.finish(abort_reason, time_at(start + 11))["record"]
    VALIDATOR.validate(record)
    return record


class TestVerdict:
    def test_passed(self, directory: Path) -> None:
        record = run_drill(directory, {"measured": 1.2, "fault": FAULT, "evidence": ["marker drill-1"]})
        assert (record["outcome"], record["verdict"]) == ("completed", "passed")
        assert record["parts"][0]["verdict"] == "passed"
        assert (record["started_at"], record["finished_at"]) == ("2026-11-27T09:00:00.000Z", "2026-11-27T09:00:11.000Z")
        assert record["findings"] == []

    @pytest.mark.parametrize(
        ("result", "finding"),
        [
            ({"measured": 30.1}, "Objective missed: time until the marker is in the secondary, at most 30 s."),
            ({}, "Nothing was measured for the objective: time until the marker is in the secondary."),
            ({"measured": 1.0, "failure_reason": "The fault had no effect."}, "The fault had no effect."),
        ],
    )
    def test_completed_drill_can_fail(self, directory: Path, result: dict[str, Any], finding: str) -> None:
        record = run_drill(directory, {**result, "owner": "bob", "due_days": 7})
        assert (record["outcome"], record["verdict"]) == ("completed", "failed")
        assert [
            (entry["text"], entry["owner"], entry["due"], entry["status"], entry["part"])
            for entry in record["findings"]
        ] == [(finding, "bob", "2026-12-04", "open", "logs")]

    def test_value_equal_to_the_maximum_passes(self, directory: Path) -> None:
        assert run_drill(directory, {"measured": 30.0})["verdict"] == "passed"

    def test_skipped_part_fails_the_drill(self, directory: Path) -> None:
        record = run_drill(directory, {"skip_reason": "a real alert is firing"})
        assert (record["verdict"], record["parts"][0]["verdict"]) == ("failed", "skipped")
        assert record["parts"][0]["deviations"] == ["Skipped: a real alert is firing"]
        assert [one["text"] for one in record["findings"]] == [
            "The drill could not run this part: a real alert is firing."
        ]

    def test_missing_part_fails_the_drill(self, directory: Path) -> None:
        assert run_drill(directory, {"measured": 1.0}, scope=["logs", "alerting"])["verdict"] == "failed"

    def test_aborted_drill_fails(self, directory: Path) -> None:
        record = run_drill(directory, {"measured": 1.0}, abort_reason="A real alert is firing.")
        assert (record["outcome"], record["verdict"], record["abort_reason"]) == (
            "aborted",
            "failed",
            "A real alert is firing.",
        )

    def test_drill_without_parts_fails(self, directory: Path) -> None:
        drill = Drill(directory)
        drill.start(make_details(), [], START)
        assert drill.finish(None, time_at(1))["record"]["verdict"] == "failed"

    def test_rehearsal_passes_without_a_measured_value(self, directory: Path) -> None:
        assert run_drill(directory, {}, mode="rehearsal")["verdict"] == "passed"


def start_vault_part(directory, done=(), **result):
    drill = Drill(directory)
    drill.start(make_details(scope=["vault"]), [], START)
    drill.start_part("vault", "Vault", OBJECTIVE, time_at(1))
    drill.update_part(lambda _previous: {"progress": {"done": dict.fromkeys(done, 1.0)}, **result})
    return drill


@pytest.mark.parametrize(
    ("state", "has_begun"),
    [
        ({}, False),
        ({"done": ["CHECK_ISOLATION", "LOCK"]}, False),
        ({"done": ["CHECK_ISOLATION", "LOCK", "WIPE_EARLIER"]}, True),
        ({"is_restoring": True}, True),
    ],
)
def test_only_a_drill_that_has_begun_gets_a_record(directory, state, has_begun):
    drill = start_vault_part(directory, **state)
    assert not drill.is_canceled()
    drill.update_part(lambda result: {**result, "failure_reason": INTERRUPTED})
    assert drill.is_canceled() != has_begun
    Drill(directory).start(make_details(), [], time_at(60))
    assert len(chain.read_records(directory)) == has_begun


def test_a_kill_hides_no_failure_and_needs_no_record_before_the_first_part(directory):
    start_vault_part(directory, failure_reason="The store is empty.")
    assert Drill(directory).start(make_details(), [], time_at(60))["killed_record"]
    assert not Drill(directory).start(make_details(), [], time_at(120))["killed_record"]


class TestKilled:
    def test_next_drill_writes_the_record(self, directory: Path) -> None:
        first = Drill(directory)
        first.start(make_details(), [], START)
        first.start_part("logs", "Logs", OBJECTIVE, time_at(1))
        second = Drill(directory).start(make_details(operator="bob"), [], time_at(3600))
        assert second["killed_record"] == "drill-20261127T090000Z.json"
        ((_name, record),) = chain.read_records(directory)
        VALIDATOR.validate(record)
        assert (record["outcome"], record["verdict"], record["operator"]) == ("aborted", "failed", "alice")
        assert record["parts"][0]["verdict"] == "aborted"
        assert second["drill"]["id"] == "20261127T100000Z"

    def test_record_stays_unchanged_if_the_drill_was_killed_after_writing_it(self, directory: Path) -> None:
        run_drill(directory, {"measured": 1.0})
        before = (directory / "drill-20261127T090000Z.json").read_bytes()
        (directory / JOURNAL).write_text(json.dumps({**json.loads(before), "id": "20261127T090000Z"}))
        Drill(directory).start(make_details(), [], time_at(60))
        assert (directory / "drill-20261127T090000Z.json").read_bytes() == before

    def test_running_drill_keeps_its_lock_and_journal(self, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        Drill(directory).start(make_details(), [], START)
        before = (directory / JOURNAL).read_bytes()
        monkeypatch.setattr(playbook_lock, "current_holder", lambda: Holder(os.getpid(), "now", "controller", "bob"))
        with pytest.raises(
            LockHeldError, match=r"Another drill is running: ansible-playbook with process id \d+ was started by alice"
        ):
            Drill(directory).start(make_details(), [], time_at(1))
        assert (directory / JOURNAL).read_bytes() == before


class TestFindings:
    def test_finding_stays_open_until_it_is_closed(self, directory: Path) -> None:
        (finding,) = run_drill(directory, {"failure_reason": "No marker."})["findings"]
        second = run_drill(directory, {"measured": 1.0}, start=100)
        assert second["findings"] == [finding]
        assert second["verdict"] == "passed"
        closing_entries = [{"id": finding["id"], "by": "bob", "text": "Firewall opened."}]
        third = run_drill(directory, {"measured": 1.0}, start=200, closed=closing_entries)
        assert third["findings"][0]["status"] == "closed"
        assert third["findings"][0]["closed"]["by"] == "bob"
        assert run_drill(directory, {"measured": 1.0}, start=300, closed=closing_entries)["findings"] == []

    def test_recurring_finding_is_reopened(self, directory: Path) -> None:
        (finding,) = run_drill(directory, {"failure_reason": "No marker."})["findings"]
        closing_entries = [{"id": finding["id"], "by": "bob", "text": "Firewall opened."}]
        record = run_drill(directory, {"failure_reason": "No marker."}, start=100, closed=closing_entries)
        assert [(entry["id"], entry["status"]) for entry in record["findings"]] == [(finding["id"], "open")]

    def test_reused_closing_entry_does_not_close_a_reopened_finding(self, directory: Path) -> None:
        (finding,) = run_drill(directory, {"failure_reason": "No marker."})["findings"]
        closing_entries = [{"id": finding["id"], "by": "bob", "text": "Firewall opened."}]
        run_drill(directory, {"measured": 1.0}, start=100, closed=closing_entries)
        run_drill(directory, {"failure_reason": "No marker."}, start=200)
        run_drill(directory, {"failure_reason": "No marker."}, start=250, closed=closing_entries)
        (reopened_finding,) = run_drill(directory, {"measured": 1.0}, start=300, closed=closing_entries)["findings"]
        assert reopened_finding["status"] == "open"
        new_entries = [{**closing_entries[0], "id": reopened_finding["id"], "text": "Firewall rule made permanent."}]
        assert (
            run_drill(directory, {"measured": 1.0}, start=400, closed=new_entries)["findings"][0]["status"] == "closed"
        )

    def test_finding_deduplication_ignores_markers_but_not_snapshot_names(self, directory: Path) -> None:
        (finding,) = run_drill(directory, {"failure_reason": "The line marker-0123456789abcdef is not in two."})[
            "findings"
        ]
        (repeated_finding,) = run_drill(
            directory, {"failure_reason": "The line marker-fedcba9876543210 is not in two."}, start=100
        )["findings"]
        assert repeated_finding["id"] == finding["id"]
        assert "fedcba" in repeated_finding["text"]
        messages = ["Snapshot a-20261127T080000Z.snap was damaged.", "Snapshot a-20261127T070000Z.snap was damaged."]
        assert len(run_drill(directory, {"measured": 1.0, "findings": messages}, start=200)["findings"]) == 3

    def test_repeatedly_missed_objective_creates_one_finding(self, directory: Path) -> None:
        (finding,) = run_drill(directory, {"measured": 31.0})["findings"]
        assert run_drill(directory, {"measured": 47.0}, start=100)["findings"] == [finding]

    def test_findings_of_one_drill_have_different_ids(self, directory: Path) -> None:
        record = run_drill(directory, {"measured": 1.0, "findings": ["Snapshot b was damaged.", "Snapshot c, too."]})
        assert [entry["id"] for entry in record["findings"]] == ["F-20261127T090000Z-1", "F-20261127T090000Z-2"]
        assert record["verdict"] == "passed"

    def test_unknown_finding(self, directory: Path) -> None:
        with pytest.raises(
            DrillError, match=r"Cannot close the finding F-20261127T090000Z-9: it does not exist\. Open findings: none"
        ):
            Drill(directory).start(make_details(), [{"id": "F-20261127T090000Z-9", "by": "bob", "text": "x"}], START)


def test_no_drill_starts_after_tampering(directory: Path) -> None:
    run_drill(directory, {"failure_reason": "No marker."})
    file = directory / "drill-20261127T090000Z.json"
    file.write_text(file.read_text().replace('"failed"', '"passed"'))
    with pytest.raises(DrillError, match=r"were tampered with\. drill-20261127T090000Z.json was modified"):
        Drill(directory).start(make_details(), [], time_at(100))


def test_record_has_environment_and_window(directory: Path) -> None:
    record = run_drill(
        directory, {"measured": 1.0}, environment="production", window="2026-11-27T08:00Z to 2026-11-27T10:00Z"
    )
    assert (record["environment"], record["window"][:10]) == ("production", "2026-11-27")


def test_files_are_private(directory: Path) -> None:
    run_drill(directory, {"measured": 1.0})
    assert stat.S_IMODE(directory.stat().st_mode) == 0o700
    assert {stat.S_IMODE(path.stat().st_mode) for path in directory.iterdir()} == {0o600}


def test_no_drill_starts_if_the_clock_was_set_back(directory: Path) -> None:
    run_drill(directory, {"measured": 1.0}, start=100)
    with pytest.raises(DrillError, match="Correct the clock"):
        Drill(directory).start(make_details(), [], time_at(50))


def test_check_mode_writes_nothing(directory: Path) -> None:
    drill = Drill(directory, check_mode=True)
    drill.start(make_details(), [], START)
    drill.start_part("logs", "Logs", OBJECTIVE, time_at(1))
    drill.finish(None, time_at(3))
    assert not directory.exists()


def test_part_that_was_not_started(directory: Path) -> None:
    drill = Drill(directory)
    with pytest.raises(DrillError, match="No drill was started"):
        drill.finish_part("logs", {}, START)
    drill.start(make_details(), [], START)
    with pytest.raises(DrillError, match="Cannot finish the part logs: it was not started"):
        drill.finish_part("logs", {}, START)


def test_metrics(directory: Path) -> None:
    run_drill(directory, {"measured": 1.0})
    run_drill(directory, {"failure_reason": "No marker."}, start=100)
    run_drill(directory, {}, start=200, mode="rehearsal", scope=["logs", "vault"])
    lines = render_metrics(chain.read_records(directory)).splitlines()
    assert f'custodes_drill_last_passed_timestamp_seconds{{part="logs"}} {time_at(11).timestamp():.0f}' in lines
    assert 'custodes_drill_last_passed_timestamp_seconds{part="vault"} 0' in lines, "the part has only been rehearsed"
    assert f"custodes_drill_last_run_timestamp_seconds {time_at(111).timestamp():.0f}" in lines
    assert "custodes_drill_open_findings 1" in lines
    assert "custodes_drill_last_passed_timestamp_seconds 0" in render_metrics([])


def test_retired_part_has_no_metric(directory: Path) -> None:
    run_drill(directory, {"measured": 1.0})
    run_drill(directory, {}, start=201 * 86400, scope=["vault"], mode="rehearsal")
    text = render_metrics(chain.read_records(directory))
    assert 'part="vault"' in text
    assert 'part="logs"' not in text


class TestForgery:
    @pytest.mark.parametrize("shared", [".", ".."])
    def test_directory_that_others_can_write_to_is_refused(self, directory: Path, shared: str) -> None:
        directory.mkdir()
        (directory / shared).chmod(0o777)
        with pytest.raises(FileError, match="another user can write to it"):
            Drill(directory).start(make_details(), [], START)

    def test_planted_record_of_the_running_drill_is_refused(self, directory: Path) -> None:
        Drill(directory).start(make_details(), [], START)
        (directory / "drill-20261127T090000Z.json").write_text(json.dumps(chain.link({"findings": []}, None)))
        with pytest.raises(DrillError, match="already exists"):
            Drill(directory).finish("failed", time_at(1))
        result = Drill(directory).start(make_details(), [], time_at(60))
        assert (result["killed_record"], result["killed_record_sha256"]) == (None, None)

    def test_renamed_record_is_not_a_journal(self, directory: Path) -> None:
        run_drill(directory, {"measured": 1.0})
        (directory / "drill-20261127T090000Z.json").rename(directory / JOURNAL)
        with pytest.raises(DrillError, match="already exists"):
            Drill(directory).start(make_details(), [], time_at(60))

    def test_id_in_the_journal_is_not_a_path(self, directory: Path) -> None:
        (directory / "drill-x").mkdir(0o700, parents=True)
        (directory / JOURNAL).write_text(json.dumps({"id": "x/../../all", "parts": [], "scope": []}))
        with pytest.raises(FileError, match="no valid drill ID"):
            Drill(directory).start(make_details(), [], START)

    def test_hash_of_a_killed_drill_is_returned(self, directory: Path) -> None:
        Drill(directory).start(make_details(), [], START)
        Drill(directory).start_part("logs", "Logs", OBJECTIVE, time_at(1))
        result = Drill(directory).start(make_details(), [], time_at(60))
        assert result["killed_record_sha256"] == chain.read_records(directory)[0][1]["sha256"]
