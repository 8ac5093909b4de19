# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the playbooks of a kit that every user can write to. chmod simulates a stick."""

import re
import subprocess
from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import ENTRY_POINTS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.directory import write_kit
from lab.operator_shell import create_home, type_command
from unit.closed_port import CLOSED
from unit.vault.kit.test_kit import REQUEST, ROOT, Cipher

LIST = "ansible-playbook list-vault-snapshots.yml"
ADVICE = re.compile(r"\(umask.*")


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    directory = tmp_path_factory.mktemp("open")
    stick = directory / "my stick"
    hosts = {"a": {"vault_api_addr": f"https://{CLOSED}", "ansible_connection": "local"}}
    request = replace(REQUEST, variables={"vault_recovery_store": str(tmp_path_factory.mktemp("store"))}, hosts=hosts)
    write_kit(stick, request, Cipher(), ROOT, check_mode=False)
    (stick / "vault-recovery").mkdir()
    subprocess.run(["chmod", "-R", "777", stick], check=True)
    environment = create_home(directory / "home", has_collection=False)
    return lambda command, cwd=stick: type_command(command, cwd, environment, {"Vault password": "password"})


@pytest.mark.parametrize("file", [entry.file for entry in ENTRY_POINTS])
def test_each_playbook_shows_the_command(run, file):
    assert ADVICE.search(run(f"ansible-playbook {file}").output)


@pytest.mark.parametrize(
    "command", [LIST, f"{LIST} -i inventory.yml", "env ANSIBLE_CONFIG=ansible.cfg ansible-playbook recover-vault.yml"]
)
def test_the_command_in_the_error_gives_a_working_kit(run, command):
    refused = run(command)
    assert refused.rc != 0
    advice = ADVICE.findall(refused.output)[-1]
    copy = subprocess.check_output(["sh", "-c", f"{advice} && pwd"], text=True).strip()
    listed = run(LIST, copy)
    assert (listed.rc, ADVICE.search(listed.output)) == (0, None)


def test_a_run_that_replaces_the_configuration_with_arguments_works(run):
    assert run(f"{LIST} -i inventory.yml --ask-vault-pass").rc == 0
