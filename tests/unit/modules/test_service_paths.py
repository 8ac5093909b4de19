# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test services/safe_files.py against a user who owns a part of the path."""

from __future__ import annotations

import base64
import itertools
import os
import re
import stat
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk import service_paths
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.owned_files import Content
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from unit.local_attacker import UID, Attacker, start_attacker
from unit.modules.runner import Runner


@pytest.fixture
def attacker() -> Iterator[Attacker]:
    with start_attacker() as started:
        yield started


@pytest.fixture
def directory(capsys: pytest.CaptureFixture[str]) -> Runner:
    return Runner(capsys, "services.safe_files.ensure_directory", mode="0770")


@pytest.fixture
def info(capsys: pytest.CaptureFixture[str]) -> Runner:
    return Runner(capsys, "services.safe_files.read_files")


def read_permissions(path: Path) -> tuple[int, int]:
    return path.stat().st_uid, stat.S_IMODE(path.stat().st_mode)


def test_only_the_last_directory_belongs_to_the_service(attacker: Attacker, directory: Runner) -> None:
    path = attacker.directory / "shared/state"
    directory.check_and_apply_twice(path=str(path), owner="nobody")
    assert [read_permissions(path.parent), read_permissions(path)] == [(0, 0o755), (UID, 0o770)]
    directory.check_and_apply_twice(path=str(path), mode="0700")
    assert read_permissions(path) == (UID, 0o700)


def test_link_of_the_current_user_is_followed(directory: Runner, tmp_path: Path) -> None:
    (tmp_path / "link").symlink_to("disk")
    assert directory.check_and_apply_twice(path=f"{tmp_path}/link/")[1]["path"] == str(tmp_path / "disk")


@pytest.mark.parametrize("path", ["link", "link/", "link/new", "link/new/newer"])
def test_planted_directory_link_is_refused(attacker: Attacker, directory: Runner, path: str) -> None:
    attacker.run("ln -s ../private link")
    assert "link that another user" in directory.fails(path=f"{attacker.home}/{path}", owner="nobody")["msg"]
    attacker.assert_no_harm()


def test_directory_that_another_user_prepared_in_tmp_is_refused(attacker: Attacker, directory: Runner) -> None:
    attacker.directory.chmod(0o1777)
    attacker.run("mkdir ../state")
    assert "belongs to another user" in directory.fails(path=str(attacker.directory / "state"))["msg"]


def test_invalid_options_fail(directory: Runner, info: Runner, tmp_path: Path) -> None:
    (tmp_path / "loop").symlink_to("loop")
    (tmp_path / "file").touch()
    assert "Too many levels" in info.fails(paths=[str(tmp_path / "loop")])["msg"]
    assert "not a directory" in directory.fails(path=str(tmp_path / "file"))["msg"]
    assert "not an octal" in directory.fails(path=str(tmp_path), mode="rwx")["msg"]
    assert "does not exist" in directory.fails(path=str(tmp_path), owner="no-such")["msg"]
    assert directory(path=str(tmp_path), owner="no-such", check=True)["changed"]


def test_files_are_read_with_their_owner(attacker: Attacker, info: Runner) -> None:
    attacker.run("umask 027; echo x > own; ln -s ../private/file link")
    own = str(attacker.home / "own")
    result = info(paths=[own, str(attacker.home / "no/file")], return_content=True)
    content = base64.b64encode(b"x\n").decode()
    assert result["files"] == [{"path": own, "uid": UID, "gid": UID, "mode": "0640", "content": content}]
    assert result["exposed"]
    result = info(paths=[str(attacker.victim)])
    assert ("content" in result["files"][0], result["exposed"]) == (False, False)
    assert "link that another user" in info.fails(paths=[str(attacker.home / "link")])["msg"]


def test_partial_file_of_a_killed_run_is_deleted(tmp_path: Path) -> None:
    (tmp_path / ".file.0123.partial").touch()
    service_paths.put(str(tmp_path / "file"), Content(b"new", 0o644, os.geteuid(), os.getegid()))
    assert [path.name for path in tmp_path.iterdir()] == ["file"]


OPERATIONS: dict[str, Callable[[str], object]] = {
    "read": lambda path: service_paths.read(f"{path}/file", 100),
    "replace": lambda path: service_paths.put(f"{path}/file", Content(b"new", 0o666, UID, UID)),
    "delete": lambda path: service_paths.put(f"{path}/file", None),
    "directory": lambda path: service_paths.ensure_directory(path, service_paths.Permissions(0o777, UID, UID)),
}


