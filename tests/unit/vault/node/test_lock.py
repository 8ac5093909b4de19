# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that only one recovery can hold the lock on a node, and that no other recovery removes it."""

from __future__ import annotations

import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import lock as node_lock
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.lock import acquire, find


def make_holder(identity: str) -> dict[str, Any]:
    return {"id": identity, "user": "alice", "host": f"ops-{identity}"}


@pytest.fixture
def path(tmp_path: Path) -> str:
    return str(tmp_path / "recovery.lock")


def unlock(path: str, identity: str) -> None:
    """Remove a lock like roles/vault_recovery/tasks/unlock.yml."""
    subprocess.run(["rm", "-f", f"{path}/{identity}"], check=True)
    subprocess.run(["rmdir", path], stderr=subprocess.DEVNULL, check=False)


def test_one_recovery_holds_the_lock_until_it_ends(path: str) -> None:
    assert find(path) is None
    assert acquire(path, make_holder("1")) is None
    assert acquire(path, make_holder("1")) is None
    assert acquire(path, make_holder("2")) == find(path) == make_holder("1")
    unlock(path, "2")
    assert find(path) == make_holder("1")
    unlock(path, "1")
    assert acquire(path, make_holder("2")) is None
    assert [str(file) for file in Path(path).parent.iterdir()] == [path]


def test_force_unlock_requires_the_id_of_the_lock(path: str, tmp_path: Path) -> None:
    unrelated_file = tmp_path / "keep"
    unrelated_file.touch()
    acquire(path, make_holder("1"))
    for other in ("3", "../keep", str(unrelated_file), "."):
        assert acquire(path, make_holder("2"), force_unlock=other) == make_holder("1")
    assert unrelated_file.exists()
    assert acquire(path, make_holder("2"), force_unlock="1") is None
    assert find(path) == make_holder("2")


@pytest.mark.slow
def test_exactly_one_of_many_simultaneous_recoveries_gets_the_lock(path: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(node_lock, "RACE_GRACE_PERIOD", 0)
    start = threading.Barrier(8)

    def race(identity: int) -> bool:
        start.wait()
        return acquire(path, make_holder(str(identity))) is None

    for _attempt in range(20):
        with ThreadPoolExecutor(8) as pool:
            outcomes = list(pool.map(race, range(8)))
        assert outcomes.count(True) == 1
        assert find(path) == make_holder(str(outcomes.index(True)))
        unlock(path, str(outcomes.index(True)))


def test_only_one_continues_if_two_recoveries_lock_different_nodes(tmp_path: Path) -> None:
    first, second = str(tmp_path / "node-1"), str(tmp_path / "node-2")
    assert acquire(first, make_holder("1")) is None
    assert acquire(second, make_holder("2")) is None
    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(acquire, second, make_holder("1"))
        # The recovery with the higher ID fails immediately and removes its locks.
        assert acquire(first, make_holder("2")) == make_holder("1")
        assert not future.done()
        unlock(second, "2")
        assert future.result(timeout=10) is None
    assert find(first) == find(second) == make_holder("1")


def test_ignores_incomplete_locks_of_killed_runs(path: str, tmp_path: Path) -> None:
    Path(path).mkdir()
    (tmp_path / ".recovery.lock.1").mkdir()
    (tmp_path / ".recovery.lock.1" / "1").write_text("{")
    assert find(path) is None
    assert acquire(path, make_holder("1")) is None
    # A lock with a damaged file still counts.
    Path(path, "1").write_text("{")
    assert acquire(path, make_holder("2")) == {"id": "1"}


def test_refuses_a_directory_that_other_users_can_write(path: str, tmp_path: Path) -> None:
    tmp_path.chmod(0o777)
    with pytest.raises(FileError, match="other users can write"):
        acquire(path, make_holder("1"))
    tmp_path.chmod(0o700)
    (tmp_path / "link").symlink_to(tmp_path)
    with pytest.raises(FileError, match="Cannot lock"):
        acquire(str(tmp_path / "link" / "recovery.lock"), make_holder("1"))
    Path(path).write_text("a file")
    with pytest.raises(FileError, match=f"Cannot lock {path}"):
        acquire(path, make_holder("1"))
