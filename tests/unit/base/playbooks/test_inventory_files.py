# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the check of inventory files against what Ansible reads from them."""

import os

import pytest
from ansible.inventory.manager import InventoryManager
from ansible.parsing.dataloader import DataLoader
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.inventory_files import find_problems

INI = "[vault]\nv1 port=1 password=hunter2\n"
YAML = "vault:\n  hosts:\n    v1: {port: 1, password: hunter2}\n"
JSON = '{"vault": {"hosts": {"v1": {"port": 1, "password": "hunter2"}}}}'
CASES = {
    "bom.ini": (f"\ufeff{INI}".encode(), "line 1 begins with a byte order mark"),
    "bom-comment": (f"\ufeff# Hosts\n{INI}".encode(), "line 1 begins with a byte order mark"),
    "joined.ini": (f"[web]\n\ufeff{INI}".encode(), "line 2 begins with a byte order mark"),
    "wide.ini": (INI.encode("utf-16"), "UTF-16"),
    "wide-plain.ini": (INI.encode("utf-16-le"), "UTF-16"),
    "wide.yml": (YAML.encode("utf-16"), "UTF-16"),
    "nbsp.ini": (INI.replace(" ", "\xa0").encode(), "line 2 has the character U+00A0"),
    "zero-width.ini": (INI.replace("v1", "v1\u200b").encode(), "line 2 has the character U+200B"),
    "nbsp.yml": (YAML.replace("v1: ", "v1:\xa0").encode(), "line 3 has the character U+00A0"),
    "text.yml": (YAML.replace("hunter2", "a\xa0b").encode(), None),
    "cr.ini": (INI.replace("\n", "\r").encode(), None),
    "crlf.ini": (INI.replace("\n", "\r\n").encode(), None),
    "comment.ini": (f"# Our\xa0hosts\n{INI}".encode(), None),
    "quoted.ini": (INI.replace("port=1", "port=1 note='a\xa0b'").encode(), None),
    "bom.yml": (f"\ufeff{YAML}".encode(), None),
    "bom-yaml": (f"\ufeff# Hosts\n{YAML}".encode(), None),
    "bom.json": (f"\ufeff{JSON}".encode(), None),
}


@pytest.mark.parametrize("name", CASES)
def test_a_file_has_a_problem_if_ansible_misreads_it(tmp_path, name):
    content, cause = CASES[name]
    (tmp_path / name).write_bytes(content)
    inventory = InventoryManager(DataLoader(), [str(tmp_path / name)])
    hosts = {host.name: host.vars.get("port") for host in inventory.get_hosts()}
    problems = find_problems([str(tmp_path / name)])
    assert (hosts == {"v1": 1}) == (cause is None)
    assert [cause in problem and name in problem for problem in problems] == ([True] if cause else [])
    assert "hunter2" not in str(problems)


def test_a_directory_is_searched_and_other_sources_are_skipped(tmp_path):
    (tmp_path / "group_vars").mkdir()
    (tmp_path / "site").mkdir()
    for name in ("site/hosts", "group_vars/all", "notes.txt", ".hosts.swp", "script"):
        (tmp_path / name).write_text(f"\ufeff{INI}")
    (tmp_path / "script").chmod(0o700)
    (tmp_path / "script").write_text("#!/bin/sh\necho\xa0\n")
    os.mkfifo(tmp_path / "pipe")
    (problem,) = find_problems([str(tmp_path), "v1,v2", str(tmp_path / "pipe")])
    assert str(tmp_path / "site/hosts") in problem
