# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test playbooks/dr_drill.yml with real servers and simulated Loki: all six parts, and failures of single parts."""

from __future__ import annotations

import json
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any

import jsonschema
import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import chain
from lab import Lab
from lab.drill import BUCKET, DrillLab, dr_host
from lab.playbook import ROOT, Finished, Playbook
from lab.processes import wait_for
from lab.vault import VaultCluster

SCHEMA = json.loads((ROOT / "docs/reference/schemas/drill-record.schema.json").read_text())
AFTER_INJECTION_TASK = "Check the result of the step 'Inject the fault'"
"""Name of the task that runs right after a fault is injected."""


@pytest.fixture(scope="module")
def site(lab: Lab) -> Iterator[DrillLab]:
    """Provide the site. A test calls `prepare` with the drill parts whose servers it needs."""
    site = DrillLab(lab)
    yield site
    site.stop()


def read_newest_record(directory: Path) -> dict[str, Any]:
    records = chain.read_records(directory)
    assert chain.find_problems(records) == []
    record = records[-1][1]
    jsonschema.validate(record, SCHEMA, cls=jsonschema.Draft202012Validator)
    return record


def find_part(record: dict[str, Any], name: str) -> dict[str, Any]:
    return next(part for part in record["parts"] if part["name"] == name)


def join_findings(record: dict[str, Any]) -> str:
    return " ".join(finding["text"] for finding in record["findings"])


def test_rehearsal_stops_nothing_and_passes(site: DrillLab, tmp_path: Path) -> None:
    site.prepare(*site.parts)
    heartbeats = {mode: {"url": f"{site.lab.receiver.http}/ping-{mode}"} for mode in ("rehearsal", "drill")}
    run = site.playbook(dr_drill_records=str(tmp_path), dr_drill_heartbeats=heartbeats).run()
    assert run.rc == 0, run.output
    assert [len(site.lab.receiver.arrived(f"ping-{mode}")) for mode in heartbeats] == [1, 0]
    record = read_newest_record(tmp_path)
    assert (record["mode"], record["outcome"], record["verdict"]) == ("rehearsal", "completed", "passed")
    assert [part["name"] for part in record["parts"]] == site.parts
    assert {part["fault"] for part in record["parts"]} == {None}
    assert [node.health() for node in site.dr.nodes] == [501, 501, 501]
    assert site.lab.receiver.arrived("emergency") == []


def test_killed_drills_are_rolled_back_and_recorded(site: DrillLab, tmp_path: Path) -> None:
    # The monitoring part comes last, because its alert would abort the next drill.
    parts = [part for part in ("logs", "certificates", "host_detection", "monitoring") if part in site.parts]
    site.prepare(*parts)
    for part in parts:
        run = site.drill_playbook(dr_drill_records=str(tmp_path), dr_drill_rollback_after=20).start("--tags", part)
        run.wait_for_task(AFTER_INJECTION_TASK)
        run.kill_all()
    for part in parts:
        fault = site.variables[f"dr_drill_{part}_fault"]
        timer_file = Path(fault["directory"], f"{part.replace('_', '-')}.rolled-back")
        wait_for("the rollback timer has run", timer_file.exists, 120)
        wait_for("the service responds", partial(_is_responding, site, fault["commands"]["check"][-1]))
    site.prepare("alerting")
    rerun = site.playbook(dr_drill_records=str(tmp_path)).run("--tags", "alerting")
    assert rerun.rc == 0, rerun.output
    for part, (_name, killed) in zip(parts, chain.read_records(tmp_path)[:-1], strict=True):
        assert (killed["outcome"], killed["verdict"]) == ("aborted", "failed")
        assert [(result["name"], result["verdict"]) for result in killed["parts"]] == [(part, "aborted")]


def _is_responding(site: DrillLab, url: str) -> bool:
    with requests.Session() as session:
        session.trust_env = False
        try:
            return session.get(url, timeout=2, verify=str(site.lab.authority.ca_file)).ok
        except requests.RequestException:
            return False


