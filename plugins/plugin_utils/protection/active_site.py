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

from ...filter.controller_path import controller_path
from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import ConfigError, CustodesError
from ...module_utils.net.addresses import normalize_address
from ...module_utils.report.model import Note
from ...module_utils.vault_api.client import VaultClient
from ...module_utils.vault_api.connection import Connection
from ...module_utils.vault_api.environment import read_option
from ...module_utils.vault_api.nodes.cluster import read_cluster
from ...module_utils.vault_api.nodes.health import NodeHealth
from ...module_utils.vault_api.sites.active import find_active_site
from ...module_utils.vault_api.sites.record import GROUPS
from .. import run_state
from ..door.task import Task
from ..inputs.ssh_hosts import allow_ssh

_QUICKLY = {"retries": 0, "connect_timeout": 2, "timeout": 5}


@on_controller
def find(
    task: Task, answers: Sequence[Mapping[str, Any]], site: str = "", strict: bool = False, alone: bool = False
) -> dict[str, Any]:
    """Choose the newest site record, and return the ``sites``. Without any record, site A is active.

    Args:
        answers: the results of the command in playbooks/tasks/read_sites.yml, with the host in ``item``.
        site: a or b. It overrides the records, and does not change them.
        strict: fail if a failover is unfinished, or if no host of the standby site answers. `site` turns this off.
        alone: fail if a server of the standby site is running.
    """
    allow_ssh(task.variables)
    chosen = site.lower()
    if chosen not in ("", *GROUPS):
        raise ConfigError(f"Cannot use vault_active_site={chosen}: set a or b. Nothing was changed.")
    hosts = {name: list(task.variables["groups"].get(group, ())) for name, group in GROUPS.items()}
    outputs = {answer["item"]: str(answer.get("stdout") or "") for answer in answers}
    read_nodes = partial(_read_nodes, task.variables["hostvars"])
    sites, notes = find_active_site(hosts, outputs, chosen, strict=strict, alone=alone, read_nodes=read_nodes)
    run_state.report(*notes)
    Display().display(f"Site {sites['active'].upper()} is active: {', '.join(sites['hosts'])}")
    return {"sites": sites}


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
