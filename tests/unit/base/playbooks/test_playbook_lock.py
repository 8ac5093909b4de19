# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that only one recovery runs at a time, and that a killed recovery does not block the next one."""

from __future__ import annotations

import os
import platform
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import ansible_collections.custodes.security_dr as collection
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks import playbook_lock as lock
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.playbook_lock import (
    Holder,
    LockHeldError,
    acquire,
    current_holder,
    lock_file,
    release,
)
from lab.processes import wait_for

pytestmark = pytest.mark.slow

COLLECTIONS = Path(next(iter(collection.__path__))).parents[2]
PLAYBOOK = """
import os, sys, time
from pathlib import Path
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks import playbook_lock as lock
try:
    lock.acquire(Path(sys.argv[1]), lock.Holder(os.getpid(), "x", "h", "alice"), "recovery")
except Exception as error:
    sys.stdout.write(str(error)); sys.exit(3)
sys.stdout.write("held"); sys.stdout.flush()
time.sleep(60)
"""


class Run:
    """A process that simulates ansible-playbook: it takes the lock and sleeps."""

    def __init__(self, directory: Path, *prefix: str, **environment: str) -> None:
        self.process = subprocess.Popen(
            [*prefix, sys.executable, "-c", PLAYBOOK, str(directory)],
            stdout=subprocess.PIPE,
            text=True,
            env={**os.environ, "PYTHONPATH": str(COLLECTIONS), **environment},
        )
        assert self.process.stdout is not None
        self.said = self.process.stdout.read(4)
        if self.said != "held":
            self.said += self.process.stdout.read()

    def end(self) -> None:
        self.process.kill()
        self.process.wait()


@pytest.fixture
def other(tmp_path: Path) -> Iterator[Run]:
    run = Run(tmp_path)
    yield run
    run.end()


@pytest.fixture
def this_run() -> Holder:
    return Holder(os.getpid(), "me", platform.node(), "root")


def acquire_when_free(directory: Path, holder: Holder) -> None:
    def try_acquire() -> bool:
        try:
            acquire(directory, holder, "recovery")
        except LockHeldError:
            return False
        return True

    wait_for("the lock is free", try_acquire, 20)


