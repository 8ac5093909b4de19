# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out what protect_vault has to do: the facts of the cluster, and what earlier runs have left. No decisions."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timezone
from typing import Any, TypeVar

from ...base.errors import CustodesError, ProtectionError, VaultAuthError, VaultPermissionError
from ...report.model import Note, Remark
from ...services.needs import FAPOLICYD_ADVICE
from ...vault_api.client import VaultClient
from ...vault_api.failures import check_raft
from ...vault_api.login import auth
from ...vault_api.mounts.audit import list_audit_logs
from ...vault_api.nodes.health import NodeHealth, read_health, read_peers
from ...vault_api.nodes.operator import find_missing_permissions
from ...vault_api.own_objects import RECOVERY, RESTORE_TEST, SNAPSHOT
from ..assessment.cluster import read_present_keys
from ..assessment.stores import MAX_DOWNLOAD
from ..catalog.escrow_report import has_failed
from ..catalog.escrows import Escrow, Fit, compare_keys, find_best, list_escrows, locate_escrow
from ..catalog.fetch import preview
from ..catalog.history import EMPTY, History, judge_newest, read_history
from ..catalog.lineage import Relation, identify, identify_cluster, relate
from ..catalog.request import Request
from ..catalog.trials.evidence import summarize_cluster
from ..catalog.trials.proven import Servers, Standing, find_escrow_proofs
from ..snapshot.passport import get_passport
from ..stores import open_store
from ..stores.installed import read_tested_stores
from ..stores.spec import StoreSpec
from . import access
from .destinations import storage
from .for_kit.earlier_logins import list_generations
from .host import Server
from .nodes import find_nodes, read_members
from .proving.proof import observe_pod
from .run import Run

LOGINS = {
    RECOVERY: "vault_recovery_auth",
    RESTORE_TEST: "vault_protect_test_auth",
    SNAPSHOT: "vault_protect_pod_auth",
    access.SPARE: "vault_protect_spare_auth",
}
"""The variable of the kit that keeps each login. The secret IDs of hosts stay on the hosts."""
_Fact = TypeVar("_Fact")


class Reader:
    """Reads as the administrator, or else with the backup's login, which exists after the first run.

    Attributes:
        admin: the administrator's client. Once the nodes are known, it talks to the leader.
    """

    def __init__(self, admin: VaultClient, *, may_log_in: bool) -> None:
        self.admin, self._may_log_in = admin, may_log_in

    def read(self, read: Callable[[VaultClient], _Fact]) -> _Fact | None:
        """Return the result of `read`, or None if no login has the permission. Raises VaultError."""
        with suppress(VaultPermissionError):
            return read(self.admin)
        login = access.borrow_backup_login(self.admin) if self._may_log_in else None
        with suppress(VaultPermissionError, VaultAuthError):
            if login:
                with auth.session(self.admin.connection, login) as client:
                    return read(client)
        return None


@dataclass(frozen=True)
class Cluster:
    """The cluster.

    Attributes:
        nodes: the state of each host's node, by the name of the host.
        peer_count: the number of its nodes, or 0 if no login may read it yet.
        server: the settings of a node that shows the seal.
        audit_logs: the files of the audit devices.
        voters: the IDs of the nodes that can become the leader.
        pod_obstacle: why the controller cannot run the program and the seal of a pod, or "".
    """

    health: NodeHealth
    nodes: Mapping[str, NodeHealth]
    peer_count: int
    server: Server
    audit_logs: Sequence[str]
    remarks: Sequence[Remark]
    voters: Sequence[str] = ()
    pod_obstacle: str = "no pod was read"

    @property
    def seal_type(self) -> str:
        """The type of the seal. An old server reports only that it unseals itself."""
        return (self.health.seal or {}).get("type") or "auto-unseal"

    @property
    def is_shamir(self) -> bool:
        """Whether key shares unseal the nodes."""
        return self.seal_type == "shamir"

    @property
    def seal_options(self) -> dict[str, str]:
        """The public options of the seal, as far as a node shows them."""
        return self.server.get("seals", {}).get(self.seal_type, {})

    @property
    def threshold(self) -> int:
        """The number of unseal or recovery key shares that are needed, or 0 if the cluster has none."""
        return (self.health.seal or {}).get("threshold") or 0

    @property
    def has_one_node(self) -> bool:
        """Whether the leader has no standby."""
        return (self.peer_count or len(self.nodes)) == 1

    def leads(self, host: str) -> bool:
        """Return whether this host's node is the leader."""
        return host in self.nodes and self.nodes[host].http_status == 200


