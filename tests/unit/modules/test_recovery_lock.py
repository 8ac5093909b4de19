# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the lock on a node."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import lock as node_lock
from unit.modules.runner import Runner

ALICE = {"id": "1", "user": "alice"}
BOB = {"id": "2", "user": "bob"}


@pytest.fixture
def run(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> Runner:
    path, data = str(tmp_path / "recovery.lock"), str(tmp_path / "opt" / "vault")
    return Runner(capsys, "vault.recovery.node_tasks.lock", path=path, holder=ALICE, data_path=data)


def test_locks_a_node_for_one_holder(run: Runner, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(node_lock, "RACE_GRACE_PERIOD", 0)
    assert run(check=True)["locked"] is True
    assert not list(tmp_path.iterdir())
    results = run.check_and_apply_twice()
    assert all(result["locked"] and result["free_bytes"] > 0 for result in results)
    for check in (True, False):
        refusal = run(check=check, holder=BOB)
        assert (refusal["changed"], refusal["locked"], refusal["other_holder"]) == (False, False, ALICE)
    predicted = run(check=True, holder=BOB, force_unlock="1")
    assert (predicted["changed"], predicted["locked"], predicted["other_holder"]) == (True, True, None)
    assert run(holder=BOB, force_unlock="1")["locked"] is True
    assert run()["other_holder"] == BOB


def test_returns_the_free_space_even_if_the_lock_fails(run: Runner, tmp_path: Path) -> None:
    result = run(path=str(tmp_path / "run" / "recovery.lock"))
    assert (result["changed"], result["locked"], result["other_holder"]) == (False, False, None)
    assert result["problem"].endswith("recovery.lock: No such file or directory.")
    assert result["free_bytes"] > 0
