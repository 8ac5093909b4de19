# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plays declare their changes on a fake host whose log store is ready. A simulated pager judges."""

from __future__ import annotations

import functools
import io
import json
import os
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.systemd import Systemd
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import Scan, create_finding
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import host as fleet_host
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import infrastructure
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state import accept, accepted, declared
from ansible_collections.custodes.security_dr.plugins.module_utils.notify import delivery
from unit.detection import proc_tree
from unit.detection.test_detection_job import Host, get_rules
from unit.detection.tree import Tree
from unit.fake_systemd import FakeSystemd
from unit.test_no_silence import PAGER, Pager

pytestmark = pytest.mark.slow

JOB, KEYS = "/etc/cron.d/app", "/root/.ssh/authorized_keys"


class Site(Host):
    def __init__(self, directory: Path) -> None:
        super().__init__(directory, delivery={"destinations": [PAGER]})
        shutil.rmtree(self.root / "proc")
        self.files, self.proc, self.pager = Tree(self.root), proc_tree.Tree(self.root / "proc"), Pager()

    def begin(self) -> str:
        return accept.begin_changes(self.settings, "ada, Deploy", self.now, 900, str(self.root))

    def end(self, token: str) -> set[str]:
        return {one.subject for one in accept.end_changes(self.settings, token, self.now, str(self.root))}

    def list_pages(self, scans: int = 1) -> list[str]:
        for _number in range(scans):
            self.run()
        return sorted(page["rule"] for page in self.pager.pages)


@pytest.fixture
def site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Site:
    site, deliver = Site(tmp_path), delivery.deliver

    def deliver_with_ready_store(events, _store, *rest):
        return deliver(events, "ready", *rest, clock=lambda: site.now, post=site.pager.post)

    monkeypatch.setattr(delivery, "deliver", deliver_with_ready_store)
    site.run()
    return site


def test_a_new_member_of_sudo_pages_once(site: Site) -> None:
    site.files.file("/etc/group", "sudo:x:27:ada\n")
    assert site.list_pages() == ["account.group"]
    site.now += 86400
    assert site.list_pages(2) == ["account.group"]


@pytest.mark.parametrize("count", [1, 25])
def test_prometheus_learns_which_findings_have_paged(site: Site, count: int) -> None:
    for number in range(count):
        site.files.file(f"{JOB}{number}", "@daily root app\n")
    site.pager.outage = 400
    site.run()
    assert "findings_paged" not in site.metrics.read_text()
    site.pager.outage = None
    for number in range(count):
        site.files.file(f"{JOB}{number}", "@hourly root app\n")
    site.run()
    for name in ("findings", "findings_paged"):
        assert f'_{name}{{severity="high",rule="schedule.cron"}} {count}\n' in site.metrics.read_text()


@pytest.mark.parametrize("count", [1, 25])
def test_no_host_pages_for_a_central_server(site: Site, monkeypatch: pytest.MonkeyPatch, count: int) -> None:
    down = [create_finding("infrastructure.unreachable", f"v{n}", "Down.", {}, [str(n)]) for n in range(count)]
    monkeypatch.setattr(infrastructure.BackgroundScan, "finish", lambda _self: (Scan(down, []), "ready"))
    assert "infrastructure.unreachable" in get_rules(site.run())
    site.now += 86400
    assert site.list_pages(2) == []


def test_a_dead_play_pages_although_its_changes_were_sent_as_low(site: Site) -> None:
    site.config["delivery"].update(min_severity="low", when="always")
    site.begin()
    site.files.file(JOB, "@daily root app\n")
    site.run()
    site.config["delivery"].update(when="auto")
    site.list_pages(3)
    assert [page["severity"] for page in site.pager.pages] == ["low", "high"]


def test_daily_deployments_do_not_grow_the_record_without_limit(site: Site) -> None:
    for number in range(4):
        token = site.begin()
        site.files.file(JOB if number else "/etc/cron.d/once", f"@daily root app {number}\n")
        site.end(token)
        site.now += 60 * 86400
    assert [one.subject for one in accepted.load(str(site.state))] == ["/etc/cron.d/once", JOB, JOB]


