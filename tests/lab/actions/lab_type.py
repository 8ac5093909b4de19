# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A task that types a command on a terminal of the controller, and answers its questions.

    lab_type:
      command: ansible-playbook recover-vault.yml
      chdir: /path/of/the/kit
      env: {PATH: ..., HOME: ...}           # the whole environment
      answers: {Vault password: secret}     # by regular expression; any other question fails the task

While the command runs, its output is added to terminal.log in lab_directory.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

from ansible.plugins.action import ActionBase

from lab.operator_shell import type_command
from lab.processes import LabError


class ActionModule(ActionBase):  # type: ignore[misc]
    """Run the command."""

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Return `output`, `asked` and `seconds`. The result is changed if the command's recap reports a change."""
        super().run(tmp, task_vars)
        args = self._task.args
        with Path((task_vars or {})["lab_directory"], "terminal.log").open("a", buffering=1) as log:
            log.write(f"\n$ {args['command']}\n")
            try:
                run = type_command(args["command"], args["chdir"], args["env"], args.get("answers", {}), show=log.write)
            except LabError as error:
                return {"failed": True, "msg": str(error)}
        if run.rc != 0:
            return {"failed": True, "msg": f"`{args['command']}` exited with {run.rc}:\n{run.output[-8000:]}"}
        is_changed = bool(re.search(r" : ok=\d+ +changed=[1-9]", run.output))
        return {"changed": is_changed, "output": run.output, "asked": run.asked, "seconds": round(run.seconds)}
