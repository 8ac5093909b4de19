# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a change is accepted only if the file matches an installed package."""

from __future__ import annotations

import hashlib
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import sweep
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes import packages
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes.baseline import Change, diff_items
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes.inventory import empty_inventory
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes.items import Item
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes.triage import Triage
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import integrity
from unit.detection.tree import Tree

UNIT = "/usr/lib/systemd/system/cron.service"
CRON = "/etc/cron.d/e2scrub_all"
WANTS = "/etc/systemd/system/multi-user.target.wants/cron.service"


@pytest.fixture
def tree(tmp_path: Path) -> Tree:
    """A host on which two packages installed a unit, a cron job and the link that enables the unit."""
    tree = Tree(tmp_path)
    tree.file(UNIT, "unit")
    tree.file(CRON, "job")
    tree.link(WANTS, "/lib/systemd/system/cron.service")
    tree.link("/lib", "usr/lib")
    write_md5sums(tree, "cron", {UNIT: "unit"})
    write_md5sums(tree, "other:amd64", {"/usr/bin/other": "x"})
    tree.file(
        packages.STATUS,
        f"Package: adduser\nStatus: install ok installed\n\nPackage: e2fsprogs\nStatus: install ok installed\n"
        f"Conffiles:\n /etc/e2scrub.conf {md5('x')}\n {CRON} {md5('job')}\nDescription: x\n\nPackage: zlib\n",
    )
    return tree


def md5(text: str) -> str:
    return hashlib.md5(text.encode(), usedforsecurity=False).hexdigest()


def write_md5sums(tree: Tree, package: str, files: dict[str, str]) -> None:
    lines = "".join(f"{md5(text)}  {path[1:]}\n" for path, text in files.items())
    tree.file(f"{packages.INFO}/{package}.md5sums", lines)
    tree.file(f"{packages.INFO}/{package}.list", "/.\n" + "".join(f"{path}\n" for path in files))


def scan_items(tree: Tree, *paths: str) -> dict[str, Item]:
    """Return these items as if root owned them, whichever user runs the test."""
    items = tree.scan_all().items
    return {path: items[path]._replace(uid=0, gid=0) for path in paths}


def list_additions(tree: Tree, *paths: str) -> list[Change]:
    return diff_items({}, scan_items(tree, *paths))


def find_owning_packages(tree: Tree, differences: Iterable[Change]) -> dict[str, str]:
    changes = list(differences)
    triage = Triage(changes, empty_inventory(), tree.reader(), trusts_packages=True)
    return {change.path: package for change in changes if (package := triage.find_package(change))}


@pytest.mark.parametrize(("content", "severity"), [("x", "low"), ("modified", "medium")])
def test_a_link_in_the_place_of_ssh_is_low_if_a_package_has_its_target(tree: Tree, content: str, severity: str) -> None:
    tree.file("/usr/bin/other", content)
    tree.link("/usr/local/bin/ssh", "/usr/bin/other")
    (finding,) = integrity.scan(tree.reader(), 0, (), (), {}).findings
    assert (finding.rule, finding.severity) == ("file.unpackaged", severity)


def test_files_of_a_package_are_accepted(tree: Tree) -> None:
    differences = list_additions(tree, UNIT, CRON, WANTS)
    assert find_owning_packages(tree, differences) == {UNIT: "cron", CRON: "e2fsprogs"}
    tree.file("/var/lib/systemd/deb-systemd-helper-enabled/multi-user.target.wants/cron.service")
    assert find_owning_packages(tree, differences) == {UNIT: "cron", CRON: "e2fsprogs", WANTS: "cron"}


def test_package_link_is_accepted_if_it_points_to_the_package_file(tree: Tree) -> None:
    link = "/usr/lib/systemd/system/crond.service"
    tree.link(link, "cron.service")
    differences = list_additions(tree, link)
    assert find_owning_packages(tree, differences) == {}
    tree.file(f"{packages.INFO}/cron.list", "/lib/systemd/system/crond.service\n")
    assert find_owning_packages(tree, differences) == {link: "cron"}
    tree.real_path(link).unlink()
    tree.link(link, "/opt/evil.service")
    tree.file("/opt/evil.service", "evil")
    assert find_owning_packages(tree, list_additions(tree, link)) == {}


