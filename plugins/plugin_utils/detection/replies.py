# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read or accept the findings of one host. It may be compromised, so only the expected part of its result is kept."""

from __future__ import annotations

import time
from collections.abc import Sequence

from ansible.errors import AnsibleConnectionFailure

from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import ConfigError
from ...module_utils.detection.findings import one_line
from ...module_utils.detection.fleet import answers
from ..ansible_core import Result
from ..door.task import Task
from .period import read_start


@on_controller
def describe(task: Task) -> Result:
    """Return the host's reply for the assessment."""
    try:
        start = read_start(task.templar, task.variables)
    except ConfigError as error:
        # The report's task fails once for all hosts.
        return {"skipped": True, "msg": str(error)}
    # The host's clock may be wrong, so it gets the length of the period.
    period = {"seconds": time.time() - start} if start else {}
    try:
        result = task.call("detection.fleet.finding_tasks.describe", period)
    except AnsibleConnectionFailure as error:
        return _describe_unreachable(error)
    return answers.keep_reply(result, time.time())


@on_controller
def accept(task: Task, ids: Sequence[str], operator: str) -> Result:
    """Accept the findings that the host has, and return its reply."""
    try:
        result = task.call("detection.fleet.finding_tasks.accept", {"ids": ids, "operator": operator})
    except AnsibleConnectionFailure as error:
        return _describe_unreachable(error)
    return {"changed": bool(result.get("changed")), **answers.keep_reply(result, time.time())}


def _describe_unreachable(error: AnsibleConnectionFailure) -> Result:
    """The message includes the host's output, of any length."""
    return {"unreachable": True, "msg": one_line(str(error).strip())}
