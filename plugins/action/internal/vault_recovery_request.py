# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Perform an operation that a recovery has requested on a host, and return the answer."""

from __future__ import annotations

import re
import shlex
import time
from collections.abc import Mapping
from typing import Any

from ansible.errors import AnsibleConnectionFailure, AnsibleError
from ansible_collections.custodes.security_dr.plugins.action.internal import hidden_command
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.bundle import BundleAction
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.secrets import hide_secrets
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery import early_packages
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery.rebuild_host import RebuildHost

_DATA = {"path": "data_path"}
_BACKUP = {**_DATA, "wait_timeout": "stop_timeout"}
_MODULES: dict[str, tuple[str, dict[str, str]]] = {
    "discover": ("vault_protection_host_info", {}),
    "inspect": ("vault_recovery_node_inspect", {name: name for name in ("lock_path", "data_path", "service")}),
    "lock": ("vault_recovery_lock", {"path": "lock_path", "data_path": "data_path"}),
    "query": ("vault_origin_info", {}),
    "read_log": ("vault_server_log_info", {}),
    "read_data": ("vault_raft_peers_info", _DATA),
    "set_aside": ("vault_raft_data_backup", _BACKUP),
    "copy": ("vault_raft_data_backup", _BACKUP),
    "check_backup": ("_vault_recovered_backup", {}),
    "replace_certificate": ("_vault_tls", {"service": "service"}),
    "write_peers": ("vault_raft_peers_json", _DATA),
}
"""The module of an operation, and the host's setting for each option that the operation does not set."""
_OPEN_SECONDS = 30.0
"""Seconds for Vault to open its database after its start command has returned."""
_MAX_OUTPUT_LENGTH = 500
SPEC: dict[str, dict[str, Any]] = {
    "name": {
        "type": "str",
        "required": True,
        "choices": [*_MODULES, "rebuild", "await_data", "stop", "start", "unlock"],
    },
    "options": {"type": "dict", "default": {}},
    "host": {"type": "dict", "required": True},
}
_CHECK_UNIT = """
state=$(systemctl show --property=LoadState -- {unit}) || exit
[ "$state" != LoadState=not-found ] || {{ echo "systemd has no unit {unit}."; exit 1; }}
[ "$(id -u)" = 0 ] || command -v pkcheck >/dev/null || {{ echo "The user $(id -un) is not root."; exit 1; }}
"""
"""Requirements of ``systemctl stop UNIT``. With polkit, a user other than root may be allowed to stop the unit."""