@pytest.mark.parametrize("scans_in_between", [0, 1])
def test_the_changes_of_a_play_page_nobody_and_are_logged(site: Site, scans_in_between: int) -> None:
    token = site.begin()
    site.files.file(JOB, "@daily root app\n")
    site.files.file("/etc/group", "sudo:x:27:ada\n")
    (site.root / "etc/cron.d/backup").unlink()
    site.proc.process(60, "app", "/opt/app", sockets=[1])
    site.proc.socket("tcp", ("0.0.0.0", 8080), 1)
    assert site.list_pages(scans_in_between) == []
    subjects = {JOB, "/etc/cron.d/backup", "/etc/group:ada in sudo", "tcp 0.0.0.0:8080 /opt/app"}
    assert site.end(token) == subjects
    assert site.list_pages(4) == []
    assert get_rules(site.run()) == set()
    events = map(json.loads, (site.log / "alerts.log").read_text().splitlines())
    assert {one["subject"] for one in events if one.get("accepted_by") == "ada, Deploy"} == subjects


def test_a_change_right_after_the_end_pages(site: Site) -> None:
    site.end(site.begin())
    site.files.file(JOB, "@daily root app\n")
    assert site.list_pages() == ["schedule.cron"]


def test_earlier_findings_processes_and_critical_findings_are_not_the_plays(site: Site) -> None:
    # No scan has recorded this key yet.
    site.files.file(KEYS, "ssh-ed25519 AAAA intruder\n")
    token = site.begin()
    site.files.file(KEYS, "ssh-ed25519 AAAA intruder\nssh-ed25519 BBBB ada\n")
    site.files.file("/etc/ld.so.preload", "/x.so\n")
    site.proc.process(60, "x", "/tmp/x", ["x"])
    rules = ["persistence.authorized_keys", "persistence.ld_preload", "process.temporary_executable"]
    assert site.list_pages() == rules
    assert site.end(token) == set()
    assert get_rules(site.run()) >= set(rules)


def test_the_changes_of_a_dead_play_page_and_the_next_play_does_not_accept_them(site: Site) -> None:
    site.begin()
    site.files.file(JOB, "@daily root app\n")
    assert site.list_pages(2) == []
    token = site.begin()
    assert site.list_pages() == ["schedule.cron"]
    assert site.end(token) == set()


@pytest.mark.parametrize("fault", ["clock", "record"])
def test_a_declaration_hides_nothing_after_a_fault(site: Site, fault: str) -> None:
    site.begin()
    site.files.file(JOB, "@daily root app\n")
    if fault == "clock":
        site.now -= 86400
    else:
        (site.state / "declared.json").write_text('{"format": 1, "declarations": [{"token": 1}]}')
    assert site.list_pages() == ["schedule.cron"]


def test_an_old_change_that_only_comes_into_view_is_not_the_plays(tmp_path: Path) -> None:
    (tmp_path / "old").touch()
    cron, setuid = (create_finding(rule, "/old", "", {}, []) for rule in ("schedule.cron", "persistence.setuid"))
    later = (tmp_path / "old").stat().st_ctime + 1
    scans = {"files": Scan([cron, setuid], [])}
    assert declared.Declaration.create("ada", later, 900, {}).select(scans, str(tmp_path)) == {cron.fingerprint}
    blind = declared.Declaration.create("ada", later, 900, {"files": Scan([], ["/ is unreadable."])})
    assert blind.select(scans, str(tmp_path)) == set()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can run the command")
def test_the_tasks_reach_the_scanner_through_its_command(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    config = site.root.parent / "detect.json"
    config.write_text(json.dumps(site.config))
    config.chmod(0o600)
    for name in ("begin_changes", "end_changes"):
        monkeypatch.setattr(accept, name, functools.partial(getattr(accept, name), root=str(site.root)))

    def run(command):
        out = io.StringIO()
        code = cli.main([*command[1:], "--config", str(config)], {}, out)
        return code, out.getvalue(), ""

    scanner = SimpleNamespace(check_files=list, run=run, systemd=Systemd(FakeSystemd()))
    token = fleet_host.begin_changes(scanner, "ada, Deploy", 900.0)
    site.files.file(JOB, "@daily root app\n")
    assert fleet_host.end_changes(scanner, token) == [f"schedule.cron, {JOB}"]
