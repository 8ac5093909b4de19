# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Real playbooks in a real kit, with directory stores and without a cluster."""

import json
import os
import shutil
import subprocess
import sys
import time

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.kit_record import (
    describe_kit,
    write_kit_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.directory import write_kit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.sealing import new_key
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.files import ROOT
from lab.stores import open_store
from unit.closed_port import CLOSED
from unit.vault.kit.test_kit import Cipher
from unit.vault.kit.test_published import publish

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def kit(tmp_path_factory):
    """Return a kit whose former store has the record of another copy."""
    directory = tmp_path_factory.mktemp("site")
    former, current = ({"type": "filesystem", "path": str(directory / name)} for name in ("former", "current"))
    write_kit_record(
        open_store(former), describe_kit("id", [], {}, "", True, edition={"revision": "other"}), time.time()
    )
    variables = {
        "vault_recovery_store": current,
        "vault_store_history": [former],
        "vault_recovery_canaries": ["a/b"],
        "vault_recovery_auth": {"auth_method": "approle", "role_id": "role-1", "secret_id": "secret-1"},
    }
    hosts = {"node": {"vault_api_addr": f"https://{CLOSED}", "ansible_connection": "local"}}
    write_kit(directory / "kit", Request("id", "prod", variables, hosts), Cipher(), ROOT, check_mode=False)
    (directory / "password").write_text("password")
    (directory / "kit/new-hosts").write_text("[vault]\nnew ansible_connection=local\n")
    return directory / "kit"


def run(kit, *arguments):
    environment = {
        "PATH": os.environ["PATH"],
        "HOME": str(kit.parent),
        "LANG": "C.UTF-8",
        "ANSIBLE_ASK_VAULT_PASS": "0",
    }
    options = [
        "--check",
        "--vault-password-file=../password",
        f"-e ansible_become=false ansible_python_interpreter={sys.executable}",
    ]
    command = [sys.executable, "-m", "ansible", "playbook", *arguments, *options]
    finished = subprocess.run(command, cwd=kit, env=environment, input="", capture_output=True, text=True, check=False)
    return " ".join((finished.stdout + finished.stderr).split())


@pytest.mark.parametrize("playbook", ["recover-vault.yml", "protect-vault.yml"])
def test_the_playbook_reports_that_the_backups_have_moved_back(kit, playbook):
    assert "The backups have moved back" in run(kit, playbook)


def test_a_copy_runs_with_the_variables_and_the_nodes_of_the_newest_content(tmp_path):
    store = {"type": "filesystem", "path": str(tmp_path)}
    key, copy = new_key(), tmp_path / "copy"

    def write(host, **variables):
        hosts = {host: {"vault_api_addr": f"https://{CLOSED}", "ansible_connection": "local"}}
        request = Request("id", "prod", {"vault_recovery_store": store, **variables}, hosts, key=key)
        write_kit(tmp_path / "kit", request, Cipher(), ROOT, check_mode=False)

    write("lost", vault_recovery_auth={"secret_id": "first"}, vault_protect_spare_auth={"secret_id": "dropped"})
    shutil.copytree(tmp_path / "kit", copy)
    write("added", vault_recovery_auth={"secret_id": "second"}, vault_recovery_rpo=60)
    publish(tmp_path / "kit", key, store)
    (tmp_path / "password").write_text("password")
    (copy / "group_vars/all/local.yml").write_text("vault_recovery_rpo: 5")
    has_login = "hostvars.added.vault_recovery_auth.secret_id == 'second'"
    facts = f"[groups.vault, {has_login}, vault_protect_spare_auth, vault_recovery_rpo]"
    play = {"hosts": "localhost", "gather_facts": False, "tasks": [{"fail": {"msg": f"{{{{ {facts} | to_json }}}}"}}]}
    fetch = yaml.safe_load((copy / "recover-vault.yml").read_text())[0]
    (copy / "show.yml").write_text(json.dumps([fetch, play]))
    output = run(copy, "show.yml")
    assert '[["added"], true, {}, 5]' in output
    assert "It changes the nodes, logins or keys, settings." in output


def test_an_inventory_without_addresses_gets_advice(kit):
    assert "Omit -i" in run(kit, "-i", "new-hosts", "assess-vault.yml")
