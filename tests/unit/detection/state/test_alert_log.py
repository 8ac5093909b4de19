# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the local alert log: each event is one line, written exactly once, even if a run is killed at any point."""

from __future__ import annotations

import itertools
import json
import os
import stat
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DetectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import Scan, create_finding
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state import alert_log as alerts
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state.scan_state import ScanState
from hypothesis import example, given
from hypothesis import strategies as st

NOW = 1_767_225_600
LARGE_MAX_BYTES = 10_000_000


def make_events(*numbers: int) -> list[dict[str, Any]]:
    return [{"id": f"{number:032x}", "state": "new", "subject": f"s{number}"} for number in numbers]


def append(path: Path, *numbers: int, max_bytes: int = LARGE_MAX_BYTES, keep: int = 3) -> dict[str, Any]:
    return alerts.append(str(path), make_events(*numbers), max_bytes, keep)


def read_event_numbers(path: Path) -> list[int]:
    """Return the event numbers in the log and the rotated files, oldest first. Skip incomplete lines."""
    found_numbers = []
    for file in sorted(path.parent.glob(f"{path.name}*"), key=lambda file: -int(file.suffix[1:].replace("log", "0"))):
        for line in file.read_bytes().split(b"\n"):
            with suppress(ValueError):
                found_numbers.append(int(json.loads(line)["id"], 16))
    return found_numbers


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "security" / "alerts.log"


