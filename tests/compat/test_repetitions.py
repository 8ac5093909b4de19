# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recover three nodes many times in a row, to find rare hangs. LAB_RECOVERIES sets the number of recoveries."""

from __future__ import annotations

import os
import signal
import time
from contextlib import suppress

import pytest
from lab import Lab
from lab.binaries import OPENBAO_2_7, VAULT_2_0, binary
from lab.playbook import make_origin
from lab.processes import LabError, wait_for
from lab.recovery import Recovery

RECOVERIES = int(os.environ.get("LAB_RECOVERIES", "3"))


def log_stacks(cluster):
    """End the servers with SIGQUIT, on which a Go program prints the stacks of all goroutines."""
    for node in cluster.nodes:
        if pid := node.pid:
            os.kill(pid, signal.SIGQUIT)
    with suppress(LabError):
        wait_for("the servers to end", lambda: not any(node.running for node in cluster.nodes), 10)


def recover(origin, directory):
    origin.cluster.wipe_and_start_with_defaults()
    directory.mkdir()
    finished = Recovery.of(origin, directory).run()
    assert finished.rc == 0, finished.output
    for node in origin.cluster.nodes:
        assert node.client(origin.root_token).read(origin.seed.canary_v1)["data"] == origin.seed.value, node.name


@pytest.mark.parametrize("program", [VAULT_2_0, OPENBAO_2_7], ids=lambda program: program.name)
def test_every_recovery_ends_with_the_secret_on_every_node(program, monkeypatch):
    monkeypatch.setenv("VAULT_BIN", str(binary(program)))
    durations = []
    with Lab() as lab:
        origin = make_origin(lab, database=False, stabilization="10s")
        for number in range(1, RECOVERIES + 1):
            start_time = time.monotonic()
            try:
                recover(origin, lab.directory / f"recovery-{number}")
            except Exception as error:  # noqa: BLE001 - every failure needs the logs
                lab.keep = True
                log_stacks(origin.cluster)
                pytest.fail(f"Recovery {number} of {RECOVERIES} failed. The logs are in {lab.directory}.\n{error}")
            durations.append(time.monotonic() - start_time)
    print(f"Measured: {len(durations)} recoveries of {program.title} in a row, the slowest in {max(durations):.0f} s")
