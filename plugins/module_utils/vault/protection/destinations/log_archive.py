# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether protect_vault can archive the Raft log, and give the stores the key of the archive."""

from __future__ import annotations

import secrets
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ....base.errors import ProtectionError
from ....settings.declaration import Options
from ....vault_api.products import is_enterprise
from ...backup.objective import explain_refusal
from ...stores.spec import StoreSpec, read_stores
from ..host import find_log_obstacle
from ..observation import Cluster
from ..run import Run
from .storage import LOG_KEY

_KIT_STORES = "vault_recovery_store"


def check(run: Run, cluster: Cluster) -> None:
    """Raise ProtectionError if the objective needs an archive that this cluster cannot have."""
    if not run.objective.log:
        return
    if obstacles := [*iter_server_obstacles(run, cluster), *_iter_missing_agents(run, cluster)]:
        raise ProtectionError(explain_refusal("; ".join(obstacles)))


def iter_server_obstacles(run: Run, cluster: Cluster) -> Iterator[str]:
    """Yield the reasons why no agent can read the log of these servers."""
    if run.is_in_pods:
        yield "the servers run in pods, whose files the agent cannot read"
    if any(is_enterprise(node.version or "") for node in (cluster.health, *cluster.nodes.values())):
        yield "the log of Vault Enterprise is not supported"
    for host in run.agents:
        if host.name in cluster.nodes and (obstacle := find_log_obstacle(host.name, host.facts["server"])):
            yield obstacle


def _iter_missing_agents(run: Run, cluster: Cluster) -> Iterator[str]:
    """Any voter can become the leader, which ships the log. A user who selects no host at all runs the agents."""
    if not run.agents:
        return
    with_agent = {host.name for host in run.agents}
    if missing := sorted(cluster.nodes.keys() - with_agent):
        yield f"every node needs the agent, but vault_snapshot_hosts lacks {', '.join(missing)}"
    node_ids = [host.facts["server"].get("node_id") for host in run.nodes]
    unmatched = [voter for voter in cluster.voters if voter not in node_ids]
    hosts_without_id = sum(not node_id for node_id in node_ids)
    if len(unmatched) > hosts_without_id:
        yield f"every voter needs the agent, but the inventory does not have all of {', '.join(unmatched)}"


def add_key(run: Run, stores: Sequence[StoreSpec]) -> list[StoreSpec]:
    """Return the stores with their key. With a longer objective, a store keeps its key, so its log stays usable."""
    known = list(stores)
    for host in run.agents:
        known += host.describe_for_controller(host.agent.destinations)
    known = [store for store in known + _list_in_kit(run.kit) if store.get(LOG_KEY)]
    default: Mapping[str, Any] = {}
    if run.objective.log:
        default = known[0] if known else {LOG_KEY: secrets.token_hex(32)}
    return [_copy_key(store.find_in(known) or default, store) for store in stores]


def keep_key(kit: Mapping[str, Any], stores: Sequence[StoreSpec]) -> Options:
    """Return the variables that give an existing kit a new key and nothing else, or {} if it needs none."""
    saved = _list_in_kit(kit)
    if not stores[0].get(LOG_KEY) or all(store.get(LOG_KEY) for store in saved):
        return {}
    keyed = [_copy_key(store.find_in(stores) or stores[0], store) for store in saved]
    return {_KIT_STORES: list(map(dict, keyed))}


def _list_in_kit(kit: Mapping[str, Any]) -> list[StoreSpec]:
    return read_stores(kit.get(_KIT_STORES), "the store of the kit")


def _copy_key(source: Mapping[str, Any], store: StoreSpec) -> StoreSpec:
    return store.merge({LOG_KEY: source[LOG_KEY]}) if source.get(LOG_KEY) else store


def describe(run: Run, *, proves: bool) -> Iterator[str]:
    """Yield the lines of the plan."""
    seconds = run.objective.log
    if seconds and run.agents:
        yield f"Archive the leader's Raft log in the same place, so that at most {seconds:g}s are lost"
        if proves:
            yield "Prove the archive now, by comparing a snapshot plus its log with the next snapshot"
    elif seconds:
        yield "Give the kit the key of the log archive. No host gets the agent, so run `custodes raft-log` on each node"
    elif any(agent.objective.log for agent in run.installed_agents):
        yield "Stop archiving the Raft log. The folder log/ stays in the store until you delete it"
