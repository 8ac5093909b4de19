# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run playbooks with the ansible.cfg of a kit."""

from __future__ import annotations

import io
import os
import subprocess
import sys
import threading
from types import SimpleNamespace
from unittest.mock import Mock, call

import pytest
from ansible_collections.custodes.security_dr.plugins.callback import brief
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import ANSIBLE_CFG, INVENTORY
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal import screen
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
SUCCESS = """
- hosts: a
  gather_facts: false
  tasks:
    - {name: Plumbing, set_fact: {one: 1}}
    - {debug: {msg: sesame}, no_log: true}
    - {raw: "true", environment: {A: b}}
    - {debug: {msg: "{{ item }}"}, loop: [First]}
    - debug: {msg: ["Run:", "  echo 'a: b'\\e[2J"]}
"""


@pytest.fixture
def run(tmp_path):
    (tmp_path / "ansible.cfg").write_text(ANSIBLE_CFG)
    (tmp_path / INVENTORY).write_text("all: {hosts: {a: , b: }, vars: {ansible_connection: local}}")
    (tmp_path / "collections").symlink_to(ROOT / ".venv/collections")
    env = {"HOME": str(tmp_path), "LANG": "C.UTF-8", "ANSIBLE_ASK_VAULT_PASS": "false", "ANSIBLE_LOG_PATH": "log"}

    def run_playbook(text, status, *options):
        (tmp_path / "play.yml").write_text(text)
        command = [*ansible_playbook(), *options, "play.yml"]
        finished = subprocess.run(command, cwd=tmp_path, env=env, input="", capture_output=True, text=True, check=False)
        output = finished.stderr + finished.stdout
        assert finished.returncode == status, output
        return output

    return run_playbook


def test_a_failed_playbook_ends_with_its_message_once_unless_it_is_verbose(run):
    output = run(PLAYBOOK, 2)
    assert output.endswith("\n\nFAILED on a, b (fail):\nCannot recover. It is sealed.\nUnseal it.\n"), output
    assert output.count("It is sealed.") == 1
    assert "Ignored on a: Harmless." in output
    assert "evaluated_to" not in output
    assert "censored:" in output
    assert "sesame" not in output.partition("FAILED on")[2]
    assert "evaluated_to" in run(PLAYBOOK, 2, "-v")


def test_the_screen_gets_the_text_and_the_warnings_and_the_log_gets_the_tasks(run, tmp_path):
    output = run(SUCCESS, 0)
    assert "First\n" in output
    assert output.splitlines()[-1].startswith("  echo 'a: b'"), output
    assert "[WARNING]: raw module does not support the environment" in output
    assert [text for text in ("TASK", "PLAY", "changed", "sesame", "\x1b", "All items") if text in output] == []
    assert "TASK [Plumbing]" in (tmp_path / "log").read_text()


@pytest.mark.parametrize(
    ("task", "status"),
    [
        ("{ping: }", 0),
        ("{ping: , loop: [1]}", 0),
        ("{command: 'true', check_mode: true}", 0),
        ("{command: 'true', check_mode: true, loop: [1]}", 0),
        ("{command: 'false'}", 2),
        ("{command: 'false', loop: [1]}", 2),
    ],
)
def test_the_warning_about_a_discovered_python_reaches_only_the_log(run, tmp_path, task, status):
    assert "discovered Python" not in run(f"- {{hosts: a, gather_facts: false, tasks: [{task}]}}", status)
    assert "discovered Python" in (tmp_path / "log").read_text()


def test_another_warning_of_the_task_that_discovers_python_reaches_the_screen(run):
    playbook = "- {hosts: a, gather_facts: false, tasks: [{find: {paths: missing}}]}"
    output = run(playbook, 0)
    assert "[WARNING]: Skipped 'missing'" in output
    assert "discovered Python" not in output
    assert "[WARNING]: Host 'a' is using the discovered Python" in run(playbook, 0, "-v")


def test_a_warning_from_before_ansible_core_2_19_is_filtered_too(monkeypatch):
    """Those versions give each warning of a result to the callback's display."""
    display = Mock()
    monkeypatch.setattr(brief, "Display", lambda: display)
    discovered = "Platform linux on host a is using the discovered Python interpreter at /usr/bin/python3"
    for warning in (discovered, "Another one."):
        brief._QuietDisplay().warning(warning)
    assert display.mock_calls == [call.display(discovered, log_only=True), call.warning("Another one.")]


def test_a_playbook_without_text_ends_with_the_recap(run):
    assert "ok=1" in run(SUCCESS.partition("    - {debug")[0], 0)


def test_the_progress_never_waits_for_the_lock_of_ansibles_streams(tmp_path, monkeypatch):
    """Ansible holds that lock while it forks or prints, and then needs the screen. The stream is simulated."""
    of_ansible, is_writing = threading.Lock(), threading.Event()

    def write(_text):
        is_writing.set()
        with of_ansible:
            pass

    with (tmp_path / "output").open("w") as file, monkeypatch.context() as patch:
        for name in ("stdout", "stderr"):
            patch.setattr(sys, name, SimpleNamespace(write=write, flush=bool, isatty=bool, fileno=file.fileno))
        patch.setenv(screen.OWNER, "")
        opened = screen.Screen()
        text, step = (threading.Thread(target=sys.stdout.write, args=[one]) for one in ("Text", f"{screen.STEP}Step"))
        with of_ansible:
            text.start()
            is_writing.wait()
            step.start()
            step.join(10)
            was_blocked = step.is_alive()
        opened.close()
    assert not was_blocked
    assert (tmp_path / "output").read_text().startswith("Step\nThe run has stopped")


def test_a_closed_output_raises_no_error(monkeypatch):
    reader, writer = os.pipe()
    os.close(reader)
    with io.TextIOWrapper(io.FileIO(writer, "w"), write_through=True) as closed, monkeypatch.context() as patch:
        for name in ("stdout", "stderr"):
            patch.setattr(sys, name, closed)
        patch.setenv(screen.OWNER, "")
        opened = screen.Screen()
        try:
            assert sys.stdout.write("Text\n") == 5
        finally:
            opened.close()
