# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check what the tasks of roles and playbooks send to servers, and what they accept from servers."""

from __future__ import annotations

from functools import cache
from typing import Any

import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils import loader
from unit.test_skeleton import COLLECTION, MODULES, ROOT, fragments, tasks

# These tasks need a login. The operator or the role sets it with module_defaults or with a dictionary of options.
NEEDS_LOGIN = {
    "roles/vault_server/tasks/upgrade_snapshot.yml": {"vault_raft_snapshot"},
    "playbooks/review_lost_window.yml": {"vault.lost_window.tasks.review", "vault.lost_window.tasks.repair"},
    "playbooks/snapshot_vault.yml": {"vault_raft_snapshot"},
    "playbooks/verify_drill_records.yml": {"drill_signature"},
    "roles/ca_rotation/tasks/probe.yml": {"ca_issue_probe"},
    "roles/dr_drill/tasks/finish.yml": {"drill_signature"},
    "roles/vault_server/tasks/check_mounts.yml": {"vault.node.api_tasks.check_mounts"},
    "roles/vault_server/tasks/restart.yml": {"vault.node.api_tasks.step_down"},
    "roles/vault_server/tasks/audit.yml": {"vault.node.api_tasks.enable_audit_file"},
    "roles/vault_server/tasks/votes.yml": {"vault.node.api_tasks.demote_voters"},
    "roles/vault_server/tasks/wait.yml": {"vault_cluster_info"},
}


@cache
def list_tasks() -> list[tuple[str, dict[str, Any]]]:
    paths = [*ROOT.glob("roles/*/tasks/*.yml"), *ROOT.glob("roles/*/handlers/*.yml"), *ROOT.glob("playbooks/*.yml")]
    return [
        (str(path.relative_to(ROOT)), task)
        for path in paths
        for task in tasks(yaml.load(path.read_text(), yaml.CSafeLoader))
    ]


def may_send_ambient_token(module: str, options: Any) -> bool:
    """Return whether the task can fall back to VAULT_TOKEN or ~/.vault-token."""
    if not isinstance(options, dict):
        return True
    if "token" in options:
        return "omit" in options["token"]
    goal = options.get("wait_for", "")
    return module != "vault_cluster_info" or "redundant" in goal or "{{" in goal


def test_only_tasks_that_need_a_login_can_send_an_ambient_token() -> None:
    modules = {f"{COLLECTION}.{path.stem}": path.stem for path in MODULES if "auth" in fragments(path)}
    found: dict[str, set[str]] = {}
    for file, task in list_tasks():
        for name in modules.keys() & task.keys():
            if may_send_ambient_token(modules[name], task[name]):
                found.setdefault(file, set()).add(modules[name])
        function = task.get(f"{COLLECTION}._call", {}).get("on_host")
        if function and loader.get_task_type(loader.load(function)) == "LoginTask":
            found.setdefault(file, set()).add(function)
    assert found == NEEDS_LOGIN


def test_only_the_archive_download_uses_the_uri_module() -> None:
    """The uri module copies response headers into its result, where they can stop Ansible. Use requests.send."""
    files = [file for file, task in list_tasks() if "ansible.builtin.uri" in task]
    assert files == ["roles/vault_server/tasks/unpack.yml"]
