# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan the deployment of two sites. The decisions are in module_utils/vault_api/sites/plan.py."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, cast

from ansible.module_utils.parsing.convert_bool import boolean

from ...module_utils.base.door.marks import on_controller
from ...module_utils.vault_api.sites.active import Sites
from ...module_utils.vault_api.sites.plan import Host, plan_deployment
from ...module_utils.vault_api.sites.record import GROUPS
from ..door.task import Task
from ..inputs.texts import server_address


@on_controller
def plan(task: Task, sites: dict[str, Any], nodes: Sequence[dict[str, Any]] = ()) -> dict[str, Any]:
    """Decide for each host of the play whether its server runs, follows the other site, or stays stopped.

    Args:
        sites: the result of playbooks/tasks/active_site.yml.
        nodes: the nodes of the active site, as vault_cluster_info returns them.
    """
    hosts = [
        _read_host(name, site, task.variables["hostvars"][name])
        for site, group in GROUPS.items()
        for name in task.variables["groups"].get(group, ())
    ]
    return plan_deployment(cast(Sites, sites), hosts, task.variables["ansible_play_hosts_all"], nodes)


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
