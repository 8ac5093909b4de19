# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a scan reports its findings despite blocked reads and damaged files, also in the resident process."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import detect, zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import host_scan, job, programs, sweep
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.limits import stalls
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import (
    idle,
    persistence,
    processes,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.settings import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.notify import delivery
from ansible_collections.custodes.security_dr.plugins.module_utils.proc.procfs import Proc
from lab.agent_file import write_agent
from lab.processes import wait_for
from unit.detection.proc_tree import Tree
from unit.detection.test_detection_job import Host, get_rules

pytestmark = pytest.mark.slow
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can scan a host")


@pytest.mark.parametrize("count", [1, 8])
def test_blocking_processes_hide_no_other_finding(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, count: int) -> None:
    """A FIFO simulates memory on a FUSE mount that does not respond."""
    tree, handles = Tree(tmp_path / "proc"), []
    for pid in range(60, 60 + count):
        command = tree.process(pid, "a", "/opt/a", uid=pid, sockets=[pid]) / "cmdline"
        command.unlink()
        os.mkfifo(command)
        handles.append(os.open(command, os.O_RDWR))
    tree.socket("tcp", ("0.0.0.0", 4444), 60, uid=60)
    tree.process(90, "b", "/tmp/b", ["b"])
    monkeypatch.setattr(stalls, "MAX_STALLED_TICKS", 2)
    with programs.start(Settings.from_config({}, 0), str(tmp_path)) as running:
        scans = running.finish()
    list(map(os.close, handles))
    assert [finding.subject for scan in scans.values() for finding in scan.findings] == [
        "/tmp/b",
        "tcp 0.0.0.0:4444 /opt/a",
    ]
    assert "blocks reads of its memory: process 60" in scans["processes"].blind_spots[0]


def test_a_hanging_file_scan_is_a_blind_spot(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    released = threading.Event()
    monkeypatch.setattr(persistence, "scan", lambda *_arguments: released.wait(30))
    monkeypatch.setattr(host_scan, "MAX_FILE_SECONDS", 0.2)
    _reader, inventory = host_scan.collect_inventory(Settings.from_config({}, 0), str(tmp_path), None)
    released.set()
    (blind_spot,) = inventory.blind_spots
    assert "file system" in blind_spot


def test_alerts_are_sent_without_a_state_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    host = Host(tmp_path, delivery={"destinations": [{"name": "a", "type": "webhook", "url": "https://a.invalid"}]})
    host.state.write_text("A file blocks the directory.")
    (host.root / "etc/ld.so.preload").write_text("/x.so\n")
    sent: list[Any] = []
    monkeypatch.setattr(delivery, "deliver", lambda events, *_arguments: sent.extend(events) or {})
    assert "run.lock" in host.run()["problem"]
    assert {"persistence.ld_preload", "state.unwritable"} <= {event["rule"] for event in sent}


def test_a_gap_between_scans_is_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    host, real, reports = Host(tmp_path), time.monotonic, []
    for offset in (0, 300, 600, 9000):
        monkeypatch.setattr(time, "monotonic", lambda offset=offset: real() + offset)
        reports.append("scan.interrupted" in get_rules(host.run()))
    assert reports == [False, False, False, True]


@needs_root
def test_the_sweep_reports_only_new_files(tmp_path: Path) -> None:
    host = Host(tmp_path)
    (host.root / "proc/sys/kernel").mkdir()
    (host.root / "proc/sys/kernel/pid_max").write_text("9\n")
    (host.root / "opt/a").mkdir(parents=True)
    for name in ("old", "new"):
        (host.root / "opt/a" / name).touch()
    (host.root / "opt/a/old").chmod(0o4755)
    host.run()
    assert job.run_sweep(host.settings, host.now, str(host.root)).privileged == []
    # The simulated clock is in the future, so this file looks older than the baseline.
    (host.root / "opt/a/new").chmod(0o4755)
    job.run_sweep(host.settings, host.now, str(host.root))
    assert [one["subject"] for one in host.run()["findings"] if one["severity"] == "high"] == ["/opt/a/new"]
    assert sweep.Sweep(1).list_blind_spots(1 + 4 * 86400, 2 * 86400)


def test_a_damaged_configuration_or_credential_keeps_the_other_destinations(tmp_path: Path) -> None:
    config, environ = tmp_path / "detect.json", {detect.FALLBACK_VARIABLE: str(tmp_path / "copy.json")}
    first, second = ({"name": name, "type": "webhook", "url": "https://a.invalid"} for name in "ab")
    config.write_text(json.dumps({"delivery": {"destinations": [{**first, "token_credential": "missing"}, second]}}))
    for expected in ("credentials/missing", "last valid configuration"):
        problems: list[str] = []
        assert detect._read_config_or_copy(str(config), environ, problems) == {"delivery": {"destinations": [second]}}
        assert expected in problems[0]
        config.unlink()
        os.mkfifo(config)


def test_an_idle_process_is_skipped_until_it_runs_or_loses_its_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    tree, memory, cpu_time = Tree(tmp_path), idle.IdleProcesses(), [1]
    monkeypatch.setattr(processes, "read_cpu_time", lambda _pid: cpu_time[0])

    def scan() -> list[str]:
        memory.start_scan(None)
        return [
            one.rule
            for one in processes.scan(Proc(str(tmp_path)), processes.Options.from_config({}), (), memory).findings
        ]

    for pid, exe in ((60, "/opt/a"), (61, "/opt/b")):
        (tree.process(pid, "a", exe, ["a"]) / "environ").touch()
    assert scan() == []
    (tmp_path / "60/cmdline").write_bytes(b"a\0--donate-level\0")
    (tmp_path / "61/exe").unlink()
    (tmp_path / "61/exe").symlink_to("/opt/b (deleted)")
    assert scan() == ["process.deleted_executable"]
    cpu_time[0] = 2
    assert scan() == ["process.miner_arguments", "process.deleted_executable"]


@pytest.fixture(scope="module")
def agent(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("agent") / "custodes"
    write_agent(path, zipapp.build(sys.executable))
    return path


def test_closed_standard_streams_cause_no_traceback(agent: Path, tmp_path: Path) -> None:
    (tmp_path / "detect.json").write_text("{}")
    command = ["sh", "-c", '"$0" detect --check-config --config "$1" >&- <&-', agent, tmp_path / "detect.json"]
    result = subprocess.run(command, capture_output=True, check=False)
    assert (result.returncode, result.stderr) == (0, b"")


@pytest.fixture
def resident(tmp_path: Path) -> Iterator[tuple[subprocess.Popen[bytes], dict[str, str]]]:
    """Start a resident process whose scan is simulated. It waits while the file `pause` exists."""
    code = f"""
import os, time
from {zipapp.__package__}.resident import serve
def scan():
    while os.path.exists("pause"):
        open("paused", "w").close()
        time.sleep(0.01)
    return int(os.path.exists("fail")), "resident"
serve("socket", "config", scan)
"""
    (tmp_path / "server.py").write_text(code)
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    with subprocess.Popen([sys.executable, "server.py"], cwd=tmp_path, env=environment) as process:
        wait_for(
            "the socket listens",
            lambda: (
                re.search(r" 00010000 .* socket\n", Path("/proc/net/unix").read_text())
                and (tmp_path / "socket").exists()
            ),
        )
        yield process, {"CUSTODES_SOCKET": "socket"}
        process.kill()


@pytest.mark.parametrize("cause", ["fail", "server.py", "pause"])
def test_the_client_scans_by_itself_after_the_resident_process_exits(
    agent: Path, resident: tuple[subprocess.Popen[bytes], dict[str, str]], tmp_path: Path, cause: str
) -> None:
    process, environment = resident

    def start() -> subprocess.Popen[bytes]:
        command = [agent, "detect", "--run", "--config", "config"]
        return subprocess.Popen(
            command, cwd=tmp_path, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
        )

    assert start().communicate()[0] == b"resident"
    (tmp_path / cause).touch()
    client = start()
    if cause == "pause":
        wait_for("the scan has started", (tmp_path / "paused").exists)
        client.kill()
    client.communicate()
    assert process.wait(60) == 0
    assert b"config does not exist" in start().communicate()[0]
