# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Perform the operation that a failover has requested on this host, and return the answer."""

from __future__ import annotations

import os
import shlex
from pathlib import Path, PurePosixPath
from typing import Any

from ansible.errors import AnsibleConnectionFailure, AnsibleError
from ansible_collections.custodes.security_dr.plugins.action.internal import vault_recovery_request
from ansible_collections.custodes.security_dr.plugins.action.internal.vault_recovery_step import read_settings
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import (
    hide_secrets,
    make_connection,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.history import LoginHistory
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.hosts import transfers
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.ssh_hosts import allow_ssh

SPEC: dict[str, dict[str, Any]] = {
    "operations": {"type": "list", "elements": "dict", "required": True},
    "host": {"type": "dict", "required": True},
    "options": {"type": "dict", "default": {}},
}
_LOST_SECONDS = 2
"""Connection timeout for a host that the operator has declared lost."""


class ActionModule(vault_recovery_request.ActionModule):
    """See the module of the same name for documentation."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task. It never fails, because the procedure decides what a problem means."""
        Action.run(self, tmp, task_vars)
        args, variables = self.validate_argument_spec(argument_spec=SPEC)[1], task_vars or {}
        operation = next(one for one in args["operations"] if one["host"] == variables["inventory_hostname"])
        try:
            with self.showing_progress(variables):
                result = self._work(dict(operation["options"]), args, variables)
        except (AnsibleError, CustodesError) as error:
            result = {"failed": True, "msg": str(error)}
            result["host_unreachable"] = isinstance(error, AnsibleConnectionFailure)
        if result.get("host_unreachable"):
            self.forget_host(variables)
        ignored = ("failed", "msg", "exception", "unreachable", "invocation", "ansible_facts")
        answer = {key: value for key, value in result.items() if key not in ignored and not key.startswith("_")}
        if result.get("failed") or result.get("unreachable"):
            answer["error"] = vault_recovery_request.explain(result, {})
            run_state.report(Note(answer["error"]), host=operation["host"])
        name = ", ".join(operation["options"]["actions"])
        return {**answer, "item": {**operation, "name": name}, "failed": False, "changed": bool(result.get("changed"))}

    def _work(self, options: dict[str, Any], args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        actions, destination = options["actions"], options.pop("destination", "")
        if actions == ["unlock"]:
            return self.perform("unlock", options, args["host"], variables)
        if "lost" in options:
            self._connect_again(options.pop("lost"))
        if {"export_staged", "export_last"} & set(actions):
            output = self._low_level_execute_command("id -u", sudoable=False)["stdout"].split()
            options["uid"] = int(output[-1]) if output and output[-1].isdecimal() else 0
        if "export_last" in actions:
            options["token"] = _log_in(args["options"], options["url"], variables)
        given = {**args["host"], **options}
        given = {name: value for name, value in given.items() if value not in (None, "")}
        result = self.call_module("vault_site_node", given, variables)
        if files := result.get("files"):
            try:
                for file in files:
                    copy = Path(destination, PurePosixPath(file).name)
                    transfers.fetch(self._connection, self.get_host(variables), file, str(copy))
            finally:
                self.run_hidden(f"rm -r -- {shlex.quote(str(PurePosixPath(files[0]).parent))}")
        return result

    def _connect_again(self, is_lost: bool) -> None:
        """Fail fast on a dead host. A shared SSH connection from before its death would hang for minutes."""
        if self._connection.has_option("timeout") and is_lost:
            self._connection.set_option("timeout", _LOST_SECONDS)
        self._connection.reset()
        self._low_level_execute_command("true", sudoable=False)


def _log_in(options: dict[str, Any], url: str, variables: dict[str, Any]) -> str:
    """Return a token. A request cannot carry it, because the journal has the requests."""
    settings = read_settings(options, variables)
    allow_ssh(variables)
    client = VaultClient(make_connection(settings, url, str(settings.login.get("namespace") or "")))
    try:
        LoginHistory(settings.login, settings.previous_auth).authenticate(client, os.environ)
    except CustodesError as error:
        raise CustodesError(hide_secrets(settings, str(error))) from None
    return str(client.token)