@dataclass(frozen=True, repr=False)
class Protection:
    """What earlier runs have left.

    Attributes:
        logins: the logins of the kit that Vault accepts, by role.
        missing_roles: the roles for which the kit needs a new login.
        logins_since: Unix time at which Vault issued the newest of `logins`, without the spare one.
        history: that of the first store, or None if the controller cannot read it.
        escrow: how the best escrow snapshot fits today's keys, or None if there is no usable one.
        lacks_canary: the recovery's login finds no canary.
        spare_since: Unix time at which Vault issued the spare login. It needs a snapshot, but no new proof.
        servers: today's program and seal, which a proof must have used.
        is_renewal: the logins are missing only because of their age.
        keeps_proof: today's logins are such a renewal, for which nobody must fetch the key shares.
        is_earlier: a recovery has restored a state that knows only earlier logins of the kit, which are `logins`.
    """

    logins: Mapping[str, access.Login]
    missing_roles: Sequence[str]
    logins_since: int
    history: History | None
    escrow: Fit | None
    lacks_canary: bool
    spare_since: int = 0
    servers: Servers = field(default_factory=Servers)
    is_renewal: bool = False
    keeps_proof: bool = False
    is_earlier: bool = False

    @property
    def standing(self) -> Standing:
        """The evidence for a snapshot that has today's logins."""
        if self.keeps_proof:
            return judge_newest(self.history or EMPTY, 0, self.servers)
        lacks_login = any(name != access.SPARE for name in self.missing_roles)
        return Standing() if lacks_login else judge_newest(self.history or EMPTY, self.logins_since, self.servers)

    @property
    def lacks_snapshot(self) -> bool:
        """Whether the newest snapshot is known to be older than the logins, or than an upgrade of the servers."""
        if self.history is None:
            return False
        versions = {self.history["snapshot"].get("vault_version"), self.servers.version} - {"", None}
        return len(versions) > 1 or self.history["newest_at"] < max(self.logins_since, self.spare_since)


def check_hosts(run: Run) -> None:
    """Raise ProtectionError if a host cannot run the agent."""
    hosts = {host.name: host.facts for host in (*run.agents, *run.testers)}
    problems = [f"{name}: {', '.join(facts['problems'])}" for name, facts in hosts.items() if facts["problems"]]
    if problems:
        raise ProtectionError(f"These hosts cannot run the agent. {'. '.join(problems)}.")
    for name, facts in hosts.items():
        if facts["unreadable"]:
            raise ProtectionError(f"Cannot inspect {name}: {facts['unreadable'][0]}")


def check_namespace(client: VaultClient) -> None:
    """Raise ProtectionError unless the client uses the root namespace."""
    if client.connection.namespace:
        raise ProtectionError("A snapshot covers all namespaces. Unset VAULT_NAMESPACE, and use a root-level token.")


def check_run(run: Run, client: VaultClient) -> None:
    """Raise CustodesError if the hosts, the cluster or the token cannot do what protect_vault needs."""
    check_hosts(run)
    if restricted := [host.name for host in run.agents if host.facts.get("has_fapolicyd")]:
        run.report(Note(f"On {', '.join(restricted)}, {FAPOLICYD_ADVICE}"))
    check_namespace(client)
    health = read_health(client, use_token=False)
    if not health.serving:
        raise ProtectionError(health.problem or f"{health.url} is {health.state}.")
    check_raft("take snapshots", health.url, health.storage_type)
    access.check_permissions(client)
    if run.settings.replace_keys:
        access.require_permissions(client, access.RETIRE)


