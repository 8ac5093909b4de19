# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The work of the role vault_server through Vault's API."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Literal, cast

from ...base.door.marks import Seconds, on_host
from ...base.door.tasks import LoginTask
from ...base.errors import VaultConfigError, VaultError
from ...vault_api.client import VaultClient
from ...vault_api.mounts import audit, guard
from ...vault_api.nodes import operator
from ...vault_api.nodes.cluster import read_cluster
from ...vault_api.nodes.health import is_leader
from ...vault_api.sites.standby_votes import demote_standby, plan_demotion
from ...vault_api.sites.stored_votes import StoredVotes

Result = dict[str, Any]


@on_host
def step_down(task: LoginTask, wait_timeout: Seconds = 30.0) -> Result:
    """Make the node step down if it is the leader, and wait for another leader.

    The token needs ``update`` and ``sudo`` on sys/step-down.
    """
    was_leader = is_leader(VaultClient(task.connection()))
    if was_leader and not task.check_mode:
        with task.session() as client:
            operator.step_down(client, wait_timeout)
    return {"changed": was_leader}


@on_host
def enable_audit_file(task: LoginTask, file_path: str) -> Result:
    """Enable the audit device ``file``. Never replace a device, because that would leave a gap in the audit log.

    The token needs ``read`` and ``sudo`` on sys/audit, and ``update`` and ``sudo`` on sys/audit/file.
    """
    with task.session() as client:
        current_path = audit.file_device(client, "file")
        if current_path not in (None, file_path):
            raise VaultConfigError(
                f"The audit device file writes to {current_path}, not to {file_path}. Enable a new audit device at "
                "another path, then disable the old one with 'vault audit disable file'. Nothing was changed."
            )
        # A second device for the same file would log each request twice.
        is_missing = current_path is None and file_path not in audit.list_audit_logs(client)
        if is_missing and not task.check_mode:
            audit.enable_file(client, "file", file_path)
    return {"changed": is_missing, "file_path": file_path}


@on_host
def check_mounts(
    task: LoginTask,
    nodes: Sequence[str],
    product: Literal["Vault", "OpenBao"],
    version: str | None = None,
    earlier_versions: Sequence[str] = (),
) -> None:
    """Find the dead mounts of the root namespace. Before a change they are risks, and afterward open points.

    Args:
        nodes: API addresses. If no node serves requests, nothing is checked.
        version: a text with the next version of `product`. Without it, the running version is tested.
        earlier_versions: the versions that the nodes ran before their restart.
    """
    cluster = read_cluster([VaultClient(task.connection(url)) for url in nodes])
    serving = [node for node in cluster.nodes if node.serving]
    if not serving or (version and not guard.removes_plugins(serving, product, version)):
        return
    try:
        with task.session(serving[0].url) as client:
            if version:
                task.consent.require(*guard.list_risks(client, product, version))
            else:
                task.report(*guard.list_open_points(client.for_leader()))
    except VaultError as error:
        if version:
            task.consent.require(guard.describe_unknown_risk(product, version, str(error)))
        else:
            is_upgrade = bool(set(earlier_versions) - {node.version for node in serving})
            task.report(guard.describe_unchecked(str(error), is_upgrade=is_upgrade))


@on_host
def demote_voters(
    task: LoginTask, copies: Sequence[dict[str, Any]], standby: Sequence[str], wait_timeout: Seconds = 120.0
) -> Result:
    """Demote the nodes of OpenBao's standby site that vote or will vote. Log in only if there is such a node.

    Args:
        copies: the votes as `role_tasks.read_votes` has read them on nodes of the standby site.
        standby: the API address of each host of that site.
    """
    demotion = plan_demotion(cast(Sequence[StoredVotes], copies), standby)
    if demotion.demote and not task.check_mode:
        demote_standby(demotion, task.session, wait_timeout)
    return {"changed": bool(demotion.demote)}
