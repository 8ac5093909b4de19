# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The facts that outlive a run, as journal.json has them. Every release must be able to resume with them."""

from __future__ import annotations

from typing import Any, TypedDict

from ...snapshot.chosen import ChosenSnapshot


class _ForOperator(TypedDict, total=False):
    fixes: list[dict[str, str]]
    limits: list[str]
    static_roles: list[str]


class PostcheckResult(_ForOperator):
    """The findings about the restored cluster. See `postcheck.Postcheck`."""

    problems: list[str]
    unchecked: list[str]
    leases: list[dict[str, Any]]


class _Protection(TypedDict, total=False):
    needs_protect: bool


class Backups(_Protection):
    """Whether the recovered cluster has backups, or None if that is not known.

    `detail` has the next step. With `needs_protect`, its command is protect_vault.
    """

    running: bool | None
    detail: str


class Rebuild(TypedDict, total=False):
    """The facts of the servers that this recovery builds. Certificates and requests are in PEM.

    Attributes:
        has_seal: the servers have a seal stanza.
        ca_file: the file in the recovery directory that verifies the nodes, or "" for the system's CAs.
        temporary_ca, chains, requests: empty unless hosts have temporary certificates.
        actions, command: what the operator must do about the certificates, and the command for it.
        has_certificate_problem: the run has tried to install real certificates, and has failed.
        todo: what the operator must set up around the new servers.
        companions: the units that have watched the previous hosts.
        is_installing: Helm has begun to install the release of the pods, and has not finished.
    """

    is_installing: bool
    has_seal: bool
    todo: list[str]
    companions: list[str]
    ca_file: str
    temporary_ca: str
    chains: dict[str, str]
    requests: dict[str, list[str]]
    actions: list[str]
    command: str
    has_certificate_problem: bool


class Failover(TypedDict, total=False):
    """The facts of a failover that outlive a run.

    Attributes:
        moves: the active site changes. Otherwise the run only repairs the layout.
        started, fetched: the target site was started, and the staged snapshot is on the controller.
        stopping: the last snapshot is verified, so the old site may be stopped.
        promoted: the host that has, or is about to get, a peers.json.
        addresses: the IP addresses in the fence.
        fenced_at: the time from which the old site is known to be stopped or blocked.
        old_indexes, knows_last_write: see `failover.cases.Promote`. They are from before the fence.
        missing_entries: Raft entries that the promoted copy is known to lack. None if the loss is unknown.
        marked: the reachable hosts record the change as complete. Only the user's command may still be due.
        command_problem: how vault_failover_command has failed in the last run that reached it.
    """

    to: str
    planned: bool
    follows: bool
    moves: bool
    lost: list[str]
    returned: list[str]
    timestamp: str
    checks: list[dict[str, str]]
    actions: list[str]
    started: bool
    fetched: bool
    stopping: bool
    promoted: str
    addresses: list[str]
    fenced_at: str
    old_indexes: dict[str, int]
    knows_last_write: bool
    missing_entries: int | None
    marked: bool
    command_problem: str


class State(TypedDict, total=False):
    """The facts in journal.json. A fact that announces a change is written before that change.

    Attributes:
        woken_at: start of the last run that found the journal idle for more than a day.
        chosen, snapshot: the snapshot of this run, and the snapshot that was sent to the cluster.
        picked: the request of the settings, and the one that the operator has chosen in its place.
        kit_warnings: sentences on a move of the backups and on a newer recovery kit.
        moved_to: the labels of the stores to which the backups have moved, according to a note in a store.
        data_directories: the last data directory that a node's host has reported. A node that is down reports none.
        seen_empty: nodes that a run of this recovery has found running and empty.
        written: the nodes whose data directory this recovery writes. It is set before they are stopped.
        absent_pods: nodes that Kubernetes starts only when the previous pods are ready. Each plan finds them again.
        unchecked_pods: nodes that were absent, until the recovery has seen that they have no data of their own.
        initializing: this recovery has sent, or is about to send, the request that initializes the first node.
        init_shares: number of key shares and threshold in that request. None once the initialization has succeeded.
        unusable_cluster_id: the temporary cluster whose data a run has begun to set aside.
        restore: ``begun``, ``done`` or None.
        restarted: every node has started, or has joined, since the restore.
        taken_over_from: the restored snapshot, once the new nodes may have stored a newer one.
        quorum: ``survivors``, ``lost``, ``peers``, ``seal_type`` and ``timestamp`` of a quorum recovery.
        survivors_served: the survivors have served requests, so other nodes may have joined them.
        outdated_data: the directory with the outdated data of each host that has returned. It outlives a rollback.
    """

    nodes: list[str]
    started_at: str
    woken_at: str
    chosen: ChosenSnapshot
    picked: dict[str, str]
    kit_warnings: list[str]
    moved_to: list[str]
    checks: list[dict[str, str]]
    product: str | None
    server_versions: list[str]
    risks: list[dict[str, Any]] | None
    node_problems: list[str]
    data_directories: dict[str, str]
    seen_empty: list[str]
    written: list[str]
    absent_pods: list[str]
    unchecked_pods: list[str]
    initializing: bool | None
    init_shares: int | None
    temporary_cluster_id: str | None
    temporary_cluster_name: str | None
    unusable_cluster_id: str | None
    safety_snapshot: str
    keeps_safety_snapshot: bool
    snapshot: ChosenSnapshot | None
    restore: str | None
    restore_keeps_keys: bool
    replaced_cluster_id: str | None
    restored_cluster_id: str | None
    restarted: bool
    secrets: list[dict[str, Any]]
    readable_at: str | None
    dynamic_canaries: list[str]
    generate_root_enabled: bool
    postcheck: PostcheckResult | None
    redundant: bool | None
    backups: Backups | None
    rebuild: Rebuild
    taken_over_from: str
    has_incomplete_takeover: bool
    quorum: dict[str, Any] | None
    survivors_served: bool
    failover: Failover | None
    outdated_data: dict[str, str]


NEW_NODES: State = {
    "initializing": None,
    "init_shares": None,
    "temporary_cluster_id": None,
    "temporary_cluster_name": None,
    "unusable_cluster_id": None,
    "snapshot": None,
    "restore": None,
    "replaced_cluster_id": None,
    "restored_cluster_id": None,
    "written": [],
    "restarted": False,
    "secrets": [],
    "readable_at": None,
    "risks": None,
    "postcheck": None,
    "redundant": None,
    "backups": None,
    "taken_over_from": "",
}
"""The facts of a recovery that starts over, because the nodes are empty again."""
