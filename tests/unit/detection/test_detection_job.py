# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Complete runs on a small fake host: the recorded state, and the reported problems."""

from __future__ import annotations

import errno
import functools
import io
import json
import os
import signal
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli, detect
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.run_lock import locked
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    BusyError,
    DetectionError,
    FileError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import job, programs
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes import baseline
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.report import format_report
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import listeners, processes
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.settings import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state.scan_state import ScanState
from ansible_collections.custodes.security_dr.plugins.module_utils.net.transport import Response
from ansible_collections.custodes.security_dr.plugins.module_utils.notify import delivery

pytestmark = pytest.mark.slow

NOW = 1_800_000_000.0


class Host:
    """A tree with a directory of cron jobs, scanned every five minutes."""

    def __init__(self, directory: Path, **config: Any) -> None:
        self.root = directory / "root"
        for path in ("etc/cron.d", "proc/1", "proc/self", "proc/net", "proc/sys/net/ipv4"):
            (self.root / path).mkdir(parents=True)
        (self.root / "etc/passwd").write_text("root:x:0:0::/root:/bin/sh\n")
        (self.root / "etc/cron.d/backup").write_text("0 3 * * * root backup\n")
        (self.root / "proc/sys/net/ipv4/ip_local_port_range").write_text("32768\t60999\n")
        (self.root / "proc/self/mountinfo").write_text("")
        (self.root / "proc/1/stat").write_text(f"1 (init) S 0 {' '.join(['0'] * 48)}\n")
        (self.root / "proc/1/cmdline").write_bytes(b"/sbin/init\0")
        (self.root / "proc/1/exe").symlink_to("/usr/sbin/init")
        for name in ("tcp", "tcp6", "udp", "udp6"):
            (self.root / "proc/net" / name).write_text("  sl  local_address\n")
        self.config = {
            "state_directory": str(directory / "state"),
            "log_directory": str(directory / "log"),
            "metrics_file": str(directory / "host_detection.prom"),
            **config,
        }
        self.state, self.log, self.metrics = directory / "state", directory / "log", directory / "host_detection.prom"
        self.baseline, self.scan_state = self.state / "baseline.json", self.state / "state.json"
        self.now = NOW

    @property
    def settings(self) -> Settings:
        return Settings.from_config(self.config, self.now, "1.2.3")

    def run(self) -> dict[str, Any]:
        self.now += 300
        return job.run(self.settings, "1.2.3", lambda: self.now, str(self.root))

    def read_logged_events(self) -> list[tuple[str, str]]:
        path = self.log / "alerts.log"
        events = [json.loads(line) for line in path.read_text().splitlines()]
        return [(event["state"], event["rule"]) for event in events]


@pytest.fixture
def host(tmp_path: Path) -> Host:
    return Host(tmp_path)


def get_rules(report: dict[str, Any]) -> set[str]:
    return {finding["rule"] for finding in report["findings"]}


def test_the_first_baseline_is_logged_and_is_no_finding(host: Host) -> None:
    report = host.run()
    assert (report["findings"], sum(report["counts"].values())) == ([], 0)
    assert report["baseline"]["state"] == "written"
    assert report["problem"] is None
    assert host.read_logged_events() == [("new", "baseline.written")]
    assert host.baseline.stat().st_mode & 0o777 == 0o600
    assert "baseline written" in (host.log / "degraded-mode.log").read_text()


def test_clean_host_has_no_events_in_ten_runs(host: Host) -> None:
    reports = [host.run() for _number in range(10)]
    assert host.read_logged_events() == [("new", "baseline.written")]
    assert {report["baseline"]["state"] for report in reports[1:]} == {"compared"}
    assert len((host.log / "degraded-mode.log").read_text().splitlines()) == 10


def test_new_job_is_reported_once_and_resolved_once(host: Host) -> None:
    host.run()
    job_file = host.root / "etc/cron.d/x"
    job_file.write_text("* * * * * root /tmp/x\n")
    reports = [host.run(), host.run()]
    job_file.unlink()
    reports.append(host.run())
    assert host.read_logged_events()[1:] == [("new", "schedule.cron"), ("resolved", "schedule.cron")]
    assert [report["counts"]["high"] for report in reports] == [1, 1, 0]


def test_allowed_finding_is_reported_when_the_entry_expires(tmp_path: Path) -> None:
    entry = {"rule": "schedule.*", "subject": "/etc/cron.d/x", "reason": "tried out", "expires": "2027-01-15"}
    host = Host(tmp_path, allow=[entry])
    host.run()
    (host.root / "etc/cron.d/x").write_text("* * * * * root x\n")
    assert get_rules(host.run()) == set()
    host.now += 86400
    assert get_rules(host.run()) == {"schedule.cron", "allowlist.expired"}


