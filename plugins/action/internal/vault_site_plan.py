# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan the deployment of two sites. The decisions are in module_utils/vault_api/sites/plan.py."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ansible.module_utils.parsing.convert_bool import boolean
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.plan import Host, plan_deployment
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.record import GROUPS
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.texts import server_address

SPEC: dict[str, dict[str, Any]] = {
    "sites": {"type": "dict", "required": True},
    "nodes": {"type": "list", "elements": "dict", "default": []},
}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        args, variables = self.validate_argument_spec(argument_spec=SPEC)[1], task_vars or {}
        hosts = [
            _read_host(name, site, variables["hostvars"][name])
            for site, group in GROUPS.items()
            for name in variables["groups"].get(group, ())
        ]
        try:
            plan = plan_deployment(args["sites"], hosts, variables["ansible_play_hosts_all"], args["nodes"])
        except CustodesError as error:
            return {"failed": True, "msg": str(error), "error_type": type(error).__name__}
        return {"changed": False, **plan}


def _read_host(name: str, site: str, variables: Mapping[str, Any]) -> Host:
    return Host(
        name,
        site,
        url=server_address(variables.get("vault_api_addr") or ""),
        tls_name=str(variables.get("vault_server_tls_name") or ""),
        product=str(variables.get("vault_server_product") or variables.get("vault_product") or "").lower(),
        seal=str(variables.get("vault_server_seal_type") or "shamir"),
        protected=boolean(variables.get("vault_server_protect_data", True), strict=False),
    )
