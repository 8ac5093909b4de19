# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give the canary a login, unless the operator has set one. See module_utils/monitoring/canary/login.py."""

from __future__ import annotations

import base64
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from ansible.module_utils.basic import missing_required_lib
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import load_json
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.canary import login
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Fix, Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.services.desired_state import CONFIG_DIRECTORY
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import (
    HVAC_IMPORT_ERROR,
    VaultClient,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import auth
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import (
    Action,
    evaluate,
    name_host,
    to_plain,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs import admin_login
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.inventory import open_inventory
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.ssh_hosts import allow_ssh
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import hide, list_login_secrets

Result = dict[str, Any]

_PLACEHOLDER = "new"
"""Stands for the parts of a login that check mode has not created."""
_ADVICE = "Log in as an administrator, as for the command vault, or set vault_canary_admin."


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> Result:
        """Run the task. no_log would hide an error, so the result has it as ``problem``."""
        super().run(tmp, task_vars)
        if not self._task.no_log:
            return {"failed": True, "msg": "Cannot run this step: its result has secrets. Set no_log: true."}
        self._variables = task_vars or {}
        self._host = str(self._variables["inventory_hostname"])
        self._admin = evaluate(self._templar, "vault_canary_admin")
        installed = self._read_installed()
        if evaluate(self._templar, "vault_canary_state") == "absent":
            return self._revoke(installed) if installed else {"changed": False}
        return self._grant(evaluate(self._templar, "vault_canary_vault"), installed)

    def _read_file(self, path: str) -> str:
        result = self._execute_module("ansible.builtin.slurp", {"src": path}, task_vars=self._variables)
        return base64.b64decode(result.get("content", "")).decode(errors="replace")

    def _read_installed(self) -> dict[str, Any]:
        """Return the options of a login that this action has made, with its ``secret_id``, or nothing."""
        secret_id = self._read_file(f"{CONFIG_DIRECTORY}/credentials/{login.CREDENTIAL}")
        try:
            vault = load_json(self._read_file(f"{CONFIG_DIRECTORY}/canary.json"), {"vault": dict})["vault"]
        except (KeyError, ValueError):
            return {}
        is_ours = secret_id and vault.get("secret_id_credential") == login.CREDENTIAL
        return {**vault, "secret_id": secret_id} if is_ours else {}

    def _grant(self, vault: Mapping[str, Any], installed: Mapping[str, Any]) -> Result:
        if not vault.get("url"):
            return {"problem": "The inventory has no group vault. Add it, or set url in vault_canary_vault."}
        paths = login.Paths(*(evaluate(self._templar, f"vault_canary_{step}_path") for step in login.Paths._fields))
        secret_id = installed.get("secret_id")
        try:
            with self._log_in(vault) as client:
                granted = login.grant(client, self._host, paths, secret_id, write=not self._task.check_mode)
        except CustodesError as error:
            if not installed:
                return {"problem": f"{self._hide(error)} The canary needs an unsealed Vault. {_ADVICE}"}
            text = f"The canary keeps its login, which was not compared with Vault: {self._hide(error)}"
            run_state.report(Note(text), host=name_host(self._variables))
            return {"changed": False, **_describe(installed["role_id"], secret_id)}
        return {"changed": granted.changed, **_describe(granted.role_id, granted.secret_id or secret_id)}

    def _revoke(self, installed: Mapping[str, Any]) -> Result:
        try:
            with self._log_in(installed) as client:
                if not self._task.check_mode:
                    login.revoke(client, self._host)
        except CustodesError as error:
            role = f"auth/{login.AUTH_MOUNT}/role/{login.get_role(self._host)}"
            text = f"The canary's login is not revoked: {self._hide(error)}"
            run_state.report(OpenPoint(text, Fix(f"Delete {role} yourself.")), host=name_host(self._variables))
            return {"changed": False}
        return {"changed": True}

    @contextmanager
    def _log_in(self, vault: Mapping[str, Any]) -> Iterator[VaultClient]:
        """The canary's own CA file is on its host, so the controller uses that of the inventory."""
        if HVAC_IMPORT_ERROR is not None:
            raise VaultConfigError(missing_required_lib("hvac"))
        shared = {name: vault.get(name) for name in ("url", "namespace", "tls_server_name")}
        shared["ca_cert"] = open_inventory(self._templar, self._variables).vault_ca_file
        environments = to_plain(self._templar.template(self._task.environment or []))
        allow_ssh(self._variables)
        with admin_login.using_environment({name: value for one in environments for name, value in one.items()}):
            options = {name: value for name, value in shared.items() if value} | self._admin
            admin = admin_login.complete(options, "vault_canary_admin")
            with auth.session(Connection.from_options(admin), admin) as client:
                yield client.for_leader()

    def _hide(self, error: CustodesError) -> str:
        return hide(str(error), self._admin, list_login_secrets(self._admin))


def _describe(role_id: str | None, secret_id: str | None) -> Result:
    options = {"auth_method": "approle", "mount_point": login.AUTH_MOUNT, "role_id": role_id or _PLACEHOLDER}
    return {
        "vault": {**options, "secret_id_credential": login.CREDENTIAL},
        "credentials": {login.CREDENTIAL: secret_id or _PLACEHOLDER},
    }
