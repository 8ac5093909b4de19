# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test a drill without settings: the parts that join, the isolated node, the kit's key and the last message."""

from __future__ import annotations

from datetime import datetime, timezone
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.user import user_name
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.conclusion import conclude
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import kit_key
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history.signature import SshSigner
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.parts.isolated_node import record_proof
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.preflight import check
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint
from ansible_collections.custodes.security_dr.plugins.plugin_utils.drill import job
from unit.drill.samples import CONFIRMED, NOW, running, settings

UNSET = (
    *("operator", "environment", "alertmanagers", "receiver", "vault_hosts", "vault_unreachable"),
    *("logs_hosts", "logs_secondary", "certificates_endpoints", "certificates_ca_cert", "certificates_renew"),
    *("logs_fault", "certificates_fault", "host_detection_fault", "monitoring_fault"),
    *("host_detection_host", "host_detection_receiver"),
)
RECEIVERS = {"receiver": {"type": "webhook"}, "host_detection_receiver": {"type": "webhook"}}


def check_in_kit(**changes):
    given = {**dict.fromkeys(UNSET, ""), "window": {}, "logs_primary": {}, **changes}
    return check(settings(**given), datetime.fromtimestamp(NOW, timezone.utc), CONFIRMED)


@pytest.mark.parametrize(
    ("changes", "scope"),
    [
        ({}, ["vault"]),
        ({"alertmanagers": ["https://am"]}, ["vault", "alerting"]),
        ({"alertmanagers": ["https://am"], **RECEIVERS}, ["vault", "alerting"]),
        ({"alertmanagers": ["https://am"], "vault_recovery_snapshot": ""}, ["alerting"]),
    ],
)
def test_configured_parts_join(changes, scope):
    checked = check_in_kit(**changes)
    assert (checked["scope"], checked["operator"], checked["window"]) == (scope, user_name(), "")
    assert checked["not_drilled"].keys() == set(settings().parts) - set(scope)


@pytest.mark.parametrize(
    ("changes", "named"),
    [
        ({"logs_hosts": ["app"]}, "dr_drill_logs_fault"),
        ({"tags": ["logs"]}, "dr_drill_logs_fault"),
        ({"parts": ["vault", "logs"]}, "dr_drill_logs_fault"),
        ({"hostvars": {"localhost": {"dr_drill_parts": settings().parts}}}, "dr_drill_logs_fault"),
        (RECEIVERS, "dr_drill_alertmanagers"),
        ({"vault_unreachable": [{"host": "db"}]}, "dr_drill_vault_hosts"),
        ({"vault_hosts": ["dr-1"]}, "dr_drill_vault_unreachable"),
        ({"vault_recovery_snapshot": "old.snap"}, "only the newest"),
        ({"vault_recovery_snapshot": ""}, "vault_store"),
    ],
)
def test_a_named_or_half_configured_part_is_refused(changes, named):
    with pytest.raises(DrillError, match=named):
        check_in_kit(**changes)


def judge(*, dry_run=False, **results):
    results = {"key_shares": "proven", "restore": "proven", "login": "proven", **results}
    checks = [{"id": name, "title": name, "result": result, "detail": "Why."} for name, result in results.items()]
    source = {"name": "a", "taken_at": "noon", "sha256": "ab", "rejected": [], "seconds": 9, "age_seconds": 60}
    source["needs_key_shares"] = "escrow" not in results
    part = running("vault", progress={"dry_run": dry_run})
    record_proof(part, None, {"proof": {"checks": checks, "notes": []}, "source": source})
    return part.result


def test_a_missing_escrow_is_a_finding_of_a_measured_restore():
    result = judge(key_shares="not tested", escrow="failed")
    assert (result["measured"], result["measurements"]["rpo_seconds"]) == (9, 60)
    assert result["evidence"][0] == "snapshot a (snapshot taken at noon, SHA-256 ab)"
    assert result["findings"] == ["escrow: failed. Why."]


