# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a run fails if it would do nothing, either because of --limit or because a role needs its playbook."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from pathlib import Path

import pytest
import yaml
from lab.playbook import ROOT, Playbook
from lab.processes import free_port

PLAYBOOKS = sorted(path.name for path in (ROOT / "playbooks").glob("*.yml") if "-" not in path.name)
FOR_ALL_HOSTS = [name for name in PLAYBOOKS if "default('all')" in (ROOT / "playbooks" / name).read_text()]
GROUPS = (
    "vault",
    "alertmanager",
    "prometheus",
    "watchdog",
    "ca_rotation_clients",
    "dr_drill_controller",
    "vault_restore_test",
)
ROLES = sorted(path.name for path in (ROOT / "roles").iterdir() if path.is_dir())
RUN_BY_A_PLAYBOOK = {"vault_recovery", "vault_quorum", "ca_rotation", "dr_drill"}


def write_inventory(directory: Path, others: Sequence[str]) -> Path:
    """Write an inventory of unreachable hosts, so that any task that runs on a host fails."""
    unreachable = {
        "ansible_host": "127.0.0.1",
        "ansible_port": free_port(),
        "ansible_ssh_common_args": "-o ConnectTimeout=1",
    }
    hosts = {group: {"hosts": {f"host-of-{group.replace('_', '-')}": unreachable}} for group in GROUPS}
    file = directory / "inventory.json"
    file.write_text(
        json.dumps({"all": {"children": {**hosts, "others": {"hosts": dict.fromkeys(others, unreachable)}}}})
    )
    return file


def run(directory: Path, playbook: str, *arguments: str, others: Sequence[str] = ("other",)) -> tuple[int, str]:
    # Set PWD, because the playbooks resolve relative output paths against it.
    env = {"PWD": str(directory)}
    finished = Playbook({}, directory / "run", write_inventory(directory, others), playbook, env).run(*arguments)
    return finished.rc, finished.flat_output


def find_target_groups(playbook: str) -> set[str]:
    """Return the groups that the plays of a playbook target."""
    hosts = " ".join(str(play.get("hosts")) for play in yaml.safe_load((ROOT / "playbooks" / playbook).read_text()))
    return {group for group in GROUPS if re.search(rf"\b{group}\b", hosts)}


def test_every_playbook_refuses_a_limit_without_its_hosts(tmp_path: Path) -> None:
    """Run the first play of every playbook in one run."""
    names, plays = [name for name in PLAYBOOKS if name not in FOR_ALL_HOSTS], []
    for name in names:
        first = yaml.safe_load((ROOT / "playbooks" / name).read_text())[0]
        # In this file, the play would count as imported.
        for task in first["tasks"]:
            task.get("custodes.security_dr._call", {}).pop("optional", None)
        report = {"ansible.builtin.debug": {"msg": f"{name} refused: {{{{ ansible_failed_result.msg }}}}"}}
        plays.append(
            {**first, "tasks": [{"block": first["tasks"], "rescue": [{**report, "delegate_to": "localhost"}]}]}
        )
    (tmp_path / "tasks").symlink_to(ROOT / "playbooks/tasks")
    (tmp_path / "plays.json").write_text(json.dumps(plays))
    # The check must not depend on the connection settings of the hosts.
    (tmp_path / "group_vars").mkdir()
    (tmp_path / "group_vars/all.yml").write_text("{ansible_connection: missing, ansible_user: '{{ missing }}'}")
    _code, output = run(tmp_path, str(tmp_path / "plays.json"), "--limit", "others")
    assert re.findall(r"(\w+\.yml) refused: Cannot run this playbook with --limit others", output) == names, output


@pytest.mark.parametrize(
    ("playbook", "group"),
    [(name, group) for name in PLAYBOOKS for group in sorted(find_target_groups(name))]
    + [(name, "others") for name in FOR_ALL_HOSTS],
)
def test_run_that_is_limited_to_one_of_its_groups_does_not_succeed_idly(
    playbook: str, group: str, tmp_path: Path
) -> None:
    # For assess_hosts, an unreachable host is a result.
    strict = ("-e", "host_detection_fail_on=blind")
    code, output = run(tmp_path, str(ROOT / "playbooks" / playbook), "--limit", group, *strict)
    assert code != 0, output
    assert re.search(r"(unreachable|failed)=[1-9]", output), output


