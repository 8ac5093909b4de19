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

from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import CustodesError, VaultConfigError
from ...module_utils.base.untrusted import load_json
from ...module_utils.monitoring.canary import login
from ...module_utils.report.model import Fix, Note, OpenPoint
from ...module_utils.services.desired_state import CONFIG_DIRECTORY
from ...module_utils.vault_api.client import HVAC_IMPORT_ERROR, VaultClient
from ...module_utils.vault_api.connection import Connection
from ...module_utils.vault_api.login import auth
from .. import run_state
from ..ansible_core import Result, name_host
from ..door.task import Task
from ..inputs import admin_login
from ..inputs.inventory import open_inventory
from ..inputs.ssh_hosts import allow_ssh
from ..inputs.variables import read_environment, render_variable
from ..values import hide, list_login_secrets

_PLACEHOLDER = "new"
"""Stands for the parts of a login that check mode has not created."""
_ADVICE = "Log in as an administrator, as for the command vault, or set vault_canary_admin."


@on_controller
def ensure_login(task: Task) -> Result:
    """Create or revoke the login. no_log would hide an error, so the result has it as ``problem``."""
    if not task.definition.no_log:
        raise VaultConfigError("Cannot run this step: its result has secrets. Set no_log: true.")
    installed = _read_installed(task)
    if render_variable(task.templar, "vault_canary_state") == "absent":
        return _revoke(task, installed) if installed else {}
    return _grant(task, render_variable(task.templar, "vault_canary_vault"), installed)


def _read_file(task: Task, path: str) -> str:
    result = task.run_module("ansible.builtin.slurp", {"src": path})
    return base64.b64decode(result.get("content", "")).decode(errors="replace")


def _read_installed(task: Task) -> dict[str, Any]:
    """Return the options of a login that this role has made, with its ``secret_id``, or nothing."""
    secret_id = _read_file(task, f"{CONFIG_DIRECTORY}/credentials/{login.CREDENTIAL}")
    try:
        vault = load_json(_read_file(task, f"{CONFIG_DIRECTORY}/canary.json"), {"vault": dict})["vault"]
    except (KeyError, ValueError):
        return {}
    is_ours = secret_id and vault.get("secret_id_credential") == login.CREDENTIAL
    return {**vault, "secret_id": secret_id} if is_ours else {}


def _grant(task: Task, vault: Mapping[str, Any], installed: Mapping[str, Any]) -> Result:
    if not vault.get("url"):
        return {"problem": "The inventory has no group vault. Add it, or set url in vault_canary_vault."}
    paths = login.Paths(*(render_variable(task.templar, f"vault_canary_{step}_path") for step in login.Paths._fields))
    secret_id = installed.get("secret_id")
    try:
        with _log_in(task, vault) as client:
            granted = login.grant(client, _get_host(task), paths, secret_id, write=not task.check_mode)
    except CustodesError as error:
        if not installed:
            return {"problem": f"{_hide(task, error)} The canary needs an unsealed Vault. {_ADVICE}"}
        text = f"The canary keeps its login, which was not compared with Vault: {_hide(task, error)}"
        run_state.report(Note(text), host=name_host(task.variables))
        return {"changed": False, **_describe(installed["role_id"], secret_id)}
    return {"changed": granted.changed, **_describe(granted.role_id, granted.secret_id or secret_id)}


def _revoke(task: Task, installed: Mapping[str, Any]) -> Result:
    try:
        with _log_in(task, installed) as client:
            if not task.check_mode:
                login.revoke(client, _get_host(task))
    except CustodesError as error:
        role = f"auth/{login.AUTH_MOUNT}/role/{login.get_role(_get_host(task))}"
        text = f"The canary's login is not revoked: {_hide(task, error)}"
        run_state.report(OpenPoint(text, Fix(f"Delete {role} yourself.")), host=name_host(task.variables))
        return {"changed": False}
    return {"changed": True}


@contextmanager
def _log_in(task: Task, vault: Mapping[str, Any]) -> Iterator[VaultClient]:
    """The canary's own CA file is on its host, so the controller uses that of the inventory."""
    if HVAC_IMPORT_ERROR is not None:
        raise VaultConfigError(missing_required_lib("hvac"))
    shared = {name: vault.get(name) for name in ("url", "namespace", "tls_server_name")}
    shared["ca_cert"] = open_inventory(task.templar, task.variables).vault_ca_file
    allow_ssh(task.variables)
    with admin_login.using_environment(read_environment(task.templar, task.definition.environment)):
        options = {name: value for name, value in shared.items() if value} | _read_admin(task)
        admin = admin_login.complete(options, "vault_canary_admin")
        with auth.session(Connection.from_options(admin), admin) as client:
            yield client.for_leader()


def _hide(task: Task, error: CustodesError) -> str:
    admin = _read_admin(task)
    return hide(str(error), admin, list_login_secrets(admin))


def _read_admin(task: Task) -> dict[str, Any]:
    return dict(render_variable(task.templar, "vault_canary_admin"))


def _get_host(task: Task) -> str:
    return str(task.variables["inventory_hostname"])


def _describe(role_id: str | None, secret_id: str | None) -> Result:
    options = {"auth_method": "approle", "mount_point": login.AUTH_MOUNT, "role_id": role_id or _PLACEHOLDER}
    return {
        "vault": {**options, "secret_id_credential": login.CREDENTIAL},
        "credentials": {login.CREDENTIAL: secret_id or _PLACEHOLDER},
    }
