# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The log service's use of its host, and the heartbeat. The backup job is stubbed."""

import io
import json
import os
import time
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli, raft_log, snapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.job_state import JobState
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import BusyError, SnapshotError
from ansible_collections.custodes.security_dr.plugins.module_utils.notify import heartbeat
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import job, restore_note, state
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import log_node as raft_log_node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.sites import own_site
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.status import Mailbox
from unit.closed_port import CLOSED


@pytest.fixture
def host(tmp_path, monkeypatch):
    config = {
        "vault": {"url": f"https://{CLOSED}"},
        "destinations": [{"type": "filesystem", "path": str(tmp_path / "store"), "log_key": "ab" * 32}],
        "state_directory": str(tmp_path),
        "raft_log": {"data_directory": str(tmp_path), "rpo": 10},
    }

    def run(*arguments):
        path, out = tmp_path / "snapshot.json", io.StringIO()
        path.write_text(json.dumps({**config, "heartbeat": {"url": f"https://{CLOSED}"}}))
        path.chmod(0o600)
        os.utime(path, (0, 0))
        return cli.main([*arguments, "--config", str(path)], {}, out, out), out.getvalue()

    host = SimpleNamespace(config=config, run=run, jobs=[], report=job.Report("success", "", snapshot={"name": "a"}))
    monkeypatch.setattr(job, "run_job", lambda config, *_, **__: host.jobs.append(config) or host.report)
    monkeypatch.setattr(raft_log_node, "RECOVERY_LOCK", tmp_path / "lock")
    monkeypatch.setattr(restore_note, "NOTE_FILE", tmp_path / "note")
    monkeypatch.setattr(snapshot.signal, "signal", lambda *_: None)
    return host


@pytest.mark.parametrize(
    ("age", "problems", "is_healthy"), [(0, [], True), (0, ["lags"], False), (99, [], False), (None, [], False)]
)
def test_the_heartbeat_reports_the_archive_and_the_snapshot_succeeds(
    host, tmp_path, monkeypatch, age, problems, is_healthy
):
    pings, mailbox = [], Mailbox(tmp_path)
    monkeypatch.setattr(heartbeat, "ping", lambda _options, success: pings.append(success))
    if age is not None:
        mailbox.directory.mkdir()
        mailbox.write("status", at=time.time() - age, problems=problems)
    code, out = host.run("snapshot", "--once", "--json")
    assert (code, json.loads(out)["result"]) == (0 if is_healthy else 1, "success")
    assert pings == [is_healthy]


def test_a_service_that_starts_during_a_backup_knows_the_time_of_its_snapshot(host, tmp_path):
    manifest = {"name": "prod.snap", "sha256": "ab" * 32, "index": 7, "term": 2, "taken_at": "2027-01-02T16:39:00Z"}
    manifest["answered_at"] = "2027-01-02T16:39:00.500Z"
    state.save(JobState(tmp_path), state.State(last_success=1798900000.0, last_good=manifest))
    assert raft_log_node.OwnNode(host.config, {}).read_snapshot().stored_by == 1798907940.5


def test_the_service_notices_a_file_that_the_host_has_replaced(tmp_path):
    """An open descriptor simulates the mount, which also keeps the previous file."""
    path = tmp_path / "token"
    path.touch()
    with path.open() as mounted:
        config = {"vault": {"token_file": f"/proc/self/fd/{mounted.fileno()}", "ca_cert": str(tmp_path / "missing")}}
        is_outdated = raft_log.watch_mounts(config)
        assert not is_outdated()
        path.unlink()
        assert is_outdated()
        assert not raft_log.watch_mounts(config)(), "a restart that does not help must not repeat"


def test_a_proof_fails_without_the_service(host, monkeypatch):
    monkeypatch.setattr(raft_log, "START_SECONDS", 0)
    code, out = host.run("raft-log", "--prove")
    assert (code, json.loads(out)["result"]) == (1, "failed")


@pytest.mark.parametrize("change", [{"rpo": 0}, {"keep_days": "2"}, {"data_directory": None}])
def test_an_invalid_option_is_named(host, change):
    host.config["raft_log"].update(change)
    code, out = host.run("raft-log", "--prove")
    assert code == 2
    assert f"raft_log.{next(iter(change))}" in out


def test_no_snapshot_is_taken_until_a_recovery_has_left_its_note(host, tmp_path):
    node = raft_log_node.OwnNode(host.config, {})
    (tmp_path / "lock").mkdir()
    with pytest.raises(BusyError):
        node.back_up([])
    (tmp_path / "note").touch()
    node.back_up([])
    assert len(host.jobs) == 1


def test_a_flagged_snapshot_is_not_repeated(host):
    node, host.report.result = raft_log_node.OwnNode(host.config, {}), "flagged"
    for _ in range(2):
        with pytest.raises(SnapshotError):
            node.back_up([])
    assert len(host.jobs) == 1


def test_a_standby_site_does_not_lead(host, monkeypatch):
    monkeypatch.setattr(own_site.OwnSite, "get_skip_reason", lambda _self: "standby")
    assert raft_log_node.OwnNode(host.config, {}).observe() is None
