# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A user's links neither use up the budgets of others nor disclose files that the user cannot read."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Callable
from pathlib import Path
from typing import Any, Optional

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host import budgets
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes import baseline, inventory
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import persistence, schedules
from unit.detection.tree import Tree

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root can change the owner of a file")

UNITS = "/home/ada/.config/systemd/user"
CONTENT = "\x7fELF\nExecStart=/bin/private\n"
"""Only a compiled program is shown with its hash."""
DIGEST = hashlib.sha256(CONTENT.encode()).hexdigest()


@pytest.fixture
def tree(tmp_path: Path) -> Tree:
    host = Tree(tmp_path)
    os.chown(host.real_path("/home/ada"), 1000, 1000)
    os.chown(host.directory("/home/bob"), 1001, 1001)
    return host


def link(tree: Tree, path: str, target: str) -> None:
    os.lchown(tree.link(path, target), 1000, 1000)


def collect_evidence(
    tree: Tree, old: Optional[dict[str, inventory.Item]] = None, after_scan: Callable[[], Any] = list
) -> str:
    reader = tree.reader()
    found = inventory.merge(schedules.scan(reader), persistence.scan(reader, persistence.Options()))
    after_scan()
    findings = baseline.compare(baseline.Baseline(old or {}, "", ""), found, reader, accept_package_changes=False)
    return repr([finding.evidence for finding in findings])


@pytest.mark.parametrize("bound", ["MAX_HASHED_BYTES", "MAX_ENTRIES_PER_RUN"])
@pytest.mark.parametrize("name", ["{}.wants", "{}.service.d", "nested"])
def test_links_to_directories_use_only_the_budget_of_the_user(
    tree: Tree, monkeypatch: pytest.MonkeyPatch, bound: str, name: str
) -> None:
    monkeypatch.setattr(inventory, bound, 20)
    for number in range(10):
        tree.file(f"/usr/big/{number}.conf", "x")
    for number in range(30):
        if name == "nested":
            tree.link(f"/opt/units/{number}.wants", "/usr/big")
        else:
            link(tree, f"{UNITS}/{name.format(number)}", "/usr/big")
    if name == "nested":
        link(tree, UNITS, "/opt/units")
    link(tree, "/home/ada/.local/share/systemd/user", "/home/bob/.config/systemd/user")
    paths = {"/etc/ld.so.preload", "/etc/sudoers.d/x", "/home/bob/.config/systemd/user/x.service"}
    for path in paths:
        tree.file(path, "x")
    result = tree.scan_all()
    assert result.blind_spots
    assert paths <= set(result.items)


def test_all_users_together_have_a_limit(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(inventory, "MAX_HASHED_BYTES", 10)
    for number in range(10):
        os.chown(tree.file(f"/home/{number}/.bashrc", "x" * 9).parent, 2000 + number, 0)
    assert len(tree.paths("persistence.profile")) == budgets.MAX_FULL_BUDGETS


def test_link_does_not_change_the_rule_of_a_file(tree: Tree) -> None:
    tree.file("/etc/ld.so.preload", "/evil.so\n")
    tree.file(f"{UNITS}/x.timer", "Unit=ld.so.preload\n")
    link(tree, f"{UNITS}/x.wants", "/etc")
    assert tree.paths("persistence.ld_preload") == {"/etc/ld.so.preload"}


@pytest.mark.parametrize(
    ("name", "target"), [("x.service", "/opt/d/x.conf"), ("x.service.d", "/opt/d"), ("x.wants", "/opt/d")]
)
@pytest.mark.parametrize(
    ("directory_mode", "mode", "owner", "shown"),
    [(0o755, 0o600, 0, False), (0o700, 0o644, 0, False), (0o755, 0o644, 0, True), (0o755, 0o600, 1000, True)],
)
def test_link_target_is_evidence_only_if_the_user_can_read_it(
    tree: Tree, name: str, target: str, directory_mode: int, mode: int, owner: int, *, shown: bool
) -> None:
    os.chown(tree.file("/opt/d/x.conf", CONTENT, mode), owner, 0)
    tree.real_path("/opt/d").chmod(directory_mode)
    link(tree, f"{UNITS}/{name}", target)
    evidence = collect_evidence(tree)
    assert (DIGEST in evidence, "/bin/private" in evidence) == (shown, shown)


def test_baseline_keeps_the_hash_but_the_evidence_for_a_deleted_link_omits_it(tree: Tree) -> None:
    tree.file("/root/s", CONTENT, 0o600)
    link(tree, f"{UNITS}/x.service", "/root/s")
    old = tree.scan_all().items
    assert old[f"{UNITS}/x.service"] == ("persistence.unit", "link", DIGEST, 0, os.getegid(), 0o600, "/root/s")
    assert collect_evidence(tree, old) == "[]"
    tree.real_path(f"{UNITS}/x.service").unlink()
    assert DIGEST not in collect_evidence(tree, old)


def test_private_file_of_root_keeps_its_excerpt_when_a_user_links_to_it(tree: Tree) -> None:
    tree.file("/etc/systemd/system/x.service", CONTENT, 0o600)
    link(tree, f"{UNITS}/x.wants", "/etc/systemd/system")
    assert "/bin/private" in collect_evidence(tree)


def test_hard_link_is_not_excerpted(tree: Tree) -> None:
    os.link(tree.file("/root/s", CONTENT, 0o600), tree.directory(UNITS) / "x.service")
    assert "/bin/private" not in collect_evidence(tree)


def test_directory_replaced_after_the_scan_is_not_followed(tree: Tree) -> None:
    secret = tree.file("/root/x.service", CONTENT)
    directory = tree.file(f"{UNITS}/x.service", "x").parent

    def swap() -> None:
        directory.rename(directory.with_name("old"))
        directory.symlink_to(secret.parent)

    assert "/bin/private" not in collect_evidence(tree, after_scan=swap)
