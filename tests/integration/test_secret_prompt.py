# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the action secret_prompt with ansible-playbook on a pseudo-terminal."""

import json
import os
from contextlib import closing

from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.key_shares import parse_key_shares
from lab.playbook import ROOT, ansible_playbook
from lab.processes import spawn, wait_for
from lab.terminal import Terminal

SHARES = [f"{number:02x}" * 33 for number in range(1, 16)]
# The text is longer than one read from a terminal.
INIT = "".join(f"Unseal Key {n}: {share}\n" for n, share in enumerate(SHARES, 1)) + "\nInitial Root Token: hvs.root"
ANSWERS = {
    "paste": (INIT.replace("\n", "\r") + "\r", INIT),
    "line": ("one twx\x7fo\r", "one two"),
    "windows": ("# comment\r\nkey\r\n", "# comment\nkey"),
    "empty": ("\r", ""),
    "interrupted": ("part\x03", None),
}


def test_each_prompt_gets_its_whole_answer_and_the_shell_gets_nothing(tmp_path):
    action = "custodes.security_dr.secret_prompt"
    tasks = [
        {action: {"prompt": f"Type-{name}"}, "no_log": True, "register": name, "ignore_errors": True}
        for name in ANSWERS
    ]
    tasks.append({action: {"prompt": "Without no_log"}, "register": "shown", "ignore_errors": True})
    content = "{{ [" + ", ".join(ANSWERS) + ", shown] | to_json }}"
    tasks.append({"copy": {"content": content, "dest": str(tmp_path / "results")}, "no_log": True})
    (playbook := tmp_path / "play.yml").write_text(
        json.dumps([{"hosts": "localhost", "gather_facts": False, "tasks": tasks}])
    )
    environment = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "LANG": "C.UTF-8", "TERM": "xterm"}
    output = tmp_path / "output"
    with closing(Terminal()) as terminal, output.open("wb") as log:
        command = terminal.attach([*ansible_playbook(), "-vvv", str(playbook)])
        process = spawn(command, log, env={**environment, "PYTHONUNBUFFERED": "1"}, cwd=ROOT)
        for name, (keys, _answer) in ANSWERS.items():
            wait_for(name, lambda name=name: f"Type-{name}" in output.read_text() and terminal.is_read_by(process.pid))
            terminal.type(keys)

        assert process.wait(60) == 0, output.read_text()
        assert (terminal.read_echo(), terminal.read_unused()) == (b"", b"")
    *results, shown = json.loads((tmp_path / "results").read_text())
    assert [result.get("user_input") for result in results] == [answer for _keys, answer in ANSWERS.values()]
    assert parse_key_shares(results[0]["user_input"]) == SHARES
    assert results[-1]["failed"]
    assert shown["failed"]
    assert not [secret for secret in (*SHARES, "hvs.root") if secret in output.read_text()]