def observe_cluster(run: Run, reader: Reader) -> Cluster:
    """Return the facts, and point the reader to the leader. Raises CustodesError."""
    client, remarks = reader.admin, list[Remark]()
    health = read_health(client, use_token=False)
    peers = reader.read(read_peers) or []
    nodes: dict[str, NodeHealth] = {}
    if run.nodes:
        members = _read_members(reader)
        nodes, name = find_nodes(client, run.nodes, remarks, peers, members, may_be_outdated=run.is_in_kit)
        if name != client.connection.tls_server_name:
            # The operator's own address may be a load balancer with another certificate.
            connection = replace(client.connection, url=nodes[run.nodes[0].name].url, tls_server_name=name)
            reader.admin = client = VaultClient(connection, client.token)
    # A standby of OpenBao may answer a read with data from before the last write.
    active = [node.url for node in nodes.values() if node.http_status == 200]
    if active:
        reader.admin = client.for_node(active[0])
    elif not nodes:
        reader.admin = client.for_leader()
    seal_type = (health.seal or {}).get("type")
    for host in run.nodes:
        if problem := host.facts["server"].get("config_problem"):
            remarks.append(Note(f"The seal and the plugins of {host.name} are unknown. {problem}"))
    if any(host.facts["server"].get("has_auto_join") for host in run.nodes):
        text = (
            "The nodes use auto_join. If an auto scaling group replaces a node, the new one has no agent, and the kit "
            "has the old address. After each replacement, run protect_vault with an inventory of the current nodes."
        )
        remarks.append(Note(text))
    servers = (host.facts["server"] for host in run.nodes)
    server = next((server for server in servers if seal_type in server.get("seals", {})), Server())
    voters = [peer["node_id"] for peer in peers if peer["voter"]]
    cluster = Cluster(health, nodes, len(peers), server, reader.read(list_audit_logs) or [], remarks, voters)
    if not run.is_in_pods:
        return cluster
    server, obstacle = observe_pod(run.admin["kubernetes"], health.product, os.environ)
    return replace(cluster, server=server, pod_obstacle=obstacle)


def _read_members(reader: Reader) -> list[dict[str, Any]]:
    """An old server lacks this path."""
    with suppress(CustodesError):
        return reader.read(read_members) or []
    return []


def observe_protection(run: Run, reader: Reader, cluster: Cluster, stores: Sequence[StoreSpec]) -> Protection:
    """Return the facts of the kit's logins and of the stores. Raises CustodesError."""
    kit, roles = run.kit, [RECOVERY, RESTORE_TEST]
    if not run.is_in_pods:
        roles.append(access.SPARE)
    elif "vault_snapshot_vault" not in run.merge_cronjob():
        roles.append(SNAPSHOT)
    times = {role: access.read_login_time(reader.admin, role, kit.get(LOGINS[role])) for role in roles}
    is_valid = None not in times.values()
    is_aged = is_valid and access.is_aged(min(time or 0 for time in times.values()))
    # A token that cannot destroy the old logins would only add more of them.
    is_renewal = is_aged and not run.settings.replace_keys and not find_missing_permissions(reader.admin, access.RETIRE)
    if is_renewal or run.settings.replace_keys:
        times = dict.fromkeys(times)
    logins = {role: kit[LOGINS[role]] for role in roles if times[role] is not None}
    was_renewed = is_renewal or (bool(logins) and any(one.has_aged for one in list_generations(kit)[-1:]))
    spare_since = times.pop(access.SPARE, None) or 0
    escrow_stores = [locate_escrow(store) for store in stores] + list_escrow_stores(run)
    history = _read_history(run, cluster, stores[0])
    return Protection(
        logins=logins,
        missing_roles=[role for role in roles if role not in logins],
        logins_since=max(time or 0 for time in times.values()),
        history=history,
        escrow=None if cluster.is_shamir else _find_escrow(run, reader, cluster, escrow_stores, history or EMPTY),
        lacks_canary=RECOVERY in logins and not run.check_mode and _lacks_canary(reader.admin, logins[RECOVERY]),
        spare_since=spare_since,
        servers=_describe_servers(run, cluster),
        is_renewal=is_renewal,
        keeps_proof=cluster.is_shamir and was_renewed,
    )


def _describe_servers(run: Run, cluster: Cluster) -> Servers:
    """The leader's version counts, because it takes the snapshots."""
    leader = next((node for node in cluster.nodes.values() if node.http_status == 200), cluster.health)
    marks = [server.get("mark") for server in (cluster.server, *(host.facts["server"] for host in run.nodes))]
    return Servers(leader.version or "", sorted(set(filter(None, marks))))


