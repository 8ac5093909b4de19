# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a child process returns its result and leaves no process, lock or unfinished work behind."""

from __future__ import annotations

import fcntl
import os
import signal
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.limits.child import Child

pytestmark = pytest.mark.slow


def has_exited(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return True
    return False


def test_result_is_returned_even_if_it_is_long() -> None:
    with Child(lambda: [{"a": [1, "é" * 200_000]}], 10) as child:
        pid = child._pid
        assert child.results() == [{"a": [1, "é" * 200_000]}]
    assert pid is not None
    assert has_exited(pid)


def test_runs_in_parallel_with_its_parent() -> None:
    with Child(lambda: [os.getpid()], 10) as child:
        assert child.results() not in ([], [os.getpid()])


def fail() -> Any:
    raise ValueError("a bug")


def test_bug_in_the_function_prints_a_traceback_and_gives_no_result(capfd: pytest.CaptureFixture[str]) -> None:
    with Child(fail, 10) as child:
        assert child.results() == []
    assert "ValueError: a bug" in capfd.readouterr().err


@pytest.mark.parametrize(
    "work", [lambda: os.kill(os.getpid(), signal.SIGKILL), lambda: os._exit(0), lambda: [b"no JSON"]]
)
def test_child_that_dies_has_no_result(work: Any) -> None:
    with Child(work, 10) as child:
        assert child.results() == []


def test_child_is_killed_at_its_deadline() -> None:
    started = time.monotonic()
    with Child(lambda: time.sleep(60), 0.2) as child:
        pid = child._pid
        assert child.results() == []
    assert time.monotonic() - started < 30, "the child was not killed"
    assert pid is not None
    assert has_exited(pid)


def test_child_is_stopped_when_the_with_block_raises() -> None:
    children = []

    def block() -> None:
        with Child(lambda: time.sleep(60), 30) as child:
            children.append(child._pid)
            raise SystemExit(1)

    with pytest.raises(SystemExit):
        block()
    assert has_exited(children[0] or 0)


def test_orphan_exits_on_its_own() -> None:
    child = Child(lambda: time.sleep(60), 0.2)
    pid = child._pid
    assert pid is not None
    assert os.waitpid(pid, 0) == (pid, signal.SIGALRM)
    child.stop()


def start_busy_child(marker_file: Path) -> Child:
    """Return a child that has finished its setup and is running its function."""

    def work() -> None:
        marker_file.touch()
        time.sleep(60)

    child = Child(work, 30)
    deadline = time.monotonic() + 30
    while not marker_file.exists() and time.monotonic() < deadline:
        time.sleep(0.01)
    return child


def test_signal_handler_of_the_parent_does_not_run_in_the_child(tmp_path: Path) -> None:
    def cleanup(*_arguments: object) -> None:
        (tmp_path / "cleaned").touch()

    before = signal.signal(signal.SIGTERM, cleanup)
    try:
        with start_busy_child(tmp_path / "started") as child:
            assert child._pid is not None
            os.kill(child._pid, signal.SIGTERM)
            assert child.results() == []
    finally:
        signal.signal(signal.SIGTERM, before)
    assert not (tmp_path / "cleaned").exists()


def test_child_holds_no_lock_of_its_parent(tmp_path: Path) -> None:
    with (tmp_path / "lock").open("w") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        with start_busy_child(tmp_path / "started"):
            file.close()
            with (tmp_path / "lock").open("w") as other:
                fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)


def test_buffers_of_the_parent_are_not_written_twice(tmp_path: Path) -> None:
    with (tmp_path / "file").open("w") as file:
        file.write("once")
        with Child(lambda: [1], 10) as child:
            assert child.results() == [1]
    assert (tmp_path / "file").read_text() == "once"


def test_parent_that_ignores_sigchld_works() -> None:
    before = signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    try:
        with Child(lambda: [7], 10) as child:
            assert child.results() == [7]
    finally:
        signal.signal(signal.SIGCHLD, before)


def test_no_file_remains_open() -> None:
    before = len(list(Path("/proc/self/fd").iterdir()))
    with Child(lambda: [7], 10) as child:
        child.results()
    assert len(list(Path("/proc/self/fd").iterdir())) == before


def test_child_that_is_killed_keeps_its_earlier_results() -> None:
    def work() -> Iterator[str]:
        yield "processes"
        os.kill(os.getpid(), signal.SIGKILL)

    with Child(work, 10) as child:
        assert child.results() == ["processes"]
