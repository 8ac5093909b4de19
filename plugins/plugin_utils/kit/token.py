# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the token of the operator's shell away from a kit's cluster, if the shell is set up for another one."""

from __future__ import annotations

import os

from ...module_utils.base.door.marks import on_controller
from ...module_utils.vault.protection.discovery import CLIENT_VARIABLES, KIT_CONNECTION, get_clients_address
from ...module_utils.vault_api.login.own_token import require_own_token
from ...module_utils.vault_api.sites.record import GROUPS
from ..ansible_core import Result
from ..door.task import Task
from ..inputs.paths import controller_connection
from ..inputs.ssh_hosts import allow_ssh
from ..inputs.variables import read_set, read_task_variables


@on_controller
def check_shell(task: Task) -> Result:
    """Fail if the kit's connection would take the token of another cluster. The operator's own address may."""
    kit = read_task_variables(task.templar, task.variables, [KIT_CONNECTION, "vault_kit_url", *CLIENT_VARIABLES])
    connection = controller_connection(kit[KIT_CONNECTION])
    if connection.get("url") == kit["vault_kit_url"]:
        allow_ssh(task.variables)
        hosts = [host for group in GROUPS.values() for host in task.variables["groups"].get(group, ())]
        nodes = [read_set(task.variables["hostvars"][host], ["vault_api_addr"]) for host in hosts]
        urls = [url for node in nodes for url in node.values()]
        require_own_token(connection, [*urls, get_clients_address(kit)], os.environ)
    return {}