@pytest.mark.parametrize(("damage", "rule"), [("missing", "baseline.missing"), ("damaged", "baseline.damaged")])
def test_missing_or_modified_baseline_is_a_finding_and_is_not_replaced(host: Host, damage: str, rule: str) -> None:
    host.run()
    path = host.baseline
    path.unlink()
    if damage == "damaged":
        path.write_text("{}")
        path.chmod(0o600)
    reports = [host.run(), host.run()]
    assert [report["baseline"]["state"] for report in reports] == [damage, damage]
    assert rule in get_rules(reports[1])
    assert ("new", rule) in host.read_logged_events()
    assert not path.exists() or path.read_text() == "{}"


def test_earlier_findings_stay_open_without_a_baseline(host: Host) -> None:
    host.run()
    (host.root / "etc/cron.d/x").write_text("* * * * * root x\n")
    host.run()
    saved_baseline = host.baseline.read_bytes()
    host.baseline.unlink()
    (host.root / "etc/ld.so.preload").write_text("/tmp/x.so\n")
    assert {"schedule.cron", "baseline.missing", "persistence.ld_preload"} <= get_rules(host.run())
    host.baseline.write_bytes(saved_baseline)
    host.baseline.chmod(0o600)
    assert "baseline.missing" not in get_rules(host.run())
    assert ("resolved", "schedule.cron") not in host.read_logged_events()
    assert host.read_logged_events().count(("new", "persistence.ld_preload")) == 1


def test_missing_state_does_not_count_as_a_first_run_if_a_baseline_exists(host: Host) -> None:
    host.run()
    (host.root / "etc/cron.d/x").write_text("* * * * * root x\n")
    host.scan_state.unlink()
    report = host.run()
    assert report["baseline"]["state"] == "compared"
    assert "schedule.cron" in get_rules(report)


def test_failed_scanner_is_a_blind_spot_and_the_others_continue(host: Host, monkeypatch: pytest.MonkeyPatch) -> None:
    host.run()
    (host.root / "etc/cron.d/x").write_text("* * * * * root x\n")

    def raise_index_error(*_arguments: object) -> None:
        raise IndexError("list index out of range")

    monkeypatch.setattr(processes, "scan", raise_index_error)
    report = host.run()
    assert {"scan.blind_spot", "schedule.cron"} <= get_rules(report)
    assert "IndexError" in report["blind_spots"][0]


def test_unwritable_log_is_a_problem_and_loses_nothing(host: Host) -> None:
    host.run()
    directory = host.log
    (host.root / "etc/cron.d/x").write_text("* * * * * root x\n")
    directory.chmod(0o777)
    report = host.run()
    assert "0700" in report["problem"]
    assert "host_detection_last_run_success 0" in host.metrics.read_text()
    directory.chmod(0o700)
    assert host.run()["problem"] is None
    assert ("new", "schedule.cron") in host.read_logged_events()