@pytest.mark.parametrize("dry_run", [False, True])
@pytest.mark.parametrize(
    "results", [{"login": "failed"}, {"restore": "not tested"}, {"restore": "failed", "escrow": "proven"}]
)
def test_the_part_fails_unless_the_data_is_back(results, dry_run):
    with pytest.raises(DrillError, match=next(iter(results))):
        judge(dry_run=dry_run, **results)


def test_only_a_rehearsal_passes_without_unseal_keys():
    results = {"key_shares": "not tested", "restore": "not tested"}
    assert "not restored" in judge(dry_run=True, **results)["deviations"][0]
    with pytest.raises(DrillError, match="vault_key_shares"):
        judge(**results)


@pytest.mark.slow
def test_signatures_stay_valid_when_the_key_is_copied_or_lost(tmp_path):
    key, signers = tmp_path / "dr-drill-key/id_ed25519", tmp_path / "dr-drill-key/allowed_signers"
    signatures = []
    for change in (lambda: None, lambda: key.chmod(0o644), key.unlink):
        change()
        kit_key.provide_key(tmp_path, ["kit"])
        signatures.append(kit_key.open_signer(tmp_path, ["kit"]).sign("hash"))
        with pytest.raises(DrillError, match="passphrase"):
            SshSigner(str(key)).sign("hash")
    assert signatures[0] == signatures[1] != signatures[2]
    assert all(SshSigner("dr-drill", str(signers)).verify("hash", one) for one in signatures)


@pytest.mark.slow
@pytest.mark.parametrize("earlier", ["", "the earlier password"])
def test_an_existing_key_gets_the_password_of_the_kit_and_stays_the_same(tmp_path, monkeypatch, earlier):
    monkeypatch.setenv("DISPLAY", ":0")
    monkeypatch.setenv("SSH_ASKPASS", "/bin/false")
    kit_key.provide_key(tmp_path, [earlier])
    signature = kit_key.open_signer(tmp_path, [earlier]).sign("hash")
    kit_key.protect_key(tmp_path, ["pä ss", earlier])
    assert kit_key.open_signer(tmp_path, ["pä ss"]).sign("hash") == signature
    with pytest.raises(DrillError, match="ssh-keygen -p"):
        kit_key.provide_key(tmp_path, [earlier])
    assert not list(tmp_path.glob("*/*.new"))


@pytest.mark.slow
@pytest.mark.parametrize(("passwords", "kinds"), [([], [OpenPoint]), (["kit"], [])])
def test_a_key_without_a_passphrase_signs_but_is_an_open_point(tmp_path, monkeypatch, passwords, kinds):
    remarks = []
    monkeypatch.setattr(job, "find_kit", lambda _sources: tmp_path)
    monkeypatch.setattr(job, "_list_passwords", lambda _task, _kit: passwords)
    monkeypatch.setattr(job.run_state, "report", remarks.append)
    signing_kit = job._provide_kit_key(Mock(variables={}, check_mode=False), Mock(has_signature=False))
    assert (signing_kit, list(map(type, remarks))) == (str(tmp_path), kinds)


def test_an_abort_names_only_its_own_cause():
    record = {"mode": "drill", "verdict": "failed", "sha256": "hash", "abort_reason": "the window ended"}
    record["parts"] = [{"name": "logs", "title": "Logs", "verdict": "skipped"}]
    record["findings"] = [{"status": "open", "part": "logs", "text": "Repaired."}]
    outcome = {"record": {"record": record, "record_file": "r"}, "signatures": {}, "report": {}, "summaries": {}}
    failure = conclude(settings(), outcome, [], check_mode=False).outcome.failure
    assert failure == "The drill was aborted and has not passed. Reason: the window ended. The record is r."


def test_check_mode_fails_if_a_part_has_failed():
    outcome = conclude(settings(), {"last_failure": "No snapshot."}, [], check_mode=True).outcome
    assert outcome.failure == "No snapshot."
