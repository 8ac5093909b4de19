# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the action plugin of vault_recovery_record."""

from __future__ import annotations

import os
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from ansible.errors import AnsibleActionFail
from ansible_collections.custodes.security_dr.plugins.action.internal import vault_recovery_record
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import read_json
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks import playbook_lock as lock
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import journal as journals
from ansible_collections.custodes.security_dr.plugins.modules.internal import vault_recovery_record as documented
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from unit.modules.runner import accepted_options, documented_options, validated_spec

NODES = ["https://vault-1:8200"]


def run_task(check: bool = False, **options: Any) -> dict[str, Any]:
    """Run the plugin like a task of a playbook."""
    fake_task = SimpleNamespace(args=options, check_mode=check, async_val=0, diff=False)
    connection = SimpleNamespace(_shell=SimpleNamespace(tmpdir=None))
    plugin = vault_recovery_record.ActionModule(fake_task, connection, None, None, None, None)
    result: dict[str, Any] = plugin.run(task_vars={})
    return result


@pytest.fixture
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.setattr(lock, "current_holder", lambda: lock.Holder(os.getpid(), "now", "controller", "root"))
    return str(tmp_path / "recovery")


def test_records_a_recovery_that_fails_and_continues(directory: str) -> None:
    assert run_task(directory=directory, state="started", nodes=NODES)["resumed"] is False
    recorded = run_task(directory=directory, state="step", step="Restore", facts={"restore": "begun"}, detail={"a": 1})
    (step,) = recorded["journal"]["steps"]
    assert (recorded["journal"]["restore"], step["name"], step["detail"]) == ("begun", "Restore", {"a": 1})
    options = {"problem": "It broke.", "failed_task": "Restore it", "objective": "60", "rpo_objective": "3600"}
    failed = run_task(directory=directory, state="failed", **options)["record"]
    assert (failed["problem"], failed["failed_task"]) == ("It broke.", "Restore it")
    assert (failed["rto_objective_seconds"], failed["rpo_objective_seconds"]) == (60.0, 3600.0)
    assert run_task(directory=directory, state="started", nodes=NODES)["resumed"] is True
    run_task(directory=directory, state="step", step="Read the canaries on every node")
    finished = run_task(directory=directory, state="finished", versions={"ansible": "2.19"})
    assert read_json(Path(finished["record_files"][0]))["versions"] == {"ansible": "2.19"}
    assert not (Path(directory) / journals.JOURNAL_FILE).exists()


@pytest.mark.parametrize("node", ["https://bob:Sesame@vault-1:8200", "https://vault-1:8200/?token=Sesame"])
def test_refuses_a_node_with_credentials_before_it_writes(directory: str, node: str) -> None:
    result = run_task(directory=directory, state="started", nodes=[*NODES, node])
    assert "Sesame" not in str(result)
    assert "vault-1:8200" in result["msg"]
    assert not Path(directory).exists()


def test_writes_a_metric_and_adds_a_note_if_that_fails(directory: str, tmp_path: Path) -> None:
    for file in (tmp_path / "recovery.prom", tmp_path / "missing/recovery.prom"):
        run_task(directory=directory, state="started", nodes=NODES)
        result = run_task(directory=directory, state="failed", metrics_file=str(file))
        assert (result.get("failed"), bool(run_state.end_job())) == (None, not file.exists())
    metric = f'custodes_recovery_last_run_timestamp_seconds{{result="failed",node="{NODES[0]}"}} '
    assert metric in (tmp_path / "recovery.prom").read_text()


def test_problem_has_no_password_of_a_url(directory: str) -> None:
    run_task(directory=directory, state="started", nodes=NODES)
    record = run_task(directory=directory, state="failed", problem="https://bob:Sesame@transit is sealed.")["record"]
    assert record["problem"] == "https://(hidden)@transit is sealed."


def test_check_mode_writes_nothing(directory: str) -> None:
    assert run_task(True, directory=directory, state="started", nodes=NODES)["changed"] is False
    run_task(True, directory=directory, state="step", step="Restore")
    assert "record_files" not in run_task(True, directory=directory, state="finished")
    assert not Path(directory).exists()


def test_errors_that_an_operator_can_fix_fail_the_task(directory: str, monkeypatch: pytest.MonkeyPatch) -> None:
    Path(directory).mkdir()
    early_result = run_task(directory=directory, state="step", step="Restore")
    assert (early_result["failed"], early_result["error_type"]) == (True, "RecoveryError")
    assert "run the module with state 'started' first" in early_result["msg"]
    run_task(directory=directory, state="started", nodes=NODES)
    monkeypatch.setattr(lock, "current_holder", lambda: lock.Holder(os.getpid(), "now", "controller", "alice"))
    assert "Another recovery is running" in run_task(directory=directory, state="started", nodes=NODES)["msg"]
    (Path(directory) / journals.JOURNAL_FILE).write_text("{")
    assert run_task(directory=directory, state="step", step="x")["error_type"] == "FileError"


@pytest.mark.parametrize(
    "options",
    [
        {"state": "started"},
        {"state": "step"},
        {"state": "elsewhere"},
        {"state": "started", "nodes": NODES, "node": "x"},
        {"state": "step", "step": "x", "detail": "no dict"},
    ],
)
def test_refuses_invalid_options(directory: str, options: dict[str, Any]) -> None:
    with pytest.raises(AnsibleActionFail):
        run_task(directory=directory, **options)


def test_accepts_exactly_the_documented_options(directory: str, monkeypatch: pytest.MonkeyPatch) -> None:
    validated = validated_spec(monkeypatch)
    run_task(True, directory=directory, state="started", nodes=NODES)
    assert documented_options(documented.DOCUMENTATION) == accepted_options(validated)