def test_inventory_with_a_byte_order_mark_is_named_as_the_cause(tmp_path: Path) -> None:
    inventory = tmp_path / "hosts.ini"
    inventory.write_text("[vault]\nvault-1\n", encoding="utf-8-sig")
    finished = Playbook({}, tmp_path / "run", inventory, str(ROOT / "playbooks/recover_vault.yml")).run()
    assert finished.rc != 0
    assert "Ansible misreads" in finished.flat_output
    assert f"has no hosts. Ansible misreads the inventory {inventory}: line 1 begins with a" in finished.flat_output


def test_role_fails_without_its_playbook(tmp_path: Path) -> None:
    # Use one play for all roles, because Ansible stops after a play in which every host failed.
    role = {"ansible.builtin.include_role": {"name": "custodes.security_dr.{{ inventory_hostname.split('-', 1)[1] }}"}}
    (tmp_path / "play.json").write_text(json.dumps([{"hosts": "others", "gather_facts": False, "tasks": [role]}]))
    code, output = run(tmp_path, str(tmp_path / "play.json"), others=[f"role-{role}" for role in ROLES])
    assert code != 0
    for role in ROLES:
        recap = re.search(rf"role-{role} : ok=\d+ changed=(\d+) unreachable=(\d+) failed=(\d+)", output)
        assert recap is not None, output
        assert recap[1] == "0", role
        assert "0" in (recap[2], recap[3]), role
        assert (recap[2], recap[3]) != ("0", "0"), role
        assert (f"Cannot run the role custodes.security_dr.{role} alone" in output) is (role in RUN_BY_A_PLAYBOOK)


def test_hosts_can_be_selected_in_the_inventory(tmp_path: Path) -> None:
    (tmp_path / "group_vars").mkdir()
    (tmp_path / "group_vars" / "all.yml").write_text("vault_snapshot_hosts: watchdog\n")
    _code, output = run(tmp_path, str(ROOT / "playbooks/deploy_vault_snapshots.yml"))
    assert re.findall(r"fatal: \[(\S+)\]: UNREACHABLE", output) == ["host-of-watchdog"], output


def test_work_directory_is_in_the_current_directory_without_pwd(tmp_path: Path) -> None:
    """The command sudo removes PWD."""
    defaults = Path(__file__).parents[2] / "roles/vault_recovery/defaults/main.yml"
    task = {"ansible.builtin.debug": {"var": "vault_recovery_directory"}}
    play = {"hosts": "localhost", "gather_facts": False, "vars_files": [str(defaults)], "tasks": [task]}
    (playbook := tmp_path / "play.yml").write_text(json.dumps([play]))
    finished = Playbook({}, tmp_path / "run", None, str(playbook), {"PWD": ""}).run()
    assert re.search(r"vault_recovery_directory: /\S+/vault-recovery", finished.output), finished.output


def test_listing_fails_if_its_directory_does_not_exist(tmp_path: Path) -> None:
    variables = {"vault_recovery_snapshot": f"{tmp_path}/typo/"}
    finished = Playbook(variables, tmp_path / "run", None, "playbooks/list_vault_snapshots.yml").run()
    assert "typo/ is not a directory that you can open" in finished.flat_output, finished.output


@pytest.mark.parametrize("name", ["Web Server 1", "web:prod"])
def test_a_name_is_no_pattern(tmp_path, name):
    selection = json.dumps({"host_detection_hosts": name})
    rc, output = run(tmp_path, "playbooks/assess_hosts.yml", "-e", selection, others=(name, "Web", "web", "prod"))
    assessment = json.loads((tmp_path / "host-assessment.json").read_text())
    assert (rc, [host["name"] for host in assessment["hosts"]]) == (0, [name]), output
    assert "No host of the inventory" not in output
