# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Perform an operation that a recovery has requested on a host, and return the answer.

The journal stores each operation with its name and its options, so both are a stored format.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from ansible.errors import AnsibleConnectionFailure, AnsibleError

from ...module_utils.base.door.marks import EMPTY, Private, Seconds, on_controller
from ...module_utils.base.waiting import poll
from ...module_utils.report.model import Note
from .. import run_state
from ..ansible_core import Result
from ..door.task import Task
from ..hosts.commands import run_hidden
from ..hosts.uploads import remove_leftovers, uploaded
from ..inputs.secrets import hide_secrets
from ..terminal.progress import showing_progress
from . import early_packages
from .rebuild_host import RebuildHost

Options = Mapping[str, Any]

_OPEN_SECONDS = 30.0
"""Seconds for Vault to open its database after its start command has returned."""
_MAX_OUTPUT_LENGTH = 500
_CHECK_UNIT = """
systemctl status --lines=0 -- {unit} >/dev/null
case $? in 0 | 3) ;; 4) echo "systemd has no unit {unit}."; exit 1 ;; *) exit 1 ;; esac
[ "$(id -u)" = 0 ] || command -v pkcheck >/dev/null || {{ echo "The user $(id -un) is not root."; exit 1; }}
"""
"""Requirements of ``systemctl stop UNIT``. With polkit, a user other than root may be allowed to stop the unit.

The command status exits with 3 for a stopped unit, and with 4 for an unknown one.
"""


@dataclass(frozen=True, repr=False)
class HostSettings:
    """The variables that each host can override. The options of an operation override them in turn.

    Attributes:
        unit: the unit that the host has reported. The role derives its default commands from it.
    """

    lock_path: str
    service: str = ""
    unit: str = ""
    data_path: str = ""
    stop_command: str = ""
    start_command: str = ""
    log_command: str = ""
    stop_timeout: Seconds | None = None


@on_controller
def perform(task: Task, name: str, host: Private[HostSettings], options: Options = EMPTY) -> Result:
    """Perform an operation. The task never fails, because the procedure decides what a problem means."""
    answer = _answer(task, name, lambda: _OPERATIONS[name](task, host, options), host.log_command)
    early_packages.note_operation(name)
    return answer


@on_controller
def unlock(task: Task, lock_path: str, lock_id: str) -> Result:
    """Remove the lock of a recovery or a drill. A failure is only a note."""
    return _answer(task, "unlock", lambda: remove_lock(task, lock_path, lock_id))


def _answer(task: Task, name: str, work: Callable[[], Result], log_command: str = "") -> Result:
    try:
        with showing_progress(f"Work on {task.host}"):
            result = work()
    except AnsibleError as error:
        # The host is unreachable, or the password for become is missing.
        result = {"failed": True, "msg": str(error), "stop_problem": str(error)}
        result["unreachable"] = isinstance(error, AnsibleConnectionFailure)
    if result.get("unreachable"):
        task.forget_code()
    answer = {key: value for key, value in result.items() if key not in ("failed", "msg", "exception", "unreachable")}
    if result.get("failed") or result.get("unreachable"):
        answer["error"] = explain(result, log_command)
        answer["host_unreachable"] = bool(result.get("unreachable"))
        run_state.report(Note(f"The operation '{name}' failed: {answer['error']}"), host=task.host)
    changed = bool(result.get("changed")) and "error" not in answer and not task.check_mode
    return {**answer, "failed": False, "changed": changed}


def explain(result: Mapping[str, Any], log_command: str = "") -> str:
    """Return the message of a failed operation. If a module could not run, only its output has the cause."""
    # If SSH allocates a terminal, the errors are in stdout.
    output = "\n".join(str(result.get(name) or "") for name in ("module_stdout", "module_stderr"))
    options = {"command": log_command}
    message = hide_secrets(str(result.get("msg") or "no message"), options)
    cause = " ".join(hide_secrets(output, options).split())[-_MAX_OUTPUT_LENGTH:]
    return f"{message.rstrip('.')}. The host printed: {cause}" if cause else message


def call_with(task: Task, function: str, options: Options, **settings: object) -> Result:
    """Call a function with an operation's options and the host's settings. An empty value selects the default."""
    arguments = {**settings, **options}
    return task.call(function, {name: value for name, value in arguments.items() if value not in (None, "")})


def remove_lock(task: Task, lock_path: str, lock_id: str) -> Result:
    """Remove a lock. Its file has the ID as its name, so this cannot remove the lock of another recovery."""
    lock = shlex.quote(lock_path)
    file = shlex.quote(f"{lock_path}/{lock_id}")
    return run_hidden(task, f"rm -f {file} && if [ -d {lock} ]; then rmdir {lock}; fi")


