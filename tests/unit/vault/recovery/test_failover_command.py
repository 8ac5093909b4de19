# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the user's command of a failover in a real shell."""

import multiprocessing
import os
import select

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover.command import run_shell

pytestmark = pytest.mark.slow


def test_the_command_gets_the_variables_and_its_failure_is_reported():
    assert run_shell('test "$SITE" = b', {"SITE": "b"}) == ""
    assert "status 3: no route" in run_shell("echo no route; exit 3", {})


def test_the_timeout_ends_the_children(tmp_path):
    os.mkfifo(fifo := tmp_path / "fifo")
    reader = os.open(fifo, os.O_RDONLY | os.O_NONBLOCK)
    assert "did not end" in run_shell(f"sleep 120 > {fifo} & wait", {}, timeout=2)
    # The pipe ends when the last process that has it open ends.
    assert select.select([reader], [], [], 30)[0]
    assert os.read(reader, 1) == b""
    os.close(reader)


def test_a_killed_playbook_leaves_no_process_of_the_command(tmp_path):
    os.mkfifo(fifo := tmp_path / "fifo")
    playbook = multiprocessing.get_context("fork").Process(target=run_shell, args=(f"sleep 60 > {fifo}", {}))
    playbook.start()
    with fifo.open("rb") as reader:
        playbook.kill()
        playbook.join()
        assert select.select([reader], [], [], 20)[0]


def test_a_failed_command_does_not_wait_for_its_children():
    assert "status 3: zone locked" in run_shell("sleep 120 & echo zone locked; exit 3", {}, timeout=60)


def test_a_successful_command_is_awaited_with_its_children(tmp_path):
    assert run_shell(f"(sleep 1; touch {tmp_path}/moved) &", {}) == ""
    assert (tmp_path / "moved").exists()
