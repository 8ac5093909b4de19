# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The code that a host keeps during a run, through a real Ansible. Both inventory hosts are this machine."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
import yaml
from lab.playbook import ROOT, ansible_playbook

SECRET = "only-for-the-host"
CHECKSUM = "tail -c +33 $ANSIBLE_LOCAL_TEMP/*/custodes-code/code.zip | sha256sum | cut -c -24"
LIST = f"echo /tmp/custodes-code-$(id -u)-$({CHECKSUM})"


def call(register, name, **options):
    return {"custodes.security_dr._bundled": {"module_name": name, "module_options": options}, "register": register}


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    directory = tmp_path_factory.mktemp("bundle")
    leaked = {
        "entries": [
            {"kind": "file", "path": f"{directory}/{SECRET}", "owner": "", "group": "", "mode": "0600", "content": ""}
        ],
        "secrets": [SECRET],
    }
    hosts = "{{ q('custodes.security_dr._hosts_with_code') }}"
    names = ("alone", "before", "first", "again", "wrong", "kept", "hosts")
    results = {name: f"{{{{ {name} }}}}" for name in names}
    tasks = [
        {**call("alone", "_vault_server_host", step="apply", job=leaked), "vars": {"__custodes_keeps_code": False}},
        {"set_fact": {"before": hosts}},
        call("first", "_vault_server_host", step="apply", job=leaked),
        # This simulates a reboot.
        {"raw": f"rm -rf $({LIST})", "check_mode": False, "run_once": True},
        call("again", "_vault_server_host", step="apply", job=leaked),
        {**call("wrong", "_vault_server_host", step="unknown", job=leaked), "ignore_errors": True},
        {**call("lost", "_vault_server_host"), "delegate_to": "lost", "ignore_unreachable": True},
        {"raw": LIST, "check_mode": False, "register": "kept"},
        {"set_fact": {"hosts": hosts}},
        {"import_tasks": str(ROOT / "playbooks/tasks/remove_code.yml")},
        {"copy": {"content": results, "dest": str(directory / "results")}, "check_mode": False, "run_once": True},
    ]
    play = {"hosts": "one:two", "gather_facts": False, "vars": {"__custodes_keeps_code": True}, "tasks": tasks}
    (directory / "play.yml").write_text(yaml.safe_dump([play]))
    (directory / "ssh").write_text("#!/bin/sh\nexit 255\n")
    (directory / "ssh").chmod(0o700)
    local = f"ansible_connection=local ansible_become=false ansible_python_interpreter={sys.executable}"
    (directory / "hosts").write_text(f"one {local}\ntwo {local}\nlost ansible_ssh_executable={directory}/ssh\n")
    environment = {
        **os.environ,
        "ANSIBLE_LOCAL_TEMP": str(directory / "tmp"),
        "ANSIBLE_COLLECTIONS_PATH": str(ROOT / ".venv/collections"),
    }
    command = [*ansible_playbook(), "-i", "hosts", "play.yml", "--check", "-vvv"]
    done = subprocess.run(
        command, cwd=directory, env=environment, input="", capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr
    return {**json.loads((directory / "results").read_text()), "output": done.stdout, "directory": directory}


def test_the_result_is_that_of_the_plain_module_even_after_the_code_has_vanished(run):
    assert run["alone"]["changes"]
    assert run["first"]["changes"] == run["again"]["changes"] == run["alone"]["changes"]
    assert "value of step" in run["wrong"]["msg"]


def test_check_mode_and_masking_apply(run):
    assert not (run["directory"] / SECRET).exists()
    assert SECRET not in run["output"]


def test_only_a_play_that_asks_for_it_leaves_code_on_a_host(run):
    assert run["before"] == []


def test_the_code_is_removed_from_the_reachable_hosts(run):
    assert run["hosts"] == ["one", "two"]
    assert not Path(run["kept"]["stdout"].strip()).exists()