class ActionModule(hidden_command.ActionModule, BundleAction):
    """See the module of the same name for documentation."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task. It never fails, because the procedure decides what a problem means."""
        Action.run(self, tmp, task_vars)
        args = self.validate_argument_spec(argument_spec=SPEC)[1]
        name, options, host = args["name"], dict(args["options"]), args["host"]
        try:
            with self.showing_progress(task_vars or {}):
                result = self.perform(name, options, host, task_vars)
        except AnsibleError as error:
            # The host is unreachable, or the password for become is missing.
            result = {"failed": True, "msg": str(error), "stop_problem": str(error)}
            result["unreachable"] = isinstance(error, AnsibleConnectionFailure)
        if result.get("unreachable"):
            self.forget_host(task_vars or {})
        early_packages.note_operation(name)
        answer = {
            key: value for key, value in result.items() if key not in ("failed", "msg", "exception", "unreachable")
        }
        if result.get("failed") or result.get("unreachable"):
            answer["error"] = explain(result, host)
            answer["host_unreachable"] = bool(result.get("unreachable"))
            target = self._task.delegate_to or (task_vars or {}).get("inventory_hostname")
            run_state.report(Note(f"The operation '{name}' failed: {answer['error']}"), host=str(target))
        changed = bool(result.get("changed")) and "error" not in answer and not self._task.check_mode
        return {**answer, "failed": False, "changed": changed}

    def perform(
        self, name: str, options: dict[str, Any], host: dict[str, Any], task_vars: dict[str, Any] | None
    ) -> dict[str, Any]:
        """Perform one operation, and return its result. Raises AnsibleError."""
        if name == "rebuild":
            return self._rebuild(options, host, task_vars or {})
        if name == "stop":
            return self.run_hidden(str(host["stop_command"]).strip() or "false")
        if name == "start":
            return self.run_hidden(_lift_start_limit(str(host["start_command"]).strip() or "false"))
        if name == "await_data":
            deadline = time.monotonic() + _OPEN_SECONDS
            while not (data := self.perform("read_data", {}, host, task_vars)).get("in_use"):
                if time.monotonic() > deadline:
                    break
                time.sleep(1)
            return data
        if name == "unlock":
            # The file has the ID of this recovery as its name, so this cannot remove the lock of another recovery.
            lock, file = (shlex.quote(path) for path in (host["lock_path"], f"{host['lock_path']}/{options['id']}"))
            return self.run_hidden(f"rm -f {file} && if [ -d {lock} ]; then rmdir {lock}; fi")
        extra = {"stop_problem": self._check_stop(str(host["stop_command"]).strip())} if name == "inspect" else {}
        if name == "read_log":
            journal = f"journalctl --quiet --output=cat --lines=5000 --unit={shlex.quote(host['service'])}"
            options["command"] = host["log_command"] or journal
        if name == "set_aside":
            options["move"] = True
        module, settings = _MODULES[name]
        options = {
            key: value
            for key, value in {**{option: host.get(key) for option, key in settings.items()}, **options}.items()
            if value not in (None, "")
        }
        return {**self.call_module(module, options, task_vars or {}), **extra}

    def _rebuild(self, options: dict[str, Any], host: dict[str, Any], task_vars: dict[str, Any]) -> dict[str, Any]:
        def call(step: str, job: Mapping[str, Any]) -> dict[str, Any]:
            arguments = {"step": step, "job": job}
            result = self.call_module("_vault_server_host", arguments, task_vars)
            return {name: value for name, value in result.items() if name != "invocation"}

        name, loader = self._task.delegate_to, self._task.get_loader()
        result = RebuildHost(name, task_vars, self._connection, loader, call, host["lock_path"]).perform(options)
        python = result.pop("python", None)
        if options.get("early_packages") and python and not python["packages"]:
            early_packages.send(self, self._connection, task_vars, python, **options["early_packages"])
        return result

    def _check_stop(self, command: str) -> str:
        """Return why the stop command cannot work, without running it. Of another command, only the login is known."""
        if not command:
            return "vault_recovery_stop_command is empty."
        unit = re.fullmatch(r"systemctl stop (\w[\w@.-]*)", command)
        return str(self.run_hidden(_CHECK_UNIT.format(unit=unit[1]) if unit else "true").get("msg", ""))


def _lift_start_limit(command: str) -> str:
    """Return the start command, preceded by a reset of its unit. The packaged units allow three starts in 60 s."""
    start = re.search(r"\bsystemctl (?:re)?start (\w[\w@.-]*)(?=$|[\s;&|])", command)
    if not start:
        return command
    return f"systemctl reset-failed {start[1]} 2> /dev/null; {command}"


def explain(result: dict[str, Any], host: dict[str, Any]) -> str:
    """Return the message of a failed operation. If a module could not run, only its output has the cause."""
    # If SSH allocates a terminal, the errors are in stdout.
    output = "\n".join(str(result.get(name) or "") for name in ("module_stdout", "module_stderr"))
    options = {"command": host.get("log_command") or ""}
    message = hide_secrets(str(result.get("msg") or "no message"), options)
    cause = " ".join(hide_secrets(output, options).split())[-_MAX_OUTPUT_LENGTH:]
    return f"{message.rstrip('.')}. The host printed: {cause}" if cause else message