@contextmanager
def _damaged_newest_snapshot(site: DrillLab) -> Iterator[str]:
    """Add a damaged snapshot to the store that is newer than the valid one. Yield its name."""
    content = bytearray(site.snapshot.read_bytes())
    content[len(content) // 2] ^= 0xFF
    manifest = json.loads(site.snapshot.with_name(f"{site.snapshot.name}.json").read_text())
    taken_at = datetime.strptime(site.snapshot.stem.rpartition("-")[2] + "+0000", "%Y%m%dT%H%M%SZ%z")
    name, s3 = f"drill-prod-{taken_at + timedelta(minutes=1):%Y%m%dT%H%M%SZ}.snap", site.lab.moto.s3()
    s3.put_object(Bucket=BUCKET, Key=name, Body=bytes(content))
    s3.put_object(Bucket=BUCKET, Key=f"{name}.json", Body=json.dumps({**manifest, "name": name}).encode())
    try:
        yield name
    finally:
        for key in (name, f"{name}.json"):
            s3.delete_object(Bucket=BUCKET, Key=key)


def test_records_are_signed_with_vault(site: DrillLab, tmp_path: Path) -> None:
    site.prepare("certificates")
    client, records = site.ca.client(), tmp_path / "records"
    client.sys.enable_secrets_engine("transit")
    client.secrets.transit.create_key("dr-drill", key_type="ed25519")
    signer = {
        "method": "vault_transit",
        "key": "dr-drill",
        "url": site.ca.nodes[0].address,
        "ca_cert": str(site.ca.ca_file),
        "token": site.ca.root_token,
    }
    rehearsal = site.playbook(dr_drill_records=str(records), dr_drill_signature=signer)
    # This run executes every module from its AnsiballZ payload, as in production.
    run = rehearsal.run("--tags", "alerting", "-vvv")
    assert run.rc == 0, run.output
    assert read_newest_record(records)["signature"]["value"].startswith("vault:v1:")
    assert site.ca.root_token not in run.output
    verify = Playbook(
        {**site.variables, "dr_drill_records": str(records), "dr_drill_verify_signature": signer},
        tmp_path / "verify",
        name="playbooks/verify_drill_records.yml",
        env=site.env,
    )
    valid_run = verify.run()
    assert valid_run.rc == 0, valid_run.output
    assert "1 records verified, none modified" in valid_run.flat_output
    assert "Not checked: No known hash" in valid_run.flat_output
    # An attacker without the key rewrites the record.
    (file,) = records.glob("drill-*.json")
    record = json.loads(file.read_text())
    rewritten = {**chain.link({**record, "operator": "mallory"}, None), "signature": record["signature"]}
    file.write_text(json.dumps(rewritten))
    tampered_run = verify.run()
    assert tampered_run.rc == 2
    assert f"{file.name} has an invalid signature" in tampered_run.flat_output
    assert verify.run(dr_drill_known_sha256="0" * 64, dr_drill_verify_signature={}).rc == 2
    # A later drill does not sign the rewritten record.
    file.write_text(json.dumps({**rewritten, "signature": None}))
    run = rehearsal.run("--tags", "alerting")
    assert run.rc == 0, run.output
    assert f"{file.name} is not signed" in verify.run().flat_output
    assert "There are no drill records" in verify.run(dr_drill_records=str(tmp_path / "another")).flat_output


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

    findings = record["findings"]
    assert [finding["part"] for finding in findings].count("logs") == 1
    stopped = drill.run("--tags", "logs,alerting", dr_drill_stop_on_failure=True)
    assert stopped.rc == 2
    record = read_newest_record(tmp_path)
    assert record["outcome"] == "aborted"
    assert [part["name"] for part in record["parts"]] == ["logs"]
    assert len(record["findings"]) == len(findings), "the finding must be reused, although the log line differs"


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


def test_miner_that_cannot_start_fails_the_host_detection_part(site: DrillLab, tmp_path: Path, tiny: Path) -> None:
    site.prepare("host_detection")
    subprocess.run(["mount", "-o", "remount,noexec", tiny], check=True)
    options = {"dr_drill_host_detection_directory": str(tiny), "dr_drill_fault_wait": 3}
    site.drill_playbook(dr_drill_records=str(tmp_path / "records"), **options).run("--tags", "host_detection")
    assert "must not be mounted with noexec" in join_findings(read_newest_record(tmp_path / "records"))
    assert list(tiny.glob(".drill-*")) == []


@pytest.fixture
def single(site: DrillLab, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[VaultCluster]:
    """Provide an empty DR cluster of one node, as the host `single`."""
    site.prepare()
    cluster = site.lab.cluster(tmp_path.name, nodes=1)
    monkeypatch.setitem(site.hosts, "single", dr_host(cluster, cluster.nodes[0]))
    yield cluster
    cluster.stop()


def test_first_drill_deletes_the_restored_data(site: DrillLab, single: VaultCluster, tmp_path: Path) -> None:
    run = site.drill_playbook(dr_drill_records=str(tmp_path), dr_drill_vault_hosts=["single"]).run("--tags", "vault")
    assert run.rc == 0, run.output
    assert single.nodes[0].health() == 501
    assert not (tmp_path / "dr-cluster.restored").exists()
    assert not Path(site.hosts["single"]["vault_recovery_lock_path"]).exists()


def test_restore_is_refused_if_the_dr_cluster_is_not_empty(
    site: DrillLab, single: VaultCluster, tmp_path: Path
) -> None:
    single.initialize(shares=1, threshold=1)
    (node,) = single.nodes
    drill = site.drill_playbook(dr_drill_records=str(tmp_path), dr_drill_vault_hosts=["single"])
    assert drill.run("--tags", "vault").rc == 2
    assert "is initialized and holds the data of the cluster" in join_findings(read_newest_record(tmp_path))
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


def test_no_drill_starts_during_another_or_after_tampering(site: DrillLab, tmp_path: Path) -> None:
    site.prepare("alerting")
    first = site.playbook(dr_drill_records=str(tmp_path)).start("--tags", "alerting")
    first.wait_for_task("Check that the receiver responds")
    first.pause()
    second = site.playbook(dr_drill_records=str(tmp_path)).run("--tags", "alerting")
    assert second.rc == 2
    assert f"Another drill is running: ansible-playbook with process id {first.pid}" in second.flat_output
    first.resume()
    assert first.finish().rc == 0

    (file,) = tmp_path.glob("drill-*.json")
    file.write_text(file.read_text().replace('"alice"', '"mallory"'))
    run = site.playbook(dr_drill_records=str(tmp_path)).run("--tags", "alerting")
    assert run.rc == 2
    assert f"{file.name} was modified after it was written" in run.flat_output


def test_bad_settings_start_no_drill(site: DrillLab, tmp_path: Path) -> None:
    primary = {"url": "https://a:hunter2@loki"}
    run = site.drill_playbook(dr_drill_records=str(tmp_path / "records"), dr_drill_logs_primary=primary).run("-vvv")
    assert run.rc == 2
    assert "contains a password" in run.flat_output
    assert "hunter2" not in run.output
    assert not (tmp_path / "records").exists()


def test_check_mode_changes_nothing(site: DrillLab, tmp_path: Path) -> None:
    site.prepare("vault", "logs")
    run = site.drill_playbook(dr_drill_records=str(tmp_path / "records")).run(
        "--check", "--tags", "vault,logs,alerting"
    )
    assert run.rc == 0, run.output
    assert not (tmp_path / "records").exists()
    assert site.lab.receiver.arrived("alerts") == []


@dataclass(frozen=True)
class FullDrill:
    """A drill of all parts, which follows a killed restore and finds that the newest snapshot is damaged.

    Attributes:
        rehearsal: the run between the killed restore and the full drill.
        dr_health: the status of sys/health on each DR node after the full drill.
    """

    run: Finished
    directory: Path
    metrics: Path
    damaged_snapshot: str
    rehearsal: Finished
    dr_health: list[int | None]


@pytest.fixture(scope="module")
def full_drill(site: DrillLab, tmp_path_factory: pytest.TempPathFactory) -> FullDrill:
    """Run one drill for several tests, because a restore is the most expensive part of a drill."""
    directory = tmp_path_factory.mktemp("full-drill") / "records"
    site.prepare("vault")
    drill = site.drill_playbook(dr_drill_records=str(directory))
    killed = drill.start("--tags", "vault")
    killed.wait_for_task("Step 4 - Restore the snapshot")
    killed.kill_all()
    assert list(directory.glob("recovery-*/**/*.snap"))

    rehearsal = site.playbook(dr_drill_records=str(directory)).run("--tags", "vault")

    site.prepare(*site.parts)
    metrics = directory.with_name("drill.prom")
    hooks = {name: {"url": f"{site.lab.receiver.http}/hook-{name}"} for name in ("start", "end")}
    with _damaged_newest_snapshot(site) as damaged:
        run = drill.run(timeout=600, dr_drill_metrics_file=str(metrics), dr_drill_hooks=hooks)
    assert run.rc == 0, run.output
    return FullDrill(run, directory, metrics, damaged, rehearsal, [node.health() for node in site.dr.nodes])


def test_drill_runs_all_parts(site: DrillLab, full_drill: FullDrill, capsys: pytest.CaptureFixture[str]) -> None:
    record = read_newest_record(full_drill.directory)
    assert (record["mode"], record["outcome"], record["verdict"]) == ("drill", "completed", "passed")
    assert [part["verdict"] for part in record["parts"]] == ["passed"] * len(site.parts)
    with capsys.disabled():
        measured = {part["name"]: round(part["measured"], 1) for part in record["parts"]}
        sys.stdout.write(f"\nmeasured by the drill, in seconds: {measured}\n")
    faults = [part["fault"] for part in record["parts"] if part["fault"]]
    assert [fault["rolled_back_by"] for fault in faults] == ["drill"] * len(faults)
    assert len(faults) == len(site.parts) - 2
    assert "2 of 2 canary reads" not in str(find_part(record, "vault")["evidence"]), (
        "every canary is read on every node"
    )
    assert find_part(record, "vault")["measurements"]["rpo_seconds"] > 0
    assert "renewal without the CA failed with status 1" in find_part(record, "certificates")["evidence"]


def test_drill_writes_metrics_and_calls_its_hooks(site: DrillLab, full_drill: FullDrill) -> None:
    pattern = r'^custodes_drill_last_passed_timestamp_seconds{part="(\w+)"} [1-9]'
    assert re.findall(pattern, full_drill.metrics.read_text(), re.M) == sorted([*site.parts, "watchers"])
    assert [len(site.lab.receiver.arrived(f"hook-{name}")) for name in ("start", "end")] == [1, 1]


def test_drill_leaves_no_secrets_behind(site: DrillLab, full_drill: FullDrill) -> None:
    assert full_drill.dr_health == [501, 501, 501], "the DR cluster is empty again"
    assert not (full_drill.directory / "dr-cluster.restored").exists()
    assert list(full_drill.directory.glob("recovery-*/**/*.snap")) == [], "the copies of the snapshot are deleted"
    secret = site.seed.recovery.secret_id
    assert secret not in full_drill.run.output
    assert all(secret not in file.read_text() for file in full_drill.directory.rglob("*.json"))


def test_only_a_drill_cleans_up_a_killed_restore(full_drill: FullDrill) -> None:
    assert full_drill.rehearsal.rc == 2
    _name, killed = chain.read_records(full_drill.directory)[0]
    assert (killed["mode"], killed["outcome"], killed["verdict"]) == ("drill", "aborted", "failed")


def test_drill_skips_a_damaged_snapshot(full_drill: FullDrill) -> None:
    findings = join_findings(read_newest_record(full_drill.directory))
    assert f"Snapshot {full_drill.damaged_snapshot} cannot be used" in findings
