# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the secret IDs of agents whose hosts have left the cluster.

A secret ID is destroyed only if it was on a node, and every remaining Raft peer is a host of the run. Otherwise, a host
outside of the inventory may still use it, so the run only shows the command.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum, auto
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from ...base.errors import VaultPermissionError
from ...report.model import Note, OpenPoint, Remark
from ...vault_api.cli import format_command
from ...vault_api.client import VaultClient
from ...vault_api.login import approle
from ...vault_api.nodes.operator import find_missing_permissions
from ...vault_api.own_objects import AUTH_MOUNT, SNAPSHOT, get_role_path
from ..node.agent.jobs import SECRET_ID, SPARE_SECRET_ID
from .access import KIT_HOLDER, Change
from .observation import Cluster
from .run import Run

_SECRET_IDS = f"{get_role_path(SNAPSHOT)}/secret-id"
_DESTROY = f"{_SECRET_IDS}-accessor/destroy"


class Holder(Enum):
    """The holder of a secret ID that no inspected agent has."""

    CURRENT = auto()
    REMOVED_NODE = auto()
    UNKNOWN = auto()


class Cleanup(NamedTuple):
    """The requests that destroy secret IDs, and a remark for each one that is left."""

    changes: list[Change]
    remarks: list[Remark]


def plan_cleanup(client: VaultClient, run: Run, cluster: Cluster) -> Cleanup:
    """Return the work. Raises VaultError."""
    if run.is_in_pods or not approle.role_id(client, AUTH_MOUNT, SNAPSHOT):
        return Cleanup([], [])
    try:
        issued = approle.list_secret_ids(client, AUTH_MOUNT, SNAPSHOT)
    except VaultPermissionError:
        return Cleanup([], _describe_unlisted(run))
    may_destroy = not find_missing_permissions(client, {_DESTROY: "update"})
    cleanup = Cleanup([], [])
    for accessor in sorted(issued.keys() - _list_held(client, run)):
        holder = _judge(issued[accessor], run, cluster)
        name = approle.get_holder(issued[accessor]).partition(" ")[0]
        if holder is Holder.REMOVED_NODE and may_destroy:
            text = f"Destroy the secret ID of the removed node {name}"
            cleanup.changes.append(Change(text, _DESTROY, {"secret_id_accessor": accessor}))
        elif holder is not Holder.CURRENT:
            text = (
                f"The secret ID of {name or 'an unknown host'} can take snapshots, but no host of this run has it. If "
                "it is no longer used, run: "
                + format_command("write", _DESTROY, fields={"secret_id_accessor": accessor})
            )
            cleanup.remarks.append(OpenPoint(text) if holder is Holder.REMOVED_NODE else Note(text))
    return cleanup


def _list_held(client: VaultClient, run: Run) -> set[str]:
    """A host may have got its secret ID under another name."""
    secret_ids = {host.facts["credentials"].get(SECRET_ID) for host in (*run.nodes, *run.agents)}
    found = [approle.look_up_secret_id(client, AUTH_MOUNT, SNAPSHOT, one) for one in secret_ids if one]
    return {metadata["secret_id_accessor"] for metadata in found if metadata}


def _judge(metadata: Mapping[str, Any], run: Run, cluster: Cluster) -> Holder:
    holder = approle.get_holder(metadata)
    name, _space, url = holder.partition(" ")
    if holder == KIT_HOLDER or metadata.get("secret_id_num_uses"):
        return Holder.CURRENT
    for host in run.host_names:
        # An agent with a name adds it to that of its host.
        has_name = f"{name}-".startswith(f"{host}-")
        has_address = host not in cluster.nodes or cluster.nodes[host].url == url
        if has_name and has_address:
            return Holder.CURRENT
        if has_name and name != host:
            return Holder.UNKNOWN
    is_certain = _was_on_node(metadata, url) and has_all_nodes(run, cluster)
    return Holder.REMOVED_NODE if is_certain else Holder.UNKNOWN


def _was_on_node(metadata: Mapping[str, Any], url: str) -> bool:
    """An earlier release wrote no label, but bound only the secret ID of a node to the address in its URL."""
    addresses = [network.partition("/")[0] for network in metadata.get("cidr_list") or ()]
    return "on_node" in (metadata.get("metadata") or {}) or addresses == [urlsplit(url).hostname]


def has_all_nodes(run: Run, cluster: Cluster) -> bool:
    """Return whether the run has each node. The hosts of a stopped second site are no peers."""
    has_two_sites = any("site_host" in host.agent.config for host in run.agents)
    omits_site = has_two_sites and not run.second
    return cluster.peer_count == len(cluster.nodes) and not omits_site


def _describe_unlisted(run: Run) -> list[Remark]:
    has_taken_over = any(SPARE_SECRET_ID in host.facts["credentials"] for host in run.agents)
    former = ", ".join(name for name in run.kit_hosts if name not in run.host_names)
    if not (former or has_taken_over):
        return []
    text = (
        f"The secret IDs of {former or 'the lost hosts'} may still work. To destroy them, run this again with a token "
        f"that may list {_SECRET_IDS}, and update {_SECRET_IDS}-accessor/*."
    )
    return [OpenPoint(text)]
