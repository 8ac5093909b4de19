# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ansible loads each released kit, unchanged, with today's collection. No server is needed."""

import os
import shutil
import subprocess

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import COLLECTION
from lab.playbook import ansible_playbook
from tools.checkout import ROOT
from unit.vault.kit.test_names_in_kits import COMMITS
from unit.vault.kit.test_released_kit import get_password, plant_sample

RENDER = """
- hosts: localhost
  gather_facts: false
  tasks:
    - set_fact: {rendered: "{{ q('vars', *q('varnames', '^vault_')) }}"}
"""


@pytest.mark.parametrize("commit", COMMITS)
def test_ansible_finds_the_playbooks_and_renders_the_variables(commit, tmp_path):
    sample = plant_sample(kit := tmp_path / "kit", commit)
    shutil.rmtree(collection := kit / "collections" / COLLECTION)
    collection.symlink_to(ROOT)
    (kit / "render.yml").write_text(RENDER)
    (tmp_path / "password").write_text(get_password(commit))
    env = {name: value for name, value in os.environ.items() if not name.startswith("ANSIBLE_")}
    env["ANSIBLE_ASK_VAULT_PASS"] = "false"
    playbooks = [name for name in sample if name.endswith(".yml") and "-" in name]

    for arguments in (["--syntax-check", *playbooks], ["render.yml"]):
        command = [*ansible_playbook(), "--vault-password-file", "../password", *arguments]
        finished = subprocess.run(
            command,
            cwd=kit,
            env=env,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=300,
            check=False,
        )
        assert finished.returncode == 0, finished.stdout + finished.stderr
