# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restart the pods of a Vault cluster one at a time."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from ...base.errors import CustodesError, VaultConfigError, VaultUnreachableError
from ..client import VaultClient
from ..connection import Connection
from ..login.key_shares import check_key_shares
from ..nodes.cluster import read_cluster, wait_for
from ..nodes.operator import unseal
from .statefulset import StatefulSet


def restart_statefulset(
    statefulset: StatefulSet,
    connect: Callable[[str], Connection],
    nodes: Sequence[str],
    goal: str,
    key_shares: Sequence[str],
    timeout: float,
    writes: bool = True,
) -> list[str]:
    """Restart the pods of these nodes, or all pods. Return their names in the order of the restart."""
    statefulset.check_restartable()
    listed = {statefulset.find_pod(url): url for url in nodes or statefulset.urls.values()}
    clients = {
        pod: VaultClient(replace(connect(url), kubernetes=statefulset.options))
        for pod, url in {**statefulset.urls, **listed}.items()
        # The health of the cluster includes the pods that are not restarted.
        if pod in listed or goal == "serving"
    }
    order = [pod for pod in plan_restart(clients, goal, key_shares) if pod in listed]
    if writes:
        restart_pods(statefulset, clients, order, goal, key_shares, timeout)
    return order


def plan_restart(clients: Mapping[str, VaultClient], goal: str, key_shares: Sequence[str]) -> list[str]:
    """Return the names of the pods in the order of their restart. The leader is last, so there is only one election.

    Args:
        clients: client by pod name.
        goal: ``reachable``, ``unsealed`` or ``serving``, see `restart_pods`.

    Raises:
        VaultError: the restart would interrupt the service.
    """
    state = read_cluster(list(clients.values()), goal).check_config()
    if goal == "serving" and state.waiting_for:
        raise VaultUnreachableError(
            f"Cannot restart the pods: {'; '.join(state.waiting_for).rstrip('.')}. A restart of another pod could "
            "break the quorum. Nothing was changed. Repair or unseal these nodes first."
        )
    seals = [node.seal for node in state.nodes if node.seal and node.seal["type"] == "shamir"]
    needed = max((seal["threshold"] or 1 for seal in seals), default=0)
    if goal != "reachable" and needed:
        check_key_shares(key_shares)
    if goal != "reachable" and len(set(key_shares)) < needed:
        raise VaultConfigError(
            f"Cannot restart the pods: their Shamir seal needs {needed} key shares, but key_shares has "
            f"{len(set(key_shares))}. Nothing was changed."
        )
    is_active = {pod: node.http_status == 200 for pod, node in zip(clients, state.nodes)}
    return sorted(clients, key=is_active.__getitem__)


def restart_pods(
    statefulset: StatefulSet,
    clients: Mapping[str, VaultClient],
    order: Sequence[str],
    goal: str,
    key_shares: Sequence[str],
    timeout: float,
) -> None:
    """Restart each pod when the previous pod has reached the goal.

    Args:
        goal: ``reachable`` or ``unsealed`` applies to the restarted pod, ``serving`` to all pods.
        timeout: seconds for each step of each pod.

    Raises:
        VaultUnreachableError: a pod did not reach the goal. The remaining pods were not restarted.
    """
    for number, pod in enumerate(order):
        client = clients[pod]
        try:
            statefulset.recreate([pod], timeout)
            [node] = wait_for([client], "reachable", timeout).nodes
            if goal != "reachable" and (node.seal or {}).get("type") == "shamir":
                unseal(client, key_shares, reset=True)
            wait_for(list(clients.values()) if goal == "serving" else [client], goal, timeout, interval=1)
        except CustodesError as error:
            done, remaining = (", ".join(pods) or "none" for pods in (order[:number], order[number + 1 :]))
            raise VaultUnreachableError(
                f"Cannot restart the pod {pod}: {error} Restarted before: {done}. Not restarted: {remaining}."
            ) from None