class TestAppend:
    def test_each_event_is_one_line_of_json(self, path: Path) -> None:
        append(path, 1, 2)
        append(path, 3)
        lines = path.read_text().splitlines()
        assert [json.loads(line)["subject"] for line in lines] == ["s1", "s2", "s3"]
        assert lines[0] == '{"id":"00000000000000000000000000000001","state":"new","subject":"s1"}'

    def test_only_the_owner_may_read(self, path: Path) -> None:
        append(path, 1)
        assert stat.S_IMODE(path.stat().st_mode) == 0o600
        assert stat.S_IMODE(path.parent.stat().st_mode) == 0o700

    def test_creates_an_empty_log_for_programs_that_tail_it(self, path: Path) -> None:
        checkpoint = append(path)
        assert path.read_bytes() == b""
        assert checkpoint == {"path": str(path), "inode": path.stat().st_ino, "size": 0}

    def test_events_already_in_the_log_are_skipped(self, path: Path) -> None:
        append(path, 1, 2)
        append(path, 1, 2, 3)
        assert read_event_numbers(path) == [1, 2, 3]

    def test_events_in_the_rotated_log_are_skipped(self, path: Path) -> None:
        append(path, 1, 2)
        path.rename(path.with_name("alerts.log.1"))
        append(path, 1, 2, 3)
        assert read_event_numbers(path) == [1, 2, 3]

    def test_incomplete_line_is_terminated_and_its_event_rewritten(self, path: Path) -> None:
        append(path, 1, 2)
        with path.open("r+b") as file:
            file.truncate(path.stat().st_size - 20)
        append(path, 2, 3)
        assert read_event_numbers(path) == [1, 2, 3]
        assert path.read_bytes().count(b"\n") == 4

    def test_line_that_only_lacks_its_newline_is_complete(self, path: Path) -> None:
        append(path, 1, 2)
        with path.open("r+b") as file:
            file.truncate(path.stat().st_size - 1)
        append(path, 2)
        assert [json.loads(line)["subject"] for line in path.read_text().splitlines()] == ["s1", "s2"]

    def test_event_is_logged_even_if_another_event_contains_its_id(self, path: Path) -> None:
        line = f'"id":"{2:032x}"'
        alerts.append(
            str(path), [{**make_events(1)[0], "evidence": {"id": f"{2:032x}", "name": line}}], LARGE_MAX_BYTES, 3
        )
        append(path, 2)
        assert read_event_numbers(path) == [1, 2]

    def test_syncs_the_file_and_a_new_directory(self, path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        synced: list[str] = []
        real = os.fsync

        def fsync(handle: int) -> None:
            synced.append(Path(f"/proc/self/fd/{handle}").resolve().name)
            real(handle)

        monkeypatch.setattr(os, "fsync", fsync)
        append(path, 1)
        assert synced == [path.parent.parent.name, "security", "alerts.log"]
        synced.clear()
        append(path, 2)
        assert synced == ["alerts.log"]

    def test_many_events_are_appended_in_one_write(self, path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        sizes: list[int] = []
        real = os.write
        monkeypatch.setattr(os, "write", lambda handle, data: sizes.append(len(data)) or real(handle, data))
        append(path, *range(500))
        assert sizes == [path.stat().st_size]


class TestRefusals:
    def test_full_disk_is_reported_and_the_next_attempt_completes_the_log(
        self, path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        real, calls = os.write, itertools.count()

        def write(handle: int, data: bytes) -> int:
            if next(calls):
                raise OSError(28, os.strerror(28))
            return real(handle, data[:100])

        with monkeypatch.context() as patch:
            patch.setattr(os, "write", write)
            with pytest.raises(DetectionError, match=r"Cannot write .*alerts\.log: No space left on device"):
                append(path, 1, 2, 3)
        append(path, 1, 2, 3)
        assert read_event_numbers(path) == [1, 2, 3]

    def test_directory_writable_by_others(self, path: Path) -> None:
        path.parent.mkdir()
        path.parent.chmod(0o777)
        with pytest.raises(DetectionError, match=r"security belongs to user ID .* mode 0777"):
            append(path, 1)

    @pytest.mark.skipif(os.geteuid() != 0, reason="only root can change the owner of a file")
    def test_directory_or_log_of_another_user(self, path: Path) -> None:
        path.parent.mkdir()
        os.chown(path.parent, 12345, 0)
        with pytest.raises(DetectionError, match="belongs to user ID 12345"):
            append(path, 1)
        os.chown(path.parent, 0, 0)
        path.touch()
        os.chown(path, 12345, 0)
        with pytest.raises(DetectionError, match="not a regular file owned by this user"):
            append(path, 1)

    def test_directory_that_is_a_link(self, path: Path) -> None:
        (path.parent.parent / "elsewhere").mkdir()
        path.parent.symlink_to("elsewhere")
        with pytest.raises(DetectionError, match="Cannot write"):
            append(path, 1)
        assert list((path.parent.parent / "elsewhere").iterdir()) == []

    def test_missing_parent_directory(self, tmp_path: Path) -> None:
        with pytest.raises(DetectionError, match="No such file"):
            append(tmp_path / "a" / "b" / "alerts.log", 1)

    def test_log_that_is_a_link(self, path: Path, tmp_path: Path) -> None:
        path.parent.mkdir(0o700)
        (tmp_path / "other").write_text("")
        path.symlink_to(tmp_path / "other")
        with pytest.raises(DetectionError, match="Cannot write"):
            append(path, 1)
        assert (tmp_path / "other").read_text() == ""

    @pytest.mark.parametrize("name", ["alerts.log", "alerts.log.1"])
    def test_pipe_does_not_block(self, path: Path, name: str) -> None:
        path.parent.mkdir(0o700)
        os.mkfifo(path.parent / name)
        if name == "alerts.log":
            with pytest.raises(DetectionError, match="not a regular file"):
                append(path, 1)
        else:
            append(path, 1)
            assert path.stat().st_size

    def test_write_permission_for_others_is_removed(self, path: Path) -> None:
        append(path, 1)
        path.chmod(0o666)
        append(path, 2)
        assert stat.S_IMODE(path.stat().st_mode) == 0o600


class TestRotation:
    def test_renames_files_and_keeps_the_configured_number(self, path: Path) -> None:
        for number in range(1, 7):
            inode = append(path, number, max_bytes=100, keep=3)["inode"]
        assert sorted(file.name for file in path.parent.iterdir()) == [
            "alerts.log",
            "alerts.log.1",
            "alerts.log.2",
            "alerts.log.3",
        ]
        assert read_event_numbers(path) == [3, 4, 5, 6]
        append(path, 7, max_bytes=100)
        assert path.with_name("alerts.log.1").stat().st_ino == inode

    def test_does_not_rotate_an_empty_file(self, path: Path) -> None:
        append(path, 1, 2, 3, max_bytes=10)
        assert [file.name for file in path.parent.iterdir()] == ["alerts.log"]

    def test_terminates_an_incomplete_line_first(self, path: Path) -> None:
        path.parent.mkdir(0o700)
        path.write_text("torn")
        append(path, 1, max_bytes=10)
        assert path.with_name("alerts.log.1").read_text() == "torn\n"

    def test_interrupted_rotation_loses_no_file(self, path: Path) -> None:
        for number in range(1, 5):
            append(path, number, max_bytes=100)
        path.with_name("alerts.log.3").unlink()
        path.with_name("alerts.log.2").rename(path.with_name("alerts.log.3"))
        append(path, 5, max_bytes=100)
        assert read_event_numbers(path) == [2, 3, 4, 5]


class TestAppendText:
    def test_text_is_one_timestamped_line(self, path: Path) -> None:
        log = path.with_name("degraded-mode.log")
        alerts.append_text(str(log), "clean\n\x1b[31mred", NOW, LARGE_MAX_BYTES, 3)
        alerts.append_text(str(log), "again", NOW + 300, LARGE_MAX_BYTES, 3)
        assert log.read_text() == "2026-01-01T00:00:00Z clean\\x0a\\x1b[31mred\n2026-01-01T00:05:00Z again\n"
        assert stat.S_IMODE(log.stat().st_mode) == 0o600

    def test_text_log_is_rotated(self, path: Path) -> None:
        for number in range(9):
            alerts.append_text(str(path), f"run {number}", NOW, 60, 2)
        assert len(list(path.parent.iterdir())) == 3


class TestDetectTampering:
    def test_appending_is_not_tampering(self, path: Path) -> None:
        checkpoint = append(path, 1)
        append(path, 2)
        assert alerts.detect_tampering(str(path), checkpoint) == []

    def test_no_tampering_is_reported_for_the_first_run_or_a_different_log(self, path: Path) -> None:
        checkpoint = append(path, 1)
        assert alerts.detect_tampering(str(path), {}) == []
        assert alerts.detect_tampering(str(path.with_name("other.log")), checkpoint) == []

    @pytest.mark.parametrize("name", ["alerts.log.1", "alerts.log-20260101"])
    def test_rotation_by_rename_is_not_tampering(self, path: Path, name: str) -> None:
        checkpoint = append(path, 1)
        path.rename(path.with_name(name))
        assert alerts.detect_tampering(str(path), checkpoint) == []
        path.touch()
        assert alerts.detect_tampering(str(path), checkpoint) == []

    def test_rotation_by_the_agent_is_not_tampering(self, path: Path) -> None:
        checkpoint = append(path, 1)
        append(path, 2, max_bytes=10)
        assert alerts.detect_tampering(str(path), checkpoint) == []

    def test_removed_log_is_reported_with_or_without_its_directory(self, path: Path) -> None:
        checkpoint = append(path, 1)
        path.unlink()
        findings = alerts.detect_tampering(str(path), checkpoint)
        assert [finding.rule for finding in findings] == ["log.tampered"]
        assert findings[0].severity == "high"
        assert "is missing" in findings[0].summary
        path.parent.rmdir()
        assert alerts.detect_tampering(str(path), checkpoint) == findings

    def test_truncated_log_is_reported(self, path: Path) -> None:
        checkpoint = append(path, 1, 2)
        os.truncate(path, 10)
        assert "was truncated to 10" in alerts.detect_tampering(str(path), checkpoint)[0].summary

    def test_replaced_log_is_reported(self, path: Path) -> None:
        checkpoint = append(path, 1)
        (path.parent / "new").write_bytes(path.read_bytes())
        (path.parent / "new").rename(path)
        assert alerts.detect_tampering(str(path), checkpoint)

    def test_each_change_is_a_separate_finding(self, path: Path) -> None:
        fingerprints = set()
        for index in range(2):
            checkpoint = append(path, *range(index + 1))
            path.unlink()
            fingerprints.add(alerts.detect_tampering(str(path), checkpoint)[0].fingerprint)
        assert len(fingerprints) == 2


TEXT = st.text(st.characters(min_codepoint=0, max_codepoint=0x10FFFF, categories=None), max_size=60)
VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | TEXT,
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(TEXT, inner, max_size=4),
    max_leaves=8,
)


@given(TEXT, VALUES)
@example("\n\r\x00\x1b[31m\u2028\u2029\x85\udc80\ud800\U0001f600", ["\n"])
@example("x" * 100_000, {})
def test_event_with_any_content_is_one_line(name: str, value: Any) -> None:
    finding = create_finding("process.miner_name", name, name, {"name": value}, [name])
    sanitized_events = ScanState().update({"processes": Scan([finding], [])}, NOW, name, 60)
    raw_events = [{"id": "1", "subject": name, "value": value}]
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "security", "alerts.log")
        alerts.append(str(path), [*sanitized_events, *raw_events], LARGE_MAX_BYTES, 3)
        lines = path.read_bytes().split(b"\n")
    assert len(lines) == 3
    assert lines[2] == b""
    for line, event in zip(lines, [*sanitized_events, *raw_events]):
        assert line.isascii()
        assert line.decode().isprintable()
        # Decoding joins a pair of surrogates into one character, so the test compares JSON text and not values.
        assert json.dumps(json.loads(line)) == json.dumps(event)
    if not any(0xD800 <= ord(char) <= 0xDFFF for char in name):
        assert json.loads(lines[1])["subject"] == name
    assert json.loads(lines[0])["subject"] == finding.subject


class Killed(BaseException):
    """Simulates a killed process."""


@contextmanager
def killed_at(number: int) -> Iterator[list[str]]:
    """Kill the process at the given disk operation. A write in progress stays incomplete."""
    operations: list[str] = []

    def wrap(name: str, real: Callable[..., Any]) -> Callable[..., Any]:
        def call(*args: Any, **options: Any) -> Any:
            # Opening a directory changes nothing, so a kill there leaves the same files as one at the next operation.
            if name == "open" and args[1] & os.O_DIRECTORY:
                return real(*args, **options)
            operations.append(name)
            if len(operations) == number:
                if name == "write":
                    real(args[0], args[1][: len(args[1]) // 2])
                raise Killed
            # Only the process dies, not the kernel, so written data survives even without a sync.
            return None if name == "fsync" else real(*args, **options)

        return call

    with pytest.MonkeyPatch.context() as patch:
        for name in ("write", "open", "fsync", "rename", "replace", "mkdir"):
            patch.setattr(os, name, wrap(name, getattr(os, name)))
        yield operations


SCANS = ["ab", "bc", "abcd", "d", ""]


def run(directory: Path, scan: int, max_bytes: int) -> None:
    """Do one run in the order that scan_state.py describes."""
    scan_state, log = ScanState.load(directory / "state.json"), directory / "security" / "alerts.log"
    findings = [create_finding("process.miner_name", name, name * 50, {"x": {"y": 1}}, [name]) for name in SCANS[scan]]
    findings += alerts.detect_tampering(str(log), scan_state.log_checkpoint)
    scan_state.update({"processes": Scan(findings, [])}, NOW + 300 * scan, "web1", 400)
    scan_state.save(directory / "state.json")
    scan_state.log_checkpoint = alerts.append(str(log), scan_state.pending, max_bytes, 30)
    scan_state.pending = []
    scan_state.save(directory / "state.json")


def check_killed(kills: list[int], max_bytes: int) -> None:
    with tempfile.TemporaryDirectory() as name:
        directory, log = Path(name), Path(name, "security", "alerts.log")
        for scan in range(len(SCANS)):
            with killed_at(kills[scan] if scan < len(kills) else 0), suppress(Killed):
                run(directory, scan, max_bytes)
        scan_state = ScanState.load(directory / "state.json")
        assert scan_state.pending == []
        files = sorted(log.parent.iterdir(), key=lambda file: -int(file.suffix[1:].replace("log", "0")))
        lines = b"".join(file.read_bytes() for file in files).split(b"\n")
    logged_events = []
    for line in lines:
        with suppress(ValueError):
            logged_events.append(json.loads(line))
    assert len({event["id"] for event in logged_events}) == len(logged_events)
    open_fingerprints: set[str] = set()
    for event in logged_events:
        assert event["rule"] == "process.miner_name"
        if event["state"] == "new":
            assert event["fingerprint"] not in open_fingerprints
            open_fingerprints.add(event["fingerprint"])
        else:
            assert event["fingerprint"] in open_fingerprints
            if event["state"] == "resolved":
                open_fingerprints.remove(event["fingerprint"])
    assert open_fingerprints == set(scan_state.open_findings)


@pytest.mark.parametrize("max_bytes", [LARGE_MAX_BYTES, 700])
@pytest.mark.slow
def test_every_event_is_logged_once_after_a_kill_at_any_point(max_bytes: int) -> None:
    steps: list[int] = []
    with tempfile.TemporaryDirectory() as name, killed_at(0) as operations:
        for scan in range(len(SCANS)):
            run(Path(name), scan, max_bytes)
            steps.append(len(operations) - sum(steps))
    assert set(operations) == {"write", "open", "fsync", "mkdir", "replace"} | (
        {"rename"} if max_bytes == 700 else set()
    )
    for scan, number in enumerate(steps[:-1]):
        for kill in range(1, number + 1):
            check_killed([0] * scan + [kill], max_bytes)


@given(st.lists(st.integers(0, 25), max_size=len(SCANS) - 1), st.sampled_from([LARGE_MAX_BYTES, 700, 1500]))
def test_every_event_is_logged_once_after_repeated_kills(kills: list[int], max_bytes: int) -> None:
    check_killed(kills, max_bytes)
