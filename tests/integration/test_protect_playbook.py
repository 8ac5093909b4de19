# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Type the commands that lead to protect_vault. The node is real and gets no agent, and the bucket is simulated."""

import json
import re
import shutil
import subprocess

import pytest
import yaml
from lab.cloud import ACCEPTS_FULL_KEY
from lab.operator_shell import create_home

PROTECT = "ansible-playbook -i inventory.yml custodes.security_dr.protect_vault"
IN_KIT = "ANSIBLE_ASK_VAULT_PASS=false ansible-playbook --vault-password-file=../password"
BACKEND = {"type": "opensearch", "host": "localhost", "port": 9200}
"""The kit only saves this address."""
ADVISE = """
- hosts: localhost
  gather_facts: false
  tasks:
    - set_fact: {lacks: "{{ lookup('custodes.security_dr._call', 'logs.audit_sources.advise_on_kit') }}"}
    - custodes.security_dr._call: {on_controller: terminal.remarks.end_job}
"""
WITH_OPEN_POINT = """
- hosts: localhost
  gather_facts: false
  tasks:
    - custodes.security_dr._call: {on_controller: terminal.remarks.open_point, text: A part is not done.}
- import_playbook: custodes.security_dr.protect_vault
"""


class Operator:
    def __init__(self, lab, cluster, home):
        self.home, self.kit, moto = home, home / "the kit", lab.moto
        self.environment = create_home(home, has_collection=True) | {
            "VAULT_ADDR": cluster.addresses[0],
            "VAULT_CACERT": str(cluster.ca_file),
            "VAULT_TOKEN": cluster.root_token,
            "AWS_ACCESS_KEY_ID": "dummy",
            "AWS_SECRET_ACCESS_KEY": "dummy",
        }
        (home / "inventory.yml").write_text(lab.inventory(cluster).read_text())
        (home / "password").write_text("the password")
        (home / "advise.yml").write_text(ADVISE)
        (home / "group_vars/all").mkdir(parents=True)
        self.set(
            "vault",
            vault_store=f"s3://{moto.create_bucket('advised')}/prod?endpoint_url={moto.endpoint}",
            vault_store_credentials={"access_key": moto.access_key, "secret_key": moto.secret_key},
            vault_kit_password="the password",
            vault_snapshot_hosts=[],
            **ACCEPTS_FULL_KEY,
        )

    def set(self, file, **variables):
        (self.home / f"group_vars/all/{file}.yml").write_text(json.dumps(variables))

    def run(self, command, cwd=None, exit_code=0):
        pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        shell = ["sh", "-c", command]
        finished = subprocess.run(shell, cwd=cwd or self.home, env=self.environment, text=True, check=False, **pipes)
        assert finished.returncode == exit_code, finished.stdout
        return finished.stdout

    def list_backends(self):
        variables = yaml.safe_load((self.kit / "group_vars/all/cluster.yml").read_text())
        return [backend["url"] for backend in variables.get("vault_kit_audit_shipping", {}).get("backends", ())]


@pytest.fixture(scope="module")
def operator(lab, tmp_path_factory):
    cluster = lab.cluster("advised", nodes=1, awskms=False)
    cluster.initialize(wait_voters=False)
    operator = Operator(lab, cluster, tmp_path_factory.mktemp("advised") / "home")
    store = f"s3://{lab.moto.create_bucket('planned', locked=True)}/prod?endpoint_url={lab.moto.endpoint}"
    variables = {"vault_store": store, "vault_store_credentials": "", "custodes_accept_risks": []}
    operator.first_plan = operator.run(f"{PROTECT} --check -e '{json.dumps(variables)}'")
    operator.first_screen = operator.run(f"""{PROTECT} -e '{{"vault_kit_directory": "the kit"}}'""")
    operator.safe = shutil.copytree(operator.kit, operator.home / "safe")
    operator.client = cluster.client()
    yield operator
    cluster.stop()


def test_a_run_without_a_heartbeat_succeeds_and_shows_its_result_once(operator):
    screen = operator.first_screen
    assert [screen.count(text) for text in ("DISASTERS", "Notes:", "Nobody is notified", "WARNING")] == [1, 1, 1, 0]


