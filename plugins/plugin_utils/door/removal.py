# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remove the code that the hosts have kept during a run."""

from __future__ import annotations

import shlex
from dataclasses import asdict
from typing import Any

from ansible.errors import AnsibleError

from ...module_utils.base.code_bundle import PREFIX
from ...module_utils.door.marks import as_lookup, on_controller
from ...module_utils.report.model import Note
from .. import run_state
from ..hosts import background
from . import code
from .task import Task

_REMOVE = f'for one in {PREFIX}*; do if [ -O "$one" ] && [ ! -L "$one" ]; then rm -rf "$one" || exit; fi; done'
"""This includes the code of killed runs. A run that still needs its code sends it again."""


@as_lookup
def list_keepers() -> list[dict[str, Any]]:
    """Return the ``host`` and ``become`` of each account that has got code."""
    return list(map(asdict, code.list_keepers()))


@on_controller
def remove_code(task: Task) -> None:
    """Remove the code from the task's host. A failure is only a note."""
    background.settle(background.locate_permit(task.host))
    task.forget_code()
    try:
        result = task.run_command(f"sh -c {shlex.quote(_REMOVE)}")
    except AnsibleError as error:
        result = {"rc": 1, "stdout": "", "stderr": str(error)}
    if result["rc"]:
        output = f"{result['stdout']} {result['stderr']}".strip().rstrip(".")
        text = f"Cannot remove {PREFIX}*: {output}. That code has no secrets, and the next run removes it."
        run_state.report(Note(text), host=task.host)