class TestAcquire:
    def test_free_lock(self, this_run: Holder, tmp_path: Path) -> None:
        acquire(tmp_path, this_run, "recovery")
        assert lock_file(tmp_path, "recovery").stat().st_mode & 0o777 == 0o600
        release(tmp_path, this_run, "recovery")

    def test_same_playbook_can_acquire_the_lock_again(self, this_run: Holder, tmp_path: Path) -> None:
        acquire(tmp_path, this_run, "recovery")
        acquire(tmp_path, this_run, "recovery")
        release(tmp_path, this_run, "recovery")

    def test_lock_of_a_running_playbook(self, other: Run, this_run: Holder, tmp_path: Path) -> None:
        assert other.said == "held"
        with pytest.raises(LockHeldError, match=f"process id {other.process.pid} was started by alice on h at 20"):
            acquire(tmp_path, this_run, "recovery")

    def test_lock_of_a_killed_playbook(self, other: Run, this_run: Holder, tmp_path: Path) -> None:
        other.end()
        acquire_when_free(tmp_path, this_run)
        release(tmp_path, this_run, "recovery")

    @pytest.mark.parametrize("environment", [{"TZ": "Asia/Tokyo"}, {"LC_ALL": "de_DE.UTF-8"}, {"PATH": "/nowhere"}])
    def test_clock_locale_and_programs_do_not_matter(
        self, other: Run, tmp_path: Path, environment: dict[str, str]
    ) -> None:
        second = Run(tmp_path, **environment)
        try:
            assert f"Another recovery is running: ansible-playbook with process id {other.process.pid}" in second.said
        finally:
            second.end()

    @pytest.mark.skipif(os.geteuid() != 0, reason="only root makes a process namespace")
    def test_pid_namespace_does_not_matter(self, other: Run, tmp_path: Path) -> None:
        # In its own namespace the process has ID 1 and does not see the other process.
        second = Run(tmp_path, "unshare", "--pid", "--fork", "--mount-proc")
        try:
            assert "Another recovery is running" in second.said
        finally:
            second.end()

    @pytest.mark.skipif(os.geteuid() != 0, reason="only root becomes another user")
    def test_error_does_not_advise_another_user_to_change_the_directory(self, this_run: Holder) -> None:
        with tempfile.TemporaryDirectory() as directory:
            Path(directory).chmod(0o755)
            run = Run(Path(directory))
            os.seteuid(65534)
            try:
                with pytest.raises(FileError, match="belongs to another user, whose recovery may be running"):
                    acquire(Path(directory), this_run, "recovery")
            finally:
                os.seteuid(0)
                run.end()

    @pytest.mark.parametrize("stale_content", ["", "{", "[]", "7", '{"pid": 200}', '{"pid": 200, "more": 1}'])
    def test_unlocked_file_is_free(self, this_run: Holder, tmp_path: Path, stale_content: str) -> None:
        lock_file(tmp_path, "recovery").write_text(stale_content)
        acquire(tmp_path, this_run, "recovery")
        release(tmp_path, this_run, "recovery")

    def test_link_is_not_followed(self, this_run: Holder, tmp_path: Path) -> None:
        lock_file(tmp_path, "recovery").symlink_to(tmp_path / "elsewhere")
        with pytest.raises(FileError, match="Cannot lock"):
            acquire(tmp_path, this_run, "recovery")
        assert not (tmp_path / "elsewhere").exists()

    def test_missing_directory(self, this_run: Holder, tmp_path: Path) -> None:
        with pytest.raises(FileError, match=r"Cannot lock .*Choose a directory"):
            acquire(tmp_path / "none", this_run, "recovery")

    def test_exited_process_holds_no_lock(self, tmp_path: Path) -> None:
        process = subprocess.Popen(["true"])
        process.wait()
        with pytest.raises(FileError, match="Cannot hold the lock"):
            acquire(tmp_path, Holder(process.pid, "x", "h", "u"), "recovery")


class TestRelease:
    def test_frees_the_lock_for_the_next_run(self, this_run: Holder, tmp_path: Path) -> None:
        acquire(tmp_path, this_run, "recovery")
        release(tmp_path, this_run, "recovery")
        next_run = Run(tmp_path)
        assert next_run.said == "held"
        next_run.end()

    def test_does_nothing_for_the_lock_of_another_run(self, other: Run, this_run: Holder, tmp_path: Path) -> None:
        release(tmp_path, this_run, "recovery")
        time.sleep(0.5)  # enough time for the lock keeper process to notice a truncated lock file
        with pytest.raises(LockHeldError):
            acquire(tmp_path, this_run, "recovery")

    def test_creates_no_file(self, this_run: Holder, tmp_path: Path) -> None:
        release(tmp_path, this_run, "recovery")
        assert list(tmp_path.iterdir()) == []


def test_module_detects_whether_its_run_is_alive(other: Run, tmp_path: Path) -> None:
    holder = {"pid": str(other.process.pid), "process": "x", "host": "h", "user": "alice"}
    path = lock_file(tmp_path, "recovery")
    assert lock.is_alive(path, holder)
    assert not lock.is_alive(path, {**holder, "pid": 1})
    other.end()
    wait_for("the lock is free", lambda: not lock.is_alive(path, holder), 20)
    assert not lock.is_alive(tmp_path / "none", holder)


def test_lock_holder_is_the_parent_process() -> None:
    holder = current_holder()
    assert (holder.pid, holder.host) == (os.getppid(), platform.node())
    assert holder.process == lock._read_process_identity(os.getppid())
    assert not lock._read_process_identity(2**22)
