# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the active site. The decisions are in module_utils/vault_api/sites/active.py."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.net.addresses import normalize_address
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.environment import read_option
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.cluster import read_cluster
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import NodeHealth
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.active import find_active_site
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.record import GROUPS
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.ssh_hosts import allow_ssh

SPEC: dict[str, dict[str, Any]] = {
    "answers": {"type": "list", "elements": "dict", "required": True},
    "site": {"type": "str"},
    "strict": {"type": "bool", "default": False},
    "alone": {"type": "bool", "default": False},
}
_QUICKLY = {"retries": 0, "connect_timeout": 2, "timeout": 5}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        allow_ssh(task_vars)
        args = self.validate_argument_spec(argument_spec=SPEC)[1]
        if (chosen := (args["site"] or "").lower()) not in ("", *GROUPS):
            return {"failed": True, "msg": f"Cannot use vault_active_site={chosen}: set a or b. Nothing was changed."}
        hosts = {site: list((task_vars or {})["groups"].get(group, ())) for site, group in GROUPS.items()}
        outputs = {answer["item"]: str(answer.get("stdout") or "") for answer in args["answers"]}
        read_nodes = partial(_read_nodes, (task_vars or {})["hostvars"])
        try:
            sites, notes = find_active_site(
                hosts, outputs, chosen, strict=args["strict"], alone=args["alone"], read_nodes=read_nodes
            )
        except CustodesError as error:
            return {"failed": True, "msg": str(error), "error_type": type(error).__name__}
        run_state.report(*notes)
        Display().display(f"Site {sites['active'].upper()} is active: {', '.join(sites['hosts'])}")
        return {"changed": False, "sites": sites}


def _read_nodes(hostvars: Mapping[str, Any], hosts: Sequence[str]) -> dict[str, NodeHealth]:
    """Return the state of the node on each host, with the connection of a recovery. Return none after an error."""
    urls = {host: normalize_address(str(url)) for host in hosts if (url := hostvars[host].get("vault_api_addr"))}
    controller = hostvars["localhost"]
    ca_cert = controller.get("vault_recovery_ca_cert") or read_option(os.environ, "ca_cert")
    server_name = controller.get("vault_recovery_tls_server_name") or read_option(os.environ, "tls_server_name")
    options = {"tls_server_name": server_name, "resolve": controller.get("vault_recovery_resolve"), **_QUICKLY}
    try:
        options["ca_cert"] = controller_path(str(ca_cert)) if ca_cert else None
        clients = [VaultClient(Connection.from_options(options, url)) for url in urls.values()]
        return dict(zip(urls, read_cluster(clients).nodes))
    except (CustodesError, ValueError) as error:
        run_state.report(Note(f"Cannot compare the data of the sites: {error}"))
        return {}
