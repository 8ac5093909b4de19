# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let the nodes join their leader, and unseal them."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from typing import Any

from ....base.errors import RecoveryError, VaultUnreachableError
from ....vault_api.nodes.cluster import wait_for
from ....vault_api.nodes.join import choose_join_pause, join_and_unseal, join_empty_nodes
from ...snapshot.manifest import known_dependencies
from ..engine.context import Context

OnHang = Callable[[str, VaultUnreachableError], None]


def join_nodes(context: Context, urls: Sequence[str], on_hang: OnHang = lambda _url, _error: None) -> None:
    """Let every node join the first one and unseal, and wait until all serve requests.

    Args:
        on_hang: gets each node that does not answer its last key share, before that error is raised.
    """
    timeout = context.settings.wait_timeout
    first, *others = nodes = context.pollers(urls)
    wait_for(nodes, "reachable", timeout, 0.1)
    if context.run.is_shamir:
        _unseal_cluster(context, urls, on_hang)
    else:
        for problem in join_empty_nodes(first, others, timeout):
            context.note(problem)
    cluster = wait_for(nodes, "serving", timeout + context.load_seconds, 0.1)
    # A sealed node reports no cluster ID. Without a manifest, a later run recognizes the cluster by this entry.
    cluster_id = next((node.cluster_id for node in cluster.nodes if node.cluster_id), None)
    name = "Unseal every node" if context.run.is_shamir else "Wait for every node"
    context.record(name, {"restored_cluster_id": context.clean(cluster_id)})


def get_join_pause(context: Context, followers: int) -> float:
    """Return the seconds before each follower gets its key shares, so that the restored rate limits let it join."""
    manifest = context.state.get("chosen", {}).get("manifest") or {}
    return choose_join_pause(known_dependencies(manifest)["quotas"], followers)


def _unseal_cluster(context: Context, urls: Sequence[str], on_hang: OnHang) -> None:
    leader, *followers = urls
    pause = get_join_pause(context, len(followers))

    def unseal_follower(turn: int, url: str) -> None:
        time.sleep(turn * pause)
        try:
            unseal_node(context, url, leader)
        except VaultUnreachableError as error:
            on_hang(url, error)
            raise

    # The first node tests the key shares, because a wrong one makes a standby hang until it is restarted.
    unseal_node(context, leader, None)
    if pause:
        # A node that has not joined after this gets another attempt in its turn, which reports the problem.
        join_empty_nodes(context.client(leader), context.pollers(followers), context.settings.wait_timeout)
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(unseal_follower, count(1), followers))


def unseal_members(context: Context, urls: Iterable[str]) -> None:
    """Unseal nodes that have their data, if they do not unseal themselves."""
    if context.run.is_shamir:
        for url in urls:
            unseal_node(context, url, None)


def unseal_node(context: Context, url: str, leader: str | None) -> None:
    """Unseal a node. If it is empty, it first joins `leader`."""
    settings = context.settings
    timeout = settings.wait_timeout + context.load_seconds

    def send(shares: Sequence[str]) -> dict[str, Any]:
        return join_and_unseal(context.client(url), leader, shares, timeout, context.report, reset=True)

    # A wrong share makes a joining node hang, so only a node that has its data can test a correction.
    status = send(settings.shares) if leader else context.use_shares(send)
    # A node that has enough key shares stays sealed for a moment while it joins.
    if status.get("sealed") and status.get("progress"):
        raise RecoveryError(
            f"Cannot unseal {url}: Vault needs {status.get('t')} key shares and got {len(settings.shares)}. Provide "
            "the missing key shares and run the playbook again. If your cluster needs fewer key shares, restart Vault "
            "on that node first, because the node still has the threshold of the temporary cluster."
        )
