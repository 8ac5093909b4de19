# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The files of a user cost root's part of the scan no time, memory, items or findings."""

from __future__ import annotations

import hashlib
import os
import select
import tracemalloc
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host import budgets
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import job
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes import baseline, inventory
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import Finding, Scan
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.limits import child, slots
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import (
    persistence,
    privileges,
    schedules,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.settings import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state.scan_state import ScanState
from ansible_collections.custodes.security_dr.plugins.module_utils.proc import commands, sockets
from unit.detection.excerpts import extract_lines
from unit.detection.tree import Tree

UNITS = "/home/ada/.config/systemd/user"


@pytest.fixture
def tree(tmp_path: Path) -> Tree:
    if os.geteuid() != 0:
        pytest.skip("only root can change the owner of a file")
    host = Tree(tmp_path)
    os.chown(host.real_path("/home/ada"), 1000, 1000)
    return host


def compare(tree: Tree, old: dict[str, inventory.Item]) -> Scan:
    reader = tree.reader()
    found = inventory.merge(schedules.scan(reader), persistence.scan(reader, persistence.Options()))
    return Scan(baseline.compare(baseline.Baseline(old, "", ""), found, reader), found.blind_spots)


def list_subjects(findings: list[Finding]) -> set[str]:
    return {finding.subject for finding in findings}


@pytest.mark.slow
def test_excerpt_of_a_large_file_needs_little_memory(tree: Tree) -> None:
    tree.file("/home/ada/.ssh/authorized_keys", b"\xff\n" * 2**19)
    tracemalloc.start()
    try:
        compare(tree, {})
        assert tracemalloc.get_traced_memory()[1] < 16 * 2**20
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize("kind", ["chain", "target", "name", "timer", "setuid"])
def test_text_of_a_user_is_limited(tree: Tree, monkeypatch: pytest.MonkeyPatch, kind: str) -> None:
    monkeypatch.setattr(budgets, "MAX_TEXT_BYTES", 30_000)
    tree.directory(f"{UNITS}/a")
    tree.link(f"{UNITS}/chain", "a/../" * 800)
    for number in range(30):
        name = "\udcff" * 200 + str(number)
        if kind == "chain":
            tree.link(f"{UNITS}/{number}.service", "chain")
        elif kind == "target":
            tree.link(f"{UNITS}/x.wants/{number}", "x" * 4000)
        elif kind == "timer":
            tree.file(f"{UNITS}/{number}.timer", "Unit=x\n" * 500)
        elif kind == "name":
            tree.file(f"{UNITS}/{name}.service")
        else:
            path = tree.file(f"/var/tmp/{name}")
            os.chown(path, 1000, 1000)
            path.chmod(0o4755)
    tree.file("/var/tmp/shell", "x", 0o4755)
    result = tree.scan_all()
    (blind_spot,) = result.blind_spots
    assert "paths and links" in blind_spot
    assert "/var/tmp/shell" in result.items


def test_errors_and_changes_of_a_user_are_limited(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(inventory, "MAX_USER_ERRORS", 2)
    monkeypatch.setattr(baseline, "MAX_USER_CHANGES", 3)
    old = tree.scan_all().items
    for number in range(10):
        tree.link(f"{UNITS}/{number}.service", "x" * 300)
        tree.link(f"{UNITS}/{number}.timer", "x")
    tree.file("/root/.bashrc")
    result = compare(tree, old)
    assert [finding.user for finding in result.findings] == [1000, 1000, 1000, 0]
    assert len(result.blind_spots) == 4


@pytest.mark.parametrize(("count", "target"), [(20, "x"), (5, "/".join(["\udcff" * 200] * 19))], ids=["many", "large"])
def test_flood_leaves_room_for_root(tree: Tree, monkeypatch: pytest.MonkeyPatch, count: int, target: str) -> None:
    monkeypatch.setattr(slots, "MAX_OPEN_FINDINGS", 5)
    monkeypatch.setattr(slots, "MAX_USER_FINDINGS", 5)
    for number in range(count):
        tree.link(f"{UNITS}/{number}.timer", target)
    state = ScanState()
    assert state.update({"files": compare(tree, {})}, 1, "h", 100)[-1]["rule"] == "state.full"
    state.save(tree.root / "state.json")
    tree.file("/etc/sudoers.d/x")
    events = ScanState.load(tree.root / "state.json").update({"files": compare(tree, {})}, 2, "h", 100)
    assert [event["subject"] for event in events] == ["/etc/sudoers.d/x"]


@pytest.mark.parametrize(("path", "target"), [(f"{UNITS}/x.wants", "/etc/systemd/system"), (UNITS, "/opt/app")])
def test_link_does_not_hide_a_change_of_a_linked_unit(tree: Tree, path: str, target: str) -> None:
    tree.file("/opt/app/unit", "good")
    tree.link("/etc/systemd/system/app.service", "/opt/app/unit")
    tree.link(path, target)
    old = tree.scan_all().items
    tree.file("/opt/app/unit", "evil")
    assert "/etc/systemd/system/app.service" in list_subjects(compare(tree, old).findings)


def test_exhausted_budget_does_not_hide_a_deletion(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    unit = tree.file("/etc/systemd/system/audit.service")
    tree.file("/etc/systemd/system/big.service", "x" * 100)
    old = tree.scan_all().items
    unit.unlink()
    monkeypatch.setattr(budgets, "MAX_TEXT_BYTES", 900)
    tree.link(f"{UNITS}/x.wants", "/etc/systemd/system")
    assert "/etc/systemd/system/audit.service" in list_subjects(compare(tree, old).findings)


def test_hash_from_a_private_directory_is_not_shown_after_the_link_is_deleted(tree: Tree) -> None:
    tree.file("/root/private/pin", "4711").parent.chmod(0o700)
    link = tree.link(f"{UNITS}/x.wants", "/root/private")
    old = tree.scan_all().items
    link.unlink()
    evidence = [finding.evidence for finding in compare(tree, old).findings]
    assert evidence
    assert hashlib.sha256(b"4711").hexdigest() not in repr(evidence)


def test_directory_replaced_after_the_listing_is_not_followed(tree: Tree) -> None:
    directory = tree.file(f"{UNITS}/x").parent
    reader, found = tree.reader(), inventory.empty_inventory()
    _name, (entry,) = reader.list_directory(found, UNITS)
    reader.resolve_path(f"{UNITS}/x")
    directory.rename(directory.with_name("old"))
    directory.symlink_to(tree.file("/root/x", "private").parent)
    reader.add_entry(found, f"{UNITS}/x", entry, "persistence.unit")
    assert not found.items
    assert reader.read_text(found, f"{UNITS}/x") == ""


@pytest.mark.parametrize("directory", ["/proc", "/sys/class", "/srv/jail/proc"])
def test_kernel_file_is_not_opened(tree: Tree, monkeypatch: pytest.MonkeyPatch, directory: str) -> None:
    tree.file("/proc/self/mountinfo", "23 22 0:1 / /srv/jail/proc rw - proc proc rw\n")
    tree.file(f"{directory}/kmsg", "x")
    tree.link(f"{UNITS}/x.timer", f"{directory}/kmsg")
    tree.link(f"{UNITS}/x.wants", directory)
    real, opened = os.open, []

    def record(path: str, *rest: Any, **kwargs: Any) -> int:
        opened.append(path)
        return real(path, *rest, **kwargs)

    monkeypatch.setattr(os, "open", record)
    assert f"{UNITS}/x.timer" in list_subjects(compare(tree, {}).findings)
    assert not [path for path in opened if path.endswith("kmsg")]


def test_rebaseline_escapes_control_characters(tree: Tree) -> None:
    settings = Settings.from_config({"state_directory": f"{tree.root}/state"}, 0)
    job.rebaseline(settings, 0, lambda _lines: True, str(tree.root))
    tree.link("/home/ada/.zshrc", "\x1b[2J\n")
    shown: list[str] = []
    job.rebaseline(settings, 0, lambda lines: bool(shown.extend(lines)), str(tree.root))  # type: ignore[func-returns-value]
    (line,) = shown
    assert "/home/ada/.zshrc -> \\x1b[2J\\x0a" in line


def test_result_of_a_child_is_read_after_the_deadline() -> None:
    with child.Child(lambda: ["x" * 200_000], 60) as process:
        select.select([process._source], [], [], 60)
        process._deadline = 0
        assert process.results() == ["x" * 200_000]


def test_listener_on_another_address_does_not_hide_a_connection() -> None:
    table = (
        b" 0: 0100007F:1F90 00000000:0000 0A 0:0 0:0 0 0 0 11\n 1: 0200000A:1F90 08080808:0D05 01 0:0 0:0 0 0 0 12\n"
    )
    assert [socket.inode for socket in sockets.parse_tcp([table], frozenset([3333]))[1]] == [12]


@pytest.mark.parametrize(
    "command",
    [
        "vault operator unseal S3CRqkXyZAbCdEfGhIjKlMnOpQrStUvWxYz012345678",
        "vault login hvs.S3CRAbCdEfGhIjKlMnOpQrStUv",
        "sshpass -p S3CRpw rsync a b:",
        "redis-cli -a S3CRpw save",
        "curl https://hooks.example.com/services/T0/B0/S3CRabcdefghij0123456789",
        "curl https://example.com/a?sig=S3CRabc",
        "curl -fsSu bob:S3CRpw https://example.com/",
    ],
)
def test_evidence_masks_the_secrets_that_modules_hide(command: str) -> None:
    (line,) = extract_lines("schedule.cron", f"@reboot root {command}\n")
    for shown in (line, commands.format_command(command.replace(" ", "\0").encode())):
        assert "S3CR" not in shown
        assert command.split(maxsplit=1)[0] in shown


def test_path_through_many_users_is_refused(tree: Tree) -> None:
    for uid in range(2000, 2010):
        os.chown(tree.file(f"/home/ada/{uid}/x").parent, uid, uid)
    tree.link("/home/ada/.zshrc", "".join(f"{uid}/../" for uid in range(2000, 2010)) + "2000/x")
    (blind_spot,) = tree.scan_all().blind_spots
    assert "too many users" in blind_spot


def test_at_job_is_charged_to_its_owner(tree: Tree) -> None:
    os.chown(tree.file("/var/spool/cron/atjobs/a1").parent, 1, 1)
    os.chown(tree.file("/var/spool/cron/atjobs/a2"), 1000, 1000)
    assert sorted(finding.user for finding in compare(tree, {}).findings if "atjobs" in finding.subject) == [0, 1000]


def test_setuid_file_that_became_a_fifo_is_not_charged_to_root(tree: Tree) -> None:
    found = inventory.Inventory({"/tmp/x": inventory.Item(privileges.SETUID, "fifo", "", 1000, 1000, 0)}, [], set())
    (finding,) = baseline.compare(baseline.Baseline({}, "", ""), found, tree.reader())
    assert finding.user == 1000


@pytest.mark.parametrize("directory", ["/run/systemd/transient", "/run/user/1001/systemd/transient"])
def test_timer_of_a_user_does_not_select_the_units_of_others(tree: Tree, directory: str) -> None:
    os.chown(tree.directory("/run/user/1001"), 1001, 1001)
    tree.file(f"{directory}/session-1.scope")
    tree.file(f"{UNITS}/x.timer", "Unit=session-1.scope\nUnit=own.service")
    tree.file(f"{UNITS}/own.service")
    assert tree.paths("schedule.timer") == {f"{UNITS}/x.timer", f"{UNITS}/own.service"}


def test_deleted_directory_of_a_user_is_not_charged_to_root(tree: Tree) -> None:
    tree.directory("/tmp").chmod(0o1777)
    tree.file("/opt/units/b.service")
    tree.link("/tmp/x/a.service", "/etc/passwd")
    tree.link("/tmp/x/a.wants", "/opt/units")
    os.chown(tree.real_path("/tmp/x"), 1000, 1000)
    tree.link(UNITS, "/tmp/x")
    old = tree.scan_all().items
    tree.real_path("/tmp/x").rename(tree.real_path("/tmp/y"))
    tree.file("/tmp/shell", "x", 0o4755)
    is_root = {finding.subject: not finding.user for finding in compare(tree, old).findings}
    assert is_root == {"/tmp/x/a.service": False, "/tmp/x/a.wants/b.service": False, "/tmp/shell": True}


def test_mode_of_a_home_is_not_charged_to_root(tree: Tree) -> None:
    tree.link(UNITS, "/home/ada")
    cron = tree.directory("/etc/cron.d")
    old = tree.scan_all().items
    tree.real_path("/home/ada").chmod(0o711)
    os.chown(cron, 1000, 1000)
    users = {finding.subject: finding.user for finding in compare(tree, old).findings}
    assert users == {"/home/ada": 1000, "/etc/cron.d": 0}


def test_home_that_is_a_link_of_a_user_discloses_no_file(tree: Tree) -> None:
    tree.file("/etc/passwd", "app:x:1000:1000::/srv/app/current:/bin/sh\n")
    tree.file("/backup/.config/systemd/user/a.service", "ExecStart=/private", 0o600)
    os.chown(tree.link("/srv/app/current", "/backup").parent, 1000, 1000)
    (finding,) = (one for one in compare(tree, {}).findings if one.rule == "persistence.unit")
    assert (finding.user, "lines" in finding.evidence) == (1000, False)


def test_text_with_one_wide_character_is_charged_by_its_memory() -> None:
    text = "a" * (budgets.MAX_TEXT_BYTES // 3)
    budgets.TextBudget().spend(1000, text)
    with pytest.raises(budgets.LimitExceededError):
        budgets.TextBudget().spend(1000, f"{text}\U0001f600")
