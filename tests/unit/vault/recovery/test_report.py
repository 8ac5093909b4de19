# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the record of a recovery, its summary and its Markdown."""

from __future__ import annotations

import getpass
import platform
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import Journal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.builder import (
    RunResult,
    build_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.record import (
    FAILED,
    RECOVERED,
    RecordedSnapshot,
)
from unit.vault.recovery.forms import markdown, screen

NOW = datetime(2026, 11, 24, 3, 1, tzinfo=timezone.utc)
STEP = {"name": "Restore", "run": 1, "started_at": "2026-11-24T03:00:00.000+00:00", "seconds": 1.25, "detail": {}}
DATA: dict[str, Any] = {
    "started_at": "2026-11-24T03:00:00.000+00:00",
    "nodes": ["https://vault-1:8200"],
    "runs": 1,
    "steps": [{**STEP, "detail": {"leader": "https://vault-1:8200"}}],
    "readable_at": "2026-11-24T03:00:14.200+00:00",
    "snapshot": {
        "path": "/backups/prod.snap",
        "store": "s3://backups/prod",
        "taken_at": "2026-11-24T02:00:00+00:00",
        "index": 4711,
        "vouched_by": "key",
        "sha256": "9f86",
        "size": 48211,
        "restore_test": None,
        "manifest": {"cluster_name": "prod"},
        "rejected": [{"name": "newer.snap", "store": "/backups", "problem": "it is cut | short"}],
    },
    "checks": [{"name": "every node responds", "result": "passed", "detail": "1 nodes"}],
    "secrets": [
        {"path": "secret/a", "node": "https://vault-1:8200", "readable": True, "problem": None, "fields": ["a", "b"]}
    ],
    "redundant": True,
}


def make_record(
    status: str = RECOVERED,
    objective: float = 900,
    problem: str | None = None,
    rpo_objective: float | None = None,
    **data: Any,
) -> dict[str, Any]:
    journal = Journal(Path("/nowhere"), {**DATA, **data})
    run_result = RunResult(status, objective, rpo_objective, problem, versions={"ansible": "2.19.0"})
    return build_record(journal, run_result, NOW)


def test_record_has_all_fields() -> None:
    result = make_record()
    assert result["snapshot"] == {name: DATA["snapshot"][name] for name in RecordedSnapshot.__required_keys__}
    assert result["rejected_snapshots"] == [{"path": "/backups/newer.snap", "problem": "it is cut | short"}]
    assert result["operator"] == f"{getpass.getuser()}@{platform.node()}"
    assert result["finished_at"] == "2026-11-24T03:01:00.000+00:00"
    assert result["versions"] == {"ansible": "2.19.0"}
    assert make_record(server_versions=["1.21.0", "1.21.1"])["versions"] == {
        "ansible": "2.19.0",
        "server": "1.21.0, 1.21.1",
    }
    for name in ("started_at", "nodes", "runs", "steps", "checks", "secrets", "redundant"):
        assert result[name] == DATA[name]


@pytest.mark.parametrize(
    ("change", "rto", "rpo", "met"),
    [
        ({}, 14.2, 3600.0, True),
        ({"readable_at": None}, None, 3600.0, None),
        ({"readable_at": "2026-11-24T03:15:00.000+00:00"}, 900.0, 3600.0, True),
        ({"readable_at": "2026-11-24T03:15:00.001+00:00"}, 900.001, 3600.0, False),
        ({"snapshot": {"taken_at": "2026-11-24T03:59:00+01:00"}}, 14.2, 60.0, True),
        ({"snapshot": None}, 14.2, None, True),
        ({"snapshot": {"path": "x"}}, 14.2, None, True),
    ],
)
def test_recovery_time_and_age_of_the_snapshot(
    change: dict[str, Any], rto: float | None, rpo: float | None, met: bool | None
) -> None:
    result = make_record(**change)
    assert (result["rto_seconds"], result["rpo_seconds"], result["rto_met"]) == (rto, rpo, met)


@pytest.mark.parametrize(
    ("change", "met"),
    [
        ({"rpo_objective": 3600}, True),
        ({"rpo_objective": 3599.9}, False),
        ({"rpo_objective": None}, None),
        ({"rpo_objective": 3600, "snapshot": None}, None),
    ],
)
def test_compares_the_age_of_the_snapshot_with_its_objective(change: dict[str, Any], met: bool | None) -> None:
    result = make_record(**change)
    assert (result["rpo_objective_seconds"], result["rpo_met"]) == (change["rpo_objective"], met)


class TestSummary:
    def test_successful_recovery(self) -> None:
        text = screen(make_record())
        assert "secret/a | https://vault-1:8200 | readable" in text
        assert "Recovery time (RTO): 14 s (objective 15 min, met)" in text
        assert "Age of the snapshot (RPO): 1 h" in text
        assert "Tolerates the loss of a node" not in text
        assert "Rejected snapshot /backups/newer.snap: it is cut | short" in text
        assert "Restore | 0 s | 1.2 s" in text

    @pytest.mark.parametrize(
        ("change", "line"),
        [
            ({"objective": 10}, "Recovery time (RTO): 14 s (objective 10 s, MISSED)"),
            ({"rpo_objective": 93600}, "Age of the snapshot (RPO): 1 h (objective 1 d 2 h, met)"),
            ({"rpo_objective": 60}, "Age of the snapshot (RPO): 1 h (objective 60 s, MISSED)"),
            ({"readable_at": None}, "Recovery time (RTO): not measured (objective 15 min)"),
            ({"status": FAILED, "problem": "It broke."}, "Reason It broke."),
            ({"redundant": False}, "Tolerates the loss of a node: NO"),
            (
                {"redundant": False, "steps": [{**STEP, "detail": {"problem": "2 voters"}}]},
                "Tolerates the loss of a node: NO: 2 voters",
            ),
            ({"redundant": None}, "Tolerates the loss of a node: not known"),
            ({"status": FAILED, "snapshot": None}, "Age of the snapshot (RPO): not measured"),
            (
                {"snapshot": None, "chosen": {"path": "/c", "taken_at": "2026-11-24T02:00:00+00:00"}},
                "Restored file | /c - Taken at | 2026-11-24T02:00:00+00:00",
            ),
            ({"secrets": []}, "Canaries read: NONE: list canary secrets in vault_recovery_canaries"),
            ({"safety_snapshot": "/x/safety.snap"}, "Safety snapshot of the replaced cluster: /x/safety.snap"),
        ],
    )
    def test_verdicts(self, change: dict[str, Any], line: str) -> None:
        assert line in screen(make_record(**change))

    def test_lists_every_safety_snapshot(self) -> None:
        steps = [{**STEP, "detail": {"safety_snapshot": path}} for path in ("/old", "/new")]
        text = screen(make_record(safety_snapshot="/old", steps=steps))
        assert ("another run: /new" in text, "another run: /old" in text) == (True, False)

    def test_highlights_an_unreadable_secret(self) -> None:
        secrets = [{**DATA["secrets"][0], "readable": False, "problem": "There is nothing."}]
        assert "vault-1:8200 | NOT READABLE | There is nothing." in screen(make_record(secrets=secrets))

    def test_steps_have_the_number_of_their_run(self) -> None:
        text = screen(make_record(runs=2, steps=[STEP, {**STEP, "run": 2}]))
        assert text.index("Restore (run 1)") < text.index("Restore (run 2)")


class TestMarkdown:
    def test_escapes_values_in_tables(self) -> None:
        hostile = "a|b\nc\r\n| d |"
        page = markdown(
            make_record(
                problem=hostile,
                steps=[{**STEP, "name": hostile, "detail": {"x": hostile}}],
                checks=[{"name": hostile, "result": "failed", "detail": hostile}],
                secrets=[{**DATA["secrets"][0], "path": hostile, "problem": hostile, "fields": [hostile]}],
            )
        )
        tables = [block.splitlines() for block in page.split("\n\n") if block.startswith("|")]
        assert [len({line.replace("\\|", "").count("|") for line in lines}) for lines in tables] == [1] * 4
        assert page.count("a\\|b c \\| d \\|") == 6

    def test_has_the_details(self) -> None:
        page = markdown(
            make_record(secrets=[{**DATA["secrets"][0], "readable": False, "problem": "There is nothing."}])
        )
        assert page.startswith("# Vault recovery of prod, 2026-11-24 03:00:00 UTC")
        assert "| Restore | 0 s | 1.2 s | leader: https://vault-1:8200 |" in page
        assert "| secret/a | https://vault-1:8200 | ✗ NOT READABLE | There is nothing. |" in page
        assert "| every node responds | ✓ passed | 1 nodes |" in page

    def test_recovery_without_steps(self) -> None:
        page = markdown(make_record(snapshot=None, steps=[], secrets=[], checks=[]))
        assert ("RTO" in page, "Snapshot" in page, "RPO" in page) == (True, False, False)


@pytest.mark.parametrize(("dependencies", "is_advised"), [({}, True), ({"audit_devices": []}, False)])
def test_the_review_is_not_advised_without_an_audit_device(dependencies, is_advised) -> None:
    record = make_record(snapshot={**DATA["snapshot"], "manifest": {"dependencies": dependencies}})
    assert ("review_lost_window" in screen(record)) is is_advised


def make_rollback(replaced="prod-id", **detail):
    safety = {**STEP, "name": "Safety snapshot", "started_at": "2026-11-24T03:00:40+00:00", "detail": detail}
    snapshot = {**DATA["snapshot"], "manifest": {"cluster_id": "prod-id"}}
    return make_record(rpo_objective=3610, steps=[safety], snapshot=snapshot, replaced_cluster_id=replaced)


@pytest.mark.parametrize(("replaced", "loss", "is_met"), [("prod-id", 3641.25, False), ("another-id", 3600, True)])
def test_a_rollback_also_loses_the_writes_during_the_wait_for_its_confirmation(replaced, loss, is_met):
    record = make_rollback(replaced)
    assert (record["rpo_seconds"], record["rpo_met"]) == (loss, is_met)


@pytest.mark.parametrize("has_other_keys", [True, False])
def test_a_rollback_across_a_rekey_says_which_shares_are_valid(has_other_keys):
    assert ("rekey" in screen(make_rollback(has_other_keys=has_other_keys))) is has_other_keys
