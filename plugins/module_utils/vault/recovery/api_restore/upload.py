# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restore a snapshot: verify it, send it to the leader once, and wait until the leader has loaded it."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from ....base import activity
from ....base.errors import (
    Code,
    CustodesError,
    SnapshotMismatchError,
    VaultApiError,
    VaultAuthError,
    VaultConfigError,
    VaultError,
    VaultPermissionError,
    VaultRateLimitError,
    VaultSealedError,
    VaultUnreachableError,
)
from ....vault_api.client import VaultClient
from ....vault_api.failures import check_raft
from ....vault_api.mounts.audit import SERVER_CONFIG, read_declared_devices
from ....vault_api.nodes.cluster import read_settled_cluster, wait_for, wait_for_peers
from ....vault_api.nodes.health import NodeHealth, read_health
from ....vault_api.nodes.join import join_empty_nodes
from ....vault_api.products import VAULT, has_declarative_audit
from ...backup.download import SNAPSHOT_API
from ...snapshot.archive import SnapshotInfo
from ...snapshot.manifest import Manifest, known_product, read_manifest, verify
from .verified_upload import VerifiedUpload, before_upload, mark_unchanged


@dataclass(frozen=True)
class RestoreResult:
    """Result of a restore.

    Attributes:
        leader: address of the node that received the snapshot.
        info: metadata of the snapshot.
        cluster_id: ID of the restored cluster, or None if the leader sealed itself.
        sealed: whether the leader sealed itself, because the snapshot uses different Shamir keys or because the restore
            failed. Unseal every node with the key shares of the source cluster. See marker.py for the proof.
        seconds: duration of each step: verify, upload, reload.
    """

    leader: str
    info: SnapshotInfo
    sealed: bool
    seconds: dict[str, float]
    cluster_id: str | None = None


def verify_expected(path: Path, sha256: str | None) -> SnapshotInfo:
    """Verify a snapshot, and compare its checksum with `sha256` if that is set. Raises SnapshotError or OSError."""
    info = verify(path)
    if sha256 and info.sha256 != sha256.lower():
        raise SnapshotMismatchError(
            f"Cannot restore: {path} is not the chosen snapshot (sha256 {info.sha256}, expected {sha256}). No snapshot "
            "was sent. Find out who replaced the file before the next run."
        )
    return info


def inspect_target(
    client: VaultClient,
    cluster_id: str | None = None,
    nodes: Sequence[VaultClient] = (),
    sleep: Callable[[float], None] = time.sleep,
) -> NodeHealth:
    """Check that a snapshot may be restored to the cluster, and return the state of its leader.

    Args:
        cluster_id: expected ID of the target cluster. If None, any cluster is accepted.
        nodes: all nodes of the cluster, including the leader. If empty, the leader address that the client's node
            reports is used. On a cloned node, that address may still point to the source cluster.

    Raises:
        VaultConfigError: it is another cluster, it does not use Raft storage, or not exactly one node is the leader.
        VaultError: there is no leader, or a request failed.
    """
    leader = _find_leader(client, nodes, sleep) if nodes else client.for_leader()
    health = read_health(leader, use_token=False)
    if health.replication_problem:
        raise VaultConfigError(f"Cannot restore: {health.replication_problem}")
    if health.http_status != 200:
        raise VaultUnreachableError(
            f"Cannot restore: {leader.connection.url} is not the leader ({health.state or health.problem}). No "
            "snapshot was sent. Wait until the cluster has elected a leader, then run this again."
        )
    check_raft("restore", leader.connection.url, health.storage_type)
    if cluster_id is not None and health.cluster_id != cluster_id:
        raise VaultConfigError(
            f"Cannot restore: the leader {leader.connection.url} is in the cluster with the ID "
            f"{health.cluster_id or 'not reported'} (name '{health.cluster_name or 'not reported'}'), but only the "
            f"data of the cluster {cluster_id} may be replaced. No snapshot was sent, and no data was changed. Find "
            "out how the node joined that cluster (check its retry_join setting and its data directory) before the "
            "next run."
        )
    return health


