# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep key shares out of a module's file, which Ansible writes to the controller and to the host without pipelining.

The options go to the standard input of a command, which offers them in a named pipe. A pipe's content is only in
memory. The module's file has only the path, and module_utils/base/playbooks/options_pipe.py reads the pipe.

This is the only way of key shares to a host. A function on the controller may also use them itself.
"""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from ansible.errors import AnsibleActionFail, AnsibleConnectionFailure, AnsibleError

from ...module_utils.base.door.signature import unwrap
from ...module_utils.base.playbooks.options_pipe import OPTION
from ..ansible_core import Action, Result, to_plain, without_verbosity

_WAIT_SECONDS = 300
# The loop holds the pipe open until the module removes it, or until the time is up. Its end also ends a blocked writer.
# Without exec, dash keeps a copy of each redirected descriptor, and Ansible would wait for the background processes.
_OFFER = f"""
if [ -t 0 ]; then echo 'the standard input is a terminal' >&2; exit 1; fi
options=$(cat)
if [ -z "$options" ]; then echo 'the standard input is empty' >&2; exit 1; fi
directory=$(mktemp -d "${{TMPDIR:-/tmp}}/custodes-options-XXXXXXXX")
pipe=$directory/pipe
mkfifo -m 600 "$pipe"
exec 3<>"$pipe" 4>"$pipe"
trap '' HUP
(
    exec >&4 2>/dev/null 3<&-
    printf '%s\\n' "$options"
) &
unset options
(
    exec >/dev/null 2>&1
    seconds=0
    while [ -p "$pipe" ] && [ "$seconds" -lt {_WAIT_SECONDS} ]; do sleep 1; seconds=$((seconds + 1)); done
    rm -rf "$directory"
) &
echo "{OPTION}=$pipe"
"""


class NoPipeError(AnsibleActionFail):  # type: ignore[misc]
    """The host has not taken the options."""

    def __init__(self, reason: str) -> None:
        super().__init__(
            f"Cannot pass the key shares to the module through a pipe: {reason}. Nothing was changed. Use a connection "
            "that passes standard input without a terminal, such as ssh, and a host with a writable TMPDIR or /tmp."
        )
        self.reason = reason


class PipingAction(Action):
    """The base of an action that gives key shares to a module."""

    def becomes_other_user(self) -> bool:
        """Return whether the task's module runs as a user who cannot open the files of the connection's user."""
        return bool(self._connection.become) and self.get_become_option("become_user") not in (None, "", "root")

    def pipe_options(self, options: Mapping[str, Any], *, always: bool = False) -> dict[str, Any]:
        """Return the options for one run of a module on the task's host. The module removes the pipe that it reads.

        If `options` has key shares, or with `always`, all options take the pipe, also the token and the credentials of
        the seal. Raises NoPipeError and AnsibleConnectionFailure.
        """
        if not always and not options.get("key_shares"):
            return dict(options)
        if not self._connection.has_pipelining:
            raise NoPipeError(f"the connection {self._connection.transport} passes no standard input")
        # A terminal would echo the options, and -vvv would print that.
        with without_verbosity():
            result = self._low_level_execute_command(
                shlex.join(["sh", "-ec", _OFFER]),
                # Root can open the pipe anyway. sudo may insist on a terminal, and may log its input.
                sudoable=self.becomes_other_user(),
                in_data=json.dumps(unwrap(to_plain(options))).encode(),
            )
        answer = re.search(f"{OPTION}=(/.*/pipe)", result["stdout"])
        if result["rc"] or not answer:
            last_line = result["stderr"].strip().rpartition("\n")[2] or "no message"
            raise NoPipeError(f"the command ended with status {result['rc']} ({last_line:.400})")
        return {OPTION: answer[1]}

    def run_piped(self, execute: Callable[[Mapping[str, Any]], Result], piped: Mapping[str, Any]) -> Result:
        """Run a module with the result of `pipe_options`. After a failure, no pipe offers the key shares any more."""
        try:
            result = execute(piped)
        except AnsibleConnectionFailure:
            raise
        except AnsibleError:
            self._remove_pipe(piped)
            raise
        if result.get("failed"):
            self._remove_pipe(piped)
        return result

    def _remove_pipe(self, piped: Mapping[str, Any]) -> None:
        if OPTION in piped:
            with suppress(AnsibleError):
                command = shlex.join(["rm", "-f", piped[OPTION]])
                self._low_level_execute_command(command, sudoable=self.becomes_other_user())
