# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test how a recovery spreads a request over the hosts of its play. Shell commands simulate the servers."""

import json
import sys

import pytest
from lab.playbook import Playbook
from lab.processes import free_port


def role(file):
    return {"import_role": {"name": "custodes.security_dr.vault_recovery", "tasks_from": file}}


def test_hosts_work_together_and_the_controller_works_for_one_outside_the_play(tmp_path):
    log, answers = tmp_path / "log", tmp_path / "answers.json"
    # Each stop waits for the next one, so they end only if they run simultaneously.
    partners = {"one": "two", "two": "left-out", "left-out": "one"}
    hosts = {"away": {"ansible_host": "127.0.0.1", "ansible_port": free_port()}}
    for name, partner in partners.items():
        (tmp_path / f"{name}.lock").mkdir()
        wait = f"timeout 60 sh -c 'until [ -e {partner} ]; do sleep 0.1; done'"
        hosts[name] = {
            "ansible_connection": "local",
            "vault_recovery_stop_command": f"cd {tmp_path} && touch {name} && {wait} && echo stop >> {log}",
            "vault_recovery_start_command": f"echo start >> {log}",
            "vault_recovery_lock_path": str(tmp_path / f"{name}.lock"),
        }
    (inventory := tmp_path / "hosts.json").write_text(json.dumps({"vault": {"hosts": hosts}}))
    wanted = [(name, host) for name in ("stop", "start") for host in hosts]
    operations = [{"host": host, "name": name, "options": {}, "settings": {}} for name, host in wanted]
    result = {"request": {"operations": operations}, "unlock": list(partners), "lock_id": "id"}
    # This task also simulates a step that fails.
    step = {"raw": f"printf %s {{{{ __vault_recovery_answers | to_json | quote }}}} > {answers}; false"}
    tasks = [{"block": [role("operations"), {**step, "run_once": True}], "always": [role("unlock")]}]
    play = {"hosts": "localhost:vault", "gather_facts": False, "tasks": tasks}
    (file := tmp_path / "play.json").write_text(json.dumps([play]))
    variables = {"vault_recovery_result": result, "ansible_become": False}

    finished = Playbook(variables, tmp_path / "run", inventory, str(file)).run("--limit", "localhost,one,two,away")

    assert (finished.rc, finished.output.count("fatal:")) == (2, 1), finished.output
    assert sorted(log.read_text().split()) == ["start"] * 3 + ["stop"] * 3
    given = json.loads(answers.read_text())
    assert sorted((one["item"]["name"], one["item"]["host"]) for one in given) == sorted(wanted)
    assert {one["item"]["host"] for one in given if one.get("host_unreachable")} == {"away"}
    assert not list(tmp_path.glob("*.lock"))


@pytest.mark.parametrize(("name", "file"), [("vault_recovery", "operations"), ("vault_quorum", "on_hosts")])
def test_a_host_uses_the_python_that_the_team_has_configured(tmp_path, name, file):
    python = tmp_path / "python"
    python.write_text(f'#!/bin/sh\ntouch {tmp_path}/used\nexec {sys.executable} "$@"\n')
    python.chmod(0o755)
    hosts = {"one": {"ansible_connection": "local", "vault_recovery_log_command": "true"}}
    (inventory := tmp_path / "hosts.json").write_text(json.dumps({"vault": {"hosts": hosts}}))
    task = {"import_role": {"name": f"custodes.security_dr.{name}", "tasks_from": file}}
    (play := tmp_path / "play.json").write_text(
        json.dumps([{"hosts": "localhost", "gather_facts": False, "tasks": [task]}])
    )
    operations = [{"host": "one", "name": "read_log", "options": {}, "settings": {}}]
    variables = {f"{name}_result": {"request": {"operations": operations}}, "ansible_become": False}
    environment = {"ANSIBLE_PYTHON_INTERPRETER": str(python)}

    finished = Playbook(variables, tmp_path / "run", inventory, str(play), environment).run()

    assert (finished.rc, (tmp_path / "used").exists()) == (0, True), finished.output