def check_audit_stanzas(nodes: Sequence[VaultClient], path: Path) -> None:
    """Raise VaultConfigError if a node lacks the stanza for a snapshot's audit device. OpenBao would remove the device.

    All nodes are checked, because any node can become the leader. A node is skipped if the token cannot read its
    configuration.
    """
    health = read_health(nodes[0], use_token=False)
    if not has_declarative_audit(health.product, health.version):
        return
    manifest = read_manifest(path) or {}
    if known_product(manifest) == VAULT:
        return
    key_counts = verify(path).key_counts if manifest.get("audit_stanzas") is None else {}
    needs_stanzas = bool(compare_stanzas((), manifest, key_counts))
    for node in nodes if needs_stanzas else ():
        declared = read_declared_devices(node)
        problem = "" if declared is None else compare_stanzas(declared, manifest, key_counts)
        if not problem:
            continue
        raise VaultConfigError(
            f"Cannot restore: the configuration of {node.connection.url} {problem}. OpenBao removes any audit device "
            "that has no stanza. The hashes in that device's old log can then no longer be checked. No snapshot was "
            "sent. Copy the source cluster's audit stanzas unchanged to every node, restart OpenBao on all nodes, and "
            "run this again. To restore anyway, accept the risk audit_removal (module option allow_audit_removal)."
        )


def compare_stanzas(declared: Collection[str], manifest: Manifest, key_counts: Mapping[str, int]) -> str:
    """Return which audit stanzas of a snapshot a node of OpenBao lacks, as the end of a sentence about it, or ""."""
    if known_product(manifest) == VAULT:
        return ""
    expected = manifest.get("audit_stanzas")
    if missing := sorted(set(expected or ()) - set(declared)):
        return f"lacks these stanzas of the source cluster: {', '.join(missing)}"
    # Each audit device has one storage entry, its salt. The entry remains after the device is removed.
    salts = key_counts.get("audit", 0)
    if expected is None and len(declared) < salts:
        return f"has {len(declared)} audit stanzas, but the snapshot has {salts} current or former audit devices"
    return ""


def explain_refusal(error: VaultApiError, target: NodeHealth) -> CustodesError:
    """Return the error for the answer to an upload."""
    needs_force = "snapshot-force" in " ".join(error.errors)
    hint = _explain_seal_mismatch(target) if needs_force else ""
    # A proxy can fail after the leader has received the snapshot.
    is_refused = error.status < (502 if error.errors else 500)
    start = "The leader refused the snapshot" if is_refused else "It is unknown whether the snapshot was restored"
    failure = VaultApiError(f"{start}: {error}{hint}", error.status, error.errors)
    return mark_unchanged(failure.with_code(Code.OTHER_SEAL_KEY if needs_force else failure.cause), is_refused)


def _explain_seal_mismatch(target: NodeHealth) -> str:
    seal_type = (target.seal or {}).get("type")
    if seal_type not in ("static", "transit"):
        return " If the snapshot is from another cluster or has another seal, set force: true in the task."
    return (
        f" The node's {seal_type} seal cannot decrypt this snapshot, so forcing the restore does not help. No data was "
        "changed. Check in the node's log that the seal can use its key. If it can, start nodes with empty data "
        "directories and the source cluster's seal key, or use an escrow snapshot."
    )


def _describe_read_timeout(leader: VaultClient) -> str:
    """Return a sentence that states the node's http_read_timeout, or an empty string if the token cannot read it."""
    with suppress(VaultError, LookupError):
        listeners = leader.request("GET", SERVER_CONFIG)["data"]["listeners"]
        timeouts = {str(listener["config"].get("http_read_timeout", "the default")) for listener in listeners}
        return f" On this node, http_read_timeout is {' or '.join(sorted(timeouts))}."
    return ""


def _find_leader(client: VaultClient, nodes: Sequence[VaultClient], sleep: Callable[[float], None]) -> VaultClient:
    distinct = {node.connection.url.rstrip("/"): node for node in reversed(nodes)}
    state = read_settled_cluster(list(distinct.values())[::-1], sleep)
    # Count the leaders of every cluster ID, because a compromised standby can report any ID.
    leaders = [node.url for node in state.nodes if node.http_status == 200]
    if len(leaders) > 1:
        raise VaultConfigError(
            f"Cannot restore: several nodes report that they are the leader ({', '.join(leaders)}). No snapshot was "
            "sent. List each node only once, and no load balancer. Find the leader with 'vault operator raft "
            "list-peers', and stop any other node that reports that it is active."
        )
    if leaders:
        return client.for_node(leaders[0])
    state.check_config()
    raise VaultConfigError(
        f"Cannot restore: none of {', '.join(node.connection.url for node in nodes)} is the leader of its cluster. "
        f"{client.connection.url} reports the leader {client.leader_address()}. No snapshot was sent. List all nodes "
        "of the cluster in the nodes option. If the reported leader address belongs to another cluster, correct "
        "api_addr in the configuration of the leader."
    )


