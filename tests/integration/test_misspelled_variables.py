# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The first task of a playbook, on a terminal and without one, with Ansible's default configuration."""

import json
import re
import subprocess

import pytest
from lab.operator_shell import create_home, type_command

TYPO = "vault_snapshot_max_gae"
SNAPSHOT = f"ansible-playbook custodes.security_dr.snapshot_vault -e vault_snapshot_dest=./taken.snap -e {TYPO}=60"


@pytest.fixture(scope="module")
def node(lab):
    cluster = lab.cluster("misspelled", nodes=1, awskms=False)
    cluster.initialize()
    yield cluster
    cluster.destroy()


@pytest.fixture
def shell(node, tmp_path):
    login = {"VAULT_ADDR": node.addresses[0], "VAULT_CACERT": str(node.ca_file), "VAULT_TOKEN": node.root_token}
    return {**create_home(tmp_path, has_collection=True), **login}


def run_unattended(command, cwd, env):
    pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    return subprocess.run(command.split(), cwd=cwd, env=env, text=True, check=False, **pipes)


@pytest.mark.parametrize(("answer", "is_taken"), [("", False), ("yes", True)])
def test_a_terminal_asks_before_any_change(shell, tmp_path, answer, is_taken):
    run = type_command(SNAPSHOT, tmp_path, shell, {"Type yes": answer})
    assert (run.rc == 0, (tmp_path / "taken.snap").exists()) == (is_taken, is_taken), run.output
    assert TYPO in run.output.partition("Type yes")[0]


def test_an_unattended_run_stops_and_prints_the_setting_without_rendering_a_value(shell, tmp_path):
    value = f"{{{{ lookup('pipe', 'touch {tmp_path}/rendered') }}}}"
    (tmp_path / "hosts.json").write_text(json.dumps({"all": {"hosts": {"a": {}, "b": {"vault_rop": value}}}}))
    run = run_unattended(f"{SNAPSHOT} -i hosts.json", tmp_path, shell)
    assert run.returncode != 0, run.stdout
    assert not (tmp_path / "taken.snap").exists()

    setting = re.search(r"-e custodes_accept_risks=[\w:,]+", run.stdout)[0]
    run = run_unattended(f"{SNAPSHOT} -i hosts.json {setting}", tmp_path, shell)
    assert run.returncode == 0, run.stdout
    assert (tmp_path / "taken.snap").exists()
    assert not (tmp_path / "rendered").exists()
    assert all(name in run.stdout.split("TASK [")[-1] for name in (TYPO, "vault_rop"))


def test_an_assessment_does_not_ask_and_prints_little_besides_its_report(shell, tmp_path):
    run = type_command("ansible-playbook custodes.security_dr.assess_vault -e vault_RPO=10s", tmp_path, shell, {})
    assert run.rc == 0, run.output
    lines = run.output.splitlines()
    first, last = (next(n for n, line in enumerate(lines) if text in line) for text in ("(survives: ", "JSON: "))
    assert "vault_RPO" in "".join(lines[first:last])
    assert len(lines[:first] + lines[last + 1 :]) <= 25, run.output


@pytest.mark.parametrize("options", ["assess_vault -e vault_assess_failon=fails", "prove_vault -e vault_binry=bao"])
def test_a_misspelled_gate_or_proof_does_not_pass(shell, tmp_path, options):
    run = run_unattended(f"ansible-playbook custodes.security_dr.{options}", tmp_path, shell)
    assert (run.returncode, "custodes_accept_risks=ignored:vault_" in run.stdout) == (2, True), run.stdout
