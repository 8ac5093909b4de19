# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that vault_store changes nothing for a play from before it became a default. No server is needed."""

import json

import pytest
import yaml
from lab.playbook import ROOT, Playbook


def run(directory, variables, tasks):
    play = {"hosts": "localhost", "gather_facts": False, "vars": variables, "tasks": tasks}
    (file := directory / "play.json").write_text(json.dumps([play]))
    return Playbook({}, directory / "run", name=str(file)).run().flat_output


@pytest.mark.parametrize(
    ("is_failover", "expected"), [(True, "ignores vault_store"), (False, "Cannot use vault_store")]
)
def test_an_invalid_value_does_not_stop_a_failover(tmp_path, is_failover, expected):
    variables = {"vault_store": "ftp://backups/prod", "vault_recovery_directory": str(tmp_path)}
    if is_failover:
        variables["vault_recovery_failover"] = {"to": "b", "directory": str(tmp_path)}
    task = {"custodes.security_dr._call": {"on_controller": "recovery.step.advance", "through": 1}}
    output = run(tmp_path, variables, [task])
    assert expected in output
    assert ("it needs hosts in the inventory groups" in output) == is_failover


@pytest.mark.parametrize("is_kept", [True, False])
def test_an_installed_agent_keeps_its_directory_only_if_the_play_says_so(tmp_path, is_kept):
    """The facts of the host are simulated. The role refuses the relative path if it would use it."""
    configs = {"snapshot": {"destinations": ["/var/backups/vault"]}}
    facts = {"configs": configs, "added_stores": [], "problems": ["the end of the test"]}
    variables = {"vault_store": "relative/path", "vault_api_addr": "https://127.0.0.1:8200"}
    variables["vault_snapshot_admin"] = {"token": "unused"}
    if is_kept:
        variables["vault_snapshot_destinations"] = ["/var/backups/vault"]
    tasks = [
        {"ansible.builtin.import_role": {"name": "custodes.security_dr.vault_snapshot"}, "when": False},
        {"ansible.builtin.set_fact": {"__vault_snapshot_inspection": {"host": facts}}},
        *yaml.safe_load((ROOT / "roles/vault_snapshot/tasks/main.yml").read_text())[1:],
    ]
    assert ("the end of the test" if is_kept else "it is not a URL") in run(tmp_path, variables, tasks)