def _check_same_cluster(leader: VaultClient, cluster_id: str | None) -> None:
    # Read only sys/health, which has no rate limit by default. Other requests would use up the quota of the upload.
    reported = None
    with suppress(VaultError):
        reported = VaultClient(leader.connection).status("sys/health")[1].get("cluster_id")
    if cluster_id and reported and reported != cluster_id:
        raise VaultConfigError(
            f"Cannot restore: while the upload waited for a retry, {leader.connection.url} changed from the cluster "
            f"{cluster_id} to {reported}. No snapshot was sent to that cluster, and no data was changed. Find out how "
            "the node joined that cluster before the next run."
        )


def restore(
    client: VaultClient,
    path: Path,
    force: bool,
    upload_timeout: float,
    reload_timeout: float,
    sleep: Callable[[float], None] = time.sleep,
    monotonic: Callable[[], float] = time.monotonic,
    cluster_id: str | None = None,
    nodes: Sequence[VaultClient] = (),
    check: Callable[[], None] = lambda: None,
    sha256: str | None = None,
) -> RestoreResult:
    """Replace all data of the cluster with a snapshot. The upload is retried only if it was rate limited.

    Args:
        cluster_id: expected ID of the target cluster. It is checked immediately before each upload.
        nodes: see `inspect_target`.
        check: function that is called immediately before each upload. If it raises an error, the snapshot is not sent.
        sha256: expected checksum of the snapshot. If None, any valid snapshot is accepted.
        force: accept a snapshot with a different seal, such as one from another cluster.
        upload_timeout: seconds to wait for the response after the upload.
        reload_timeout: seconds to wait for the leader to load the snapshot.

    Raises:
        SnapshotError: the snapshot is invalid or was changed. No other data than the verified data was sent.
        VaultError: the restore failed before, during or after the upload. The message says when.
    """

    def wait_for_retry(seconds: float) -> None:
        sleep(seconds)
        with before_upload():
            _check_same_cluster(leader, cluster_id)
            check()

    timestamps = [monotonic()]
    with before_upload():
        info = verify_expected(path, sha256)
        file = VerifiedUpload(path, info)
    with file:
        with before_upload():
            file.hash_blocks()
            timestamps.append(monotonic())
            before = inspect_target(client, cluster_id, nodes, sleep)
            leader = client.for_node(before.url)
            check()
        uploader = VaultClient(leader.connection, leader.token, wait_for_retry)
        try:
            with activity.transfer(info.size) as file.report:
                uploader.upload(SNAPSHOT_API + ("-force" if force else ""), file, upload_timeout)
        except VaultApiError as error:
            raise explain_refusal(error, before) from error
        except (VaultRateLimitError, VaultPermissionError, VaultAuthError) as error:
            raise mark_unchanged(type(error)(f"The leader refused the snapshot: {error}")) from error
        except VaultUnreachableError as error:
            raise VaultUnreachableError(
                f"The upload of {path} ({info.size / 1e6:.0f} MB) to {leader.connection.url} ended after "
                f"{monotonic() - timestamps[1]:.1f} s: {error} Vault aborts a request that takes longer than the "
                "listener's http_read_timeout. Vault's default is 30 s. The vault_server role sets the timeout from "
                "vault_server_http_read_timeout. If the upload ran for about as long as the timeout, increase the "
                "timeout and restart Vault. It is unknown whether the snapshot was restored. Wait for a leader, read a "
                "secret that exists only in the snapshot, and restore again if the secret is missing."
                f"{_describe_read_timeout(leader)}"
            ) from error
    # The restore replaces the token store, so the token is not valid afterwards.
    anonymous_client = VaultClient(leader.connection)
    timestamps.append(monotonic())
    # Vault sends its response and locks its state for the restore at the same time. Wait until Vault holds that lock.
    # Until then, normal writes on a busy cluster can raise the Raft index, which would look like a finished restore.
    sleep(0.2)
    # Allow 30 seconds for an election, plus the time to load the data at 8 MB/s.
    standby_timeout = 30 + info.state_size / 8e6
    sealed = _wait_reloaded(anonymous_client, before, info.index, reload_timeout, standby_timeout, sleep, monotonic)
    timestamps.append(monotonic())
    seconds = {
        step: round(end - start, 3)
        for step, start, end in zip(("verify", "upload", "reload"), timestamps[:-1], timestamps[1:])
    }
    restored_id = None if sealed else read_health(anonymous_client).cluster_id
    return RestoreResult(leader.connection.url, info, sealed, seconds, restored_id)


