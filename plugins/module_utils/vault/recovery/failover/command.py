# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the user's commands, such as the one that moves the clients."""

from __future__ import annotations

import os
import subprocess
import time
from collections.abc import Mapping, Sequence
from typing import Any

from ....base.hiding.redaction import Redactor
from ....base.text import shorten_output
from ....vault_api.server_log import hide_credentials

TIMEOUT = 300.0
_POLL_SECONDS = 0.2
_GUARD = 'read -r line || kill -KILL "-$1"'
"""Ends the command's processes unless it gets a line, because a child could move the clients at any later time.

That also works if Ansible kills this process at Ctrl-C.
"""


def move_clients(command: str, site: str, nodes: Sequence[str]) -> str:
    """Run vault_failover_command. Return how it has failed, or ""."""
    problem = run_shell(command, {"VAULT_ACTIVE_SITE": site, "VAULT_ACTIVE_NODES": " ".join(nodes)})
    return problem and f"vault_failover_command {problem}"


def run_shell(command: str, variables: Mapping[str, str], timeout: float = TIMEOUT) -> str:
    """Run a shell command with these additional environment variables. Return how it has failed, or ""."""
    # The shell reads the command from its input, because the command may contain a secret.
    script = f"{{\n{command}\n}} < /dev/null\n".encode()
    output_options = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with _start_shell("-s", env={**os.environ, **variables}, **output_options) as shell:  # noqa: SIM117
        with _start_shell("-c", _GUARD, "sh", str(shell.pid), stderr=subprocess.DEVNULL) as guard:
            try:
                printed = _wait(shell, guard, script, timeout)
            except subprocess.TimeoutExpired:
                return f"did not end within {timeout:g} s, so the playbook has ended its processes"
            if not shell.returncode:
                guard.communicate(b"\n")
                return ""
    output = Redactor({"command": command}).text(printed.decode(errors="replace"))
    output = shorten_output(hide_credentials(output))
    return f"failed with status {shell.returncode}: {output or 'no output'}"


def _start_shell(*arguments: str, **options: Any) -> subprocess.Popen[bytes]:
    # pylint: disable-next=ansible-bad-function
    return subprocess.Popen(["/bin/sh", *arguments], stdin=subprocess.PIPE, start_new_session=True, **options)


def _wait(
    shell: subprocess.Popen[bytes], guard: subprocess.Popen[bytes], script: bytes | None, timeout: float
) -> bytes:
    """Return the output when the shell and its children have ended. Raises TimeoutExpired."""
    deadline = time.monotonic() + timeout
    while True:
        try:
            return shell.communicate(script, _POLL_SECONDS)[0]
        except subprocess.TimeoutExpired:
            if time.monotonic() >= deadline:
                raise
        script = None
        has_failed = bool(shell.poll())
        if has_failed and guard.poll() is None:
            guard.communicate()