def list_kit_logins(kit: Mapping[str, Any]) -> dict[str, access.Login]:
    """Return the logins in the variables of a kit, by role."""
    return {role: kit[variable] for role, variable in LOGINS.items() if kit.get(variable)}


def list_escrow_stores(run: Run) -> list[StoreSpec]:
    """Return vault_escrow_stores as a recovery reads them."""
    return [storage.for_recovery(storage.for_controller(store)) for store in run.settings.escrow_stores]


def _lacks_canary(admin: VaultClient, login: access.Login) -> bool:
    with suppress(VaultAuthError), auth.session(admin.connection, login) as client:
        return access.read_canary(client) is None
    return False


def _read_history(run: Run, cluster: Cluster, store: StoreSpec) -> History | None:
    found: list[History] = []
    if store.is_directory:
        found = [host.facts["directories"].get(store["path"], EMPTY) for host in run.agents]
    else:
        with suppress(CustodesError):
            found = [read_history(open_store(store))]
    if any(_relate(one, cluster) is Relation.OTHER for one in found):
        raise ProtectionError(
            f"The newest snapshot in {store.label} belongs to another cluster, so a recovery could "
            "restore the wrong one. If this cluster is a replacement, recover it. Otherwise, use another prefix."
        )
    if not found:
        return None
    newest = max(found, key=lambda one: one["newest_at"])
    # The original cluster and its successor have the kit, and must be able to repair their backups.
    if not run.kit and _relate(newest, cluster) is Relation.COPY:
        raise ProtectionError(
            f"The newest snapshot in {store.label}, {newest['newest']}, has this cluster's ID, but this "
            f"cluster is named {cluster.health.cluster_name}. If one is a copy of the other, use another prefix. If "
            "this cluster has replaced that one, run this with its recovery kit, or set its cluster_name on the nodes."
        )
    return {**newest, "trials": [trial for one in found for trial in one["trials"]]}


def _relate(history: History, cluster: Cluster) -> Relation:
    source = identify({"cluster_id": history["cluster_id"], "name": history["newest"]})
    return relate(source, identify_cluster(cluster.health.cluster_id, cluster.health.cluster_name))


def _find_escrow(
    run: Run, reader: Reader, cluster: Cluster, stores: Sequence[StoreSpec], history: History
) -> Fit | None:
    escrows: list[Escrow] = []
    for store in stores:
        with suppress(CustodesError):
            escrows += list_escrows(open_store(store), datetime.now(timezone.utc))
    if not escrows:
        return _find_reported_escrow(run, reader, cluster, stores)
    # The keys may have changed since the newest snapshot.
    today = reader.read(read_present_keys) or get_passport({})
    health, now = cluster.health, datetime.now(timezone.utc).timestamp()
    summary = summarize_cluster(health.cluster_id, health.cluster_name, today, now)
    best = find_best(escrows, health.cluster_id, today, find_escrow_proofs(history["trials"], summary, now))
    return best[1] if best and _is_usable(best[0], history) else None


def _find_reported_escrow(run: Run, reader: Reader, cluster: Cluster, stores: Sequence[StoreSpec]) -> Fit | None:
    """The hosts may read a store that the controller cannot, with their own role or as a directory."""
    manifests = []
    for host in (*run.agents, *run.testers):
        if reported := host.facts.get("escrows"):
            store = read_tested_stores(host.facts["configs"]["restore-test"])[0]
            if locate_escrow(store).find_in(stores):
                manifests += [one for one in reported if one["cluster_id"] == cluster.health.cluster_id]
    if not manifests:
        return None
    today = reader.read(read_present_keys) or get_passport({})
    fits = [compare_keys(manifest, today) for manifest in manifests]
    return Fit.CURRENT if Fit.CURRENT in fits else fits[0]


def _is_usable(escrow: Escrow, history: History) -> bool:
    """Return False if the escrow snapshot is damaged, or if prove_vault has failed to use it."""
    now, entry = datetime.now(timezone.utc), escrow.copy.entry
    if has_failed(escrow, history):
        return False
    try:
        found = preview([escrow.copy.store], 1, now, MAX_DOWNLOAD, Request.named(entry.name))
    except CustodesError:
        return False
    # An earlier version expires when its lock ends.
    return not found.tampering
