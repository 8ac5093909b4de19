# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Inspect a host for protect_vault and for the takeover after a recovery."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from ...filter.controller_path import controller_path
from ...module_utils.base.door.marks import on_controller
from ...module_utils.vault.protection.for_kit.saved_agent import SavedAgent
from ..ansible_core import Result
from ..door.task import Task
from ..hosts import background
from ..inputs.variables import read_task_variables
from ..kit.locked_kit import choose_directory, read_agent_settings


@on_controller
def inspect_host(
    task: Task,
    python: str = "/usr/bin/python3",
    service: str | None = None,
    port: int = 8200,
    directories: Sequence[str] = (),
    tests_start: bool = False,
) -> Result:
    """Call the function of this name in module_utils/vault/protection/tasks.py, for the agent of this cluster."""
    # The takeover begins here, and must find the early packages either complete or missing.
    background.settle(background.locate_permit(task.host))
    arguments = {"name": _name_agent(task), "python": python, "port": port, "directories": directories}
    arguments["tests_start"] = tests_start
    if service:
        arguments["service"] = service
    return task.call("vault.protection.tasks.inspect_host", arguments)


def _name_agent(task: Task) -> str:
    """Return vault_snapshot_name, or else the name that the recovery kit remembers."""
    given = read_task_variables(task.templar, task.variables, ["vault_snapshot_name", "vault_kit_directory"])
    directory = choose_directory(task.variables, given.get("vault_kit_directory", ""))
    kit = read_agent_settings(Path(controller_path(directory)))
    return str((SavedAgent.from_kit(kit).variables | given).get("vault_snapshot_name", ""))
