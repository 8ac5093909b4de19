# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Perform the operation that a failover has requested on the task's host, and return the answer."""

from __future__ import annotations

import os
import shlex
from pathlib import Path, PurePosixPath
from typing import Any

from ansible.errors import AnsibleConnectionFailure, AnsibleError

from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import CustodesError
from ...module_utils.report.model import Note
from ...module_utils.vault.recovery.engine.context import hide_secrets, make_connection
from ...module_utils.vault_api.client import VaultClient
from ...module_utils.vault_api.login.history import LoginHistory
from .. import run_state
from ..ansible_core import Result
from ..door.task import Task
from ..hosts import transfers
from ..hosts.commands import run_hidden
from ..inputs.ssh_hosts import allow_ssh
from ..terminal.progress import showing_progress
from .options import read_settings
from .requests import HostSettings, call_with, explain, remove_lock

_LOST_SECONDS = 2
"""Connection timeout for a host that the operator has declared lost."""


@on_controller
def perform(task: Task, operations: list[dict[str, Any]], host: HostSettings) -> Result:
    """Perform the host's own operation. The task never fails, and an unreachable host stays in the play."""
    operation = next(one for one in operations if one["host"] == task.host)
    try:
        with showing_progress(f"Work on {task.host}"):
            result = _work(task, dict(operation["options"]), host)
    except (AnsibleError, CustodesError) as error:
        result = {"failed": True, "msg": str(error)}
        result["host_unreachable"] = isinstance(error, AnsibleConnectionFailure)
    if result.get("host_unreachable"):
        task.forget_code()
    ignored = ("failed", "msg", "exception", "unreachable", "ansible_facts")
    answer = {key: value for key, value in result.items() if key not in ignored and not key.startswith("_")}
    if result.get("failed") or result.get("unreachable"):
        answer["error"] = explain(result)
        run_state.report(Note(answer["error"]), host=task.host)
    name = ", ".join(operation["options"]["actions"])
    return {**answer, "item": {**operation, "name": name}, "failed": False, "changed": bool(result.get("changed"))}


def _work(task: Task, job: dict[str, Any], host: HostSettings) -> Result:
    actions = job["actions"]
    destination = job.pop("destination", "")
    if actions == ["unlock"]:
        return remove_lock(task, host.lock_path, job["id"])
    if "lost" in job:
        _connect_again(task, job.pop("lost"))
    if {"export_staged", "export_last"} & set(actions):
        output = task.run_command("id -u", sudoable=False)["stdout"].split()
        job["uid"] = int(output[-1]) if output and output[-1].isdecimal() else 0
    if "export_last" in actions:
        job["token"] = _log_in(task, job["url"])
    settings = {"service": host.service, "data_path": host.data_path, "lock_path": host.lock_path}
    result = call_with(task, "vault.node.site_tasks.manage_site", job, **settings)
    if files := result.get("files"):
        _fetch(task, files, destination)
    return result


def _fetch(task: Task, files: list[str], destination: str) -> None:
    """Move the files of an export to the controller."""
    try:
        for file in files:
            copy = Path(destination, PurePosixPath(file).name)
            transfers.fetch(task.connection, task.host, file, str(copy))
    finally:
        run_hidden(task, f"rm -r -- {shlex.quote(str(PurePosixPath(files[0]).parent))}")


def _connect_again(task: Task, is_lost: bool) -> None:
    """Fail fast on a dead host. A shared SSH connection from before its death would hang for minutes."""
    if task.connection.has_option("timeout") and is_lost:
        task.connection.set_option("timeout", _LOST_SECONDS)
    task.connection.reset()
    task.run_command("true", sudoable=False)


def _log_in(task: Task, url: str) -> str:
    """Return a token. A request cannot carry it, because the journal has the requests."""
    settings = read_settings(task)
    allow_ssh(task.variables)
    client = VaultClient(make_connection(settings, url, str(settings.login.get("namespace") or "")))
    try:
        LoginHistory(settings.login, settings.previous_auth).authenticate(client, os.environ)
    except CustodesError as error:
        raise CustodesError(hide_secrets(settings, str(error))) from None
    return str(client.token)
