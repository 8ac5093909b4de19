# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test playbooks/dr_drill.yml with real servers and simulated Loki: a rehearsal and a drill of all six parts."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import jsonschema
import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import chain
from lab import Lab
from lab.drill import BUCKET, DrillLab
from lab.playbook import ROOT, Finished

SCHEMA = json.loads((ROOT / "docs/reference/schemas/drill-record.schema.json").read_text())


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


def create_signer(site: DrillLab) -> dict[str, Any]:
    """Create a transit key in the site's CA server. Return the options that sign with it."""
    client = site.ca.client()
    client.sys.enable_secrets_engine("transit")
    client.secrets.transit.create_key("dr-drill", key_type="ed25519")
    connection = {"url": site.ca.nodes[0].address, "ca_cert": str(site.ca.ca_file), "token": site.ca.root_token}
    return {"method": "vault_transit", "key": "dr-drill", **connection}


def test_rehearsal_stops_nothing_and_writes_a_signed_record(site: DrillLab, tmp_path: Path) -> None:
    site.prepare("certificates")
    signer, records = create_signer(site), tmp_path / "records"
    heartbeats = {mode: {"url": f"{site.lab.receiver.http}/ping-{mode}"} for mode in ("rehearsal", "drill")}
    rehearsal = site.playbook(dr_drill_records=str(records), dr_drill_heartbeats=heartbeats, dr_drill_signature=signer)
    ca_pid = site.ca.nodes[0].pid
    run = rehearsal.run("-vvv", dr_drill_parts=["certificates"])
    assert run.rc == 0, run.output
    assert [len(site.lab.receiver.arrived(f"ping-{mode}")) for mode in heartbeats] == [1, 0]
    record = read_newest_record(records)
    assert (record["mode"], record["outcome"], record["verdict"]) == ("rehearsal", "completed", "passed")
    assert [(part["name"], part["fault"]) for part in record["parts"]] == [("certificates", None)]
    assert site.ca.nodes[0].pid == ca_pid
    assert record["signature"]["value"].startswith("vault:v1:")
    assert site.ca.root_token not in run.output

    verify = replace(rehearsal, name="playbooks/verify_drill_records.yml")
    valid = verify.run(dr_drill_verify_signature=signer)
    assert valid.rc == 0, valid.output
    assert "1 records verified, none modified" in valid.flat_output
    assert "Not checked: No known hash" in valid.flat_output
    (file,) = records.glob("drill-*.json")
    # An attacker without the key rewrites the record.
    file.write_text(
        json.dumps({**chain.link({**record, "operator": "mallory"}, None), "signature": record["signature"]})
    )
    tampered = verify.run(dr_drill_verify_signature=signer)
    assert tampered.rc == 2
    assert f"{file.name} has an invalid signature" in tampered.flat_output


def test_a_standing_page_fails_the_rehearsal_and_its_heartbeat(site: DrillLab, tmp_path: Path) -> None:
    site.prepare()
    page = [{"labels": {"alertname": "Standing", "severity": "critical"}}]
    requests.post(f"{site.alertmanager.url}/api/v2/alerts", json=page, timeout=10).raise_for_status()
    pings = {"url": f"{site.lab.receiver.http}/standing", "report_failure": True}
    rehearsal = site.playbook(dr_drill_records=str(tmp_path / "records"), dr_drill_heartbeats={"rehearsal": pings})
    for arguments in (["--check"], []):
        run = rehearsal.run("--tags", "alerting", *arguments)
        assert (run.rc, run.flat_output.count("a real alert is firing: Standing. Resolve")) == (2, 1), run.output
    assert read_newest_record(tmp_path / "records")["verdict"] == "failed"
    assert [len(site.lab.receiver.arrived(path)) for path in ("standing", "standing/fail")] == [0, 1]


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


def test_bad_settings_start_no_drill(site: DrillLab, tmp_path: Path) -> None:
    primary = {"url": "https://a:hunter2@loki"}
    run = site.drill_playbook(dr_drill_records=str(tmp_path / "records"), dr_drill_logs_primary=primary).run("-vvv")
    assert run.rc == 2
    assert "contains a password" in run.flat_output
    assert "hunter2" not in run.output
    assert not (tmp_path / "records").exists()


@dataclass(frozen=True)
class FullDrill:
    """A drill of all parts, which finds that the newest snapshot is damaged.

    Attributes:
        dr_health: the status of sys/health on each DR node after the full drill.
    """

    run: Finished
    directory: Path
    metrics: Path
    damaged_snapshot: str
    dr_health: list[int | None]


@pytest.fixture(scope="module")
def full_drill(site: DrillLab, tmp_path_factory: pytest.TempPathFactory) -> FullDrill:
    """Run one drill for several tests, because a restore is the most expensive part of a drill."""
    directory = tmp_path_factory.mktemp("full-drill") / "records"
    drill = site.drill_playbook(dr_drill_records=str(directory))
    site.prepare(*site.parts)
    metrics = directory.with_name("drill.prom")
    hooks = {name: {"url": f"{site.lab.receiver.http}/hook-{name}"} for name in ("start", "end")}
    with _damaged_newest_snapshot(site) as damaged:
        run = drill.run(timeout=1800, dr_drill_metrics_file=str(metrics), dr_drill_hooks=hooks)
    assert "Hash for the ticket" in run.flat_output, run.output
    return FullDrill(run, directory, metrics, damaged, [node.health() for node in site.dr.nodes])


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
    assert "renewal without the CA failed with status 1" in str(find_part(record, "certificates")["evidence"])


def test_drill_writes_metrics_and_calls_its_hooks(site: DrillLab, full_drill: FullDrill) -> None:
    pattern = r'^custodes_drill_last_passed_timestamp_seconds{part="(\w+)"} [1-9]'
    assert re.findall(pattern, full_drill.metrics.read_text(), re.M) == sorted(site.parts)
    assert [len(site.lab.receiver.arrived(f"hook-{name}")) for name in ("start", "end")] == [1, 1]


def test_drill_leaves_no_secrets_behind(site: DrillLab, full_drill: FullDrill) -> None:
    assert full_drill.dr_health == [501, 501, 501], "the DR cluster is empty again"
    assert not (full_drill.directory / "dr-cluster.restored").exists()
    assert list(full_drill.directory.glob("recovery-*/**/*.snap")) == [], "the copies of the snapshot are deleted"
    assert not list(site.dr.directory.glob("*/recovery.lock"))
    secret = site.seed.recovery.secret_id
    assert secret not in full_drill.run.output
    assert all(secret not in file.read_text() for file in full_drill.directory.rglob("*.json"))


def test_drill_skips_a_damaged_snapshot(full_drill: FullDrill) -> None:
    findings = join_findings(read_newest_record(full_drill.directory))
    assert f"Snapshot {full_drill.damaged_snapshot} cannot be used" in findings


def test_the_damaged_snapshot_is_the_only_open_point(full_drill: FullDrill) -> None:
    assert full_drill.run.rc == 2
    assert "The run has 1 open point" in full_drill.run.flat_output, full_drill.run.output