def test_log_store_counts_as_unready_while_the_log_is_unwritable(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    host = Host(tmp_path, delivery={"destinations": [{"name": "chat", "type": "slack", "url": "https://chat/x"}]})
    monkeypatch.setattr(delivery, "deliver", deliver := Mock(return_value={"sent": 0, "waiting": 0}))
    monkeypatch.setattr(job, "_write_metrics", Mock())
    host.run()
    (host.root / "etc/cron.d/x").write_text("* * * * * root x\n")
    host.log.chmod(0o777)
    host.run()
    assert [call.args[1] for call in deliver.call_args_list] == ["unconfigured", "unready"]


def test_unwritable_state_does_not_prevent_sending(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise an intruder could suppress alerts by filling the disk."""
    destination = {"name": "chat", "type": "slack", "url": "https://chat.example.com/x"}
    host = Host(tmp_path, delivery={"when": "always", "destinations": [destination]})
    bodies: list[str] = []

    def post(_url: str, body: bytes, *_rest: Any) -> Response:
        bodies.append(body.decode())
        return Response(200)

    monkeypatch.setattr(delivery, "deliver", functools.partial(delivery.deliver, post=post))
    host.run()
    (host.root / "etc/cron.d/x").write_text("* * * * * root x\n")

    def raise_disk_full(*_args: Any, **_options: Any) -> None:
        raise FileError("Cannot write state.json: No space left on device.")

    with monkeypatch.context() as patched:
        patched.setattr(ScanState, "save", raise_disk_full)
        report = host.run()
    assert report["problem"] == "Cannot write state.json: No space left on device."
    assert "schedule.cron" in get_rules(report)
    assert "schedule.cron" in "".join(bodies)
    assert ("new", "schedule.cron") not in host.read_logged_events()  # the next run would log a duplicate
    assert "host_detection_last_run_success 0" in host.metrics.read_text()
    assert host.run()["problem"] is None
    assert host.read_logged_events().count(("new", "schedule.cron")) == 1


def test_run_without_its_lock_scans_and_reports_the_problem(host: Host) -> None:
    host.run()
    (host.state / "run.lock").unlink()
    (host.state / "run.lock").mkdir()
    (host.root / "etc/cron.d/intruder").write_text("@reboot root x\n")
    report = host.run()
    assert {"state.unwritable", "schedule.cron"} <= get_rules(report)
    assert "run.lock" in report["problem"]
    assert "host_detection_last_run_success 0" in host.metrics.read_text()


def test_run_in_progress_is_not_a_failure_in_the_metrics(host: Host) -> None:
    host.run()
    with locked(host.state, "scan"), pytest.raises(BusyError):
        host.run()
    assert "host_detection_last_run_success 1" in host.metrics.read_text()


def test_truncated_alert_log_is_a_finding(host: Host) -> None:
    host.run()
    (host.log / "alerts.log").write_text("")
    assert "log.tampered" in get_rules(host.run())


def test_manual_scan_changes_nothing(host: Host) -> None:
    host.run()
    (host.root / "etc/cron.d/x").write_text("* * * * * root x\n")
    before = {path: path.read_bytes() for path in host.state.iterdir()}
    report = job.preview(host.settings, "1.2.3", lambda: host.now, str(host.root))
    assert "schedule.cron" in get_rules(report)
    assert before == {path: path.read_bytes() for path in host.state.iterdir()}
    assert len(host.read_logged_events()) == 1


def test_manual_scan_before_the_first_run_writes_no_baseline(host: Host) -> None:
    report = job.preview(host.settings, "1.2.3", lambda: host.now, str(host.root))
    assert report["baseline"] == {"state": "none"}
    assert not host.state.exists()


def test_last_report_comes_from_the_last_run(host: Host) -> None:
    assert job.load_last_report(host.settings) == {}
    report = host.run()
    assert job.load_last_report(host.settings) == json.loads(json.dumps(report))


def test_damaged_state_is_not_mistaken_for_a_host_without_runs(host: Host) -> None:
    host.run()
    host.scan_state.write_bytes(b"")
    with pytest.raises(DetectionError, match=r"state\.json.*checksum"):
        job.load_last_report(host.settings)


def test_scans_run_while_waiting_for_operator_confirmation(host: Host) -> None:
    host.run()
    (host.root / "etc/cron.d/x").write_text("* * * * * root x\n")
    assert job.rebaseline(host.settings, host.now, lambda _lines: bool(host.run()), str(host.root)) is not None


def test_simultaneous_scans_are_prevented(host: Host) -> None:
    host.run()
    with locked(host.state, "scan"), pytest.raises(BusyError, match="Another scan"):
        host.run()


def test_new_baseline_lists_every_change_and_needs_confirmation(host: Host) -> None:
    host.run()
    (host.root / "etc/cron.d/x").write_text("* * * * * root x\n")
    (host.root / "etc/cron.d/backup").unlink()
    shown_lines: list[str] = []
    before = host.baseline.read_bytes()
    result = job.rebaseline(host.settings, host.now, lambda lines: bool(shown_lines.extend(lines)), str(host.root))
    assert result is None
    assert [line.split(":")[0] for line in shown_lines] == ["A cron job was deleted", "A cron job was added"]
    assert host.baseline.read_bytes() == before
    assert job.rebaseline(host.settings, host.now + 60, lambda _lines: True, str(host.root)) is not None
    assert set(baseline.load(host.baseline).items) >= {"/etc/cron.d/x"}
    assert get_rules(host.run()) == set()
    assert host.read_logged_events() == [("new", "baseline.written"), ("new", "baseline.written")]


def run_command(host: Host, *arguments: str) -> tuple[int, str, str]:
    path = host.root / "detect.json"
    path.write_text(json.dumps(host.config))
    out, err = io.StringIO(), io.StringIO()
    code = cli.main(["detect", "--config", str(path), *arguments], {}, out, err)
    return code, out.getvalue(), err.getvalue()


def test_command_validates_a_configuration(host: Host) -> None:
    assert run_command(host, "--check-config")[0] == 0
    host.config["listeners"] = {"alowed": []}
    code, _out, err = run_command(host, "--check-config")
    assert code == 2
    assert "Unknown option 'alowed'" in err


def test_empty_string_disables_the_metrics(host: Host) -> None:
    """Templates may produce an empty string."""
    host.config["metrics_file"] = ""
    assert host.settings.metrics_file is None


def test_command_needs_root(host: Host, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    code, _out, err = run_command(host)
    assert code == 2
    assert "as root" in err


@pytest.mark.parametrize(
    ("report", "code"),
    [
        ({"findings": [], "blind_spots": []}, 0),
        ({"findings": [{"severity": "low"}], "blind_spots": []}, 0),
        ({"findings": [{"severity": "medium"}], "blind_spots": []}, 1),
        ({"findings": [], "blind_spots": ["a directory"]}, 1),
    ],
)
def test_manual_scan_exits_with_1_for_severe_findings(
    host: Host, monkeypatch: pytest.MonkeyPatch, report: dict[str, Any], code: int
) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(job, "preview", lambda *_arguments, **_options: report)
    assert run_command(host, "--json")[0] == code


def test_this_process_runs_the_scans_if_the_child_fails(host: Host, monkeypatch: pytest.MonkeyPatch) -> None:
    """The scan finds a process with the name of a miner even if the child cannot start or dies."""
    host.run()
    (host.root / "proc/1/comm").write_text("xmrig\n")

    def fail_to_fork(*_arguments: object) -> None:
        raise OSError(errno.EAGAIN, "Resource temporarily unavailable")

    with monkeypatch.context() as patch:
        patch.setattr(programs, "Child", fail_to_fork)
        assert "process.miner_name" in get_rules(host.run())
    parent, scan = os.getpid(), listeners.scan

    def scan_only_in_parent(*args: Any) -> Any:
        if os.getpid() != parent:
            os.kill(os.getpid(), signal.SIGKILL)
        return scan(*args)

    monkeypatch.setattr(listeners, "scan", scan_only_in_parent)
    assert {finding["state"] for finding in host.run()["findings"] if "miner" in finding["rule"]} == {"ongoing"}


def test_service_argument_parsing_matches_argparse() -> None:
    line = ["detect", "--run", "--config", "/etc/x.json"]
    service_args = detect.Detect.parse_service_args(line)
    assert service_args is not None
    assert vars(service_args) == vars(cli._parse_args(line))
    for other in (["detect"], ["detect", "--run"], [*line, "--json"], ["detect", "--last", "--config", "x"]):
        assert detect.Detect.parse_service_args(other) is None


def test_version_matches_the_collection_version() -> None:
    galaxy = Path(__file__).parents[3] / "galaxy.yml"
    assert f"version: {detect.VERSION}\n" in galaxy.read_text()


def test_rebaseline_warns_of_a_damaged_baseline_and_closes_past_events(host: Host) -> None:
    host.run()
    host.baseline.write_text("damaged")
    (host.log / "alerts.log").write_text("")
    assert {"baseline.damaged", "log.tampered"} <= get_rules(host.run())
    shown: list[str] = []
    job.rebaseline(host.settings, host.now, lambda lines: not shown.extend(lines), str(host.root))  # type: ignore[func-returns-value]
    assert "no change can be listed" in shown[0]
    assert shown[1].startswith("Closes log.tampered")
    assert (host.state / "baseline.json.damaged.1").read_text() == "damaged"
    assert not {"baseline.damaged", "log.tampered"} & get_rules(host.run())


def test_the_last_report_is_refused_if_later_runs_cannot_be_recorded(
    host: Host, monkeypatch: pytest.MonkeyPatch
) -> None:
    host.run()
    monkeypatch.setattr(os, "statvfs", lambda _path: SimpleNamespace(f_flag=os.ST_RDONLY))
    with pytest.raises(DetectionError, match="is read-only"):
        job.load_last_report(host.settings)


@pytest.mark.parametrize("kind", ["opsgenie", "jsm"])
def test_only_opsgenie_gets_a_note_that_names_its_successor(tmp_path, kind):
    destination = {"name": "pager", "type": kind, "token": "t", "url": "http://127.0.0.1:1/"}
    host = Host(tmp_path, delivery={"destinations": [destination]})
    path, out = tmp_path / "detect.json", io.StringIO()
    path.write_text(json.dumps(host.config))
    path.chmod(0o600)
    options = SimpleNamespace(config=str(path), check_config=True, sweep=False, serve=False, run=False)
    assert detect.Detect.run(options, {}, out) == 0
    for text in (out.getvalue(), format_report(host.run())):
        assert ("2027-04-05" in text and "to jsm" in text) == (kind == "opsgenie")