def test_package_lists_from_before_usrmerge_are_used(tree: Tree) -> None:
    write_md5sums(tree, "cron", {UNIT[len("/usr") :]: "unit"})
    assert find_owning_packages(tree, list_additions(tree, UNIT)) == {UNIT: "cron"}


def test_changed_content_is_accepted_but_not_a_changed_owner_or_mode(tree: Tree) -> None:
    current_items = scan_items(tree, UNIT)
    before = {UNIT: current_items[UNIT]._replace(sha256="0" * 64)}
    assert find_owning_packages(tree, diff_items(before, current_items)) == {UNIT: "cron"}
    old_item = before[UNIT]
    for other in (old_item._replace(mode=0o600), old_item._replace(uid=5), old_item._replace(kind="link")):
        assert find_owning_packages(tree, diff_items({UNIT: other}, current_items)) == {}


def test_program_of_a_package_that_becomes_setuid_is_not_accepted(tree: Tree) -> None:
    tree.file("/usr/bin/bash", "shell", 0o4755)
    write_md5sums(tree, "bash", {"/usr/bin/bash": "shell"})
    current_items = scan_items(tree, "/usr/bin/bash")
    assert find_owning_packages(tree, diff_items({}, current_items)) == {}
    assert (
        find_owning_packages(
            tree, diff_items({"/usr/bin/bash": current_items["/usr/bin/bash"]._replace(sha256="0" * 64)}, current_items)
        )
        != {}
    )


@pytest.mark.parametrize("wrong", [{"mode": 0o666}, {"mode": 0o4644}, {"uid": 1000}, {"gid": 5, "mode": 0o664}])
def test_added_file_with_another_owner_or_mode_is_not_accepted(tree: Tree, wrong: dict[str, Any]) -> None:
    (change,) = list_additions(tree, UNIT)
    assert change.after is not None
    assert find_owning_packages(tree, [change._replace(after=change.after._replace(**wrong))]) == {}


@pytest.mark.parametrize("path", [UNIT, CRON])
def test_other_content_is_not_accepted(tree: Tree, path: str) -> None:
    differences = list_additions(tree, path)
    tree.file(path, "evil")
    assert find_owning_packages(tree, differences) == {}, "the file has changed since the scan"
    assert find_owning_packages(tree, list_additions(tree, path)) == {}


def test_content_that_changed_after_the_scan_is_not_accepted(tree: Tree) -> None:
    tree.file(UNIT, "evil")
    differences = list_additions(tree, UNIT)
    tree.file(UNIT, "unit")
    assert find_owning_packages(tree, differences) == {}


def test_deletion_is_not_accepted(tree: Tree) -> None:
    assert find_owning_packages(tree, diff_items(scan_items(tree, UNIT, CRON), {})) == {}


def test_ld_so_preload_is_never_accepted(tree: Tree) -> None:
    tree.file("/etc/ld.so.preload", "job")
    tree.file(packages.STATUS, f"\nPackage: x\nConffiles:\n /etc/ld.so.preload {md5('job')}\n")
    assert find_owning_packages(tree, list_additions(tree, "/etc/ld.so.preload")) == {}


def test_ucf_checksums_are_used(tree: Tree) -> None:
    tree.file("/etc/ssh/sshd_config", "config")
    differences = list_additions(tree, "/etc/ssh/sshd_config")
    assert find_owning_packages(tree, differences) == {}
    tree.file("/var/lib/ucf/hashfile", f"{md5('config')}  /etc/ssh/sshd_config\n")
    assert find_owning_packages(tree, differences) == {"/etc/ssh/sshd_config": "ucf"}


def test_partial_path_match_is_not_accepted(tree: Tree) -> None:
    tree.file("/etc/cron.d/e2scrub", "job")
    tree.file("/etc/cron.d/all\n x", "job")
    assert find_owning_packages(tree, list_additions(tree, "/etc/cron.d/e2scrub", "/etc/cron.d/all\n x")) == {}


