# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a step of vault_protect_state=absent. The decisions are in module_utils/vault/protection/removal.py."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ansible.errors import AnsibleError
from ansible.module_utils.basic import missing_required_lib
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import load_remark
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods import job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods.target import open_for_cronjob
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.removal import plan_removal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import (
    HVAC_IMPORT_ERROR,
    VaultClient,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import auth
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.ssh_hosts import allow_ssh
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.run_reader import RunReader
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import hide, list_login_secrets, to_plain

SPEC: dict[str, dict[str, Any]] = {"options": {"type": "dict", "required": True}, "plan": {"type": "dict"}}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        allow_ssh(task_vars)
        args = to_plain(self.validate_argument_spec(argument_spec=SPEC)[1])
        if HVAC_IMPORT_ERROR is not None:
            return {"failed": True, "msg": missing_required_lib("hvac")}
        reader, settings = RunReader(self._templar, task_vars or {}), {}
        try:
            settings = reader.read_variables(args["options"]["nodes"])
            run = reader.read_run(args["options"], settings, self.open_consent(task_vars or {}))
            with auth.session(Connection.from_options(run.admin), run.admin) as client:
                if args["plan"]:
                    return self._delete(run, client, args["plan"])
                removal = plan_removal(run, client)
            remarks = [remark.to_dict() for remark in removal.remarks]
            return {"changed": False, "plan": {**vars(removal), "remarks": remarks}}
        except (CustodesError, AnsibleError, ValueError) as error:
            message = hide(str(error), settings, list_login_secrets(settings.get("vault_protect_vault", {})))
            state = "The removal is incomplete. Run this again." if args["plan"] else "Nothing was changed."
            return {"failed": True, "msg": f"Cannot remove the protection. {message.removesuffix(f' {state}')} {state}"}

    def _delete(self, run: Run, client: VaultClient, plan: Mapping[str, Any]) -> dict[str, Any]:
        if plan["resources"] and not self._task.check_mode:
            job.delete(open_for_cronjob(run), plan["resources"])
        for path in () if self._task.check_mode else plan["objects"]:
            client.request("DELETE", path)
        run_state.report(*map(load_remark, plan["remarks"]))
        return {"changed": bool(plan["objects"] or plan["resources"])}
