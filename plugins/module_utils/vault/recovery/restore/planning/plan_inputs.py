# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The input of the recovery plan: the nodes, the snapshot, the facts of a previous run, and the operator's options."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from .....vault_api.nodes.health import NodeState
from ....node.check_results import NOT_CHECKED
from ....node.inspection import Membership
from ....snapshot.chosen import ChosenSnapshot


@dataclass(frozen=True)
class PlanInputs:
    """Input for the recovery plan.

    Attributes:
        nodes: health of the nodes, as returned by `NodeHealth.to_dict`.
        snapshot: description of the snapshot, as returned by `describe` in the snapshot package.
        temporary_token_valid: whether the temporary cluster's root token is in the recovery directory and valid.
            None if no node could check it.
        has_init_file: whether the temporary cluster's keys are in the recovery directory.
        init_file_empty: whether the file for these keys exists but is empty, because a run was killed.
        lost_shares: number of key shares in a request that initialized the first node, if no run saved its answer.
        restore: state of a previous run's restore: ``begun``, ``done`` or None.
        has_restarted: whether every node has started, or has joined, since that restore.
        restore_keeps_keys: whether the snapshot of that restore has the same keys as the cluster that it replaces.
        has_left_marker: whether the leader still has the marker that this restore would have removed.
        temporary_cluster_id: ID of the cluster that a previous run initialized, or None if not recorded.
        unusable_cluster_id: ID of a cluster without keys that a previous run has begun to set aside, or None.
        replaced_cluster_id: ID of the cluster whose data a previous run started to replace, or None if not recorded.
        restored_cluster_id: ID of the cluster after a previous run's restore, or None if not recorded.
        restored_sha256: checksum of the snapshot that a previous run restored.
        confirm: name of the cluster that the operator has approved for replacement.
        free_bytes: free bytes for Vault's data by node name. Empty if unknown.
        origin: whether the source cluster is running, as returned by `origin.check_origin`.
        verify_with_key_shares: whether the token for the canaries is generated from key shares (no login is set).
        replace_with_key_shares: whether the token for the safety snapshot is generated from key shares.
        generate_root: whether the active node can generate root tokens. None if it could not be queried.
        generate_root_enabled: the operator confirmed that the nodes' configuration allows root token generation.
        login_method, login_options: see `login_check.login_problems`.
        offers_replacement: the plan may replace a cluster without `confirm`. A drill and a failover never do that.
        recovered_cluster_id: ID of the cluster, if a recent recovery from this snapshot has already succeeded.
        is_in_pods: whether the nodes are pods.
        absent_pods: nodes that Kubernetes has yet to start. They are not in `nodes`.
        method: the value of vault_recovery_method.
        writable_programs: see `proven.list_writable_programs`.
        members: the facts of each node whose host could read its configuration.
        controls: whether the playbook can stop and start every node.
        movable: nodes whose data the playbook can set aside.
    """

    nodes: Sequence[NodeState]
    snapshot: ChosenSnapshot
    temporary_token_valid: bool | None = None
    has_init_file: bool = False
    init_file_empty: bool = False
    lost_shares: int | None = None
    restore: str | None = None
    has_restarted: bool = False
    restore_keeps_keys: bool = False
    has_left_marker: bool = False
    temporary_cluster_id: str | None = None
    unusable_cluster_id: str | None = None
    replaced_cluster_id: str | None = None
    restored_cluster_id: str | None = None
    restored_sha256: str | None = None
    confirm: str = ""
    free_bytes: Mapping[str, int] = field(default_factory=dict)
    origin: tuple[str, str] = (NOT_CHECKED, "the source cluster was not queried")
    verify_with_key_shares: bool = False
    replace_with_key_shares: bool = False
    generate_root: bool | None = None
    generate_root_enabled: bool = False
    login_method: str = "token"
    login_options: Mapping[str, Any] = field(default_factory=dict, repr=False)
    offers_replacement: bool = False
    recovered_cluster_id: str | None = None
    method: str = "auto"
    writable_programs: Collection[str] = ()
    members: Mapping[str, Membership] = field(default_factory=dict)
    is_in_pods: bool = False
    absent_pods: Sequence[str] = ()
    controls: bool = False
    movable: Collection[str] = ()

    @property
    def reachable_nodes(self) -> list[NodeState]:
        """The nodes that respond."""
        return [node for node in self.nodes if node["reachable"]]

    @property
    def initialized_nodes(self) -> list[NodeState]:
        """The nodes that hold data."""
        return [node for node in self.nodes if node["initialized"]]

    @property
    def origin_id(self) -> str | None:
        """ID of the cluster that the snapshot was taken from, or None if no manifest records it."""
        manifest = self.snapshot.get("manifest") or {}
        return manifest.get("cluster_id")
