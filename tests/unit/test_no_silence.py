# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Break the disk, the clock and the receivers of each unattended job, flood its input, and then plant an event.

The jobs are real. The disk's errors, the clock, the watched servers and the pager are simulated. Only the pager's own
list decides. The seed selects the faults, and consecutive seeds cover each disk fault with and without a spare.
"""

# ruff: noqa: S311 - the seeds need no secrecy

from __future__ import annotations

import functools
import io
import json
import random
import re
import shutil
import signal
import time
from collections.abc import Callable
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli, snapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk import job_state
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    BusyError,
    FileError,
    VaultRateLimitError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring import watchdog
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.canary import job as canary
from ansible_collections.custodes.security_dr.plugins.module_utils.net import transport
from ansible_collections.custodes.security_dr.plugins.module_utils.net.transport import HttpError, Response
from ansible_collections.custodes.security_dr.plugins.module_utils.notify import delivery
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import state as backup_state
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.status import Mailbox
from jinja2 import Template
from unit.broken_disk import FAULTS, Disk
from unit.detection.test_detection_job import Host, get_rules
from unit.monitoring import test_canary_job, test_watchdog_job
from unit.vault.backup.test_job import world  # noqa: F401 - a fixture
from unit.vault.raft_log import test_log_service

ROOT = Path(__file__).parents[2]
PAGER = {"name": "pager", "type": "pagerduty", "token": "simulated", "url": "https://127.0.0.1/pager"}
CLOCK_STEPS = (-86400 * 400, -3000, -600, 0, 600, 86400 * 400)
WATCHDOG_BUDGET_RUNS = 4
"""Two minutes."""


def make_seeds(quick: int, total: int) -> list[Any]:
    return [pytest.param(seed, marks=() if seed < quick else pytest.mark.slow) for seed in range(total)]


class Pager:
    """A simulated PagerDuty. `pages` has the details of each trigger that it has accepted."""

    def __init__(self) -> None:
        self.outage: int | HttpError | None = None
        self.pages: list[dict[str, Any]] = []
        self.open: dict[str, str] = {}

    def post(self, _url: str, body: bytes, *_rest: Any) -> Response:
        if isinstance(self.outage, HttpError):
            raise self.outage
        if self.outage:
            return Response(self.outage)
        request = json.loads(body)
        if request["event_action"] == "trigger":
            self.pages.append(request["payload"]["custom_details"])
            self.open[request["dedup_key"]] = request["payload"]["class"]
        else:
            self.open.pop(request["dedup_key"], None)
        return Response(202)

    def find(self, rule: str) -> list[dict[str, Any]]:
        return [page for page in self.pages if page["rule"] == rule]

    def fail_during(self, run: Callable[[], object], runs: int, chance: random.Random) -> None:
        self.outage = chance.choice([429, 503, HttpError("refused", "Connection refused.")])
        for _number in range(runs):
            run()
        self.outage = None


@pytest.fixture
def disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Disk:
    return Disk(tmp_path, monkeypatch)


@pytest.fixture
def pager() -> Pager:
    return Pager()


def break_disk(disk: Disk, state: Path, seed: int, chance: random.Random) -> bool:
    """Return whether the job has a spare directory."""
    has_spare = seed // len(FAULTS) % 2 == 0
    if has_spare:
        disk.create_spare(state)
    if chance.random() < 0.3:
        (state / "state.json").write_bytes(chance.randbytes(100))
    disk.fault = FAULTS[seed % len(FAULTS)]
    return has_spare


def use_longest_backoff(monkeypatch: pytest.MonkeyPatch, **options: Any) -> None:
    monkeypatch.setattr(delivery, "deliver", functools.partial(delivery.deliver, jitter=lambda most: most, **options))


@pytest.mark.parametrize("seed", make_seeds(4, 16))
def test_the_watchdog_pages_for_each_outage(disk: Disk, pager: Pager, monkeypatch, seed: int) -> None:
    chance, servers = random.Random(seed), test_watchdog_job.World(disk.path)
    config = test_watchdog_job.make_config(state_directory=str(disk.path), delivery={"destinations": [PAGER]})
    servers.settings, servers.post = watchdog.Settings.from_config(config), pager.post
    servers.other_servers = ["one"] * chance.choice([0, 100])
    use_longest_backoff(monkeypatch)

    def run(count: int) -> None:
        for _number in range(count):
            servers.run_watchdog()

    run(1)
    # The last state on the disk may show an outage as reported.
    servers.unreachable = chance.choice(["", "9090"])
    run(3)
    has_spare = break_disk(disk, disk.path, seed, chance)
    for _outage in range(2):
        servers.unreachable = ""
        run(3)
        assert "heartbeat.missing" not in pager.open.values() or not has_spare or pager.find("state.damaged")
        pager.pages = [page for page in pager.pages if page["rule"] != "heartbeat.missing"]
        servers.unreachable = "9090"
        pager.fail_during(servers.run_watchdog, chance.choice([0, 8]), chance)
        servers.now += chance.choice(CLOCK_STEPS)
        run(WATCHDOG_BUDGET_RUNS)
        pages = [page for page in pager.find("heartbeat.missing") if page["state"] == "new"]
        assert len(pages) == 1 if has_spare else pages
    assert pager.find("state.unwritable") or not has_spare
    assert servers.run_watchdog()["problem"]

    disk.fault, servers.unreachable = "", ""
    run(1)
    assert servers.run_watchdog()["problem"] is None
    assert not job_state.JobState(disk.path).is_in_memory
    assert set(pager.open.values()) <= {"state.damaged"} or not has_spare


def test_a_restart_of_prometheus_pages_nobody_while_the_disk_is_full(disk: Disk) -> None:
    servers = test_watchdog_job.World(disk.path)
    servers.run_watchdog()
    disk.create_spare(disk.path)
    disk.fault = "full"
    for status in (200, 503, 200):
        servers.ready_status = status
        servers.run_watchdog()
    assert [event["rule"] for event in servers.received] == ["state.unwritable"]


def make_host(disk: Disk, pager: Pager, monkeypatch: pytest.MonkeyPatch) -> Host:
    host = Host(disk.path, delivery={"destinations": [PAGER]})
    use_longest_backoff(monkeypatch, post=pager.post, clock=lambda: host.now)
    (host.root / "root/.ssh").mkdir(parents=True)
    host.run()
    return host


def scan(host: Host) -> None:
    """A run fails at its end if its metrics are read-only."""
    try:
        host.run()
    except FileError as error:
        assert "Read-only" in str(error)  # noqa: PT017


@pytest.mark.parametrize("seed", make_seeds(1, 4))
def test_the_scanner_pages_for_a_key_behind_a_flood(disk: Disk, pager: Pager, monkeypatch, seed: int) -> None:
    chance, host = random.Random(seed), make_host(disk, pager, monkeypatch)
    has_spare = break_disk(disk, host.state, seed, chance)
    count = 600 if seed % 4 == 1 else chance.randint(21, 60)
    for number in range(count):
        (host.root / f"etc/cron.d/job{number}").write_text("* * * * * root true\n")
    pager.fail_during(lambda: scan(host), chance.choice([0, 4]), chance)
    host.now += chance.choice(CLOCK_STEPS)
    (host.root / "root/.ssh/authorized_keys").write_text("ssh-ed25519 AAAA intruder\n")
    scan(host)
    assert {page["subject"] for page in pager.find("persistence.authorized_keys")} == {"/root/.ssh/authorized_keys"}
    assert {(page["subject"], page["evidence"]["count"]) for page in pager.find("state.flood")} == {
        ("schedule.cron", count)
    }
    assert pager.find("state.unwritable")
    assert not pager.find("schedule.cron")
    if has_spare:
        pager.pages.clear()
        scan(host)
        disk.fault = ""
        assert not {"state.unwritable", "state.rolled_back"} & get_rules(host.run())
        assert not pager.pages
        assert host.read_logged_events().count(("new", "persistence.authorized_keys")) == 1


def test_a_reboot_that_loses_the_spare_is_no_rollback(disk: Disk, pager: Pager, monkeypatch) -> None:
    host = make_host(disk, pager, monkeypatch)
    # The logs are on another disk.
    host.config.update(log_directory=str(disk.run.parent / "log"), metrics_file="")
    spare, disk.fault = disk.create_spare(host.state), "read-only"
    for _number in range(3):
        host.run()
    shutil.rmtree(spare)
    disk.fault = ""
    assert "state.rolled_back" not in get_rules(host.run())


@pytest.mark.parametrize("seed", range(4))
def test_the_canary_reports_a_failure_of_vault(disk: Disk, monkeypatch: pytest.MonkeyPatch, seed: int) -> None:
    chance, vault, pings = random.Random(seed), test_canary_job.Vault(disk.path), []
    config = {"state_directory": str(disk.path), "heartbeat": {"url": "https://127.0.0.1/ping"}}
    vault.settings = canary.Settings.from_config({**test_canary_job.CONFIG, **config})
    replies = []

    def fetch(url: str, *_rest: Any) -> Response:
        if replies:
            return Response(replies.pop())
        pings.append(url)
        return Response(200)

    monkeypatch.setattr(transport, "fetch", fetch)
    vault.run()
    has_spare = break_disk(disk, disk.path, seed, chance)
    assert canary.read_outcome(vault.run()).exit_code
    replies += chance.choice([[], [503]])
    now = time.time() + chance.choice(CLOCK_STEPS)
    monkeypatch.setattr(time, "time", lambda: now)
    # A flood of clients makes Vault refuse each request.
    vault.fail(test_canary_job.READ, (test_canary_job.NO_LEADER, VaultRateLimitError("Too many."))[seed // 2 % 2])
    vault.run()
    assert [url.endswith("/fail") for url in pings] == [False, False, True]
    assert bool(canary.read_last_report(vault.settings).get("failed_step")) == has_spare


def test_the_metrics_of_the_canary_show_a_failure_although_the_disk_is_full(disk: Disk) -> None:
    vault = test_canary_job.Vault(disk.path)
    vault.run()
    disk.fault = "full"
    vault.fail(test_canary_job.READ, test_canary_job.NO_LEADER)
    vault.run()
    *_others, failed = (line for line in vault.metrics.read_text().splitlines() if line.endswith("} 1"))
    assert failed.startswith("vault_canary_step_failed")


@pytest.mark.parametrize("seed", range(4))
def test_the_backup_uploads_and_reports_its_disk(disk: Disk, world, seed: int) -> None:  # noqa: F811
    chance, directory = random.Random(seed), disk.path / "state"
    assert world.run(state_directory=str(directory)).outcome.is_success
    has_spare = break_disk(disk, directory, seed, chance)
    names = []
    for _night in range(2):
        world.now += timedelta(days=1, seconds=chance.choice([-600, 0, 600]))
        report = world.run(state_directory=str(directory))
        names.append(report.snapshot["name"])
        assert names[-1] in world.store("a").data
        (point,) = report.outcome.open_points
        assert str(directory) in point.text
        assert world.metric("state_unwritable") == 1
    disk.fault = ""
    world.now += timedelta(days=1)
    assert world.run(state_directory=str(directory)).outcome.is_success
    assert world.metric("state_unwritable") == 0
    # The retention deletes only the snapshots that this host knows as its own.
    assert set(names) <= set(backup_state.load(directory).own_snapshots["a"]) or not has_spare


@pytest.mark.parametrize("seed", make_seeds(2, 4))
def test_the_backup_survives_its_heartbeat_and_a_flooded_store(disk: Disk, world, monkeypatch, seed: int) -> None:  # noqa: F811
    chance, directory, pings = random.Random(seed), disk.path / "state", []
    config = world.config(state_directory=str(directory), heartbeat={"url": "https://127.0.0.1/ping"})
    path = world.directory / "snapshot.json"
    path.write_text(json.dumps(config))
    path.chmod(0o600)
    failures: list[Response | HttpError] = []

    def fetch(url: str, *_rest: Any) -> Response:
        reply = failures.pop() if failures else Response(200)
        if isinstance(reply, HttpError):
            raise reply
        pings.extend([url] * (reply.status == 200))
        return reply

    def back_up() -> dict[str, Any]:
        out = io.StringIO()
        cli.main(["snapshot", "--once", "--json", "--config", str(path)], {}, out, out)
        return json.loads(out.getvalue())

    monkeypatch.setattr(transport, "fetch", fetch)
    monkeypatch.setattr(signal, "signal", lambda *_arguments: None)
    monkeypatch.setattr(snapshot, "_back_up", lambda *_arguments: world.run(state_directory=str(directory)))
    back_up()
    world.store("a").data.update({f"upload-{number}": b"" for number in range(5000)})
    break_disk(disk, directory, seed, chance)
    for count in (2, 1):
        world.now += timedelta(days=1)
        failures += [chance.choice([Response(503), HttpError("refused", "Connection refused.")])] * count
        assert back_up()["snapshot"]["name"] in world.store("a").data
    # The second run sends no ping, which the heartbeat service reports itself.
    assert [url.endswith("/fail") for url in pings] == [False, True]


@pytest.mark.parametrize("seed", make_seeds(2, 8))
def test_the_log_archive_ships_each_write(disk: Disk, monkeypatch: pytest.MonkeyPatch, seed: int) -> None:
    chance, node = random.Random(seed), test_log_service.Node(disk.path.parent)
    node.mailbox = Mailbox(disk.path)
    node.mailbox.directory.mkdir()
    node.restart()
    node.settle()
    disk.fault = FAULTS[seed % len(FAULTS)]
    with test_log_service.replaced_writes(node.stores[0], test_log_service.refuse):
        for _number in range(chance.choice([1, 200])):
            node.write()
        node.step()
    real_time, step = time.time, chance.choice(CLOCK_STEPS)
    monkeypatch.setattr(time, "time", lambda: real_time() + step)
    node.write()
    node.settle()
    assert node.replayed()[-1].index == node.index


@pytest.mark.parametrize("fault", ["", *FAULTS])
def test_two_runs_exclude_each_other_on_any_disk(disk: Disk, fault: str) -> None:
    disk.create_spare(disk.path)
    disk.fault = fault
    with job_state.JobState(disk.path).lock("run"):
        disk.fault = ""
        with pytest.raises(BusyError), job_state.JobState(disk.path).lock("run"):
            pass


@pytest.mark.parametrize(
    ("template", "variable"),
    [
        ("host_detection/templates/sandbox.conf", "host_detection_state_directory"),
        ("watchdog/templates/custodes-watchdog.service", "watchdog_state_directory"),
        ("vault_canary/templates/custodes-canary.service", "__vault_canary_state_directory"),
    ],
)
def test_each_unit_has_the_spare_directory_that_its_job_uses(template: str, variable: str) -> None:
    lines = (ROOT / "roles" / template).read_text().splitlines()
    settings = "\n".join(line for line in lines if line.startswith("RuntimeDirectory"))
    rendered = Template(settings).render({variable: "/var/lib/a-job/"}).splitlines()
    assert {f"RuntimeDirectory={job_state.name_spare('/var/lib/a-job')}", "RuntimeDirectoryPreserve=yes"} < {*rendered}


def test_no_watcher_has_a_unit_that_needs_a_writable_tmp():
    """systemd builds the private /dev in /tmp, so such a service fails with 226/NAMESPACE on a full disk."""
    files = [*ROOT.glob("roles/*/templates/*"), ROOT / "plugins/module_utils/vault/node/agent/units.py"]
    with_private_devices = {file.name for file in files if re.search("PrivateDevices=(yes|true)", file.read_text())}
    assert with_private_devices == {"vault.service.j2"}
