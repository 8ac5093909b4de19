# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The functions with which protect_vault and a recovery look after the snapshot agent of a host."""

from __future__ import annotations

import json
import time
from collections.abc import Sequence
from typing import Any

from ...base.door.marks import on_host
from ...base.door.tasks import HostTask
from ...base.untrusted import DataError, load_json
from ...report.model import OpenPoint, load_remark
from ...report.outcome import REMARKS
from ...services.program import AGENT
from ..backup.restore_note import RestoreNote, write_note
from ..node.agent import status as backup_agent


@on_host
def inspect_host(
    task: HostTask,
    name: str = "",
    python: str = "/usr/bin/python3",
    service: str | None = None,
    port: int = 8200,
    directories: Sequence[str] = (),
    tests_access: bool = False,
    tests_start: bool = False,
) -> dict[str, Any]:
    """Return the `Facts` as ``host``. Only a task with no_log gets the agent's configuration and credentials.

    Args:
        name: the value of vault_snapshot_name.
        python: the interpreter for the agent.
        service: the server's unit. The default is vault, openbao, bao, or else the unit that listens on `port`.
        directories: those with snapshots to examine, in addition to the directories of the installed agent.
        tests_access: let that agent test its login and its stores.
        tests_start: check with a second server that the server would start again.
    """
    from . import host  # noqa: PLC0415 - the other functions start faster without it

    options = {"name": name, "python": python, "service": service, "port": port, "directories": directories}
    facts = host.inspect_host({**options, "tests_access": tests_access, "tests_start": tests_start}, task.run_program)
    return {"host": facts if task.hides_output else host.hide_secrets(facts)}


@on_host
def check_recovered_backup(
    task: HostTask, note: dict[str, Any] | None = None, checks_login: bool = True
) -> dict[str, Any]:
    """Leave the note of a restore for the agent. Return why that agent takes no snapshots as ``problem``.

    Args:
        note: the fields of a `RestoreNote` without its time.
    """
    if note and not task.check_mode:
        write_note(RestoreNote(**note, restored_at=int(time.time())))
    config = backup_agent.find_agent()
    problem = backup_agent.find_problem(config, task.run_program, checks_login) if config else ""
    return {"changed": bool(note), "has_agent": bool(config), "problem": problem, "expects_restore": bool(note)}


@on_host
def write_kit_record(task: HostTask, record: dict[str, Any], name: str = "") -> dict[str, Any]:
    """Let the agent `name` record in its stores which cluster the recovery kit describes.

    A failure is only an open point, because the backups and the kit work without the record.
    """
    if task.check_mode:
        return {"problems": []}
    result = _ask_agent(task, name, record)
    for problem in result["problems"]:
        text = f"Cannot record the kit, so its copies may be misjudged until protect_vault succeeds. {problem}"
        task.report(OpenPoint(text))
    task.report(*map(load_remark, result.pop(REMARKS, ())))
    return result


@on_host
def put_kit_content(task: HostTask, content: dict[str, Any], name: str = "") -> dict[str, Any]:
    """Let the agent `name` call `kit_upkeep.put_everywhere`. Return ``changed`` if a store has lacked the content."""
    return _ask_agent(task, name, {"content": content})


def _ask_agent(task: HostTask, name: str, request: dict[str, Any]) -> dict[str, Any]:
    command = [AGENT, "kit-record"]
    if name:
        command.append(f"--config=/etc/custodes/snapshot-{name}/snapshot.json")
    status, out, error = task.run_program(command, stdin=json.dumps(request))
    try:
        return dict(load_json(out))
    except DataError:
        return {"problems": [f"{AGENT} has ended with status {status}: {error.strip()}"]}
