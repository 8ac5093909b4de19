# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the name of a cluster whose nodes report different names.

Without ``cluster_name`` in the configuration, the node that initializes a cluster generates a name. It stores the name
and also keeps it in memory. After a restore, that node reports the name in its memory until it restarts, in every API.
The other nodes report the restored name (tested with Vault and OpenBao).
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace

from ...base.errors import VaultError
from ...base.untrusted import DataError, check_types
from ..client import VaultClient
from .health import NodeHealth

_GENERATED = re.compile(r"(vault|openbao)-cluster-[0-9a-f]{8}")


def is_generated(name: str | None) -> bool:
    """Return whether the server has generated the name, because its configuration has no ``cluster_name``."""
    return bool(_GENERATED.fullmatch(name or ""))


def choose_name(names: Iterable[str | None]) -> str | None:
    """Return the name that most nodes of one cluster report. In a tie, return the first of these names."""
    return next((name for name, _count in Counter(filter(None, names)).most_common(1)), None)


def list_stale_names(nodes: Sequence[NodeHealth]) -> list[str]:
    """Return a message with the remedy if the nodes of one cluster report different generated names."""
    names = {node.cluster_name for node in nodes if node.cluster_name}
    if len(names) < 2 or not any(map(is_generated, names)):
        return []
    message = (
        f"The nodes report different cluster names ({', '.join(sorted(names))}), so new snapshots can get the wrong "
        "name. Restart Vault on all nodes simultaneously. With a Shamir seal, you need the key shares again after "
        "that restart."
    )
    return [message]


def read_cluster_name(client: VaultClient, health: NodeHealth) -> str | None:
    """Return the name of the node's cluster. Compare a generated name with the other nodes, if they can be queried."""
    if not is_generated(health.cluster_name):
        return health.cluster_name
    names = [health.cluster_name]
    for url in _list_other_nodes(client, health):
        # The name is only a label, so a node that is down must not delay or fail the caller.
        with suppress(VaultError):
            connection = replace(client.connection, url=url, timeout=2.0, connect_timeout=2.0, retries=0)
            other = VaultClient(connection).status("sys/health")[1]
            if other.get("cluster_id") == health.cluster_id:
                names.append(other.get("cluster_name"))
    return choose_name(names)


def _list_other_nodes(client: VaultClient, health: NodeHealth) -> set[str]:
    try:
        # A download may be waiting, so this request must not take long either.
        connection = replace(client.connection, namespace=None, timeout=2.0, connect_timeout=2.0, retries=0)
        response = VaultClient(connection, client.token).request("GET", "sys/ha-status")
        data = response.get("data") or response
        check_types(data, {"nodes": [{"api_address": str}]})
    except (VaultError, DataError):
        return set()
    own_addresses = {health.url, health.leader_address if health.is_leader else ""}
    return {node["api_address"] for node in data.get("nodes") or [] if node.get("api_address")} - own_addresses
