# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The accounts that the rules of sudo and doas make administrators."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes import baseline
from unit.detection.test_detection_job import Host
from unit.detection.tree import Tree

FILE = "/etc/sudoers.d/team"


@pytest.mark.parametrize(
    ("path", "text", "is_administrator"),
    [
        (FILE, "ada ALL=(ALL:ALL) NOPASSWD: ALL", True),
        (FILE, "bob , ada\tALL = /usr/bin/vim # edits\r\n", True),
        (FILE, "#1000 ALL=(#0) ALL", True),
        (FILE, '"%ops" ALL=(postgres) ALL, (root) ALL', True),
        (FILE, "%#1000 ALL=ALL", True),
        (FILE, "%ada ALL=ALL", True),
        (FILE, "Ada ALL=ALL", True),
        (FILE, "%Ops ALL=ALL", True),
        (FILE, "%twin ALL=ALL", True),
        (FILE, "User_Alias ADA = bob\nADA ALL=ALL", False),
        (FILE, r"%domain\ admins ALL=ALL", True),
        (FILE, '"%domain admins" ALL=ALL', True),
        (FILE, r"%domain\x20admins ALL=ALL", True),
        (FILE, "User_Alias A = bob, \\\n B : B = %ops, A\nRunas_Alias R = root\nA ALL=(R) ALL", True),
        (FILE, "ALL, !bob ALL=ALL", True),
        ("/etc/doas.conf", "permit nopass setenv { A=b } :ops as root", True),
        ("/etc/doas.conf", "permit ada as postgres", False),
        (FILE, "ALL, ! ada ALL=ALL", False),
        (FILE, "User_Alias A = ada\nALL,!A ALL=ALL", False),
        (FILE, "ada ALL=(postgres) ALL", False),
        (FILE, "ada ALL=(ALL, !root) ALL", False),
        (FILE, "# ada ALL=ALL\nDefaults:ada umask=0022\nadam ALL=ALL", False),
        (FILE, "Defaults targetpw\nALL ALL=(ALL) ALL", False),
        (f"{FILE}.bak", "ada ALL=ALL", False),
    ],
)
def test_the_rules_decide_whose_password_is_watched(tmp_path: Path, path: str, text: str, is_administrator) -> None:
    tree = Tree(tmp_path)
    tree.file("/etc/shadow", "ada:$6$salt$one:1::::::\n", 0o600)
    tree.file("/etc/group", "ada:x:1000:\nops:x:50:bob,ada\ndomain admins:x:51:ada\ntwin:x:50:\n")
    tree.file(path, text)
    assert ("/etc/shadow:ada, who can become root" in tree.persistence().items) == is_administrator


def test_a_new_password_of_a_user_of_sudo_is_a_high_finding(tmp_path: Path) -> None:
    host = Host(tmp_path)
    tree = Tree(host.root)
    tree.file(FILE, "ada ALL=(ALL) ALL\n")
    for password in ("one", "two"):
        tree.file("/etc/shadow", f"ada:$6$salt${password}:1::::::\n", 0o600)
        report = host.run()
    assert [one["rule"] for one in report["findings"] if one["severity"] == "high"] == ["account.changed"]


def list_high(report):
    return [one["summary"] for one in report["findings"] if one["severity"] == "high"]


@pytest.mark.parametrize(
    ("rule", "group", "expected"),
    [
        ("%ops ALL=ALL", "ops:x:50:ada", "ada in the rules of sudo"),
        ("%#50 ALL=ALL", "ops:x:50:ada", "ada in the rules of sudo"),
        ("%ops ALL=ALL", "ops:x:1000:", "ada in the rules of sudo"),
        ("%sudo ALL=ALL", "sudo:x:27:ada", "ada in sudo"),
    ],
)
def test_a_new_user_of_an_unchanged_rule_is_one_high_finding(tmp_path, rule, group, expected):
    host = Host(tmp_path)
    tree = Tree(host.root)
    tree.file(FILE, rule)
    host.run()
    tree.file("/etc/group", f"{group}\n")
    assert list_high(host.run()) == [f"A member of a privileged group was added: {expected}"]


def test_a_baseline_without_the_users_of_sudo_adopts_only_those_of_the_upgrade(tmp_path):
    host = Host(tmp_path)
    tree = Tree(host.root)
    tree.file(FILE, "ada, %ops ALL=ALL")
    tree.file("/etc/passwd", "ada:x:1000:1000::/:/bin/sh\nbob:x:1001:1001::/:/bin/sh\n")
    host.run()
    (path,) = tmp_path.rglob("baseline.json")
    old = baseline.load(path)
    items = {name: item for name, item in old.items.items() if not name.endswith("in the rules of sudo")}
    baseline.write(path, items, old.timestamp, old.host, old.listeners, old.packaged)
    (path.parent / "state.json").unlink()
    assert not [text for text in list_high(host.run()) if "sudo" in text]
    tree.file("/etc/group", "ops:x:50:bob\n")
    assert "A member of a privileged group was added: bob in the rules of sudo" in list_high(host.run())