def test_locations_without_package_files_are_not_looked_up(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    tree.file("/root/.bashrc", "x")
    tree.file("/var/spool/cron/crontabs/ada", "x")
    differences = list_additions(tree, "/root/.bashrc", "/var/spool/cron/crontabs/ada")
    monkeypatch.setattr(packages.Database, "read", lambda *_arguments: pytest.fail("reads dpkg's files"))
    assert find_owning_packages(tree, differences) == {}


def test_a_file_is_queried_again_only_after_it_changed(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    first, second, third = (packages.Database(tree.reader()) for _scan in range(3))
    assert first.look_up([UNIT])[UNIT].is_intact
    second.previous = third.previous = first.answers
    monkeypatch.setattr(second, "read", lambda _path: pytest.fail("reads dpkg's files"))
    assert second.look_up([UNIT])[UNIT].is_intact
    tree.file(UNIT, "longer")
    assert third.look_up([UNIT])[UNIT][:2] == ("cron", False)


def test_a_diverted_file_is_compared_under_its_original_name(tree: Tree) -> None:
    tree.file("/usr/bin/other.distrib", "x")
    tree.file("/var/lib/dpkg/diversions", "/usr/bin/other\n/usr/bin/other.distrib\nwrapper\n")
    assert packages.Database(tree.reader()).look_up(["/usr/bin/other.distrib"])["/usr/bin/other.distrib"].is_intact


def test_without_dpkg_nothing_is_accepted(tmp_path: Path) -> None:
    tree = Tree(tmp_path)
    tree.file(UNIT, "unit")
    tree.file(CRON, "job")
    assert find_owning_packages(tree, list_additions(tree, UNIT, CRON)) == {}


@pytest.mark.parametrize("separator", [" ", " *", "  /", "  ./"])
def test_checksum_formats_of_vendors_are_read(tree: Tree, separator: str) -> None:
    tree.file(f"{packages.INFO}/cron.md5sums", f"{md5('unit')}{separator}{UNIT[1:]}\n")
    assert packages.Database(tree.reader()).look_up([UNIT])[UNIT].is_intact


@pytest.mark.parametrize(("kind", "is_busy"), [("LOCK_EX", True), ("LOCK_SH", False)])
def test_answers_are_not_kept_while_dpkg_holds_its_write_lock(tree: Tree, kind: str, is_busy: bool) -> None:
    script = f"import fcntl, sys; file = open(sys.argv[1], 'r+'); fcntl.lockf(file, fcntl.{kind}); input('locked')"
    command = [sys.executable, "-c", script, str(tree.file("/var/lib/dpkg/lock"))]
    first, second = (packages.Database(tree.reader()) for _scan in range(2))
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout is not None
        assert holder.stdout.read(6) == b"locked"
        assert (first.is_busy(), first.look_up([UNIT])[UNIT].package) == (is_busy, "cron")
        holder.communicate(b"\n")
    write_md5sums(tree, "cron", {UNIT: "newer"})
    second.previous = first.answers
    assert second.look_up([UNIT])[UNIT].is_intact != is_busy


def test_an_aborted_verification_is_a_problem(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sweep._VERIFY, "dpkg", ["sh", "-c", "echo '??5??????   /usr/a'; echo malformed >&2; exit 2"])
    problems: list[str] = []
    assert list(sweep._list_modified("dpkg", problems)) == ["/usr/a"]
    assert "malformed" in problems[0]


def test_hooks_of_a_new_python_version_are_accepted(tree: Tree) -> None:
    file, link = "/etc/python3.13/sitecustomize.py", "/usr/lib/python3.13/sitecustomize.py"
    tree.file(file, "pass")
    tree.link(link, file)
    tree.file(packages.STATUS, f"Package: libpython\nConffiles:\n {file} {md5('pass')}\n")
    tree.file(f"{packages.INFO}/libpython:amd64.list", f"{file}\n{link}\n")
    assert find_owning_packages(tree, list_additions(tree, file, link)) == {file: "libpython", link: "libpython"}