def _inspect(task: Task, host: HostSettings, options: Options) -> Result:
    stop_problem = _check_stop(task, host.stop_command.strip())
    settings = {"lock_path": host.lock_path, "data_path": host.data_path, "service": host.service}
    result = call_with(task, "vault.recovery.node_tasks.inspect", options, **settings)
    return {**result, "stop_problem": stop_problem}


def _check_audit(task: Task, host: HostSettings, options: Options) -> Result:
    return call_with(task, "vault.recovery.node_tasks.check_audit", options, service=host.service)


def _check_stop(task: Task, command: str) -> str:
    """Return why the stop command cannot work, without running it. Of another command, only the login is known."""
    if not command:
        return "vault_recovery_stop_command is empty."
    unit = re.fullmatch(r"systemctl stop (\w[\w@.-]*)", command)
    check = _CHECK_UNIT.format(unit=unit[1]) if unit else "true"
    return str(run_hidden(task, check).get("msg", ""))


def _stop(task: Task, host: HostSettings, _options: Options) -> Result:
    return run_hidden(task, host.stop_command.strip() or "false")


def _start(task: Task, host: HostSettings, _options: Options) -> Result:
    command = host.start_command.strip() or "false"
    if start := re.search(r"\bsystemctl (?:re)?start (\w[\w@.-]*)(?=$|[\s;&|])", command):
        # The packaged units allow only three starts in 60 s.
        command = f"systemctl reset-failed {start[1]} 2> /dev/null; {command}"
    return run_hidden(task, command)


def _lock(task: Task, host: HostSettings, options: Options) -> Result:
    return call_with(task, "vault.recovery.node_tasks.lock", options, path=host.lock_path, data_path=host.data_path)


def _read_log(task: Task, host: HostSettings, _options: Options) -> Result:
    journal = f"journalctl --quiet --output=cat --lines=5000 --unit={shlex.quote(host.service)}"
    return task.call("vault.recovery.node_tasks.read_log", {"command": host.log_command or journal})


def _read_data(task: Task, host: HostSettings, options: Options) -> Result:
    return call_with(task, "vault.recovery.node_tasks.read_peers", options, path=host.data_path, service=host.service)


def _await_data(task: Task, host: HostSettings, options: Options) -> Result:
    return poll(lambda: _read_data(task, host, options), _OPEN_SECONDS, 1, until=lambda data: data.get("in_use"))


def _copy(task: Task, host: HostSettings, options: Options) -> Result:
    return call_with(
        task, "vault.recovery.node_tasks.back_up_data", options, path=host.data_path, wait_timeout=host.stop_timeout
    )


def _set_aside(task: Task, host: HostSettings, options: Options) -> Result:
    return _copy(task, host, {**options, "move": True})


def _write_data(task: Task, host: HostSettings, options: Options) -> Result:
    with uploaded(task.connection, task.host, {"snapshot": options["snapshot"]}) as paths:
        return call_with(task, "vault.recovery.data_tasks.write", {**options, **paths}, wait_timeout=host.stop_timeout)


def _inspect_data(task: Task, host: HostSettings, options: Options) -> Result:
    # The snapshot of a killed run would take the room that the next plan looks for.
    remove_leftovers(task.connection, task.host)
    return call_with(task, "vault.recovery.data_tasks.inspect", options, wait_timeout=host.stop_timeout)


def _write_peers(task: Task, host: HostSettings, options: Options) -> Result:
    return call_with(task, "vault.recovery.node_tasks.write_peers", options, path=host.data_path)


def _replace_certificate(task: Task, host: HostSettings, options: Options) -> Result:
    return call_with(task, "vault.node.tls_tasks.manage_certificate", options, service=host.service)


def _rebuild(task: Task, host: HostSettings, options: Options) -> Result:
    result = RebuildHost(task, host.lock_path).perform(options)
    python = result.pop("python", None)
    if options.get("early_packages") and python and not python["packages"]:
        early_packages.send(task, python, **options["early_packages"])
    return result


_Operation = Callable[[Task, HostSettings, Options], Result]


def _forward_to(function: str) -> _Operation:
    return lambda task, _host, options: call_with(task, function, options)


_OPERATIONS: dict[str, _Operation] = {
    "discover": _forward_to("vault.protection.tasks.inspect_host"),
    "check_backup": _forward_to("vault.protection.tasks.check_recovered_backup"),
    "check_firewall": _forward_to("vault.node.server_tasks.check_firewall"),
    "query": _forward_to("vault.recovery.node_tasks.query_origin"),
    "inspect": _inspect,
    "check_audit": _check_audit,
    "lock": _lock,
    "stop": _stop,
    "start": _start,
    "read_log": _read_log,
    "read_data": _read_data,
    "await_data": _await_data,
    "copy": _copy,
    "set_aside": _set_aside,
    "write_data": _write_data,
    "inspect_data": _inspect_data,
    "withdraw_data": _forward_to("vault.recovery.data_tasks.withdraw"),
    "write_peers": _write_peers,
    "replace_certificate": _replace_certificate,
    "rebuild": _rebuild,
}
