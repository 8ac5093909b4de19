# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The processes and sockets of a user cost root's part of the scan no memory or findings."""

from __future__ import annotations

import json
import os
import signal
import time
import tracemalloc
from pathlib import Path
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes import baseline, inventory
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import (
    Finding,
    Scan,
    create_finding,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.limits import child, slots
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.rules import RULES
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import (
    listeners,
    processes,
    schedules,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state.scan_state import ScanState
from ansible_collections.custodes.security_dr.plugins.module_utils.notify.spool import Spool
from ansible_collections.custodes.security_dr.plugins.module_utils.proc import network, procfs
from ansible_collections.custodes.security_dr.plugins.module_utils.proc.sockets import parse_tcp
from unit.detection.excerpts import extract_lines
from unit.detection.proc_tree import Tree

LONG_PATH = "/tmp" + ("/" + "\U0001f600" * 62) * 15


@pytest.fixture
def tree(tmp_path: Path) -> Tree:
    return Tree(tmp_path / "proc")


def scan_processes(tree: Tree) -> Scan:
    return processes.scan(tree.proc(), processes.Options.from_config({}))


def assert_limited(scan: Scan) -> None:
    assert len(json.dumps(scan)) < child.MAX_RESULT_BYTES / 8
    assert {finding.user for finding in scan.findings} == {0, 1000}
    assert len(scan.blind_spots) == 1


def test_listeners_of_a_user_are_limited(tree: Tree) -> None:
    tree.process(100, "x", LONG_PATH, uid=1000, sockets=range(1, 100))
    for inode in range(1, 100):
        tree.socket("tcp", ("127.0.0.1", 10000 + inode), inode, uid=1000)
    tree.socket("tcp", ("127.0.0.1", 4444), 100)
    assert_limited(listeners.scan(tree.proc(), listeners.Options.from_config({}, "2026-01-01")))


@pytest.mark.slow
def test_processes_that_share_a_port_need_little_memory(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    owners = network.Owners({inode: str(inode) for inode in range(100, 600)}, False, False)
    for inode in owners.pid_by_inode:
        tree.socket("tcp", ("127.0.0.1", 4444), inode, uid=1000)
    monkeypatch.setattr(network.Network, "find_socket_owners", lambda *_arguments: owners)
    monkeypatch.setattr(procfs.Proc, "read_link", lambda *_arguments: "/\U0001f600".ljust(4000, "a"))
    monkeypatch.setattr(procfs.Proc, "read_uid", lambda *_arguments: 1000)
    monkeypatch.setattr(procfs.Proc, "get_path_scope", lambda *_arguments: "")
    tracemalloc.start()
    try:
        assert len(listeners.scan(tree.proc(), listeners.Options.from_config({}, "2026-01-01")).findings) == 1
        assert tracemalloc.get_traced_memory()[1] < 6 * 2**20
    finally:
        tracemalloc.stop()


def test_processes_of_a_user_are_limited(tree: Tree) -> None:
    for pid in range(100, 150):
        tree.process(pid, "x", f"{LONG_PATH}{pid}", uid=1000)
    tree.process(200, "x", "/tmp/x")
    assert_limited(scan_processes(tree))


@pytest.mark.parametrize("table", ["tcp", "udp"])
def test_sockets_of_a_user_are_limited(tree: Tree, monkeypatch: pytest.MonkeyPatch, table: str) -> None:
    monkeypatch.setattr(network, "MAX_USER_SOCKETS", 2, raising=False)
    for inode, uid in enumerate([1000, 1000, 1000, 0, 0, 0], 1):
        tree.socket(table, ("127.0.0.1", 10000 + inode), inode, uid=uid)
    sockets, problems = tree.proc().network.list_listeners()
    assert [socket.uid for socket in sockets] == [1000, 1000, 0, 0, 0]
    assert len(problems) == 1


def test_process_that_exits_is_not_charged_to_root(tree: Tree) -> None:
    (tree.process(100, "x", "/tmp/x", uid=1000) / "status").unlink()
    (finding,) = scan_processes(tree).findings
    assert finding.user != 0


def test_blind_spots_that_name_a_process_are_limited(tree: Tree) -> None:
    for pid in range(100, 130):
        tree.process(pid, "x", f"/home/x{pid}", ["x", " " * 10001], uid=1000)
    assert len(scan_processes(tree).blind_spots) == 21


def test_blind_spots_displace_no_findings(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(slots, "MAX_OPEN_FINDINGS", 3)
    state, flood = ScanState(), Scan([], list("abcd"))
    state.update({"processes": flood}, 1, "h", 100)
    unit = create_finding("persistence.unit", "unit", "", {}, [], "medium")
    events = state.update({"processes": flood, "files": Scan([unit], ["a"])}, 2, "h", 100)
    assert {event["subject"] for event in events} == {"unit", "files"}


def make_findings(rule: str, count: int, user: int = 0, size: int = 0, severity: str = "high") -> list[Finding]:
    return [
        Finding(rule, severity, rule, "", {"x": "x" * size}, (f"{user} {number}",), user) for number in range(count)
    ]


@pytest.fixture
def state(monkeypatch: pytest.MonkeyPatch) -> ScanState:
    monkeypatch.setattr(slots, "MAX_OPEN_FINDINGS", 4)
    monkeypatch.setattr(slots, "MAX_USER_FINDINGS", 4)
    return ScanState()


def record(state: ScanState, findings: list[Finding]) -> list[str]:
    return [event["rule"] for event in state.update({"x": Scan(findings, [])}, 1, "h", 100)]


@pytest.mark.parametrize("rule", [name for name in RULES if name.startswith(("process.", "listener."))])
def test_processes_and_listeners_displace_no_file_findings(state: ScanState, rule: str) -> None:
    flood = [finding for user in range(6) for finding in make_findings(rule, 5, user)]
    record(state, flood)
    files = make_findings("persistence.sudoers", 5) + make_findings("persistence.authorized_keys", 1, 1000)
    assert record(state, flood + files) == ["persistence.sudoers"] * 4 + ["persistence.authorized_keys", "state.full"]


@pytest.mark.parametrize("user", [0, 1000])
@pytest.mark.parametrize(
    ("rule", "other"), [("schedule.cron", "persistence.sudoers"), ("process.server_shell", "listener.unexpected")]
)
def test_a_flood_has_one_count_and_hides_no_other_rule(rule: str, other: str, user: int) -> None:
    state = ScanState()
    scans = {"x": Scan(make_findings(rule, 600, user) + make_findings(other, 1, user), [])}
    single, flood = (event for event in state.update(scans, 1, "h", 100) if not event.get("in_flood"))
    assert (single["rule"], flood["rule"], flood["evidence"]["count"]) == (other, "state.flood", 600)
    assert state.update(scans, 2, "h", 100) == []


def test_a_flood_hides_no_later_finding_and_lasts_until_its_last_one_has_ended() -> None:
    state, findings = ScanState(), make_findings("schedule.cron", 31)
    record(state, findings[:30])
    (later,) = state.update({"x": Scan(findings, [])}, 1, "h", 100)
    assert (later["rule"], later.get("in_flood")) == ("schedule.cron", None)
    assert "state.flood" not in record(state, findings[:1])
    assert sorted(record(state, [])) == ["schedule.cron", "state.flood"]


def test_a_further_finding_of_root_without_room_is_reported_by_the_count() -> None:
    state = ScanState()
    record(state, make_findings("schedule.cron", 600))
    events = state.update({"x": Scan(make_findings("schedule.cron", 601), [])}, 1, "h", 100)
    assert [event["evidence"]["count"] for event in events if event["state"] == "new"] == [601]


def test_size_of_a_process_finding_about_root_counts(state: ScanState) -> None:
    assert record(state, make_findings("process.miner_name", 2, size=9000)) == ["process.miner_name", "state.full"]


def test_open_findings_cannot_grow_beyond_the_limit(state: ScanState) -> None:
    record(state, make_findings("schedule.timer", 4, 1000))
    grown = make_findings("schedule.timer", 4, 1000, size=20_000)
    assert record(state, grown) == []
    assert record(state, grown + make_findings("schedule.cron", 1, 1001)) == ["schedule.cron"]


def test_open_findings_cannot_move_to_a_full_severity(state: ScanState) -> None:
    high = make_findings("process.miner_name", 4, 1000)
    record(state, high + make_findings("process.pool_connection", 4, 1000, severity="medium"))
    assert record(state, high + make_findings("process.pool_connection", 4, 1000)) == ["state.full"]


@pytest.mark.parametrize(("rule", "flooder"), [("process.miner_name", 0), ("schedule.timer", 1000)])
@pytest.mark.parametrize("victim", [0, 1001])
def test_flood_neither_drops_nor_delays_other_alerts(rule: str, flooder: int, victim: int) -> None:
    findings = make_findings(rule, 100, flooder, severity="critical") + make_findings("schedule.cron", 1, victim)
    spool = Spool({}, ["a"], first_only=True)
    spool.enqueue(ScanState().update({"x": Scan(findings, [])}, 1, "h", 100), 1, "low")
    spool.enforce_limit(50)
    assert "schedule.cron" in [entry["event"]["rule"] for entry in spool.pending_alerts("a")[:11]]


def test_process_that_executes_a_setuid_program_is_not_charged_to_root(
    tree: Tree, monkeypatch: pytest.MonkeyPatch
) -> None:
    exe = tree.process(100, "x", "/tmp/x", uid=1000) / "exe"

    def execute(_proc: procfs.Proc, _pid: str) -> int:
        exe.unlink()
        exe.symlink_to("/usr/bin/su")
        return 0

    monkeypatch.setattr(procfs.Proc, "read_uid", execute)
    (finding,) = scan_processes(tree).findings
    assert finding.user != 0


def test_connection_that_is_not_accepted_is_not_charged_to_root() -> None:
    table = b" 1: 0200000A:1F90 08080808:0D05 01 0:0 0:0 0 0 0 0\n"
    (connection,) = parse_tcp([table], frozenset([3333]))[1]
    assert connection.uid != 0


def test_file_system_of_a_deleted_program_is_not_accessed(tree: Tree, tmp_path: Path) -> None:
    (tmp_path / "x (deleted)").touch()
    (tree.process(100, "x", str(tmp_path / "x (deleted)")) / "root").symlink_to("/")
    assert "process.deleted_executable" in [finding.rule for finding in scan_processes(tree).findings]


def test_child_that_survives_sigkill_is_abandoned(monkeypatch: pytest.MonkeyPatch) -> None:
    process = child.Child(lambda: time.sleep(5), 5)
    pid = process._pid
    assert pid is not None
    with monkeypatch.context() as patch:
        patch.setattr(child, "_EXIT_SECONDS", 0.05, raising=False)
        patch.setattr(os, "kill", lambda *_arguments: None)
        process.stop()
    assert os.waitpid(pid, os.WNOHANG) == (0, 0)
    os.kill(pid, signal.SIGKILL)
    os.waitpid(pid, 0)


def test_full_cron_spool_does_not_hide_the_jobs_of_root(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "var/spool/cron/crontabs").mkdir(parents=True)
    (tmp_path / "var/spool/cron/crontabs/root").touch()
    monkeypatch.setattr(inventory, "MAX_ENTRIES", 0)
    assert "/var/spool/cron/crontabs/root" in schedules.scan(inventory.Reader(str(tmp_path))).items


def test_items_from_unreadable_directories_are_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    item = inventory.Item("schedule.cron", "file", "", 1000, 0, 0o644, "")
    old = {**{f"/home/{number}": item for number in range(100)}, "/root/job": item._replace(uid=0)}
    monkeypatch.setattr(baseline, "MAX_UNREADABLE_BYTES", 500, raising=False)
    kept = baseline.build_items(baseline.Baseline(old, "", ""), Mock(items={}))
    assert "/root/job" in kept
    assert len(kept) < 10


def test_key_command_of_sshd_is_masked() -> None:
    line = "AuthorizedKeysCommand /usr/bin/curl -u service:sesame https://keys/%u"
    assert "sesame" not in extract_lines("persistence.authorized_keys", line)[0]
