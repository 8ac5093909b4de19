# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a failing playbook with the ansible.cfg of a kit."""

from __future__ import annotations

import subprocess

from ansible_collections.custodes.security_dr.plugins.module_utils.kit.content import ANSIBLE_CFG, INVENTORY
from lab.playbook import ROOT, ansible_playbook

PLAYBOOK = """
- hosts: all
  gather_facts: false
  tasks:
    - {fail: {msg: Harmless.}, ignore_errors: true, run_once: true}
    - block:
        - {fail: {msg: sesame}, no_log: true}
      rescue:
        - {assert: {that: false, fail_msg: It is sealed.}, loop: [1]}
      always:
        - fail: {msg: "Cannot recover. It is sealed.\\nUnseal it."}
"""


def test_a_failed_playbook_ends_with_its_message_once_unless_it_is_verbose(tmp_path):
    (tmp_path / "ansible.cfg").write_text(ANSIBLE_CFG)
    (tmp_path / INVENTORY).write_text("all: {hosts: {a: , b: }, vars: {ansible_connection: local}}")
    (tmp_path / "play.yml").write_text(PLAYBOOK)
    (tmp_path / "collections").symlink_to(ROOT / ".venv/collections")
    env = {"HOME": str(tmp_path), "LANG": "C.UTF-8", "ANSIBLE_ASK_VAULT_PASS": "false"}

    def run(*options):
        command = [*ansible_playbook(), *options, "play.yml"]
        finished = subprocess.run(command, cwd=tmp_path, env=env, input="", capture_output=True, text=True, check=False)
        output = finished.stderr + finished.stdout
        assert finished.returncode == 2, output
        return output

    output = run()
    assert output.endswith("\n\nFailed on a, b:\nCannot recover. It is sealed.\nUnseal it.\n"), output
    assert output.count("It is sealed.") == 1
    assert "msg: Harmless.\n...ignoring" in output
    assert "evaluated_to" not in output
    assert "censored:" in output
    assert "sesame" not in output.partition("PLAY RECAP")[2]
    assert "evaluated_to" in run("-v")
