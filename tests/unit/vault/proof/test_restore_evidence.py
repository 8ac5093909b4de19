# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The restore tests of several hosts share their evidence in a directory. The restored node is simulated."""

import io
import json
import os
import shutil
import time
from contextlib import nullcontext
from dataclasses import replace
from datetime import datetime, timezone
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli, snapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ContentError, RestoredNodeError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import run_program
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.restore_schedule import (
    ROUND_SECONDS,
    check_schedule,
    find_overdue_time,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.history import (
    judge_newest,
    read_history,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.evidence import (
    add_trial,
    read_record,
    read_tallies,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.proven import (
    PROOF,
    RESTORE,
    Servers,
    list_writable_programs,
    make_trial,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.deployment import first_runs
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent import units as agent_units
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.proving import proof
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import Origin, write_manifest
from lab import archives
from lab.receiver import Receiver
from lab.stores import open_store
from unit.fake_systemd import FakeSystemd, answer

DAY = 86400


class Standbys:
    def __init__(self, directory):
        self.directory, self.path = directory, directory / "store"
        self.path.mkdir(mode=0o700)
        self.store, self.record = open_store(str(self.path)), self.path / "restore-evidence.snap.json"
        self.clock, self.secrets, self.error = int(time.time()) - 100, 1000, None
        self.version, self.mark, self.writer_error, self.trials_of_writer = "2.6.2", "first", None, 0
        self.back_up()

    def back_up(self):
        self.clock += 1
        taken_at = datetime.fromtimestamp(self.clock, timezone.utc)
        file = self.path / f"prod-{taken_at:%Y%m%dT%H%M%SZ}.snap"
        file.write_bytes(archives.dated(self.clock, self.clock))
        self.manifest = write_manifest(file, verify_file(file), Origin("prod", "id", self.version), taken_at)
        return file

    def settings(self, host="a"):
        server = SimpleNamespace(logins_since=0, find_obstacle=str, complete=lambda node: node, describe=self.describe)
        node = NodeOptions(work_directory=str(self.directory / "work"), server_mark=self.mark)
        return restore_test.Settings([self.store], node, ["canary"], 50, self.directory / host, None, server)

    def describe(self):
        return Servers(self.version, [self.mark])

    def finish_trial(self, *_arguments):
        self.trials_of_writer += 1
        return True

    def restore(self, options, *_arguments):
        if self.writer_error and options.method == "write":
            raise self.writer_error
        if self.error:
            raise self.error
        return nullcontext(SimpleNamespace(client=None))

    def test(self, host="a", error=None, **options):
        self.error = error
        return restore_test.run(self.settings(host), {}, **options)["result"]

    def verdicts(self):
        """Return whether protect_vault calls the snapshot proven, and whether the unit skips its test."""
        request = {"store": {"type": "filesystem", "path": ""}, "logins_since": 0, "key_shares": [], "missing": ""}
        request["servers"] = self.describe()._asdict()
        node = SimpleNamespace(read_history=lambda _path: json.loads(json.dumps(read_history(self.store))))
        return proof.prove(request, node, {}).is_proven, bool(restore_test.skip_unless_due(self.settings("b")))


@pytest.fixture
def hosts(tmp_path, monkeypatch):
    hosts = Standbys(tmp_path)
    monkeypatch.setattr(restore_test, "restored_node", hosts.restore)
    monkeypatch.setattr(restore_test, "run_program", answer(127, ""))
    monkeypatch.setattr(restore_test, "finish_trial", hosts.finish_trial)
    monkeypatch.setattr(
        restore_test,
        "read_health",
        lambda *_client, **_options: SimpleNamespace(product="OpenBao", version=hosts.version),
    )
    monkeypatch.setattr(restore_test, "_check_content", lambda *_arguments: None)
    monkeypatch.setattr(restore_test.secrets_objects, "Cluster", str)
    monkeypatch.setattr(restore_test, "_count_secrets", lambda *_arguments: {"kv/": hosts.secrets})
    assert (hosts.test(), hosts.verdicts()) == ("passed", (True, True))
    return hosts


@pytest.mark.parametrize("error", [RestoredNodeError("sealed"), ContentError("damaged"), None], ids=repr)
def test_a_failure_ends_the_proof_and_outlives_its_snapshot(hosts, error):
    file = hosts.back_up()
    if error is None:
        file.write_bytes(file.read_bytes()[:-9])
    assert (hosts.test(error=error) != "passed", hosts.verdicts()) == (True, (False, False))
    hosts.back_up()
    for expired in hosts.path.glob(f"{file.stem}.*"):
        expired.unlink()
    assert hosts.verdicts() == (False, False)
    assert (hosts.test("b"), hosts.verdicts()) == ("passed", (True, True))


@pytest.mark.parametrize(("name", "value"), [("version", "2.7.2"), ("mark", "new token")])
def test_a_proof_ends_with_the_program_or_the_seal(hosts, name, value):
    add_trial(hosts.store, make_trial(PROOF, time.time(), hosts.manifest, passed=[RESTORE]))
    setattr(hosts, name, value)
    assert hosts.verdicts() == (False, False)
    assert (hosts.test(), hosts.verdicts()) == ("passed", (True, True))


def test_each_program_tries_the_writer_and_its_failure_does_not_blame_the_snapshot(hosts):
    def run():
        return hosts.test(), list_writable_programs(read_record(hosts.store)), hosts.trials_of_writer

    assert run() == ("passed", ["OpenBao 2.6.2"], 1)
    hosts.version, hosts.writer_error = "2.9.0", ContentError("the mount table cannot be decrypted")
    assert run() == ("passed", ["OpenBao 2.6.2"], 1)
    hosts.writer_error = None
    assert run() == ("passed", ["OpenBao 2.9.0"], 2)
    hosts.writer_error = RestoredNodeError("no leader")
    assert run() == ("passed", [], 2)


def test_a_failed_proof_makes_the_test_due_although_its_clock_is_ahead(hosts):
    add_trial(hosts.store, make_trial(PROOF, time.time() + DAY, hosts.manifest, failed=[RESTORE]))
    assert hosts.verdicts() == (False, False)
    assert (hosts.test(), hosts.verdicts()) == ("passed", (True, True))


def test_a_requested_test_is_not_skipped(hosts, monkeypatch):
    for module in (agent_units, first_runs):
        monkeypatch.setattr(module, "RESTORE_TEST_REQUEST", str(hosts.directory / "requested"))
    monkeypatch.setattr(first_runs, "prove", lambda *_arguments: hosts.verdicts())
    assert (first_runs.prove_again(None, "b"), hosts.verdicts()) == ((True, False), (True, True))


@pytest.mark.parametrize(
    ("environ", "timer_state", "counted"),
    [
        pytest.param({"INVOCATION_ID": "test"}, "running", [1], id="timer"),
        pytest.param({"INVOCATION_ID": "test"}, "waiting", [], id="systemctl start"),
        pytest.param({"INVOCATION_ID": "other"}, "running", [], id="another service"),
        pytest.param({}, "running", [], id="shell or controller"),
    ],
)
def test_only_a_test_of_the_timer_is_counted(hosts, monkeypatch, environ, timer_state, counted):
    units = {
        "custodes-restore-test.service": {"InvocationID": "test"},
        "custodes-restore-test.timer": {"SubState": timer_state},
    }
    monkeypatch.setattr(restore_test, "run_program", FakeSystemd(units))
    restore_test.run(hosts.settings(), environ)
    assert [tally["passed"] for tally in read_tallies(hosts.store)] == counted
    assert len(read_record(hosts.store)) == 2


def test_every_host_has_the_baseline_until_one_accepts_the_loss(hosts):
    hosts.secrets = 0
    assert [hosts.test(host) for host in "abcd"] == ["failed"] * 4
    assert (hosts.test("b", accept_loss=True), hosts.test("a")) == ("passed", "passed")


@pytest.mark.parametrize(("content", "is_replaced"), [("{", True), ('{"trials": [1]}', True), ('{"format": 2}', False)])
def test_an_unreadable_record_proves_nothing(hosts, content, is_replaced):
    hosts.record.write_text(content)
    assert judge_newest(read_history(hosts.store), 0, Servers()).failures
    assert hosts.verdicts() == (False, False)
    hosts.test()
    assert (hosts.record.read_text() != content, hosts.verdicts()[0]) == (is_replaced, is_replaced)


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_the_backups_user_gets_the_record(hosts):
    os.chown(hosts.path, 65534, -1)
    hosts.test()
    assert hosts.record.stat().st_uid == 65534


def test_the_heartbeat_reports_the_second_failure_until_a_test_passes(hosts, monkeypatch):
    monkeypatch.setattr(job, "run_job", lambda *_arguments, **_site: job.Report("success", "", snapshot=hosts.manifest))
    monkeypatch.setattr(snapshot.signal, "signal", lambda *_arguments: None)
    file, failures, codes = hosts.directory / "config", [], []
    with Receiver() as service:
        config = {"destinations": [str(hosts.path)], "state_directory": str(hosts.directory)}
        config.update(vault={"url": service.http, "token": "t"}, heartbeat={"url": f"{service.http}/ping"})
        file.write_text(json.dumps(config))
        file.chmod(0o600)
        for error in (RestoredNodeError("sealed"), RestoredNodeError("sealed"), None):
            hosts.test(error=error)
            codes.append(cli.main(["snapshot", "--once", "--config", str(file)], {}, io.StringIO()))
            failures.append(len(service.arrived("ping/fail")))
        assert (failures, len(service.arrived("ping"))) == ([0, 1, 1], 2)
        assert codes == [0, 1, 0]


def test_a_stopped_test_is_reported_unless_it_was_removed(hosts):
    def is_reported(days):
        return bool(check_schedule([hosts.store], hosts.manifest, time.time() + days * DAY))

    assert (is_reported(7), is_reported(9)) == (False, True)
    add_trial(hosts.store, read_history(hosts.store)["trials"][-1], is_nightly=True)
    tallies = read_tallies(hosts.store)
    restore_test.retire(hosts.settings())
    assert read_tallies(hosts.store) == tallies != []
    assert not is_reported(9)
    assert judge_newest(read_history(hosts.store), 0, Servers()).proof


@pytest.mark.skipif(not shutil.which("systemd-analyze"), reason="needs systemd-analyze")
@pytest.mark.parametrize(("calendar", "days", "zone"), [("*-*-* 04:00:00", 1, "UTC"), ("Sun 04:00 UTC", 7, "JST-9")])
def test_a_timer_is_overdue_after_two_of_its_own_periods(monkeypatch, calendar, days, zone):
    run = FakeSystemd({"test.timer": {"TimersCalendar": f"{{ OnCalendar={calendar} ; next_elapse=n/a }}"}})
    run.run_other = run_program
    monkeypatch.setenv("TZ", zone)
    second_run = find_overdue_time(run, "test.timer", 0) - ROUND_SECONDS
    assert days * DAY - 60 < second_run - time.time() <= 2 * days * DAY


def test_a_node_that_skips_the_test_exports_the_duration_of_the_other_node(hosts, tmp_path):
    last = read_history(hosts.store)["trials"][-1]
    add_trial(hosts.store, {**last, "ended_at": time.time(), "seconds": 960})
    assert restore_test.skip_unless_due(replace(hosts.settings("b"), metrics_file=str(tmp_path / "metrics")))
    assert "vault_snapshot_last_restored_duration_seconds 960\n" in (tmp_path / "metrics").read_text()


def test_no_other_run_may_stop_the_proof_of_an_operator(tmp_path, monkeypatch):
    world, holders = Standbys(tmp_path), []

    def read_holder(*_arguments):
        holders.append((tmp_path / "work/node.lock").read_text().split()[1])
        return restore_test._Outcome({}, "", "", "api")

    monkeypatch.setattr(restore_test, "_restore", read_holder)
    login = {"role_id": "role", "secret_id": "secret"}
    request = {"store": {"type": "filesystem", "path": str(world.path)}, "login": login, "key_shares": []}
    proof._restore(request, None, read_history(world.store), tmp_path, {}, world.settings().node)
    world.test()
    assert holders == ["manual", "scheduled"]
