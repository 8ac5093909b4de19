# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that vault_server_audit_file gives Vault its audit device, or an open point. The nodes are this machine."""

from __future__ import annotations

import json

import pytest
from lab.playbook import Playbook

pytestmark = pytest.mark.vault


def test_the_device_is_enabled_or_an_open_point(lab, tmp_path):
    cluster = lab.cluster("audit", nodes=1)
    audit_file = tmp_path / "audit.log"
    local = {"ansible_connection": "local", "ansible_python_interpreter": "{{ ansible_playbook_python }}"}
    local["vault_api_addr"] = cluster.addresses[0]
    tasks = [
        {"ansible.builtin.set_fact": {"__vault_server_outdated": False}},
        {"ansible.builtin.include_role": {"name": "custodes.security_dr.vault_server", "tasks_from": "verify"}},
        {"custodes.security_dr._call": {"on_controller": "terminal.remarks.end_job"}, "run_once": True},
    ]
    variables = {"vault_server_audit_file": str(audit_file), "vault_server_ca_cert": str(cluster.ca_file)}
    inventory, play = tmp_path / "inventory.json", tmp_path / "play.json"
    inventory.write_text(json.dumps({"vault": {"hosts": {"one": {}, "two": {}}, "vars": local}}))

    def run(*arguments, token="", serial=0):
        play.write_text(json.dumps([{"hosts": "vault", "gather_facts": False, "serial": serial, "tasks": tasks}]))
        return Playbook(variables, tmp_path / "run", inventory, str(play), {"VAULT_TOKEN": token}).run(*arguments)

    new = run()
    assert (new.rc, "no audit device" in new.flat_output) == (0, True), new.output
    cluster.initialize()
    anonymous = run()
    assert (anonymous.rc, f"No node writes {audit_file}" in anonymous.flat_output) == (2, True), anonymous.output
    limited = run("--limit=one", token=cluster.root_token)
    assert (limited.rc, "without --limit" in limited.flat_output, audit_file.exists()) == (2, True, False), (
        limited.output
    )
    in_batches = run(token=cluster.root_token, serial=1)
    assert in_batches.rc == 0, in_batches.output
    assert cluster.client().sys.list_enabled_audit_devices()["data"]["file/"]["options"]["file_path"] == str(audit_file)
    without_login = run()
    assert without_login.rc == 0, without_login.output
