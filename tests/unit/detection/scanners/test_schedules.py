# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that every location of scheduled jobs is scanned, and that nothing else is reported as a job."""

from __future__ import annotations

import errno
import os
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import (
    units,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners.units import TIMER, UNIT
from unit.detection.changes.test_inventory import refuse
from unit.detection.tree import Tree


@pytest.fixture
def tree(tmp_path: Path) -> Tree:
    return Tree(tmp_path)


CRON_PATHS = [
    "/etc/crontab",
    "/etc/anacrontab",
    "/etc/cron.allow",
    "/etc/cron.d/x",
    "/etc/cron.hourly/x",
    "/etc/cron.daily/.hidden",
    "/etc/cron.weekly/x",
    "/etc/cron.monthly/x",
    "/etc/cron.yearly/x",
    "/var/spool/cron/ada",
    "/var/spool/cron/crontabs/ada",
    "/var/spool/cron/tabs/ada",
]


@pytest.mark.parametrize("path", CRON_PATHS)
def test_cron_jobs_are_found_in_the_directories_of_every_distribution(tree: Tree, path: str) -> None:
    tree.file(path)
    assert tree.paths("schedule.cron") == {path}


def test_mode_of_cron_directories_is_recorded(tree: Tree) -> None:
    tree.directory("/etc/cron.d").chmod(0o777)
    item = tree.items("schedule.cron")["/etc/cron.d"]
    assert (item.kind, item.mode) == ("folder", 0o777)


@pytest.mark.parametrize("directory", ["/var/spool/cron/atjobs", "/var/spool/atjobs", "/var/spool/at"])
def test_at_jobs_are_found_but_not_the_counter_and_running_jobs(tree: Tree, directory: str) -> None:
    for name in (".SEQ", "a0000101c0ffee", "=0000101c0ffee", ".hidden"):
        tree.file(f"{directory}/{name}")
    assert tree.paths("schedule.at") == {f"{directory}/a0000101c0ffee", f"{directory}/.hidden"}


def test_directories_in_the_cron_spool_are_not_cron_jobs(tree: Tree) -> None:
    tree.file("/var/spool/cron/atjobs/a0000101c0ffee")
    assert tree.paths("schedule.cron") == set()


def write_timer(tree: Tree, directory: str, name: str, text: str = "[Timer]\nOnCalendar=daily\n") -> None:
    tree.file(f"{directory}/{name}.timer", text)
    tree.file(f"{directory}/{name}.service", "[Service]\nExecStart=/bin/true\n")


TIMER_DIRECTORIES = [
    *(directory for directory in units.SYSTEM_DIRECTORIES if directory != "/lib/systemd/system"),
    *units.USER_DIRECTORIES,
    "/root/.config/systemd/user",
    "/root/.config/systemd/user.control",
    "/home/ada/.config/systemd/user",
    "/home/ada/.local/share/systemd/user",
    "/run/user/1000/systemd/transient",
    "/run/user/1000/systemd/user.control",
    "/run/user/1000/systemd/user",
]


@pytest.mark.parametrize("directory", TIMER_DIRECTORIES)
def test_timer_and_service_with_the_same_name_are_found(tree: Tree, directory: str) -> None:
    write_timer(tree, directory, "backup")
    assert tree.paths(TIMER) == {f"{directory}/backup.timer", f"{directory}/backup.service"}


def test_home_without_an_account_is_scanned(tree: Tree) -> None:
    write_timer(tree, "/home/ldap-user/.config/systemd/user", "x")
    assert len(tree.paths(TIMER)) == 2


@pytest.mark.parametrize(
    ("text", "service"),
    [
        ("[Timer]\nUnit=other.service\n", "other.service"),
        ("[Timer]\n  Unit = other.service \n", "other.service"),
        ("[Timer]\nUnit=some@daily.service\n", "some@.service"),
        ("[Timer]\nUnit=some@%i.service\n", "some@.service"),
        ("[Timer]\nUnit=mount.target\n", "mount.target"),
    ],
)
def test_unit_that_a_timer_activates_belongs_to_the_timer(tree: Tree, text: str, service: str) -> None:
    tree.file("/etc/systemd/system/a.timer", text)
    tree.file(f"/usr/lib/systemd/system/{service}")
    tree.file("/usr/lib/systemd/system/ssh.service")
    assert tree.paths(TIMER) == {"/etc/systemd/system/a.timer", f"/usr/lib/systemd/system/{service}"}
    assert tree.paths(UNIT) == {"/usr/lib/systemd/system/ssh.service"}


def test_drop_ins_and_enabling_links_belong_to_their_unit(tree: Tree) -> None:
    write_timer(tree, "/usr/lib/systemd/system", "a@")
    tree.file("/etc/systemd/system/a@.timer.d/more.conf", "[Timer]\nUnit=b.service\n")
    tree.file("/etc/systemd/system/a@one.service.d/more.conf")
    tree.file("/etc/systemd/system/a@two.service.d/more.conf")
    tree.file("/etc/systemd/system/b.service.d/more.conf")
    tree.file("/etc/systemd/system/b.service.d/more.conf.bak")
    tree.file("/etc/systemd/system/ssh.service.d/more.conf")
    tree.link("/etc/systemd/system/timers.target.wants/a@one.timer", "/usr/lib/systemd/system/a@.timer")
    tree.link("/etc/systemd/system/multi-user.target.requires/ssh.service", "/dev/null")
    assert tree.paths(TIMER) == {
        "/usr/lib/systemd/system/a@.timer",
        "/usr/lib/systemd/system/a@.service",
        "/etc/systemd/system/a@.timer.d/more.conf",
        "/etc/systemd/system/a@one.service.d/more.conf",
        "/etc/systemd/system/a@two.service.d/more.conf",
        "/etc/systemd/system/b.service.d/more.conf",
        "/etc/systemd/system/timers.target.wants/a@one.timer",
    }
    assert tree.paths(UNIT) == {
        "/etc/systemd/system/ssh.service.d/more.conf",
        "/etc/systemd/system/multi-user.target.requires/ssh.service",
    }


def test_directory_with_two_names_is_scanned_once(tree: Tree) -> None:
    write_timer(tree, "/usr/lib/systemd/system", "a")
    tree.link("/lib", "usr/lib")
    assert tree.paths(TIMER) == {"/usr/lib/systemd/system/a.timer", "/usr/lib/systemd/system/a.service"}


def test_link_content_is_hashed_unless_the_target_is_a_scanned_unit(tree: Tree) -> None:
    tree.file("/usr/lib/systemd/system/real.service", "vendor's")
    tree.link("/etc/systemd/system/alias.service", "/usr/lib/systemd/system/real.service")
    tree.file("/opt/evil.service", "evil")
    tree.link("/etc/systemd/system/evil.service", "/opt/evil.service")
    tree.link("/etc/systemd/system/auditd.service", "/dev/null")
    tree.link("/etc/systemd/system/loop.service", "loop.service")
    items = tree.items(UNIT)
    assert items["/etc/systemd/system/alias.service"].sha256 == ""
    assert items["/etc/systemd/system/evil.service"].sha256 != ""
    assert items["/etc/systemd/system/auditd.service"].note == "/dev/null"
    assert items["/etc/systemd/system/loop.service"].kind == "link"


def test_only_timers_and_their_services_count_among_transient_units(tree: Tree) -> None:
    write_timer(tree, "/run/systemd/transient", "run-r1")
    tree.file("/run/systemd/transient/session-1.scope")
    tree.file("/run/systemd/transient/run-r2.service")
    assert tree.paths(TIMER) == {"/run/systemd/transient/run-r1.timer", "/run/systemd/transient/run-r1.service"}
    assert tree.paths(UNIT) == set()


@pytest.mark.parametrize("name", ["a.timer", "x\n.timer", os.fsdecode(b"\xff.timer"), ".timer", "@.timer", "@@.timer"])
@pytest.mark.parametrize("content", [b"", b"Unit=\nUnit=@\n", b"\xff\0Unit=\xff@.service\n", b"Unit=" + b"a" * 100_000])
def test_hostile_timers_are_recorded(tree: Tree, name: str, content: bytes) -> None:
    tree.file(f"/home/ada/.config/systemd/user/{name}", content)
    assert tree.paths(TIMER) == {f"/home/ada/.config/systemd/user/{name}"}


def test_hostile_files_in_place_of_units_cause_no_error(tree: Tree) -> None:
    directory = tree.directory("/home/ada/.config/systemd/user")
    os.mkfifo(directory / "fifo.timer")
    tree.link("/home/ada/.config/systemd/user/zero.timer", "/dev/zero")
    tree.directory("/home/ada/.config/systemd/user/directory.timer")
    tree.link("/home/ada/.config/systemd/user/loop.timer.d", ".")
    tree.link("/home/ada/.config/systemd/user/root.wants", "/")
    tree.link("/home/ada/.local/share/systemd/user", "user")
    assert {path.rpartition("/")[2] for path in tree.paths(TIMER)} == {"fifo.timer", "zero.timer"}
    assert tree.scan_all().blind_spots == []


def test_unreadable_location_is_reported_by_the_scanner(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    refuse(monkeypatch, "scandir", tree.directory("/var/spool/cron/crontabs"), errno.EACCES)
    inventory = tree.scan_schedules()
    assert inventory.blind_spots == ["/var/spool/cron/crontabs cannot be read: Permission denied."]
    assert inventory.is_unscanned("/var/spool/cron/crontabs/ada")


def test_no_file_counts_as_deleted_if_accounts_are_unavailable(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    refuse(monkeypatch, "open", tree.real_path("/etc/passwd"), errno.EACCES)
    inventory = tree.scan_schedules()
    assert inventory.blind_spots == ["/etc/passwd cannot be read: Permission denied."]
    assert inventory.is_unscanned("/home/ada/.config/systemd/user/x.timer")
