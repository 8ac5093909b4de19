# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test against a user who has write access through an ACL, or who renames and links entries of their directory."""

from __future__ import annotations

import grp
import json
import os
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk import paths, service_paths
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.directories import (
    Directory,
    RefusedPathError,
    open_directory,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.owned_files import Content
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError, FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.fault import FaultInjector
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.files import (
    ConfigFiles,
    serialize_config,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.raft_data import (
    back_up_data,
    delete,
    inspect_data,
)
from unit.fake_systemd import answer
from unit.local_attacker import UID, Attacker, allow_by_acl, start_attacker


@pytest.fixture
def attacker() -> Iterator[Attacker]:
    with start_attacker() as started:
        yield started


STATE = {"name": "x", "description": "a fault", "rollback": ["true"]}


def create_directory(path: Path, mode: int = 0o700, content: str = json.dumps(STATE)) -> Path:
    path.mkdir()
    path.chmod(mode)
    (path / "x.json").write_text(content)
    (path / "x.json").chmod(0o644)
    return path


def test_directory_with_an_acl_is_not_trusted(attacker: Attacker) -> None:
    parent = create_directory(attacker.directory / "parent", 0o775)
    state = create_directory(parent / "state")
    (parent / "link").symlink_to("state")
    assert FaultInjector(state).state("x") == STATE
    assert service_paths.resolve(f"{parent}/link") == str(state)
    allow_by_acl(parent)
    with pytest.raises(FileError, match="0775 with an ACL"):
        FaultInjector(state).state("x")
    with pytest.raises(FileError, match="link that another user"):
        service_paths.resolve(f"{parent}/link")
    parent.chmod(0o755)
    assert FaultInjector(state).state("x") == STATE


def test_fault_state_comes_from_the_checked_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    state = create_directory(tmp_path / "state")

    def swap(*_args: object) -> None:
        state.rename(tmp_path / "old")
        create_directory(state, content='{"rollback": ["planted"]}')

    monkeypatch.setattr(Directory, "check_private", swap)
    assert FaultInjector(state).state("x") == STATE


WIDEN: dict[str, Callable[[Path], object]] = {
    "mode": lambda path: service_paths.ensure_directory(str(path), service_paths.Permissions(0o755)),
    "owner": lambda path: paths.set_up_directory(path, 0o700, UID, UID),
    "group": lambda path: paths.set_up_directory(path, 0o750, gid=UID),
    "backup": lambda path: back_up_data(path.parent, "now", move=True),
}


@pytest.mark.parametrize("operation", WIDEN)
@pytest.mark.parametrize("mode", [0o700, 0o750])
def test_renamed_private_directory_stays_private(attacker: Attacker, operation: str, mode: int) -> None:
    before = create_directory(attacker.home / "keys", mode).stat()
    attacker.run("touch vault.db; mv keys custodes-backup-now")
    path = attacker.home / "custodes-backup-now"
    with pytest.raises((FileError, PermissionError), match="could have renamed it"):
        WIDEN[operation](path)
    assert (path.stat().st_mode, path.stat().st_uid, path.stat().st_gid) == (before.st_mode, 0, 0)


def test_permissions_are_changed_if_that_reveals_nothing_to_the_owner_of_the_parent(attacker: Attacker) -> None:
    attacker.run("mkdir -m 700 own; touch own/file")
    (attacker.home / "empty").mkdir(0o700)
    create_directory(attacker.home / "public", 0o755)
    os.chown(create_directory(attacker.home / "group", 0o750), 0, UID)
    create_directory(attacker.directory / "protected")
    for name in ("own", "empty", "public", "group", "../protected"):
        assert service_paths.ensure_directory(f"{attacker.home}/{name}", service_paths.Permissions(0o775, UID, UID))


def test_amtool_reads_a_file_that_no_other_user_can_replace(attacker: Attacker) -> None:
    checked = []

    def check(path: str) -> Completed:
        checked.append(Path(path))
        assert not service_paths.is_exposed(path)
        return Completed(0, "")

    files = ConfigFiles(f"{attacker.home}/alertmanager.yml", grp.getgrgid(0).gr_name, check, None)
    files.check(files.plan_install(serialize_config({}), {}))
    assert not checked[0].parent.exists()


@pytest.mark.parametrize(
    ("place", "uid", "mode"), [("home", 0, 0o644), ("directory", UID, 0o644), ("directory", 0, 0o664)]
)
def test_amtool_does_not_read_a_previous_configuration_that_another_user_controls(
    attacker: Attacker, place: str, uid: int, mode: int
) -> None:
    dest = getattr(attacker, place) / "alertmanager.yml"
    dest.write_text("templates: [/etc/shadow]")
    dest.chmod(mode)
    os.chown(dest, uid, UID)
    files = ConfigFiles(str(dest), grp.getgrgid(0).gr_name, lambda _path: pytest.fail("amtool ran"), None)
    files.apply(files.plan_install(serialize_config({}), {}))
    assert f"amtool did not check {dest}.orig" in str(files.check(files.plan_removal()))


def test_size_of_the_data_excludes_link_targets(attacker: Attacker) -> None:
    attacker.run("touch vault.db; mkdir raft; echo 1234 > raft/raft.db")
    attacker.run("ln -s ../private a; ln -s ../../private/file raft/b")
    assert inspect_data(attacker.home)["data_bytes"] == 5
    attacker.run(f"mkdir -p raft/{'d/' * 40}")
    with pytest.raises(FileError, match="levels of subdirectories"):
        inspect_data(attacker.home)


def test_default_acl_of_another_user_is_not_inherited(attacker: Attacker) -> None:
    allow_by_acl(attacker.home, "default")
    config = attacker.home / "alertmanager.yml"
    config.write_text("secret")
    os.removexattr(config, "system.posix_acl_access")
    config.chmod(0o640)
    files = ConfigFiles(str(config), "root", answer(0, ""), None)
    files.apply(files.plan_install(serialize_config({}), {"pager": "key"}))
    paths.make_directory(attacker.home / "a/b", 0o755)
    service_paths.put(f"{attacker.home}/a/b/key", Content(b"key", 0o640, 0, 0))
    attacker.run("for f in alertmanager.yml alertmanager.yml.orig alertmanager-secrets a/b/key; do test ! -r $f; done")


def test_backup_of_raft_data_inherits_no_acl(attacker: Attacker) -> None:
    (attacker.home / "vault.db").touch(0o640)
    allow_by_acl(attacker.home, "default")
    back_up_data(attacker.home, "now", move=False)
    attacker.run("test -f custodes-backup-now/vault.db; test ! -r custodes-backup-now/vault.db")


def test_default_acl_of_root_is_inherited(attacker: Attacker) -> None:
    directory = create_directory(attacker.directory / "etc", 0o755)
    allow_by_acl(directory, "default")
    service_paths.put(f"{directory}/key", Content(b"key", 0o640, 0, 0))
    attacker.run(f"test -r {directory}/key")


@pytest.mark.parametrize("mode", [0o700, 0o755])
def test_files_of_a_renamed_directory_are_not_deleted_as_secrets(attacker: Attacker, mode: int) -> None:
    create_directory(attacker.home / "keys", mode)
    attacker.run("mkdir alertmanager-secrets; touch alertmanager-secrets/x.json")
    files = ConfigFiles(f"{attacker.home}/alertmanager.yml", "root", answer(0, ""), None)
    earlier_plan = files.plan_removal()
    attacker.run("mv alertmanager-secrets old; mv keys alertmanager-secrets")
    for operation in (files.plan_removal, lambda: files.apply(earlier_plan)):
        with pytest.raises(AlertingError, match="could have renamed a different"):
            operation()
    assert (attacker.home / "alertmanager-secrets/x.json").exists()


def test_replaced_and_copied_files_keep_their_acl(attacker: Attacker) -> None:
    directory = create_directory(attacker.directory / "etc", 0o755)
    file = (directory / "x.json").rename(directory / "vault.db")
    allow_by_acl(file)
    file.chmod(0o640)
    before = service_paths.read(str(file), 100)
    assert before is not None
    service_paths.put(str(file), replace(before, data=b"new"))
    back_up_data(directory, "now", move=False)
    attacker.run(f"grep -q new {file}; grep -q new {directory}/custodes-backup-now/vault.db")


def test_previous_owner_of_a_directory_keeps_no_default_acl(attacker: Attacker) -> None:
    allow_by_acl(attacker.home, "default")
    paths.set_up_directory(attacker.home, 0o755, 0, 0)
    service_paths.put(f"{attacker.home}/key", Content(b"key", 0o640, 0, 0))
    attacker.run("test -f key; test ! -r key")


def test_deep_tree_does_not_prevent_the_deletion_of_the_database(attacker: Attacker) -> None:
    attacker.run(f"touch vault.db; mkdir -p raft{'/d' * 40}")
    with pytest.raises(FileError, match="levels of subdirectories"):
        delete(attacker.home)
    assert not (attacker.home / "vault.db").exists()


BY_NAME: dict[str, Callable[[Directory, str], object]] = {
    "remove": Directory.remove,
    "read": Directory.read,
    "write": Directory.write,
    "create": lambda directory, name: directory.create(name).__enter__(),
    "replace": lambda directory, name: directory.replace(name, b""),
    "rename": lambda directory, name: directory.rename(name, directory, "new"),
}


@pytest.mark.parametrize("operation", BY_NAME)
def test_name_cannot_leave_its_directory(attacker: Attacker, operation: str) -> None:
    with open_directory(attacker.home) as directory:
        with pytest.raises(RefusedPathError, match="cannot have an entry named"):
            BY_NAME[operation](directory, "../private/file")
        with pytest.raises(RefusedPathError):
            directory.remove("..")
    attacker.assert_no_harm()


def test_work_directory_below_another_user_is_refused(attacker: Attacker, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(FileError, match="another user can write to it or to one of its parent"):
        service_paths.make_work_directory(attacker.home / "drills")
    # The operator started ansible-playbook here, with sudo.
    monkeypatch.chdir(attacker.home)
    service_paths.make_work_directory(attacker.home / "drills/recovery")
    attacker.run("mkdir planted")
    for name in ("planted", "planted/recovery"):
        with pytest.raises(FileError, match="another user can write to it"):
            service_paths.make_work_directory(attacker.home / name)


def test_check_mode_refuses_the_same_work_directories(attacker: Attacker, tmp_path: Path) -> None:
    for path in (attacker.home, attacker.home / "drills"):
        with pytest.raises(FileError, match="another user can write to it"):
            service_paths.make_work_directory(path, check_mode=True)
    service_paths.make_work_directory(tmp_path / "new/drills", check_mode=True)
    assert not (attacker.home / "drills").exists()
    assert not (tmp_path / "new").exists()


def test_parent_of_a_work_directory_needs_no_read_permission(attacker: Attacker) -> None:
    uid = attacker.home.stat().st_uid
    attacker.home.parent.chmod(0o711)
    os.seteuid(uid)
    try:
        service_paths.make_work_directory(attacker.home / "recovery")
    finally:
        os.seteuid(0)
    assert (attacker.home / "recovery").stat().st_uid == uid


def test_link_below_another_user_is_exposed(attacker: Attacker) -> None:
    (project := attacker.home / "project").mkdir(0o755)
    (project / "drills").symlink_to("/etc")
    assert service_paths.is_exposed(str(project / "drills"))
