# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the login of a kit that a restored cluster accepts, for the modules that take only one login."""

from __future__ import annotations

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.history import LoginHistory
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.ssh_hosts import allow_ssh
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import hide, list_login_secrets, to_plain

SPEC: dict[str, dict[str, Any]] = {
    "vault": {"type": "dict", "required": True},
    "previous": {"type": "list", "elements": "dict", "required": True},
}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task. Its result has no secret."""
        super().run(tmp, task_vars)
        allow_ssh(task_vars)
        args = to_plain(self.validate_argument_spec(argument_spec=SPEC)[1])
        vault, previous = args["vault"], args["previous"]
        if vault.get("auth_method") != "approle":
            return {"changed": False}
        logins = LoginHistory(vault, previous)
        try:
            with logins.session(Connection.from_options(vault)):
                found = {} if logins.accepted is vault else {"position": previous.index(logins.accepted)}
        except CustodesError as error:
            secrets = [list_login_secrets(login) for login in (vault, *previous)]
            return {"failed": True, "msg": hide(f"{error} Nothing was changed.", vault, secrets)}
        return {"changed": False, **found}
