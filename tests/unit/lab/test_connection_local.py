# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a module in a forked process behaves as in a new process, and does not affect its parent."""

from __future__ import annotations

import atexit
import os
import signal
import sys
from pathlib import Path

import pytest
from ansible.playbook.play_context import PlayContext
from lab.connection_plugins.local import Connection, run_forked

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("script", "code", "stdout", "stderr"),
    [
        ("print('so', end='')", 0, b"so", b""),
        ("import sys; sys.stderr.write('so'); sys.exit(3)", 3, b"", b"so"),
        ("import sys; sys.exit()", 0, b"", b""),
        ("raise SystemExit('why')", 1, b"", b"why\n"),
        ("import os, signal; os.kill(os.getpid(), signal.SIGTERM)", -15, b"", b""),
        ("import os; os.write(1, b'raw'); os.system('printf sub')", 0, b"rawsub", b""),
        ("import __main__, sys; print(sys.argv, sys.stdin.read(), __main__.sys is sys)", 0, b"['']  True\n", b""),
    ],
)
def test_returns_exit_status_and_output_of_the_script(script: str, code: int, stdout: bytes, stderr: bytes) -> None:
    assert run_forked(script.encode()) == (code, stdout, stderr)


def test_prints_the_traceback_of_an_exception() -> None:
    code, _stdout, stderr = run_forked(b"1 / 0")
    assert (code, stderr.splitlines()[-1]) == (1, b"ZeroDivisionError: division by zero")


def test_does_not_change_the_parent(tmp_path: Path) -> None:
    def exit_handler() -> None:
        (tmp_path / "parent").touch()

    atexit.register(exit_handler)
    script = f"""
import atexit, os, pathlib
atexit.register(pathlib.Path({str(tmp_path / "script")!r}).touch)
os.environ["SET_BY_SCRIPT"] = "1"
os.chdir("/")
"""
    before = Path.cwd()
    try:
        assert run_forked(script.encode()) == (0, b"", b"")
    finally:
        atexit.unregister(exit_handler)
    assert (Path.cwd(), os.environ.get("SET_BY_SCRIPT")) == (before, None)
    assert [file.name for file in tmp_path.iterdir()] == ["script"]


def test_does_not_inherit_signal_handlers() -> None:
    before = signal.signal(signal.SIGTERM, signal.SIG_IGN)
    try:
        assert run_forked(b"import os, signal; os.kill(os.getpid(), signal.SIGTERM)") == (-15, b"", b"")
    finally:
        signal.signal(signal.SIGTERM, before)


@pytest.mark.parametrize(("python", "forked"), [(sys.executable, True), (f"{sys.executable} -X utf8", False)])
def test_forks_only_modules_for_the_same_python(python: str, forked: bool) -> None:
    connection = Connection(PlayContext(), None)
    script = b"import sys; print('ansible.plugins.connection' in sys.modules)"
    code, stdout, _stderr = connection.exec_command(f"/bin/sh -c '{python} && sleep 0'", in_data=script)
    assert (code, stdout) == (0, f"{forked}\n".encode())
