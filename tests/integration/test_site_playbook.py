# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Import the playbooks into a team's site.yml. The hosts are stubs, on which any module fails."""

from __future__ import annotations

import json
import os
import re
import sys
from pathlib import Path

import pytest
from lab.playbook import ROOT, Playbook

NAMES = (
    *("deploy_vault", "deploy_host_detection", "deploy_monitoring", "deploy_log_pipeline", "protect_vault"),
    *("deploy_vault_restore_test", "schedule_dr_drill", "deploy_vault_snapshots"),
    *("assess_hosts", "assess_monitoring", "assess_vault"),
)
OWN_PLAY = {"hosts": "app", "gather_facts": False, "tasks": [{"debug": {"msg": "Own role"}, "tags": "base"}]}


def run(directory: Path, file_name: str, plays: list[dict], *arguments: str):
    groups = {
        name: {"hosts": {f"{name}-1": {}}}
        for name in ("app", "vault", "prometheus", "alertmanager", "watchdog", "vault_canary", "vault_restore_test")
    }
    stub = {"ansible_connection": "local", "ansible_python_interpreter": "/bin/false", "ansible_become": False}
    inventory = directory / "inventory.json"
    inventory.write_text(json.dumps({"all": {"children": groups, "vars": stub}}))
    (directory / file_name).write_text(json.dumps(plays))
    variables = {"host_detection_hosts": "vault", "log_pipeline_hosts": "vault"}
    return Playbook(variables, directory / "run", inventory, str(directory / file_name)).run(*arguments)


def import_playbook(name: str) -> dict:
    return {"import_playbook": f"{ROOT}/playbooks/{name}.yml"}


@pytest.mark.parametrize("arguments", ["--tags=base --limit=app", "--tags=base", "--limit=app"])
def test_an_imported_playbook_without_a_selected_host_or_tag_does_nothing(tmp_path: Path, arguments: str) -> None:
    finished = run(tmp_path, "site.yml", [*map(import_playbook, NAMES), OWN_PLAY], *arguments.split())
    assert finished.rc == 0, finished.output
    assert "Own role" in finished.output
    assert not re.search("Gathering Facts|Validating arguments|Declare the changes", finished.output)
    assert ("deploy_monitoring did nothing" in finished.output) == ("--tags" not in arguments)


def test_a_playbook_has_its_hosts_after_one_that_the_tags_leave_out(tmp_path: Path) -> None:
    plays = [import_playbook("deploy_monitoring"), {**import_playbook("schedule_dr_drill"), "tags": "drill"}]
    finished = run(tmp_path, "site.yml", plays, "--tags=drill", "--extra-vars=dr_drill_schedule_hosts=app")
    assert re.search(r"(?s)Declare the changes.*ok: \[app-1\]", finished.output), finished.output


def test_the_first_task_of_a_playbook_sees_its_hosts_after_one_that_the_tags_leave_out(tmp_path: Path) -> None:
    plays = [import_playbook("schedule_dr_drill"), {**import_playbook("deploy_monitoring"), "tags": "monitoring"}]
    finished = run(tmp_path, "site.yml", plays, "--tags=monitoring")
    assert "Find the hosts that need node_exporter" in finished.output


def test_the_tag_of_an_import_selects_the_playbook_which_still_needs_all_its_hosts(tmp_path: Path) -> None:
    plays = [{**import_playbook("protect_vault"), "tags": "backup"}]
    finished = run(tmp_path, "site.yml", plays, "--tags=backup", "--limit=vault")
    assert finished.rc == 2
    assert "it needs localhost" in finished.output


def test_a_playbook_that_is_run_directly_fails_without_a_host(tmp_path: Path) -> None:
    finished = Playbook({}, tmp_path / "run", None, "custodes.security_dr.deploy_monitoring").run()
    assert finished.rc == 2
    assert "Nothing was done" in finished.output


@pytest.mark.skipif(
    os.geteuid() != 0 or Path("/etc/custodes/detect.json").exists(), reason="needs root, and no scanner"
)
def test_a_play_can_declare_its_changes_on_a_host_without_the_scanner(tmp_path: Path) -> None:
    role = {"name": "custodes.security_dr.host_detection"}
    tasks = [{"import_role": {**role, "tasks_from": f"{name}_changes"}} for name in ("begin", "end")]
    play = {"hosts": "app", "gather_facts": False, "vars": {"ansible_python_interpreter": sys.executable}}
    finished = run(tmp_path, "site.yml", [{**play, "tasks": tasks}])
    assert finished.rc == 0, finished.output
    assert re.search(r"ok=3 +changed=0 .* skipped=1", finished.output), finished.output


def test_the_playbook_of_a_kit_fails_without_a_host(tmp_path: Path) -> None:
    finished = run(tmp_path, "protect-vault.yml", [import_playbook("protect_vault")], "--limit=app")
    assert finished.rc == 2
    assert "Nothing was done" in finished.output
