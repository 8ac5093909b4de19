# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Group the addresses of Vault into clusters, and find out whether each address is one node."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum, auto

from .nodes import Estate, Node, Reading
from .prediction.seal import UNSEALED

_PLACE_LABELS = ("cluster", "namespace", "env", "environment")
_ROLES = '{__name__=~"vault_(.+_)?core_active|probe_http_status_code"}'
_SIZES = 'count by (job, instance) ({__name__=~"vault_(.+_)?autopilot_node_healthy"} == 1)'
_SHARED_STORAGE = '{__name__=~"vault_(consul|dynamodb|etcd|gcs|mysql|postgres|spanner|zookeeper)_get_count"}'
_SMALLEST_CLUSTER = 3


class Sight(Enum):
    """The part of a cluster that Prometheus sees."""

    EACH_NODE = auto()
    SOME_NODES = auto()
    ONE_ADDRESS = auto()
    """Each address may be a load balancer."""


@dataclass(eq=False)
class Cluster:
    """Addresses that share a job or a cluster name.

    Attributes:
        gauges: the cluster names and the values in each node's vault_core_unsealed.
        is_scraped: whether there are metrics, and not only probes.
        size: the number of healthy nodes, or 0 if it is unknown.
    """

    nodes: list[Node]
    leaders: list[Node]
    gauges: dict[Node, frozenset[tuple[str, float]]]
    is_scraped: bool
    size: int
    sight: Sight

    def may_be(self, other: Cluster) -> bool:
        """Return whether both may be the same nodes under other addresses, such as those of a probe."""
        if other is self or (self.is_scraped and other.is_scraped):
            return False
        own, others = (one.nodes[0].views[0].target.labels for one in (self, other))
        return all(own[name] == others[name] for name in _PLACE_LABELS if name in own and name in others)


def list_clusters(estate: Estate) -> list[Cluster]:
    """Return the clusters. Raises AlertingError."""
    nodes = estate.list_nodes("vault", "vault-health")
    owners = {view: node for node in nodes for view in node.views}

    def read(expression: str) -> list[tuple[Node, Reading]]:
        return [(owners[one.view], one) for one in estate.read(expression) if one.view in owners]

    names = {}
    gauges: dict[Node, frozenset[tuple[str, float]]] = {}
    for node, reading in read(f'{{__name__=~"{UNSEALED}"}}'):
        name = reading.labels.get(reading.view.get_exported_label("cluster"), "")
        gauges[node] = gauges.get(node, frozenset()) | {(name, reading.value)}
        if name:
            names[node] = name
    roles = [(node, reading.value) for node, reading in read(_ROLES) if _shows_role(reading)]
    leaders = {node for node, value in roles if value in (1, 200)}
    standbys = {node for node, value in roles if value in (0, 429, 473)} - leaders
    sizes = {node: int(reading.value) for node, reading in read(_SIZES) if node in leaders}
    with_peers = standbys | {node for node, _reading in read(_SHARED_STORAGE)}

    clusters = []
    for members in _group(nodes, names):
        own_names = {names[node] for node in members if node in names}
        size = sum({names.get(node): sizes[node] for node in members if node in sizes}.values())
        own_leaders = [node for node in members if node in leaders]
        is_scraped = any("vault" in node.kinds for node in members)
        if is_scraped:
            count = len(own_names) or 1
            has_peers = size > count or not with_peers.isdisjoint(members)
            may_balance = has_peers and len(members) == count
        elif standbys.isdisjoint(members):
            may_balance = bool(own_leaders) or len(members) < _SMALLEST_CLUSTER
        else:
            may_balance = len(members) == 1
        if may_balance:
            sight = Sight.ONE_ADDRESS
        elif size > len(members) or standbys.issuperset(members):
            sight = Sight.SOME_NODES
        else:
            sight = Sight.EACH_NODE
        clusters.append(Cluster(members, own_leaders, gauges, is_scraped, size, sight))
    return clusters


def _shows_role(reading: Reading) -> bool:
    if not reading.view.is_probe:
        return True
    url = reading.view.target.probed_url
    return reading.value > 0 and "/v1/sys/health" in url and not re.search("standby(ok|code)", url)


def _group(nodes: list[Node], names: dict[Node, str]) -> list[list[Node]]:
    def iter_keys(node: Node) -> Iterator[object]:
        for view in node.views:
            place = tuple(view.target.labels.get(name) for name in _PLACE_LABELS)
            yield place, "job", view.target.job
            if node in names:
                yield place, "name", names[node]

    groups: list[list[Node]] = []
    for node in nodes:
        keys = set(iter_keys(node))
        related = [group for group in groups if any(keys.intersection(iter_keys(other)) for other in group)]
        groups = [group for group in groups if group not in related]
        groups.append([*(other for group in related for other in group), node])
    return groups
