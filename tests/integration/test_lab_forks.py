# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a playbook has the same result with the lab's fork server and callback as with an unmodified Ansible."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from ansible._internal._datatag._tags import SourceWasEncrypted
from ansible.executor.module_common import ModuleDepFinder
from ansible.module_utils._internal._datatag import AnsibleTagHelper
from ansible.parsing.utils.yaml import from_yaml
from ansible.template import trust_as_template
from lab import ansible_caches
from lab.playbook import FORKED_MODULES, ROOT, Playbook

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
    - ansible.builtin.pause: {prompt: Continue}
    - ansible.builtin.debug: {msg: "{{ 1 + }}"}
      loop: [first, second]
      ignore_errors: true
    - ansible.builtin.debug: {msg: "{{ lookup('ansible.builtin.template', item ~ '/main.j2') }}"}
      loop: [first, second]
    - ansible.builtin.debug: {msg: "process {{ lookup('ansible.builtin.pipe', 'echo $PPID') }}"}
"""


def test_output_is_the_same_without_a_fork(tmp_path: Path) -> None:
    play = tmp_path / "play.yml"
    play.write_text(PLAY)
    for name in ("first", "second"):
        # The same template includes a different file in each directory.
        (tmp_path / name).mkdir()
        (tmp_path / name / "main.j2").write_text("{% include 'part.j2' %}")
        (tmp_path / name / "part.j2").write_text(f"part of {name}")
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
    assert "part of second" in outputs[0]


def test_ansible_finds_the_same_imports_in_the_cache() -> None:
    files = [*ROOT.glob("plugins/modules/*.py"), *ROOT.glob("plugins/module_utils/**/*.py")]
    assert files
    for file in files:
        name = ".".join(("ansible_collections.custodes.security_dr", *file.relative_to(ROOT).with_suffix("").parts))
        source = file.read_bytes()
        original, cached = (
            ModuleDepFinder(name, tree) for tree in (ast.parse(source), ansible_caches.parse_imports(name, source))
        )
        assert (cached.submodules, cached.optional_imports) == (original.submodules, original.optional_imports), file


def walk_with_tags(value: object) -> Iterator[object]:
    """Yield every value with its tags, which say where it is from and whether it may be a template."""
    yield value, AnsibleTagHelper.tags(value)
    if isinstance(value, (dict, list)):
        for item in [*value, *value.values()] if isinstance(value, dict) else value:
            yield from walk_with_tags(item)


def test_cached_yaml_is_the_same_and_contains_no_secrets(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ansible_caches, "_DIRECTORY", tmp_path)
    assert ansible_caches.parse_yaml("token: secret", str(ROOT / "build" / "variables.yml")) == {"token": "secret"}
    file = ROOT / "playbooks" / "recover_vault.yml"
    assert ansible_caches.parse_yaml(SourceWasEncrypted().tag("token: secret"), str(file)) == {"token": "secret"}
    assert not list(tmp_path.iterdir())
    text = file.read_text()
    for source in (text, trust_as_template(text), text.replace("Recover", "Changed")) * 2:
        original, cached = from_yaml(source, str(file)), ansible_caches.parse_yaml(source, str(file))
        assert list(walk_with_tags(cached)) == list(walk_with_tags(original))
    assert len(list(tmp_path.iterdir())) == 3
