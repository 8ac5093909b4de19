# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test playbooks/dr_drill.yml beyond a passing drill: a full rehearsal, failing parts and killed runs."""

from __future__ import annotations

import json
import re
import time
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.fault import FaultInjector
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.fault_commands import Fault
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import chain
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.part import NOT_ROLLED_BACK
from integration.test_dr_drill import create_signer, find_part, join_findings, read_newest_record
from lab import Lab
from lab.drill import DrillLab, dr_host
from lab.processes import wait_for
from lab.vault import VaultCluster

AFTER_INJECTION_TASK = "Check the result of the step 'Inject the fault'"
"""Name of the task that runs right after a fault is injected."""


@pytest.fixture(scope="module")
def site() -> Iterator[DrillLab]:
    """Provide the site in its own lab. A test calls `prepare` with the drill parts whose servers it needs."""
    with Lab() as lab:
        site = DrillLab(lab)
        yield site
        site.stop()


@pytest.fixture
def single(site: DrillLab, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[VaultCluster]:
    """Provide an empty DR cluster of one node, as the host `single`."""
    site.prepare()
    cluster = site.lab.cluster(tmp_path.name, nodes=1)
    monkeypatch.setitem(site.hosts, "single", dr_host(cluster, cluster.nodes[0]))
    yield cluster
    cluster.stop()


def _is_responding(site: DrillLab, url: str) -> bool:
    with requests.Session() as session:
        session.trust_env = False
        try:
            return session.get(url, timeout=2, verify=str(site.lab.authority.ca_file)).ok
        except requests.RequestException:
            return False


def test_rehearsal_of_all_parts_stops_nothing(site: DrillLab, tmp_path: Path) -> None:
    site.prepare(*site.parts)
    run = site.playbook(dr_drill_records=str(tmp_path)).run()
    assert run.rc == 0, run.output
    parts = read_newest_record(tmp_path)["parts"]
    assert [(part["name"], part["verdict"], part["fault"]) for part in parts] == [
        (name, "passed", None) for name in site.parts
    ]
    assert [node.health() for node in site.dr.nodes] == [501, 501, 501]
    assert site.lab.receiver.arrived("emergency") == []


def test_drill_keeps_others_out_and_is_rolled_back_and_recorded_after_a_kill(site: DrillLab, tmp_path: Path) -> None:
    site.prepare("logs")
    first = site.drill_playbook(dr_drill_records=str(tmp_path), dr_drill_rollback_after=20).start("--tags", "logs")
    first.wait_for_task(AFTER_INJECTION_TASK)
    first.pause()
    rehearsal = site.playbook(dr_drill_records=str(tmp_path))
    second = rehearsal.run("--tags", "alerting")
    first.kill_all()
    assert second.rc == 2
    assert f"process id {first.pid}" in second.flat_output

    fault = site.variables["dr_drill_logs_fault"]
    wait_for("the rollback timer has run", Path(fault["directory"], "logs.rolled-back").exists, 120)
    wait_for("the service responds", partial(_is_responding, site, fault["commands"]["check"][-1]))
    site.prepare("certificates")
    signer = create_signer(site)
    earlier = rehearsal.run("--tags", "alerting", dr_drill_signature=signer)
    assert earlier.rc == 0, earlier.output
    (_name, killed), (name, _record) = chain.read_records(tmp_path)
    assert (killed["outcome"], killed["verdict"], bool(killed["signature"])) == ("aborted", "failed", True)
    assert [(part["name"], part["verdict"]) for part in killed["parts"]] == [("logs", "aborted")]

    # A later drill does not sign a record that it has not written.
    (tmp_path / name).write_text(json.dumps({**json.loads((tmp_path / name).read_text()), "signature": None}))
    later = rehearsal.run("--tags", "alerting", dr_drill_signature=signer)
    assert later.rc == 0, later.output
    verify = replace(rehearsal, name="playbooks/verify_drill_records.yml")
    output = verify.run(dr_drill_verify_signature=signer).flat_output
    assert (f"{name} is not signed" in output, "was modified" in output) == (True, False)
    assert "There are no drill records" in verify.run(dr_drill_records=str(tmp_path / "another")).flat_output


def test_only_a_drill_cleans_up_a_killed_restore(site: DrillLab, single: VaultCluster, tmp_path: Path) -> None:
    options = {"dr_drill_records": str(tmp_path), "dr_drill_vault_hosts": ["single"]}
    drill = site.drill_playbook(**options)
    killed = drill.start("--tags", "vault")
    killed.wait_for_task("Step 4 - Restore the snapshot")
    killed.kill_all()
    assert list(tmp_path.glob("recovery-*/**/*.snap"))
    assert site.playbook(**options).run("--tags", "vault").rc == 2
    assert single.nodes[0].health() != 501

    run = drill.run("--tags", "vault")
    assert run.rc == 0, run.output
    _name, record = chain.read_records(tmp_path)[0]
    assert (record["mode"], record["outcome"], record["verdict"]) == ("drill", "aborted", "failed")
    assert single.nodes[0].health() == 501
    assert list(tmp_path.glob("recovery-*/**/*.snap")) == []
    assert not (tmp_path / "dr-cluster.restored").exists()
    assert not Path(site.hosts["single"]["vault_recovery_lock_path"]).exists()


def test_drill_continues_after_failed_parts_and_waits_for_their_alerts(
    site: DrillLab, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The logs part misses its objective, and the host of the certificates part is unreachable."""
    site.prepare("logs", "certificates")
    unreachable = {"ansible_connection": "ssh", "ansible_host": "127.0.0.1", "ansible_port": 1}
    monkeypatch.setitem(site.hosts, "unreachable", unreachable)
    wrong_backend = {**site.variables["dr_drill_logs_secondary"], "query": '{job="another"}'}
    overrides = {
        "dr_drill_logs_secondary": wrong_backend,
        "dr_drill_logs_objective": 2,
        "dr_drill_finding_owner": "bob",
        "dr_drill_certificates_fault": {**site.variables["dr_drill_certificates_fault"], "host": "unreachable"},
    }
    drill = site.drill_playbook(dr_drill_records=str(tmp_path), **overrides)
    running = drill.start("--tags", "logs,certificates,alerting")
    running.wait_for_task(AFTER_INJECTION_TASK)
    ends_at = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 15))
    alert = {"labels": {"alertname": "LokiNotReady", "severity": "critical"}, "endsAt": ends_at}
    assert requests.post(f"{site.alertmanager.url}/api/v2/alerts", json=[alert], timeout=5).ok
    run = running.finish()
    assert run.rc == 2
    record = read_newest_record(tmp_path)
    assert find_part(record, "certificates")["started_at"][:19] >= ends_at[:19], "the drill waits for its own alerts"
    assert (record["outcome"], record["verdict"]) == ("completed", "failed")
    assert [part["verdict"] for part in record["parts"]] == ["failed", "failed", "passed"]
    assert re.search(r"secondary did not return the line \S+ within 2 seconds", join_findings(record))
    assert record["findings"][0]["owner"] == "bob"
    assert find_part(record, "logs")["fault"]["rolled_back_by"] == "drill"
    assert re.search(r"secondary did not return the line \S+ within 2 seconds", run.flat_output)
    assert [finding["part"] for finding in record["findings"]].count("logs") == 1


def test_missing_isolation_fault_without_effect_and_lost_alert_fail_their_parts(site: DrillLab, tmp_path: Path) -> None:
    site.prepare("vault", "logs")
    port = int(site.alertmanager.address.rpartition(":")[2])
    fault = site.variables["dr_drill_logs_fault"]
    overrides = {
        "dr_drill_vault_unreachable": [{"host": "127.0.0.1", "port": port}],
        "dr_drill_logs_fault": {**fault, "commands": {**fault["commands"], "inject": ["true"]}},
        "dr_drill_fault_wait": 1,
        "dr_drill_receiver": {"type": "webhook", "url": f"{site.lab.receiver.http}/control/nothing"},
        # The receiver also gets the hook, which must not count as the alert.
        "dr_drill_hooks": {"start": {"url": f"{site.lab.receiver.http}/nothing"}},
        "dr_drill_alerting_objective": 2,
        "dr_drill_heartbeats": {"drill": {"url": f"{site.lab.receiver.http}/ping"}},
    }
    run = site.drill_playbook(dr_drill_records=str(tmp_path), **overrides).run("--tags", "vault,logs,alerting")
    assert run.rc == 2
    assert [len(site.lab.receiver.arrived(name)) for name in ("ping", "ping/fail")] == [0, 1]
    record = read_newest_record(tmp_path)
    assert [part["verdict"] for part in record["parts"]] == ["failed", "failed", "failed"]
    assert "vault-dr-1 reaches 127.0.0.1" in join_findings(record)
    assert [node.health() for node in site.dr.nodes] == [501, 501, 501]
    assert "The fault had no effect and was rolled back" in join_findings(record)
    assert "DR_DRILL_TEST did not arrive at the webhook receiver within 2 s" in join_findings(record)


def test_a_ca_that_does_not_return_is_reported_instead_of_the_renewal(site: DrillLab, tmp_path: Path) -> None:
    site.prepare("certificates")
    fault = site.variables["dr_drill_certificates_fault"]
    # With this check, only the server itself can show that the rollback has failed.
    flag, port = tmp_path / "up", site.ca.nodes[0].address.rpartition(":")[2]
    flag.touch()
    commands = {
        "inject": ["sh", "-c", 'rm "$0"; exec "$@"', str(flag), *fault["commands"]["inject"]],
        "rollback": ["touch", str(flag)],
        "check": ["sh", "-c", 'test -e "$0"', str(flag), port],
    }
    overrides = {"dr_drill_certificates_fault": {**fault, "commands": commands}, "dr_drill_fault_wait": 2}
    run = site.drill_playbook(dr_drill_records=str(tmp_path / "records"), **overrides).run("--tags", "certificates")
    site.prepare("certificates")
    site.ca.wait_active()
    assert FaultInjector(Path(fault["directory"])).roll_back(Fault("certificates", "", [], [], []), 30)["changed"]
    assert run.rc == 2
    record = read_newest_record(tmp_path / "records")
    assert record["abort_reason"].startswith(NOT_ROLLED_BACK)
    assert "dr_drill_certificates_renew" not in join_findings(record)


def test_restore_is_refused_if_the_dr_cluster_is_not_empty(
    site: DrillLab, single: VaultCluster, tmp_path: Path
) -> None:
    single.initialize(shares=1, threshold=1)
    (node,) = single.nodes
    drill = site.drill_playbook(dr_drill_records=str(tmp_path), dr_drill_vault_hosts=["single"])
    assert drill.run("--tags", "vault,alerting", dr_drill_stop_on_failure=True).rc == 2
    record = read_newest_record(tmp_path)
    assert "is initialized and holds the data of the cluster" in join_findings(record)
    assert (record["outcome"], [part["name"] for part in record["parts"]]) == ("aborted", ["vault"])

    # The data is also kept if a killed drill's state file names a different cluster ID.
    mark = {"hosts": "single", "cluster_id": "of production", "recovery": "recovery-killed"}
    (tmp_path / "dr-cluster.restored").write_text(json.dumps(mark))
    assert drill.run("--tags", "vault").rc == 2
    findings = join_findings(read_newest_record(tmp_path))
    assert f"Data was not deleted from these nodes: {node.address} in cluster " in findings
    assert "Nothing was stopped or deleted." in findings
    assert node.health() == 200


def test_real_alert_aborts_the_drill(site: DrillLab, tmp_path: Path) -> None:
    site.prepare("logs")
    alert = {"labels": {"alertname": "VaultDown", "severity": "critical"}}
    assert requests.post(f"{site.alertmanager.url}/api/v2/alerts", json=[alert], timeout=5).ok
    run = site.drill_playbook(dr_drill_records=str(tmp_path)).run("--tags", "logs,alerting")
    assert run.rc == 2
    record = read_newest_record(tmp_path)
    assert (record["outcome"], record["abort_reason"]) == ("aborted", "a real alert is firing: VaultDown")
    assert [(part["name"], part["verdict"], part["fault"]) for part in record["parts"]] == [("logs", "skipped", None)]


def test_check_mode_changes_nothing(site: DrillLab, tmp_path: Path) -> None:
    site.prepare("vault", "logs")
    run = site.drill_playbook(dr_drill_records=str(tmp_path / "records")).run(
        "--check", "--tags", "vault,logs,alerting"
    )
    assert run.rc == 0, run.output
    assert not (tmp_path / "records").exists()
    assert site.lab.receiver.arrived("alerts") == []
