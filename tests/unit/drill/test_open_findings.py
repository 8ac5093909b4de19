# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A finding of a part that passes is an open point, unless a healthy estate can have it."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import steps
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.conclusion import conclude
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.procedure import Code, Step
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note, OpenPoint
from unit.drill.samples import NOW, running, settings
from unit.drill.test_results import RECOVERY

DRY = {"dry_run": True}
SKIPPED_LOG = {"name": "", "store": "s3", "is_log": True, "until": None, "request": ""}
SKIPPED_LOG |= {"reason": "log_unusable", "detail": "it has a gap"}


def list_kinds(part):
    """Return the kind of each finding, which must be in the record and in the result of the run."""
    assert [remark.text for remark in part.remarks] == part.result.get("findings", [])
    assert "failure_reason" not in part.result
    return list(map(type, part.remarks))


@pytest.mark.parametrize(
    ("changes", "kinds"),
    [
        ({}, []),
        ({"required_actions": ["The namespace a is sealed."]}, []),
        ({"rejected_snapshots": RECOVERY["rejected_snapshots"]}, [OpenPoint]),
        ({"snapshot": {**RECOVERY["snapshot"], "passed_over": [SKIPPED_LOG]}}, [OpenPoint]),
        ({"required_actions": ["The store a was tampered with: b was deleted."]}, [OpenPoint]),
        ({"required_actions": ["The plugin of kv/ is not running."]}, [OpenPoint]),
        ({"required_actions": ["The audit device socket/ is enabled but not running."]}, [Note]),
    ],
)
def test_restore_into_the_dr_cluster(changes, kinds):
    part, record = running("vault"), {**RECOVERY, "rejected_snapshots": [], **changes}
    steps.run(part, Step(Code.VERIFY), {"record": record, "record_files": ["r"]})
    assert list_kinds(part) == kinds


@pytest.mark.parametrize(
    ("shares", "changes", "progress", "kinds"),
    [
        ("proven", {}, {}, []),
        ("not tested", {}, {}, []),
        ("failed", {}, {}, [OpenPoint]),
        ("proven", {"rejected": [{"name": "b", "problem": "It is damaged."}]}, {}, [OpenPoint]),
        ("proven", {"skipped_logs": ["Skipped the log."]}, {}, [OpenPoint]),
        ("proven", {}, {"has_leftovers": True}, [OpenPoint]),
    ],
)
def test_restore_on_an_isolated_node(shares, changes, progress, kinds):
    results = {"key_shares": shares, "restore": "proven"}
    checks = [{"id": name, "title": name, "result": result, "detail": "Why."} for name, result in results.items()]
    source = {"name": "a", "taken_at": "noon", "sha256": "ab", "rejected": [], "seconds": 9, "age_seconds": 60}
    source |= {"needs_key_shares": False, **changes}
    part = running("vault", progress=progress)
    steps.run(part, Step(Code.PROVE), {"proof": {"checks": checks, "notes": []}, "source": source})
    assert list_kinds(part) == kinds


def test_restore_on_an_isolated_node_from_a_tampered_store():
    checks = [{"id": name, "title": name, "result": "proven", "detail": "Why."} for name in ("key_shares", "restore")]
    source = {"name": "a", "taken_at": "noon", "sha256": "ab", "rejected": [], "needs_key_shares": False}
    proof, part = {"checks": checks, "notes": [], "tampering": "It was deleted."}, running("vault", progress=DRY)
    steps.run(part, Step(Code.PROVE), {"proof": proof, "source": source})
    assert list_kinds(part) == [OpenPoint]


@pytest.mark.parametrize(
    ("logged", "kinds"),
    [
        ({}, []),
        ({"lossy_outputs": ["own"]}, [OpenPoint]),
        ({"inputs": [{"is_wrong": False, "problem": "No file matches /var/log/app.log."}]}, [Note]),
    ],
)
def test_pipeline_of_a_host(logged, kinds):
    part = running("logs", lambda *_call: {"marker": "m", "time": NOW, **logged}, DRY)
    steps.run(part, Step(Code.LOG_LINE, host="app-1"), {})
    assert list_kinds(part) == kinds


@pytest.mark.parametrize(("rollback_after", "kinds"), [(600, []), (30, [OpenPoint])])
def test_outage_that_the_timer_cuts_short(rollback_after, kinds):
    part = running("logs", progress=DRY, rollback_after=rollback_after)
    steps.run(part, Step(Code.HOLD_FAULT), {})
    assert list_kinds(part) == kinds


def test_miner_that_is_left():
    miners = {"app-2": {"directory": "/miner", "pid": 7, "pid_started": "1"}}
    part = running("host_detection", lambda *_call: {"failed": True, "msg": "Read-only."}, {"miners": miners})
    steps.run(part, Step(Code.REMOVE_MINER, host="app-2"), {})
    assert list_kinds(part) == [OpenPoint]


@pytest.mark.parametrize(("age", "is_success"), [(60, True), (61, False)])
def test_loss_of_data_above_the_objective(age, is_success):
    part = {"name": "vault", "title": "Vault", "verdict": "passed", "measurements": {"rpo_seconds": age}}
    record = {"mode": "drill", "verdict": "passed", "sha256": "", "parts": [part]}
    record["backups"] = {"rpo_objective_seconds": 60, "log_seconds_at_risk": None}
    results = {"record": {"record": record, "record_file": "r"}, "signatures": {}, "report": {}}
    assert conclude(settings(), results, [], check_mode=False).outcome.is_success is is_success


@pytest.mark.parametrize(
    ("age", "doubt", "is_success"),
    [(250, "", True), (60, "No index.", True), (250, "No index.", False), (None, "", False)],
)
def test_loss_of_data_that_is_not_known(age, doubt, is_success):
    part = {"name": "vault", "title": "Vault", "verdict": "passed", "measurements": {"rpo_seconds": age}}
    record = {"mode": "drill", "verdict": "passed", "sha256": "", "parts": [part]}
    record["backups"] = {"rpo_objective_seconds": 60, "log_seconds_at_risk": 0, "log_doubt": doubt}
    results = {"record": {"record": record, "record_file": "r"}, "signatures": {}, "report": {}}
    outcome = conclude(settings(), results, [], check_mode=False).outcome
    assert outcome.is_success is is_success
    assert ("The loss of data is not known" in outcome.explain()) is not is_success