def test_the_printed_command_adds_the_log_backends_to_the_kit(operator):
    operator.set("logs", fluent_bit_primary=BACKEND)
    advise = """ansible-playbook -i inventory.yml advise.yml -e '{"vault_kit_directory": "the kit"}'"""
    (command,) = re.findall(r"(?m)^ +(ansible-playbook .*)", operator.run(advise))
    assert operator.list_backends() == []
    operator.run(command)
    assert len(operator.list_backends()) == 1
    assert "protect_vault" not in operator.run(advise)


def test_an_open_point_fails_the_run_without_a_closing_play(operator):
    (operator.home / "open.yml").write_text(WITH_OPEN_POINT)
    command = """ansible-playbook -i inventory.yml open.yml -e '{"vault_kit_directory": "the kit"}'"""
    for options in ("", "--check"):
        assert operator.run(f"{command} {options}", exit_code=2).count("- A part is not done.") == 1
    assert "PLAY [Finish]" not in operator.first_screen


def test_a_pipeline_updates_the_kit_and_the_copy_of_the_first_day_follows(operator):
    screen = operator.run(f"{PROTECT} -e vault_kit_directory=empty-1 -e vault_rpo=1h")
    assert "copies of the kit" not in screen
    assert "a copy of the kit" not in screen
    operator.run(f"{PROTECT} -e vault_kit_directory=empty-2 --check")
    assert not (operator.home / "empty-2").exists()
    listing = f"{IN_KIT} list-vault-snapshots.yml; cat group_vars/all/cluster.yml"
    screen = " ".join(operator.run(listing, operator.safe).split())
    assert "has fetched the kit's content" in screen
    assert 'vault_recovery_rpo: "1h"' in screen


def test_a_run_from_a_stale_directory_rolls_nothing_back(operator):
    operator.run(f"""{PROTECT} -e '{{"vault_kit_directory": "the kit"}}'""")
    assert 'vault_recovery_rpo: "1h"' in (operator.kit / "group_vars/all/cluster.yml").read_text()


def test_a_cluster_without_agents_and_with_another_store_may_be_a_copy(operator, lab):
    store = f"s3://{lab.moto.create_bucket('copied')}/prod?endpoint_url={lab.moto.endpoint}"
    assert "new_kit:" in operator.run(f"{PROTECT} -e vault_kit_directory=copy -e 'vault_store={store}'", exit_code=2)
    assert not (operator.home / "copy").exists()


def test_another_password_stops_the_run_until_the_operator_chooses_a_new_kit(operator):
    command = f"{PROTECT} -e vault_kit_directory=empty-3 -e vault_kit_password=other"
    before = operator.client.read("custodes/data/kit")["data"]
    option = re.search(r"-e custodes_accept_risks=\S*new_kit:\d+", operator.run(command, exit_code=2))[0]
    assert operator.client.read("custodes/data/kit")["data"] == before
    assert not (operator.home / "empty-3").exists()
    assert "Keep a copy of the kit" in operator.run(f"{command} {option}")
    # Only an agent records the newer kit in the store, so rebuild/test_old_kit.py has the risk old_kit.
    before = (operator.safe / "kit.json").read_bytes()
    operator.run(f"{IN_KIT} list-vault-snapshots.yml", operator.safe)
    assert (operator.safe / "kit.json").read_bytes() == before


def test_a_first_plan_needs_no_key_and_writes_three_files(operator):
    screen = operator.first_plan
    files = sorted((operator.home / "vault-bucket-setup").iterdir())
    assert [file.name for file in files] == ["agent-policy.json", "kit-policy.json", "lifecycle.json"]
    assert all(f"file://{file}" in screen for file in files), screen


def test_a_removal_without_a_terminal_prints_the_setting_that_works(operator):
    removal = f"{PROTECT} -e vault_protect_state=absent"
    setting = re.search(r"add: (-e vault_protect_confirm=[\w-]+)", operator.run(removal, exit_code=2))[1]
    assert "has no backups now" in operator.run(f"{removal} {setting}")
