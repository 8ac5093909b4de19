# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Attack each kind of file operation as another user, with planted links and with races that the attacker wins."""

from __future__ import annotations

import json
import os
import shutil
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk import files, owned_files, run_lock
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host import textfile
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks import playbook_lock
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state import alert_log
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state.scan_state import ScanState
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.fault import FaultInjector
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.fault_commands import Fault
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.marker import append_to_file
from ansible_collections.custodes.security_dr.plugins.module_utils.services.desired_state import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import (
    JOURNAL_FILE,
    Journal,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.workspace import temporary_directory
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.filesystem import FilesystemStore
from unit.local_attacker import run_as

pytestmark = [pytest.mark.slow, pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as another user")]

MALLORY = 65533
SECRET = b'{"secret": "only root may read this"}'
SNAPSHOT = "vault-20261124T053000Z.snap"
HOLDER = playbook_lock.Holder(os.getpid(), "now", "controller", "root")
Operation = Callable[[Path], object]


def as_mallory(directory: Path, script: str) -> None:
    run_as(MALLORY, directory, script)


@pytest.fixture
def root() -> Iterator[Path]:
    """Yield a tree with Mallory's `home`, a sticky `tmp`, and root's private `victim`.

    Other users cannot enter pytest's own temporary directory.
    """
    path = Path(tempfile.mkdtemp())
    path.chmod(0o755)
    for name, mode in (("home", 0o755), ("tmp", 0o1777), ("victim", 0o700), ("victim/sub", 0o700)):
        (path / name).mkdir()
        (path / name).chmod(mode)
    os.chown(path / "home", MALLORY, MALLORY)
    for name in ("file", SNAPSHOT, JOURNAL_FILE):
        (path / "victim" / "sub" / name).write_bytes(SECRET)
    yield path
    shutil.rmtree(path)


def describe(directory: Path) -> dict[Path, object]:
    return {
        path: (path.stat().st_mode, path.stat().st_uid, path.is_file() and path.read_bytes())
        for path in directory.rglob("*")
    }


def enter(manager: Any) -> None:
    with manager:
        pass


def lock_playbook(directory: Path) -> None:
    playbook_lock.acquire(directory, HOLDER, "run")
    playbook_lock.release(directory, HOLDER, "run")


IN_DIRECTORY: dict[str, Operation] = {
    "write_json": lambda path: files.write_json(path / "file", {}),
    "reserved_json": lambda path: enter(files.reserved_json(path / "keys")),
    "read": lambda path: owned_files.read(f"{path}/file", 100),
    "put": lambda path: owned_files.put(f"{path}/file", owned_files.Content(b"", 0o666, MALLORY, MALLORY)),
    "delete": lambda path: owned_files.put(f"{path}/file", None),
    "textfile": lambda path: textfile.write(path / "file", ""),
    "run lock": lambda path: enter(run_lock.locked(path / "new", "run")),
    "playbook lock": lock_playbook,
    "marker": lambda path: append_to_file("marker", f"{path}/file"),
    "alert log": lambda path: alert_log.append(f"{path}/new/alerts.log", [], 1000, 1),
    "store write": lambda path: FilesystemStore(f"{path}/new").write_manifest(SNAPSHOT, {}),
    "store delete": lambda path: FilesystemStore(str(path)).delete(SNAPSHOT),
    "journal close": lambda path: Journal(path, {}).close(),
    "journal archive": lambda path: Journal.new(path, [], datetime.now(timezone.utc)).archive(),
}

ON_FILE: dict[str, Operation] = {
    "read": lambda path: owned_files.read(str(path), 100),
    "run lock": lambda path: enter(run_lock.locked(path.parent, "run")),
    "playbook lock": lambda path: lock_playbook(path.parent),
    "marker": lambda path: append_to_file("marker", str(path)),
    "agent file": lambda path: Host().read(str(path)),
    "journal": lambda path: Journal.load(path.parent),
}
FILE_NAMES = {"playbook lock": playbook_lock.lock_file(Path(), "run").name, "journal": JOURNAL_FILE}


@pytest.mark.parametrize("place", ["home", "tmp"])
@pytest.mark.parametrize("operation", IN_DIRECTORY)
def test_a_link_in_the_path_is_refused(root: Path, operation: str, place: str) -> None:
    before = describe(root / "victim")
    as_mallory(root / place, "ln -s ../victim link")
    with pytest.raises(CustodesError, match="link is a link, which is not followed"):
        IN_DIRECTORY[operation](root / place / "link" / "sub")
    assert describe(root / "victim") == before


@pytest.mark.parametrize("operation", IN_DIRECTORY)
def test_a_root_owned_link_is_followed(root: Path, operation: str) -> None:
    (root / "link").symlink_to("victim")
    IN_DIRECTORY[operation](root / "link" / "sub")


@pytest.mark.parametrize("operation", IN_DIRECTORY)
def test_a_directory_prepared_in_tmp_is_refused(root: Path, operation: str) -> None:
    as_mallory(root / "tmp", "mkdir prepared")
    with pytest.raises(CustodesError, match=f"prepared belongs to another user .ID {MALLORY}"):
        IN_DIRECTORY[operation](root / "tmp" / "prepared")


@pytest.mark.parametrize("operation", IN_DIRECTORY)
def test_a_directory_swapped_at_any_moment_redirects_nothing(root: Path, operation: str) -> None:
    """Pause before each system call in turn, and let Mallory replace a directory with a link during the pause."""
    before, calls, pause_at = describe(root / "victim"), 0, 0

    def pausing(function: Callable[..., Any]) -> Callable[..., Any]:
        def call(*arguments: Any, **options: Any) -> Any:
            nonlocal calls
            calls += 1
            if calls == pause_at:
                as_mallory(root / "home", f"mv d{pause_at} old{pause_at}; ln -s ../victim d{pause_at}")
            return function(*arguments, **options)

        return call

    while calls >= pause_at:
        calls, pause_at = 0, pause_at + 1
        directory = root / "home" / f"d{pause_at}" / "sub"
        directory.mkdir(parents=True)
        (directory / "file").write_bytes(b"harmless")
        with pytest.MonkeyPatch.context() as patch, suppress(CustodesError):
            for name in ("open", "mkdir", "rename", "replace", "unlink"):
                patch.setattr(os, name, pausing(getattr(os, name)))
            assert "only root" not in repr(IN_DIRECTORY[operation](directory))
        assert describe(root / "victim") == before
    assert pause_at > 1


@pytest.mark.parametrize("planted", ["symbolic link", "hard link", "pipe", "own file in tmp"])
@pytest.mark.parametrize("operation", ON_FILE)
def test_a_planted_file_is_refused(root: Path, operation: str, planted: str) -> None:
    before, name = describe(root / "victim"), FILE_NAMES.get(operation, run_lock.LOCK)
    path = root / ("tmp" if "tmp" in planted else "home") / name
    if planted == "hard link":
        # Root creates this link for Mallory, to simulate a host with fs.protected_hardlinks=0.
        os.link(root / "victim/sub/file", path)
    else:
        command = {"symbolic link": "ln -s ../victim/sub/file", "pipe": "mkfifo"}.get(planted, "echo {} >")
        as_mallory(path.parent, f"{command} {name}")
    with pytest.raises(CustodesError, match=r"is a (hard )?link|not a regular|No such device|belongs to another"):
        ON_FILE[operation](path)
    assert describe(root / "victim") == before


def test_a_hard_link_that_is_replaced_after_the_open_is_refused(root: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    os.link(root / "victim/sub/file", root / "home/file")
    real_open = os.open

    def open_then_replace(name: str, *arguments: Any, **options: Any) -> int:
        handle = real_open(name, *arguments, **options)
        if Path(name).name == "file":
            as_mallory(root / "home", "rm -f file; touch file")
        return handle

    with monkeypatch.context() as patch:
        patch.setattr(os, "open", open_then_replace)
        with pytest.raises(files.FileError, match="was replaced while it was opened"):
            owned_files.read(f"{root}/home/file", 100)


def test_root_uses_the_files_of_a_service_account(root: Path) -> None:
    as_mallory(root / "home", f"echo text >file; ln file copy; touch {run_lock.LOCK}")
    content = owned_files.read(f"{root}/home/file", 100)
    assert content is not None
    assert (content.data, content.uid) == (b"text\n", MALLORY)
    with run_lock.locked(root / "home", "run"):
        textfile.write(root / "home/metrics.prom", "")


def test_a_user_needs_only_the_search_permission_on_parents(root: Path) -> None:
    root.chmod(0o711)
    with ExitStack() as stack:
        os.seteuid(MALLORY)
        stack.callback(os.seteuid, 0)
        files.write_json(root / "home/file", {})
    assert (root / "home/file").stat().st_uid == MALLORY


@pytest.mark.parametrize("place", ["home", "home/roots", "tmp", "tmp/prepared", "victim"])
def test_a_rollback_command_that_another_user_controls_is_not_run(root: Path, place: str) -> None:
    as_mallory(root / "tmp", "mkdir prepared")
    (root / "home/roots").mkdir(mode=0o700)
    state = root / place / "logs.json"
    state.write_text(json.dumps({"description": "", "rollback": ["planted"]}))
    if place != "home/roots":
        os.chown(state, MALLORY, MALLORY)
    injector = FaultInjector(root / place, lambda argv: pytest.fail(f"{argv} was run"), systemd=True)
    with pytest.raises(files.FileError, match="The state file contains the rollback command"):
        injector.roll_back(Fault("logs", "", ["stop"], ["start"], ["check"]), 0)


def test_an_ephemeral_node_does_not_run_in_a_directory_that_another_user_can_replace(root: Path) -> None:
    with pytest.raises(files.FileError, match="home belongs to another user"):
        enter(temporary_directory(root / "home"))
    enter(temporary_directory(root / "tmp"))


def test_a_planted_scan_state_is_reported_and_its_target_is_not_linked(root: Path) -> None:
    as_mallory(root / "home", "ln -s ../victim/sub/file state.json")
    state = ScanState.load(root / "home/state.json")
    assert "is a link" in str(state.load_error)
    state.save(root / "home/state.json")
    assert (root / "victim/sub/file").stat().st_nlink == 1


@pytest.mark.parametrize("command", ["ln -s ../victim/sub/file", "mkfifo"])
def test_a_store_reads_only_regular_files(root: Path, command: str) -> None:
    as_mallory(root / "home", f"{command} {SNAPSHOT}")
    with pytest.raises(CustodesError, match="Cannot read"):
        enter(FilesystemStore(f"{root}/home").reader(SNAPSHOT))
