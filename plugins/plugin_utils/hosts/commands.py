# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a command as ansible.builtin.raw does, without showing the command.

no_log is not enough: with -vvv, connection plugins print every command that they run, even for a task with no_log.
"""

from __future__ import annotations

from ansible.errors import AnsibleConnectionFailure

from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.hiding.redaction import HIDDEN
from ..ansible_core import Result, without_verbosity
from ..door.task import Task
from ..inputs.secrets import hide_secrets

_MAX_OUTPUT_LENGTH = 2000


@on_controller
def run(task: Task, command: str) -> Result:
    """Run an operator's command on the host of the task, except in check mode."""
    if not command.strip():
        return {"failed": True, "msg": "Cannot run the command: it is empty."}
    if task.check_mode:
        return {"skipped": True, "msg": "The command does not run in check mode."}
    return run_hidden(task, command.strip())


def run_hidden(task: Task, command: str) -> Result:
    """Run a command on the host of the task, and return the result of the task."""
    try:
        with without_verbosity():
            result = task.run_command(command)
    except AnsibleConnectionFailure as error:
        # SSH reports the status 255 of a command as its own failure. A trace is recognized at the start of a line.
        output = str(error).replace("via ssh: +", "via ssh:\n+", 1)
        raise AnsibleConnectionFailure(_hide(output, command)) from None
    if result["rc"] == 0:
        return {"changed": True, "rc": 0}
    # If SSH allocates a terminal, the errors of the command are in stdout.
    output = f"{result['stdout'].strip()}\n{result['stderr'].strip()}".strip()
    reason = _hide(output, command)[-_MAX_OUTPUT_LENGTH:] or "it printed no message."
    message = f"The command failed with status {result['rc']}: {reason}"
    return {"changed": True, "failed": True, "rc": result["rc"], "msg": message}


def _hide(output: str, command: str) -> str:
    # A shell repeats the command if it has a syntax error. A single word is only the name of a program.
    return hide_secrets(output.replace(command, HIDDEN) if " " in command else output, {"command": command})
