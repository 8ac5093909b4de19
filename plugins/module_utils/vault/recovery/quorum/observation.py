# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Ask the nodes for their health, and plan a quorum recovery from it and from their Raft data."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ....base.errors import QuorumError
from ....vault_api.client import VaultClient
from ....vault_api.failures import check_raft
from ....vault_api.login.generate_root import refusal_reason
from ....vault_api.nodes.cluster import read_cluster
from ....vault_api.nodes.health import NodeState
from ....vault_api.products import common_product, name_product
from .nodes import Node
from .plan import NOTHING, Plan, plan


def check_quorum(
    clients: Sequence[VaultClient],
    reports: Sequence[Mapping[str, Any]],
    lost: Sequence[str],
    earlier_plan: Mapping[str, Any] | None,
    survivors_served: bool,
    verify_with_key_shares: bool,
    generate_root_enabled: bool,
) -> Plan:
    """Return the plan.

    Args:
        reports: for each client, the node's ``name``, ``url``, ``node_id`` and Raft ``data``.
        lost: the nodes that the operator has declared lost.
        earlier_plan: the plan of an interrupted run.
        survivors_served: whether the survivors have served requests during that run.

    Raises:
        QuorumError: the recovery is refused.
        VaultConfigError: a node responds, but the connection options are wrong.
    """
    statuses = read_cluster(clients).check_config().nodes
    if problem := next(filter(None, (health.replication_problem for health in statuses)), None):
        raise QuorumError(f"Cannot recover the quorum: {problem}")
    product = common_product(health.product for health in statuses)
    nodes = [_make_node(report, health.to_dict()) for report, health in zip(reports, statuses)]
    recovery = plan(nodes, lost, earlier_plan or None, survivors_served)
    # With Raft as ha_storage, a lost quorum can be recovered. In every other case, the storage is the real problem.
    if not earlier_plan and (recovery.problems or recovery.action in (None, NOTHING)):
        for health in statuses:
            check_raft("recover the quorum", health.url, health.storage_type)
    refused = refusal_reason([node.health for node in nodes], None, generate_root_enabled)
    if recovery.action not in (None, NOTHING) and verify_with_key_shares and refused:
        recovery.problems.append(f"{refused} Nothing was changed.")
    if recovery.problems:
        raise QuorumError(name_product(" ".join(recovery.problems), product))
    seals = [node.health["seal"] or {} for node in nodes if node.name in recovery.survivors]
    recovery.key_threshold = max((seal.get("threshold") or 0 for seal in seals), default=0)
    recovery.product = product
    return recovery


def _make_node(report: Mapping[str, Any], health: NodeState) -> Node:
    data = report["data"]
    # A failed task also shows that Ansible can connect to the host.
    connected = bool(data) and not data.get("unreachable")
    found = {**data, "problem": data["msg"]} if data.get("msg") else data
    return Node(report["name"], report["url"], connected, found, health, report["node_id"])
