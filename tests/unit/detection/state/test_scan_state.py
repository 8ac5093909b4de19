# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The state between scans: each finding has one event for its start and one for its end."""

from __future__ import annotations

import json
import os
import stat
import tempfile
from pathlib import Path
from typing import Any, Optional

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DetectionError, FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import (
    Finding,
    Scan,
    create_finding,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.limits import slots
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state import scan_state as module
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state.scan_state import Event, ScanState
from hypothesis import given
from hypothesis import strategies as st

NOW = 1_767_225_600
MINUTE, DAY = 60, 86_400


def make_finding(name: str, rule: str = "process.miner_name", severity: Optional[str] = None) -> Finding:
    return create_finding(rule, name, f"{name} is there", {"pid": 1}, [name], severity)


def make_scans(*findings: Finding, blind_spots: tuple[str, ...] = ()) -> dict[str, Scan]:
    return {"processes": Scan(list(findings), list(blind_spots))}


def summarize(events: list[Event]) -> list[tuple[str, str]]:
    return [(event["state"], event["subject"]) for event in events]


class Host:
    """A state and its scans, five minutes apart."""

    def __init__(self) -> None:
        self.scan_state, self.now = ScanState(), float(NOW)

    def scan(self, *findings: Finding, blind_spots: tuple[str, ...] = (), after: float = 300) -> list[Event]:
        self.now += after
        return self.scan_state.update(make_scans(*findings, blind_spots=blind_spots), self.now, "web1", DAY)


class TestOpenFinding:
    def test_finding_has_one_start_event_and_one_end_event(self) -> None:
        host = Host()
        assert summarize(host.scan(make_finding("a"))) == [("new", "a")]
        assert host.scan(make_finding("a")) == []
        assert summarize(host.scan()) == [("resolved", "a")]
        assert host.scan() == []

    def test_event_has_all_fields_for_a_receiver(self) -> None:
        host = Host()
        host.scan(make_finding("a"))
        event = host.scan(after=600)[0]
        assert event == {
            "id": event["id"],
            "time": format_utc(NOW + 900),
            "state": "resolved",
            "host": "web1",
            "fingerprint": make_finding("a").fingerprint,
            "rule": "process.miner_name",
            "severity": "critical",
            "technique": "T1496",
            "subject": "a",
            "summary": "a is there",
            "evidence": {"pid": 1},
            "advice": event["advice"],
            "first_seen": "2026-01-01T00:05:00Z",
            "last_seen": "2026-01-01T00:05:00Z",
        }
        assert next(iter(event)) == "id"
        assert event["advice"]

    def test_recurring_finding_is_reported_as_new_with_new_ids(self) -> None:
        host = Host()
        events = [*host.scan(make_finding("a")), *host.scan(), *host.scan(make_finding("a")), *host.scan()]
        assert [event["state"] for event in events] == ["new", "resolved", "new", "resolved"]
        assert len({event["id"] for event in events}) == 4

    def test_finding_that_recurs_in_the_same_second_has_new_ids(self) -> None:
        host = Host()
        events = [*host.scan(make_finding("a"), after=0), *host.scan(after=0), *host.scan(make_finding("a"), after=0)]
        assert len({event["id"] for event in events}) == 3

    def test_two_hosts_never_share_an_id(self) -> None:
        ids = {ScanState().update(make_scans(make_finding("a")), NOW, host, DAY)[0]["id"] for host in ("web1", "web2")}
        assert len(ids) == 2

    def test_repeated_scan_after_a_crash_has_the_same_ids(self) -> None:
        first, second = Host(), Host()
        assert first.scan(make_finding("a"), make_finding("b")) == second.scan(make_finding("a"), make_finding("b"))

    def test_most_severe_findings_are_first(self) -> None:
        low, high = make_finding("l", "listener.unexpected_loopback"), make_finding("h")
        assert summarize(Host().scan(low, high)) == [("new", "h"), ("new", "l")]

    def test_finding_from_two_scanners_is_reported_once_with_the_higher_severity(self) -> None:
        events = Host().scan(
            make_finding("a", severity="low"), make_finding("a", severity="high"), make_finding("a", severity="medium")
        )
        assert [event["severity"] for event in events] == ["high"]


class TestReminder:
    def test_reminder_is_sent_when_due_and_repeats(self) -> None:
        host = Host()
        host.scan(make_finding("a"))
        assert host.scan(make_finding("a"), after=DAY - 1) == []
        first = host.scan(make_finding("a"), after=1)
        assert summarize(first) == [("reminded", "a")]
        assert host.scan(make_finding("a"), after=DAY - 1) == []
        second = host.scan(make_finding("a"), after=1)
        assert summarize(second) == [("reminded", "a")]
        assert first[0]["id"] != second[0]["id"]

    def test_no_reminder_is_sent_for_findings_in_a_blind_spot(self) -> None:
        host = Host()
        host.scan(make_finding("a"))
        assert summarize(host.scan(blind_spots=("x",), after=DAY)) == [("new", "processes")]

    def test_reminder_is_sent_immediately_if_severity_rises(self) -> None:
        host = Host()
        host.scan(make_finding("a", severity="medium"))
        assert summarize(host.scan(make_finding("a", severity="critical"))) == [("reminded", "a")]
        assert host.scan(make_finding("a", severity="medium")) == []


class TestBlindSpots:
    def test_earlier_findings_stay_open(self) -> None:
        host = Host()
        host.scan(make_finding("a"))
        assert summarize(host.scan(blind_spots=("cannot read /x",))) == [("new", "processes")]
        assert host.scan(make_finding("a"), blind_spots=("cannot read /x",)) == []
        assert summarize(host.scan(make_finding("a"))) == [("resolved", "processes")]
        assert summarize(host.scan()) == [("resolved", "a")]

    def test_each_blind_spot_is_a_finding(self) -> None:
        host = Host()
        events = host.scan(blind_spots=("cannot read /x", "cannot read /y"))
        assert [(event["rule"], event["summary"]) for event in events] == [
            ("scan.blind_spot", "cannot read /x"),
            ("scan.blind_spot", "cannot read /y"),
        ]
        resolved_events = host.scan(blind_spots=("cannot read /y",))
        assert [(event["state"], event["summary"]) for event in resolved_events] == [("resolved", "cannot read /x")]

    def test_findings_of_a_missing_scanner_stay_open(self) -> None:
        host = Host()
        host.scan(make_finding("a"), blind_spots=("x",))
        assert host.scan_state.update({"files": Scan([], [])}, host.now, "web1", DAY) == []
        assert len(host.scan_state.open_findings) == 2

    def test_finding_can_move_to_another_scanner(self) -> None:
        host = Host()
        host.scan(make_finding("a"))
        assert (
            host.scan_state.update({"new": Scan([make_finding("a")], []), "processes": Scan([], [])}, NOW, "h", DAY)
            == []
        )
        assert summarize(host.scan_state.update({"new": Scan([], [])}, NOW, "h", DAY)) == [("resolved", "a")]


class TestOneShotFindings:
    """Findings that have only a start event."""

    @pytest.mark.parametrize(("rule", "severity"), [("package.changed", "info"), ("log.tampered", "high")])
    def test_is_reported_once_and_removed_after_a_day(self, rule: str, severity: str) -> None:
        host, finding = Host(), make_finding("a", rule)
        assert finding.severity == severity
        assert summarize(host.scan(finding)) == [("new", "a")]
        assert host.scan(after=DAY - 1) == []
        assert [row["subject"] for row in host.scan_state.list_open_findings()] == ["a"]
        assert host.scan(after=1) == []
        assert host.scan_state.list_open_findings() == []
        assert summarize(host.scan(finding)) == [("new", "a")]

    def test_has_no_reminder(self) -> None:
        host = Host()
        host.scan(make_finding("a", "package.changed"))
        assert host.scan(make_finding("a", "package.changed"), after=2 * DAY) == []

    def test_finding_whose_severity_was_high_has_a_resolved_event(self) -> None:
        host = Host()
        host.scan(make_finding("a", severity="info"))
        assert summarize(host.scan(make_finding("a", severity="high"))) == [("reminded", "a")]
        assert host.scan(make_finding("a", severity="info"), after=2 * DAY) == []
        assert summarize(host.scan()) == [("resolved", "a")]


class TestClock:
    def test_backward_jump_delays_no_reminder_beyond_its_interval(self) -> None:
        host = Host()
        host.scan(make_finding("a"))
        assert host.scan(make_finding("a"), after=-365 * DAY) == []
        assert summarize(host.scan(make_finding("a"), after=DAY)) == [("reminded", "a")]

    def test_findings_are_still_resolved_after_a_backward_jump(self) -> None:
        host = Host()
        host.scan(make_finding("a"), make_finding("b", "package.changed"))
        assert summarize(host.scan(after=-365 * DAY)) == [("resolved", "a")]
        host.scan(after=DAY)
        assert host.scan_state.open_findings == {}

    def test_forward_jump_causes_one_reminder(self) -> None:
        host = Host()
        host.scan(make_finding("a"))
        assert summarize(host.scan(make_finding("a"), after=3650 * DAY)) == [("reminded", "a")]
        assert host.scan(make_finding("a")) == []


class TestFlood:
    @pytest.fixture(autouse=True)
    def lower_finding_limit(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(slots, "MAX_OPEN_FINDINGS", 3)

    def test_findings_above_the_limit_are_counted(self) -> None:
        host = Host()
        events = host.scan(*(make_finding(f"p{number}") for number in range(5)))
        assert summarize(events) == [("new", "p0"), ("new", "p1"), ("new", "p2"), ("new", "findings")]
        assert "2 critical" in events[-1]["summary"]
        assert events[-1]["severity"] == "critical"
        assert len(host.scan_state.open_findings) == 4

    def test_flood_does_not_displace_a_more_severe_finding(self) -> None:
        host = Host()
        flood = [make_finding(f"p{number}", severity="low") for number in range(50)]
        host.scan(*flood)
        assert summarize(host.scan(*flood, make_finding("evil"))) == [("new", "evil")]

    def test_omitted_findings_are_reported_when_there_is_room(self) -> None:
        host = Host()
        host.scan(*(make_finding(f"p{number}") for number in range(4)))
        events = host.scan(*(make_finding(f"p{number}") for number in range(1, 4)))
        assert sorted(summarize(events)) == [("new", "p3"), ("resolved", "findings"), ("resolved", "p0")]

    def test_full_queue_drops_the_events_of_users_first(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(module, "MAX_PENDING", 2)
        host, findings = Host(), [make_finding("old"), make_finding("flood")._replace(user=1000)]
        host.scan(*findings)
        assert summarize(host.scan(*findings, make_finding("backdoor"))) == [("new", "backdoor")]
        assert [event["subject"] for event in host.scan_state.pending] == ["old", "backdoor"]

    def test_events_of_users_have_a_lower_limit(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(module, "MAX_PENDING_OF_USERS", 1)
        host, findings = (
            Host(),
            [make_finding("root", "schedule.cron"), *(make_finding(name)._replace(user=1000) for name in "abc")],
        )
        host.scan(*findings)
        host.scan(*findings)
        assert sorted("user_id" in event for event in host.scan_state.pending) == [False, True]

    def test_blind_spots_count_as_events_of_users(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(module, "MAX_PENDING_OF_USERS", 0)
        host = Host()
        for _scan in range(2):
            host.scan(make_finding("root", "schedule.cron"), blind_spots=("x",))
        assert [event["subject"] for event in host.scan_state.pending] == ["root"]


class TestOpenFindings:
    def test_returns_the_most_severe_first_with_their_state(self) -> None:
        host = Host()
        host.scan(make_finding("old"))
        host.scan(make_finding("old"), make_finding("new"), make_finding("low", severity="low"))
        rows = [(row["subject"], row["state"], row["first_seen"]) for row in host.scan_state.list_open_findings()]
        assert rows == [
            ("new", "new", format_utc(NOW + 600)),
            ("old", "ongoing", format_utc(NOW + 300)),
            ("low", "new", format_utc(NOW + 600)),
        ]

    def test_finding_in_a_blind_spot_is_not_new(self) -> None:
        host = Host()
        host.scan(make_finding("a"))
        host.scan(blind_spots=("x",))
        assert {row["subject"]: row["state"] for row in host.scan_state.list_open_findings()} == {
            "a": "ongoing",
            "processes": "new",
        }


class TestFile:
    @pytest.fixture
    def path(self, tmp_path: Path) -> Path:
        return tmp_path / "state.json"

    def test_save_and_load_preserve_the_state(self, path: Path) -> None:
        host = Host()
        host.scan(make_finding("a\n\udc80"), blind_spots=("x",))
        host.scan_state.delivery, host.scan_state.last_run, host.scan_state.log_checkpoint = (
            {"a": 1},
            {"b": [2]},
            {"c": 3},
        )
        host.scan_state.save(path)
        reloaded = ScanState.load(path)
        assert vars(reloaded) == vars(host.scan_state)
        assert stat.S_IMODE(path.stat().st_mode) == 0o600
        assert json.loads(path.read_text())["scan_state"]["scans"] == 1

    def test_preserves_the_order_of_event_fields(self, path: Path) -> None:
        host = Host()
        host.scan(make_finding("a"))
        host.scan_state.save(path)
        assert list(ScanState.load(path).pending[0]) == list(host.scan_state.pending[0])

    def test_missing_file_is_an_empty_state(self, path: Path) -> None:
        assert vars(ScanState.load(path)) == vars(ScanState())

    def test_permission_error_advises_running_as_root(self, path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        def refuse(*_arguments: object) -> None:
            raise PermissionError(13, "Permission denied")

        with monkeypatch.context() as patch:
            patch.setattr(os, "open", refuse)
            with pytest.raises(DetectionError, match="Run this as root"):
                ScanState.load(path)

    @pytest.mark.parametrize("change", ["cut", "flip", "empty", "text", "append"])
    def test_damaged_file_is_kept_and_reported(self, path: Path, change: str) -> None:
        host = Host()
        host.scan(make_finding("a"))
        host.scan_state.save(path)
        good = path.read_bytes()
        flipped = good.replace(b'"a is there"', b'"b is there"')
        bad = {"cut": good[:-9], "flip": flipped, "empty": b"", "text": b"hello", "append": good + b"\n"}[change]
        assert bad != good
        path.write_bytes(bad)
        scan_state = ScanState.load(path)
        assert scan_state.open_findings == {}
        assert path.read_bytes() == bad
        events = scan_state.update(make_scans(make_finding("a")), NOW + 900, "web1", DAY)
        assert [event["rule"] for event in events] == ["process.miner_name", "state.damaged"]
        scan_state.save(path)
        assert (path.parent / "state.json.damaged.1").read_bytes() == bad
        reloaded = ScanState.load(path)
        assert reloaded.update(make_scans(make_finding("a")), NOW + 1200, "web1", DAY) == []
        assert [row["rule"] for row in reloaded.list_open_findings()] == ["process.miner_name", "state.damaged"]

    def test_file_of_another_shape_is_damaged(self, path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        invalid_memory = ScanState()
        invalid_memory.open_findings = {
            "a": module.OpenFinding("x", "1.1", 1, 1, 1, 0, False, "new", make_finding("a"), "a")
        }
        monkeypatch.setattr(module.OpenFinding, "_asdict", lambda _self: {"odd": 1})
        invalid_memory.save(path)
        assert "TypeError" in ScanState.load(path).load_error
        monkeypatch.setattr(ScanState, "_encode_chunks", lambda _self: [b"[no JSON"])
        invalid_memory.save(path)
        assert "JSONDecodeError" in ScanState.load(path).load_error

    def test_damage_is_reported_by_the_next_run_after_a_kill(self, path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        path.write_bytes(b"bad")
        scan_state = ScanState.load(path)
        with monkeypatch.context() as patch:
            patch.setattr(os, "fsync", raise_disk_full)
            with pytest.raises(FileError):
                scan_state.save(path)
        assert ScanState.load(path).load_error
        ScanState.load(path).save(path)
        assert sorted(file.name for file in path.parent.iterdir()) == ["state.json", "state.json.damaged.1"]

    def test_damaged_files_do_not_fill_the_disk(self, path: Path) -> None:
        for number in range(9):
            path.write_bytes(b"bad %d" % number)
            ScanState.load(path).save(path)
        damaged_files = sorted(file for file in path.parent.iterdir() if file != path)
        assert [file.read_bytes() for file in damaged_files] == [b"bad 0", b"bad 1", b"bad 2", b"bad 3", b"bad 8"]

    def test_full_disk_keeps_the_old_file(self, path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        host = Host()
        host.scan_state.save(path)
        before = path.read_bytes()
        host.scan(make_finding("a"))
        monkeypatch.setattr(os, "fsync", raise_disk_full)
        with pytest.raises(FileError, match="No space left"):
            host.scan_state.save(path)
        assert path.read_bytes() == before


def raise_disk_full(*_arguments: object) -> None:
    raise OSError(28, os.strerror(28))


def save_and_load(scan_state: ScanState) -> ScanState:
    with tempfile.TemporaryDirectory() as directory:
        scan_state.save(Path(directory, "state.json"))
        return ScanState.load(Path(directory, "state.json"))


NAMES = st.sampled_from(["a", "b", "c"])
SEVERITIES = st.sampled_from(["info", "low", "critical"])
SCANS = st.dictionaries(
    st.sampled_from(["processes", "files"]),
    st.tuples(st.dictionaries(NAMES, SEVERITIES), st.lists(st.sampled_from(["x", "y"]), unique=True)),
)
STEPS = st.lists(st.tuples(SCANS, st.integers(-2 * DAY, 2 * DAY), st.booleans()), max_size=12)


@given(STEPS)
def test_any_sequence_of_scans_obeys_the_state_machine(steps: Any) -> None:
    scan_state, now, open_fingerprints, ids = ScanState(), float(NOW), set(), set()
    for scans, after, should_save in steps:
        now += after
        before = dict(scan_state.open_findings)
        scan_results = {
            name: Scan(
                [
                    create_finding("process.miner_name", subject, subject, {}, [name, subject], level)
                    for subject, level in rows.items()
                ],
                blind_spots,
            )
            for name, (rows, blind_spots) in scans.items()
        }
        for event in scan_state.update(scan_results, now, "h", DAY):
            assert event["id"] not in ids
            ids.add(event["id"])
            name = event["fingerprint"]
            if event["state"] == "new":
                assert name not in open_fingerprints
                assert name not in before
                open_fingerprints.add(name)
            elif event["state"] == "resolved":
                assert name in open_fingerprints
                assert (
                    not scan_results[before[name].scanner.split(":")[-1]].blind_spots
                    or event["rule"] == "scan.blind_spot"
                )
                open_fingerprints.remove(name)
            else:
                assert name in open_fingerprints
        # One-shot findings may be reported as new again.
        is_one_shot = {
            name for name, known in before.items() if known.is_one_shot and name not in scan_state.open_findings
        }
        open_fingerprints -= is_one_shot
        assert open_fingerprints == set(scan_state.open_findings)
        # Every current finding is recorded, whatever else happened.
        for scan in scan_results.values():
            assert {finding.fingerprint for finding in scan.findings} <= set(scan_state.open_findings)
        if should_save:
            scan_state = save_and_load(scan_state)