@pytest.mark.parametrize("operation", OPERATIONS)
@pytest.mark.parametrize(
    "attack",
    [
        "mv conf old; ln -s ../private conf",
        "for name in conf/file conf/.*.partial; do ln -sf ../../private/file $name; done",
    ],
    ids=["directory", "file"],
)
@pytest.mark.slow
def test_attacker_who_wins_every_race_gains_nothing(
    attacker: Attacker, monkeypatch: pytest.MonkeyPatch, operation: str, attack: str
) -> None:
    """Pause before the first system call on the attacker's files and attack. Repeat for each later call."""
    calls_left = [0]

    def add_pause(function: Callable[..., Any]) -> Callable[..., Any]:
        def paused(*args: Any, **kwargs: Any) -> Any:
            if isinstance(args[0], int) or re.search("conf|file", str(args[0])):
                calls_left[0] -= 1
                if calls_left[0] == 0:
                    attacker.run(attack)
            return function(*args, **kwargs)

        return paused

    for pause_at in itertools.count(1):
        attacker.run("rm -rf conf old; mkdir conf; touch conf/file")
        calls_left[0], result = pause_at, None
        with monkeypatch.context() as patch, suppress(FileError):
            for name in ("open", "stat", "lstat", "mkdir", "rename", "replace", "unlink", "fchown", "fchmod"):
                patch.setattr(os, name, add_pause(getattr(os, name)))
            result = OPERATIONS[operation](str(attacker.home / "conf"))
        attacker.assert_no_harm(repr(result))
        if calls_left[0] > 0:
            break
    assert pause_at > 3


@pytest.fixture
def file(capsys: pytest.CaptureFixture[str]) -> Runner:
    return Runner(capsys, "services.safe_files.ensure_file", content=base64.b64encode(b"new text\n").decode())


def test_file_keeps_its_owner_and_can_be_emptied_and_removed(attacker: Attacker, file: Runner) -> None:
    attacker.run("echo old > file")
    path = attacker.home / "file"
    results = file.check_and_apply_twice(path=str(path), mode="0640", _ansible_diff=True)
    assert [results[0]["diff"][side] for side in ("before", "after")] == ["old\n", "new text\n"]
    assert (path.read_text(), read_permissions(path)) == ("new text\n", (UID, 0o640))
    assert "diff" not in file.check_and_apply_twice(path=str(path), content="", uid=0)[0]
    assert (path.read_text(), read_permissions(path)) == ("", (0, 0o644))
    file.check_and_apply_twice(path=str(path), state="absent")
    assert not path.exists()


def test_invalid_content_is_not_written(tmp_path: Path, file: Runner) -> None:
    path = tmp_path / "file"
    message = file.fails(path=str(path), validate=["sh", "-c", 'seq 2000; cat "$0"; exit 3'])["msg"]
    assert "exit code 3" in message
    assert "new text" in message
    assert "not Base64" in file.fails(path=str(path), content="plain text")["msg"]
    assert not path.exists()


@pytest.mark.parametrize("state", ["present", "absent"])
def test_file_behind_a_link_is_not_changed(attacker: Attacker, file: Runner, state: str) -> None:
    attacker.run("ln -s ../private rules; ln -s ../private/file file")
    for name in ("rules/file", "file"):
        file.fails(path=str(attacker.home / name), state=state, _ansible_diff=True)
    attacker.assert_no_harm(file.output)


def test_link_that_appears_during_the_validation_is_refused(attacker: Attacker, file: Runner) -> None:
    attacker.run("mkdir rules")
    rules = attacker.home / "rules"
    swap = ["sh", "-c", f"rmdir {rules}; ln -s ../private {rules}"]
    assert "link that another user" in file.fails(path=str(rules / "file"), uid=UID, validate=swap)["msg"]
    attacker.assert_no_harm(file.output)


def test_file_gets_no_setuid_bit(attacker: Attacker, file: Runner) -> None:
    path = attacker.home / "file"
    file.check_and_apply_twice(path=str(path), mode="06755")
    assert read_permissions(path) == (0, 0o755)


def test_monitoring_rules_applies_a_saved_mode_only_with_the_saved_owner() -> None:
    directory = Path(__file__).parents[3] / "roles/monitoring_rules/tasks"
    tasks = [
        task for name in ("configure", "rollback") for task in yaml.safe_load((directory / f"{name}.yml").read_text())
    ]
    calls = [task.get("custodes.security_dr._call", {}) for task in tasks]
    assert {"uid" in call and "gid" in call for call in calls if "{{" in call.get("mode", "")} == {True}
