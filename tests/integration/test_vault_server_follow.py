# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the vault_server role joins and unseals a standby site. The hosts' answers and systemd are simulated."""

from __future__ import annotations

import json
import os

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.active import find_active_site
from lab.playbook import Playbook
from lab.processes import wait_for


@pytest.mark.openbao
def test_site_b_follows_a_site_without_addresses_once_it_has_key_shares(lab, tmp_path):
    cluster = lab.cluster("follow", nodes=2, awskms=False, start=False)
    leader, follower = cluster.nodes
    config = json.loads(follower.config_file.read_text())
    config["storage"]["raft"]["retry_join_as_non_voter"] = True
    follower.config_file.write_text(json.dumps(config))
    # The role recognizes the site of a Raft member by its host.
    port = leader.cluster_port
    leader.config_file.write_text(leader.config_file.read_text().replace(f"127.0.0.1:{port}", f"127.0.0.2:{port}"))
    cluster.start()
    keys = leader.client().sys.initialize(secret_shares=1, secret_threshold=1)["keys"]
    leader.client().sys.submit_unseal_keys(keys)
    wait_for("site A is active", lambda: leader.health() == 200)

    hosts = {
        "vault": {"hosts": {"a1": {}}},
        "vault_site_b": {"hosts": {"b1": {"vault_api_addr": cluster.addresses[1], "ansible_connection": "local"}}},
    }
    (inventory := tmp_path / "inventory.json").write_text(json.dumps(hosts))
    answers = {"a1": "@server active\n@end", "b1": "@server deployed\n@end"}
    sites = find_active_site({"a": ["a1"], "b": ["b1"]}, answers)[0]
    role = {"name": "custodes.security_dr.vault_server"}
    tasks = [
        {"ansible.builtin.set_fact": {"__vault_server_outdated": False, "__vault_server_node": "b1"}},
        *({"ansible.builtin.include_role": {**role, "tasks_from": name}} for name in ("plan_sites", "join", "follow")),
    ]
    systemctl = tmp_path / "systemctl"
    systemctl.write_text("#!/bin/sh\necho LoadState=loaded\necho ActiveState=active\n")
    systemctl.chmod(0o700)
    play = {"hosts": "vault_site_b", "gather_facts": False, "tasks": tasks}
    play["environment"] = {"PATH": f"{tmp_path}:{os.defpath}"}
    play["vars"] = {"ansible_python_interpreter": "{{ ansible_playbook_python }}"}
    (file := tmp_path / "play.json").write_text(json.dumps([play]))
    environment = {"BAO_ADDR": cluster.addresses[0], "BAO_CACERT": str(cluster.ca_file)}

    def run(**variables):
        # The plan refuses a running server without a record.
        variables |= {"__vault_sites": sites, "vault_server_protect_data": False}
        variables["vault_server_data_path"] = str(follower.data)
        return Playbook(variables, tmp_path / "run", inventory, str(file), environment).run()

    result = run()
    assert result.rc != 0
    assert "set vault_server_unseal_keys" in result.flat_output, result.output
    result = run(vault_server_unseal_keys=keys)
    assert result.rc == 0, result.output
    assert follower.health() == 429
