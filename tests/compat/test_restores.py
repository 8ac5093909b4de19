# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test restores across versions, and a restore failure that users of OpenBao reported."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from lab import Lab
from lab.binaries import OPENBAO_2_7, VAULT, VAULT_1_19, VAULT_2_0, Program, binary
from lab.playbook import Finished, Origin, make_origin
from lab.recovery import Recovery

ROUNDS = 20


@pytest.fixture
def lab() -> Iterator[Lab]:
    with Lab() as running:
        yield running


def switch_server(origin: Origin, program: Program) -> None:
    origin.cluster.stop()
    origin.cluster.configure(disable_mlock=True if program in (VAULT, VAULT_2_0) else None)
    for node in origin.cluster.nodes:
        node.command = [str(binary(program)), *node.command[1:]]


def recover(origin: Origin, directory: Path, method: str = "write") -> Finished:
    origin.cluster.wipe_and_start()
    directory.mkdir(exist_ok=True)
    return Recovery.of(origin, directory, method=method).run()


@pytest.mark.parametrize("target", [VAULT, VAULT_2_0], ids=lambda program: program.name)
def test_snapshot_of_vault_1_19(lab: Lab, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, target: Program) -> None:
    monkeypatch.setenv("VAULT_BIN", str(binary(VAULT_1_19)))
    origin = make_origin(lab, database=False)
    monkeypatch.delenv("VAULT_BIN")
    switch_server(origin, target)
    finished = recover(origin, tmp_path)
    assert finished.rc == 0, finished.output


def test_every_node_has_the_snapshot_after_each_recovery(
    lab: Lab, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """OpenBao issue 2455: restoring another cluster's snapshot did not update the active node."""
    monkeypatch.setenv("VAULT_BIN", str(binary(OPENBAO_2_7)))
    origin = make_origin(lab, database=False)
    paths = ("sys/internal/ui/mounts", "sys/policy", "kv1/dr/canary")
    expected = [origin.cluster.client().read(path)["data"] for path in paths]
    origin.cluster.configure(disable_standby_reads=None)
    for number in range(ROUNDS):
        finished = recover(origin, tmp_path / str(number), "api")
        assert finished.rc == 0, f"round {number}: {finished.output}"
        for node in origin.cluster.nodes:
            assert [node.client(origin.root_token).read(path)["data"] for path in paths] == expected
    print(f"Measured: all nodes had the snapshot's data after each of {ROUNDS} recoveries of {origin.cluster.server}")
