# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a playbook has the same result with the lab's fork server and callback as with an unmodified Ansible."""

from __future__ import annotations

import re
from pathlib import Path

from lab.playbook import FORKED_MODULES, Playbook

PLAY = """
- hosts: all
  gather_facts: false
  vars: {items: [1], ansible_connection: local, ansible_python_interpreter: "{{ ansible_playbook_python }}"}
  tasks:
    - ansible.builtin.set_fact: {own: "{{ inventory_hostname }}"}
    - ansible.builtin.debug: {msg: "{{ own }} {{ private }} {{ items.append(2) }}"}
      vars: {private: task}
    - ansible.builtin.debug: {msg: "{{ own }} {{ private | default('gone') }} {{ item }}"}
      loop: "{{ items }}"
    - ansible.builtin.debug: {msg: "{{ item | default('no item') }} {{ items }}"}
    - ansible.builtin.ping: {data: "{{ own }}"}
      when: own == 'one'
      register: pinged
    - ansible.builtin.debug: {var: pinged}
    - ansible.builtin.ping:
      when: undefined_variable
      ignore_errors: true
    - ansible.builtin.assert: {that: false, fail_msg: hidden}
      no_log: true
      ignore_errors: true
    - block:
        - ansible.builtin.assert: {that: own == 'one', fail_msg: "not {{ own }}"}
      rescue:
        - ansible.builtin.fail: {msg: "{{ ansible_failed_result.msg }}"}
    - ansible.builtin.debug: {msg: "{{ lookup('ansible.builtin.env', 'HOME') }} {{ '\\\\n' }}"}
    - ansible.builtin.debug: {msg: "#jinja2:variable_start_string:'[%',variable_end_string:'%]'\\n{{ own }} [% own %]"}
    - ansible.builtin.debug: {msg: "{{ own }} [% own %]"}
    - ansible.builtin.debug: {msg: "process {{ lookup('ansible.builtin.pipe', 'echo $PPID') }}"}
"""


def test_output_is_the_same_without_a_fork(tmp_path: Path) -> None:
    play = tmp_path / "play.yml"
    play.write_text(PLAY)
    outputs, forked = [], []
    # The last run uses the same server as the run before it, and finds all templates in the cache.
    for environment in ({}, FORKED_MODULES, FORKED_MODULES):
        run = Playbook({}, tmp_path / "run", name=str(play), env=environment).start("-i", "one,two", "--forks=1")
        finished = run.finish()
        assert finished.rc == 2, finished.output
        (pid,) = re.findall(r"process (\d+)", finished.output)
        forked.append(int(pid) != run.pid)
        outputs.append(finished.output.replace(f"process {pid}", "process"))
    assert forked == [True, False, False]
    assert outputs[0] == outputs[1] == outputs[2]
