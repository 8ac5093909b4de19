# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The message for each refusal of `action.choose_action`, and the risk of a replacement."""

from __future__ import annotations

from collections.abc import Sequence

from .....report.model import Fix
from .....report.risks import Risk
from .....vault_api.nodes.health import NodeState
from .action import Refusal
from .action_facts import get_active_urls, get_cluster_ids, get_cluster_name
from .plan_inputs import PlanInputs

REPLACE_CLUSTER = "replace_cluster:"
"""The start of that risk's name."""

MESSAGES = {
    Refusal.SPLIT_BY_RESTORE: (
        "The leader stopped during the restore. It has the restored data, but the other nodes still have the "
        "temporary cluster. The playbook cannot empty these nodes. Stop Vault on every node, move each node's data "
        "aside, start Vault, and run the playbook again."
    ),
    Refusal.LOST_TEMPORARY_KEYS: (
        "{url} is initialized, but init.json in the recovery directory has no keys, because a "
        "previous run was killed while initializing a cluster. If that run initialized this cluster, the cluster "
        "is empty and its keys are lost. In that case, stop Vault on every node, move each node's data aside, "
        "start Vault, and run the playbook again. If the cluster may hold data, do not wipe it. Instead, remove "
        "init.json and run the playbook again."
    ),
    Refusal.SEALED_CLUSTER: (
        "{url} is initialized but sealed. The cluster may hold data, and a safety snapshot of a "
        "sealed cluster is not possible. Unseal it and run the playbook again. If you do not need its data, stop "
        "Vault on every node, move each node's data aside, start Vault, and run the playbook again."
    ),
    Refusal.DIFFERENT_CLUSTERS: "The nodes belong to different clusters ({members}). Correct vault_recovery_nodes.",
    Refusal.QUORUM_LOST: (
        "The cluster '{name}' has no leader, but has data on {unsealed}. If the other nodes have lost their data, "
        "run recover_vault_quorum instead: it loses fewer writes than a snapshot. Otherwise start and unseal them."
    ),
    Refusal.LIVING_CLUSTER: (
        "{url} is initialized and holds the data of the cluster '{name}'{confirm_hint}. To replace that data, run the "
        "playbook again with the cluster's name in vault_recovery_confirm. The playbook takes a safety snapshot "
        "first.{self_initialization_hint}"
    ),
    Refusal.UNPROVEN_RESTORE: (
        "{url} holds the data of the cluster '{name}'. A previous run sent a snapshot, but this "
        "run cannot confirm that the cluster has its data. If it has, run the playbook again with the same "
        "snapshot, without check mode, and with a valid login in vault_recovery_auth or vault_key_shares. "
        "To replace the data instead, set vault_recovery_confirm to the name of the cluster."
    ),
    Refusal.NO_CLUSTER_ID: (
        "Cannot replace the cluster '{name}': no node reports its cluster ID. The playbook needs that ID to "
        "recheck the cluster before the restore. Wait until the cluster has a leader and run the playbook again."
    ),
    Refusal.LEADER_NOT_LISTED: (
        "Cannot replace the cluster '{name}': none of the nodes in vault_recovery_nodes is its leader (leader: "
        "{leaders}). List all nodes of the cluster in vault_recovery_nodes, or wait until it has a leader."
    ),
    Refusal.SEVERAL_LEADERS: (
        "Cannot replace the cluster '{name}': several nodes report that they are its leader "
        "({active}). List each node only once in vault_recovery_nodes, and no load balancer. Find the "
        "leader with 'vault operator raft list-peers', and stop any other node that reports that it is active."
    ),
}
"""Templates for `describe_refusal`. `requirements.check_responses` describes UNREACHABLE_NODE, once for each node."""


def describe_refusal(refusal: Refusal, inputs: PlanInputs) -> str:
    """Return the reason and the remedy for the operator. At least one node must be initialized."""
    nodes = inputs.initialized_nodes
    first = nodes[0]
    unsealed = [node["url"] for node in nodes if not node["sealed"]]
    leaders = {node["leader_address"] for node in nodes if node["leader_address"]}
    active = get_active_urls(nodes)
    return MESSAGES[refusal].format(
        url=first["url"],
        name=get_cluster_name(inputs),
        members=_describe_members(nodes),
        unsealed=", ".join(unsealed),
        leaders=", ".join(sorted(leaders)) or "unknown",
        active=", ".join(sorted(active)),
        confirm_hint=f" (vault_recovery_confirm is '{inputs.confirm}')" if inputs.confirm else "",
        self_initialization_hint=_explain_self_initialization(first),
    )


def describe_replacement(inputs: PlanInputs) -> Risk:
    """Return the risk of the action REPLACE."""
    name, nodes = get_cluster_name(inputs), inputs.initialized_nodes
    text = f"The restore REPLACES all data of the cluster {name} at {nodes[0]['url']}, after a safety snapshot."
    advice = _explain_self_initialization(nodes[0]).strip()
    if get_cluster_ids(nodes) == {inputs.origin_id}:
        advice = "The snapshot was taken from this cluster. If its data is correct, there is nothing to do."
    return Risk(REPLACE_CLUSTER + name, text, Fix(advice))


def _describe_members(nodes: Sequence[NodeState]) -> str:
    members = []
    for node in nodes:
        if node["cluster_id"]:
            name = node["cluster_name"] or "vault"
            members.append(f"{node['url']} is in '{name}' with the ID {node['cluster_id']}")
    return "; ".join(members)


def _explain_self_initialization(node: NodeState) -> str:
    seal = node["seal"] or {}
    lacks_recovery_keys = seal.get("recovery_seal") and seal.get("shares") == 0
    if not lacks_recovery_keys:
        return ""
    return (
        " The cluster has no recovery keys, which is typical for OpenBao's self-initialization. If these are the new "
        "nodes and they initialized themselves, stop OpenBao, remove the 'initialize' stanzas, move the data aside, "
        "and start OpenBao. Do this on every node. Then run the playbook again."
    )
