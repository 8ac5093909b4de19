# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find nodes that serve cached data from before a restore.

An OpenBao standby that was unsealed during a restore keeps its old mounts and token cache, and still reports that it
is healthy (tested with 2.6.2 and 2.7.2). Reading a secret does not reveal the outdated cache, because the standby
forwards most failing requests to the leader.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any, Optional

from ...base.errors import VaultAuthError, VaultError, VaultPermissionError, VaultProxyError
from ..client import VaultClient
from ..nodes.health import is_leader
from ..nodes.operator import is_token_valid
from ..products import detect_product, serves_reads_on_standby
from .secrets import SecretCheck


def avoid_standby_reads(client: VaultClient) -> VaultClient:
    """Return a client that can read its own writes.

    If standbys serve reads and the leader is reachable, this is a client for the leader. Otherwise it is `client`.
    """
    with suppress(VaultError):
        health = client.status("sys/health")[1]
        version = health.get("version")
        # Vault Enterprise has performance standbys. A load balancer can pass the next request to one of them.
        is_enterprise = health.get("enterprise") or health.get("performance_standby") or "+ent" in (version or "")
        if is_enterprise or serves_reads_on_standby(detect_product(version, health), version):
            leader = client.for_leader()
            if is_leader(leader):
                return leader
    return client


def find_stale_nodes(
    nodes: Sequence[VaultClient], secrets: Sequence[Sequence[SecretCheck]], invalid_token: Optional[str]
) -> Iterator[str]:
    """Yield a message, free of secrets, for each node that accepts an old token or differs from the leader.

    Args:
        nodes: a client for each node, all with the same valid token.
        secrets: the same secrets as read from each node, with their values.
        invalid_token: a token from before the restore, which every node must reject.

    Raises:
        VaultError: a node is unavailable.
    """
    views = [_read_view(node, checks) for node, checks in zip(nodes, secrets)]
    leader, expected = next((pair for pair in zip(nodes, views) if is_leader(pair[0])), (nodes[0], views[0]))
    for node, view in zip(nodes, views):
        if invalid_token and is_token_valid(VaultClient(node.connection, invalid_token)):
            yield f"{node.connection.url} still accepts a token from before the restore."
        elif differences := [name for name in expected if view[name] != expected[name]]:
            yield f"{node.connection.url} and {leader.connection.url} return different {' and '.join(differences)}."


def _read_view(node: VaultClient, secrets: Sequence[SecretCheck]) -> dict[str, Any]:
    """Return the data that the token sees on this node. These paths need no permission beyond the default policy."""
    mounts = _read_data(node, "sys/internal/ui/mounts")
    return {
        "mounts": {mount.get("accessor") for kind in ("auth", "secret") for mount in (mounts.get(kind) or {}).values()},
        "policies": _read_data(node, "sys/internal/ui/resultant-acl"),
        "secrets": [check.fields if check.kind == "dynamic" else check.values for check in secrets],
    }


def _read_data(node: VaultClient, path: str) -> Any:
    try:
        return node.request("GET", path).get("data") or {}
    except (VaultAuthError, VaultPermissionError, VaultProxyError):
        return {}
