# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Declare the changes of a play to the scanner of a host. See module_utils/detection/state/declared.py.

A declaration that fails is a note. It fails no play, because the play may be the one that repairs this host.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any

from ansible.errors import AnsibleError

from ...module_utils.base.door.marks import Seconds, on_controller
from ...module_utils.base.host.receipts import DETECTION_CONFIG
from ...module_utils.base.host.user import user_name
from ...module_utils.detection.fleet.answers import keep_reply
from ...module_utils.report.model import Note
from .. import run_state
from ..ansible_core import Result
from ..door.task import Task


@on_controller
def begin(task: Task, seconds: Seconds) -> Result:
    """Return the token of the ``declaration``, or "" if the host has no working scanner."""
    if task.check_mode or not _may_have_scanner(task):
        return {"declaration": ""}
    operator = f"{name_operator(task.variables)}, {task.variables['ansible_play_name']}"
    result = task.call("detection.fleet.finding_tasks.begin_changes", {"operator": operator, "seconds": seconds})
    return {"declaration": _read_answer(task, result)}


@on_controller
def end(task: Task, declaration: str) -> Result:
    """Accept the changes since `begin`, and name them in the notes of the run."""
    result = task.call("detection.fleet.finding_tasks.end_changes", {"declaration": declaration})
    lines = _read_answer(task, result).splitlines()
    run_state.report(*(Note(f"Host detection has accepted: {line}") for line in lines), host=task.name_host())
    return {"changed": bool(lines)}


def name_operator(variables: Mapping[str, Any]) -> str:
    """Return the name that an acceptance records."""
    login = os.environ.get("SUDO_USER") or user_name()
    return str(variables.get("awx_user_name") or f"{login}@{os.uname().nodename}")


def _may_have_scanner(task: Task) -> bool:
    """A blank host may lack Python. A play that continues without a host reports that host itself."""
    try:
        return bool(task.run_command(f"test ! -e {DETECTION_CONFIG}")["rc"])
    except AnsibleError:
        if task.definition.ignore_unreachable:
            return False
        raise


def _read_answer(task: Task, result: Result) -> str:
    """Return the host's answer, or "" after a note with the cause."""
    reply = keep_reply(result, 0)
    if "answer" not in reply:
        note = Note(f"Host detection may report the changes of this play as findings. {reply['msg']}")
        run_state.report(note, host=task.name_host())
    return str(reply.get("answer", ""))