def gather_peers(client: VaultClient, nodes: Sequence[VaultClient], cluster_id: str | None, timeout: float) -> float:
    """Wait until all nodes are Raft peers, and join those that are empty. Return the seconds. Raises VaultError."""
    start_time = time.monotonic()
    with before_upload():
        # Nodes may join only the cluster that the caller has identified.
        is_target = len(nodes) > 1 and cluster_id and read_health(client, use_token=False).cluster_id == cluster_id
        problems = join_empty_nodes(client, nodes, timeout) if is_target else []
        try:
            wait_for_peers(client, len(nodes), timeout)
        except VaultUnreachableError as error:
            raise VaultUnreachableError(" ".join([str(error), *problems])) from error
    return round(time.monotonic() - start_time, 3)


def wait_for_nodes(
    nodes: Sequence[VaultClient], result: RestoreResult, timeout: float
) -> tuple[float, VaultUnreachableError | None]:
    """Wait until the nodes have loaded a restored snapshot. Return the seconds, and the problem if there is one."""
    start_time, problem = time.monotonic(), None
    try:
        if nodes and not result.sealed:
            wait_for(nodes, "serving", timeout)
    except VaultUnreachableError as error:
        problem = error
    return round(time.monotonic() - start_time, 3), problem


@activity.waiting("for the leader to load it. Do not interrupt")
def _wait_reloaded(
    leader: VaultClient,
    before: NodeHealth,
    snapshot_index: int,
    timeout: float,
    standby_timeout: float,
    sleep: Callable[[float], None],
    monotonic: Callable[[], float],
) -> bool:
    """Wait until the node has loaded the snapshot. Return True if it sealed itself.

    The POST returns before the snapshot is applied. Raft gives a restored snapshot an index above all others
    (hashicorp/raft, restoreUserSnapshot), and sys/leader blocks while the snapshot is being applied.
    A node that cannot use the restored data stays a standby forever, so that state has a shorter timeout.
    """
    start_time = monotonic()
    deadline = start_time + timeout
    new_leader: str | None = None
    problem = "it did not respond"
    while True:
        health = read_health(leader)
        new_leader = None
        if health.removed_from_cluster:
            raise VaultSealedError(
                f"{leader.connection.url} loaded the snapshot, but reports that it was removed from its cluster "
                f"(sys/health: {health.http_status}). This means that the source cluster (where the snapshot was "
                "taken) is still running and reachable. Isolate the nodes from the source cluster, stop Vault on them, "
                "wipe their data directories, start Vault, and run this again."
            ).with_code(Code.REMOVED)
        if health.sealed and (before.seal or {}).get("type") != "shamir":
            raise VaultSealedError(
                f"{leader.connection.url} received the snapshot and sealed itself. Its API does not report the reason "
                f"(sys/health: {health.http_status}, seal type {(health.seal or {}).get('type')}). Check the Vault log "
                "on that host."
            )
        if health.sealed:
            return True
        if not health.reachable:
            problem = (health.problem or problem).rstrip(".")
        elif _has_reloaded(health, max(before.raft_applied_index or 0, snapshot_index - 1)):
            return False
        else:
            problem = f"it is {health.state}, raft index {health.raft_applied_index}"
            if health.standby:
                deadline = min(deadline, monotonic() + standby_timeout)
            # A node that is loading the snapshot may report its own address as the leader's. That is not a new leader.
            leader_changed = not health.is_leader and health.leader_address not in (
                before.leader_address,
                leader.connection.url,
            )
            new_leader = health.leader_address if leader_changed else None
        if monotonic() >= deadline or new_leader:
            break
        sleep(0.1)
    if new_leader:
        raise VaultUnreachableError(
            f"The leadership changed from {leader.connection.url} to {new_leader} during the restore. It is unknown "
            "whether the new leader has the snapshot. Read a secret that exists only in the snapshot, and restore "
            "again if the secret is missing."
        )
    raise VaultUnreachableError(
        f"{leader.connection.url} received the snapshot, but has not loaded it after {deadline - start_time:.0f} s: "
        f"{problem}. Read its log before you restore again. If the node is hung, stop Vault on all nodes, start it on "
        "all nodes, and run this again."
    )


def _has_reloaded(health: NodeHealth, old_index: int) -> bool:
    # Also require a response from sys/leader (is_leader). OpenBao 2.7.2 returns 200 for sys/health during the restore.
    # If it then seals itself, only sys/leader fails.
    if health.http_status != 200 or health.is_leader is None:
        return False
    return health.raft_applied_index is None or health.raft_applied_index > old_index
