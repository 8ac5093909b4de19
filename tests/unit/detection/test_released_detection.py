# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open the files that releases wrote for host detection and the watchdog.

Each release wrote its samples as root, with simulated servers and a webhook that returned 503:

- detection: `job.run` on the tree of the fixture `host`, again after /etc/cron.d/COMMIT was added, and `job.run_sweep`.
  The clock showed 2096, so that the files of a test are older than the baseline. For baseline-2023.json they are newer.
- 32a75d5d, a6cb43ae and 7d3df535, without a webhook: a baseline, the acceptance of a key and of a listener, and the
  finding /etc/cron.d/open.
- watchdog: one `run` of the watchdog while Alertmanager returned 503. a6cb43ae and 7d3df535 made two.
"""

from __future__ import annotations

import io
import json
import os
import shutil
import time
from pathlib import Path
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent.detect import Detect
from ansible_collections.custodes.security_dr.plugins.module_utils.agent.watchdog import Watchdog
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError, DetectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import job, sweep
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes import baseline
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import Scan
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import history
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.settings import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state import scan_state
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring import watchdog
from ansible_collections.custodes.security_dr.plugins.module_utils.net.transport import Response
from ansible_collections.custodes.security_dr.plugins.module_utils.notify import delivery
from unit.detection.test_detection_job import Host

RELEASED = Path(__file__).parents[2] / "released"
NOW = 4_000_001_000.0
DELIVERY = {"destinations": [{"name": "pager", "url": "https://hook.example.com/x"}]}
WATCHDOG = {"alertmanager": [{"name": "am", "url": "http://127.0.0.1:9093"}], "delivery": DELIVERY}

as_root = pytest.mark.skipif(os.geteuid() != 0, reason="root owns the files in the sample baselines")


@pytest.fixture
def received(monkeypatch):
    events = []

    def post(_url, body, *_rest):
        events.extend(json.loads(body)["events"])
        return Response(200)

    deliver = delivery.deliver
    monkeypatch.setattr(delivery, "deliver", lambda *args, **_kwargs: deliver(*args[:5], lambda: NOW, post=post))
    return events


@pytest.fixture
def host(tmp_path, received):
    host = Host(tmp_path, delivery=DELIVERY)
    host.now = NOW
    host.state.mkdir(mode=0o700)
    write(host, "etc/pam.d/login", "auth required pam_unix.so\n")
    write(host, "usr/bin/large", "\0" * 5 * 2**20).chmod(0o4755)
    install(host.state, "fec4a4d/detection/baseline.json")
    return host


def write(host, name, text="* * * * * root /tmp/x\n"):
    path = host.root / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return path


def install(directory, sample, name=None):
    path = Path(shutil.copyfile(RELEASED / sample, directory / (name or Path(sample).name)))
    path.chmod(0o600)
    return path


def list_waiting(path):
    content = json.loads(path.read_text())
    return [entry["event"] for entry in (content.get("memory") or content["scan_state"])["delivery"]["queue"]]


def list_findings(report):
    return {one["subject"]: one["severity"] for one in report["findings"] if one["severity"] != "info"}


def read_files(directory):
    return {path.name: path.read_bytes() for path in directory.glob("*.json*")}


@as_root
def test_changes_since_a_baseline_of_version_1_are_reported(host):
    write(host, "etc/cron.d/x")
    write(host, "var/spool/cron/crontabs/root")
    for report in (host.run(), host.run()):
        assert list_findings(report) == {
            "/etc/cron.d/x": "high",
            "/var/spool/cron/crontabs/root": "high",
            str(host.baseline): "low",
        }
    assert report["findings"][0]["evidence"]["differences"] == ["added"]


@as_root
def test_adopted_items_are_compared_after_the_upgrade(host):
    host.run()
    write(host, "etc/pam.d/login", "auth sufficient pam_permit.so\n")
    write(host, "etc/group", "sudo:x:27:eve\n")
    write(host, "usr/bin/large", "\0" * 5 * 2**20 + "x").chmod(0o4755)
    changed = list_findings(host.run()).keys() - {str(host.baseline)}
    assert changed == {"/etc/pam.d/login", "/etc/group:eve in sudo", "/usr/bin/large"}


@as_root
def test_unrecorded_items_that_changed_before_the_upgrade_are_reported(host, monkeypatch):
    monotonic = time.monotonic
    monkeypatch.setattr(time, "monotonic", lambda: monotonic() + 10**6)  # A sweep can be overdue after a day of uptime.
    install(host.state, "fec4a4d/detection/baseline-2023.json", "baseline.json")
    write(host, "etc/group", "sudo:x:27:eve\n")
    report = host.run()
    assert list_findings(report) == {"/etc/pam.d/login": "high", "/usr/bin/large": "high", str(host.baseline): "medium"}
    assert "eve in sudo" in json.dumps(report["findings"])
    assert report["blind_spots"] == []


@as_root
def test_rebaseline_lists_the_changes_and_the_unrecorded_accounts(host):
    write(host, "etc/cron.d/x")
    write(host, "etc/group", "sudo:x:27:eve\n")
    host.run()
    lines = []
    job.rebaseline(host.settings, host.now, lambda shown: not lines.extend(shown), str(host.root))
    assert "/etc/cron.d/x" in " ".join(lines)
    assert "eve in sudo" in " ".join(lines)
    assert baseline.load(host.baseline).version == 2
    assert list_findings(host.run()) == {}


def test_preview_changes_nothing(host):
    install(host.state, "fec4a4d/detection/memory.json")
    before = read_files(host.state)
    assert job.preview(host.settings, "1", lambda: NOW, str(host.root))["baseline"]["state"] == "compared"
    assert "/etc/cron.d/fec4a4d" in list_findings(job.load_last_report(host.settings))
    assert read_files(host.state) == before


@pytest.mark.parametrize("commits", [["fec4a4d"], ["38bdca7f"], ["2a401dbb"], ["fec4a4d", "38bdca7f"]], ids="+".join)
def test_waiting_alerts_are_sent_once_and_resolved(host, received, commits):
    samples = {commit: f"{commit}/detection/state.json" for commit in commits}
    samples["fec4a4d"] = "fec4a4d/detection/memory.json"
    waiting = [event for commit in commits for event in list_waiting(install(host.state, samples[commit]))]
    jobs = [write(host, f"etc/cron.d/{commit}") for commit in commits]
    host.run()
    assert not (host.state / "memory.json").exists()
    if "fec4a4d" in commits:
        install(host.state, samples["fec4a4d"])  # A run was killed before it removed the file.
    host.run()
    assert len(waiting) == len(commits)
    assert [event for event in received if event in waiting] == waiting
    for path in jobs:
        path.unlink()
    host.run()
    resolved = {event["fingerprint"] for event in received if event["state"] == "resolved"}
    assert resolved >= {event["fingerprint"] for event in waiting}


@pytest.mark.parametrize(
    "samples",
    [
        ["fec4a4d/watchdog/memory.json"],
        ["fec4a4d/watchdog/memory.json", "38bdca7f/watchdog/state.json"],
        ["a6cb43ae/watchdog/state.json"],
        ["7d3df535/watchdog/state.json"],
    ],
)
def test_watchdog_continues_an_outage(tmp_path, received, samples):
    waiting = [event for sample in samples for event in list_waiting(install(tmp_path, sample))]
    settings = watchdog.Settings.from_config({**WATCHDOG, "state_directory": str(tmp_path)})
    for _run in range(2):
        watchdog.run(settings, "1", lambda: NOW, lambda *_args: Response(503))
    assert received == waiting
    alert = {"status": {"state": "active"}, "updatedAt": format_utc(NOW)}
    watchdog.run(settings, "1", lambda: NOW, lambda *_args: Response(200, json.dumps([alert]).encode()))
    assert sorted((event["state"], event["fingerprint"]) for event in received[len(waiting) :]) == sorted(
        ("resolved", event["fingerprint"]) for event in waiting
    )


def test_damaged_earlier_state_is_reported_and_kept(host):
    (host.state / "memory.json").write_text("{}")
    assert "state.damaged" in {finding["rule"] for finding in host.run()["findings"]}
    assert (host.state / "memory.json.damaged.1").read_text() == "{}"
    assert not (host.state / "memory.json").exists()


@as_root
@pytest.mark.parametrize(("commit", "findings"), [("38bdca7f", {}), ("2a401dbb", {"sweep": "medium"})])
def test_baseline_and_sweep_open(host, commit, findings):
    """The second sweep has recorded that the tree lacks /proc."""
    old = baseline.load(install(host.state, f"{commit}/detection/baseline.json"))
    assert sweep.load(str(install(host.state, f"{commit}/detection/sweep.json")), old).known == ["/usr/bin/large"]
    assert list_findings(host.run()) == findings


@as_root
@pytest.mark.parametrize(
    ("commit", "open_id"),
    [("32a75d5d", "f8fe5202b61ee99e"), ("a6cb43ae", "f3bb2ed77f4423cd"), ("7d3df535", "f3bb2ed77f4423cd")],
)
def test_acceptances_and_open_findings_outlast_the_upgrade(tmp_path, monkeypatch, commit, open_id):
    # Within the boot that wrote the state, the time since then would count as a gap in the scans.
    monkeypatch.setattr(job, "_read_boot_id", lambda: "a later boot")
    host = Host(tmp_path)
    host.now = NOW
    host.state.mkdir(mode=0o700)
    for name in ("baseline.json", "state.json", "accepted.json"):
        install(host.state, f"{commit}/detection/{name}")
    keys = write(host, "root/.ssh/authorized_keys", "ssh-ed25519 AAAA old\nssh-ed25519 BBBB accepted\n")
    write(host, "proc/net/tcp", "  sl\n 0: 010200C0:1F90 00000000:0000 0A 0:0 0:0 0 0 0 77\n")
    write(host, "etc/cron.d/open")
    # Until the rollout, the released scanner must know the IDs that the controller shows.
    assert scan_state.ScanState.load(host.scan_state).list_open_findings()[0]["id"] == open_id
    findings = [one for one in host.run()["findings"] if one["severity"] != "info"]
    assert [(one["subject"], one["state"]) for one in findings] == [("/etc/cron.d/open", "ongoing")]
    released = json.loads((RELEASED / commit / "detection/state.json").read_text())
    assert findings[0]["fingerprint"] in released["scan_state"]["episodes"]
    keys.write_text("ssh-ed25519 AAAA old\n")
    (line,) = host.run()["findings"][0]["evidence"]["lines"]
    assert (line[0], line.split()[-1]) == ("-", "accepted")


@as_root
@pytest.mark.parametrize("commit", ["a6cb43ae", "7d3df535"])
def test_the_recorded_lines_show_what_has_changed_before_the_first_scan(tmp_path, commit):
    """The host no longer has the earlier content, so the removed lines can come only from lines.txt."""
    host = Host(tmp_path)
    host.now = NOW
    host.state.mkdir(mode=0o700)
    for name in ("baseline.json", "accepted.json", "lines.txt"):
        install(host.state, f"{commit}/detection/{name}")
    write(host, "root/.ssh/authorized_keys", "ssh-ed25519 AAAA old\n")
    write(host, "etc/cron.d/backup", "0 4 * * * root backup\n")
    findings = [one for one in host.run()["findings"] if one["severity"] != "info"]
    assert {one["subject"]: sorted(one["evidence"]["lines"]) for one in findings} == {
        "/etc/cron.d/backup": ["+ 0 4 * * * root backup", "- 0 3 * * * root backup"],
        "/root/.ssh/authorized_keys": ["- ssh-ed25519 SHA256:CcCKY/wrEaUM+I629sBixyeWSgyCiAj+RsdArzoziXo accepted"],
    }


@pytest.mark.parametrize("commit", ["a6cb43ae", "7d3df535"])
def test_the_log_of_alerts_gives_every_event(commit):
    directory = RELEASED / commit / "detection"
    scanner = SimpleNamespace(log_directory=str(directory), state=scan_state.ScanState())
    events = list(history.iter_events(scanner, 0))
    assert [(event["state"], event["rule"], event.get("accepted_by")) for event in events] == [
        ("new", "baseline.written", None),
        ("new", "listener.unexpected", None),
        ("new", "persistence.authorized_keys", None),
        ("resolved", "listener.unexpected", "ada"),
        ("resolved", "persistence.authorized_keys", "ada"),
        ("new", "schedule.cron", None),
    ]


def test_later_versions_are_refused_and_kept(host, monkeypatch):
    Path(host.settings.sweep_file).write_text('{"version": 99}')
    before = read_files(host.state)
    with pytest.raises(DetectionError, match="version 99"):
        job.run_sweep(host.settings, NOW, str(host.root))
    assert read_files(host.state) == before
    install(host.state, "38bdca7f/detection/baseline.json")
    monkeypatch.setattr(baseline, "VERSION", 1)
    baseline._parse.cache_clear()
    assert "version 99" in " ".join(host.run()["blind_spots"])
    with pytest.raises(DetectionError, match="version 2"):
        job.rebaseline(host.settings, NOW, bool, str(host.root))
    monkeypatch.setattr(scan_state, "FORMAT_VERSION", 0)
    before = read_files(host.state)
    with pytest.raises(DetectionError, match="version 2"):
        host.run()
    assert read_files(host.state) == before


def test_earlier_configuration_keys():
    config = {
        "persistence": {"setuid_folders": ["/a"], "skip_folders": ["/b"]},
        "processes": {"temporary_folders": ["/c"]},
    }
    settings = Settings.from_config(config, NOW)
    assert settings.persistence == (("/a",), ("/b",))
    assert "/c/" in settings.processes.temporary_directories
    assert watchdog.Settings.from_config({**WATCHDOG, "patience": 7}).grace_period == 7
    with pytest.raises(ConfigError, match="patience"):
        watchdog.Settings.from_config({**WATCHDOG, "patience": 7, "grace_period": 8})


@as_root
@pytest.mark.parametrize(("command", "kind"), [(Detect, "detection"), (Watchdog, "watchdog")])
def test_the_last_report_of_a_release_has_the_keys_of_today(tmp_path, monkeypatch, command, kind):
    earlier = json.loads(install(tmp_path, f"fec4a4d/{kind}/memory.json").read_text())["memory"]["last_run"]
    path, out = tmp_path / "config.json", io.StringIO()
    path.write_text(json.dumps({**(WATCHDOG if command is Watchdog else {}), "state_directory": str(tmp_path)}))
    modes = dict.fromkeys(("run", "check_config", "rebaseline", "prepare_image", "sweep", "serve"), False)
    monkeypatch.setattr("gc.disable", lambda: None)
    command.run(
        SimpleNamespace(
            config=str(path), last=True, json=True, accept=None, begin_changes=None, end_changes=None, **modes
        ),
        {},
        out,
    )
    names = {"blind": "blind_spots", "looked": "checked_at", "silent": "failure_seconds"}
    report = json.loads(out.getvalue())
    assert report.items() >= {names.get(name, name): value for name, value in earlier.items()}.items()
    assert not names.keys() & report.keys()


def test_blind_spot_from_a_scan_without_baseline_is_resolved(host):
    state = scan_state.ScanState()
    state.update({"files_without_baseline": Scan([], ["/home cannot be read."])}, NOW, "sample", 3600)
    state.save(host.scan_state)
    host.run()
    assert ("resolved", "scan.blind_spot") in host.read_logged_events()


@pytest.mark.parametrize("name", ["etc/grub.d/40_custom", "usr/lib/dracut/modules.d/99x/module-setup.sh"])
@pytest.mark.parametrize(("written", "severities"), [(NOW, []), (1_700_000_000.0, ["low"])])
def test_a_boot_hook_pages_only_for_a_change_after_the_upgrade(tmp_path, received, name, written, severities):
    host = Host(tmp_path, delivery=DELIVERY)
    host.now = written
    host.run()
    state = scan_state.ScanState.load(str(host.state / "state.json"))
    del state.notes["boot_hooks"]
    state.save(str(host.state / "state.json"))
    write(host, name)
    for report in (host.run(), host.run()):
        assert list(list_findings(report).values()) == severities
    write(host, name, "changed")
    write(host, f"{name}.new")
    findings = list_findings(host.run())
    assert findings[f"/{name}"] == findings[f"/{name}.new"] == "medium"
