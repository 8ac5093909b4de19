# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan a recovery before it changes anything: check whether the cluster may be recovered, and choose the steps."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from ...node.check_results import FAILED, NOT_CHECKED, PASSED
from ...snapshot.chosen import ChosenSnapshot
from ...snapshot.manifest import known_product, known_seal_type
from ...snapshot.passport import get_passport
from ...vault import generate_root
from ...vault.cluster_name import choose_name
from ...vault.failures import describe_other_storage
from ...vault.health import NodeState
from ...vault.products import common_product, parse_version, serves_reads_on_standby
from ..common.login_check import login_problems
from ..report.diagnosis import REMOVED_BY_ORIGIN
from .requirements import check_seal, check_space, check_version, seal_startup_advice

INITIALIZE, CONTINUE, REPLACE, VERIFY, NOTHING = "initialize", "continue", "replace", "verify", "nothing"
"""Actions of a plan.

- INITIALIZE: initialize fresh nodes and restore the snapshot.
- CONTINUE: continue with a cluster that this recovery initialized.
- REPLACE: replace a cluster that holds data.
- VERIFY: only verify the cluster, because the snapshot is already restored.
- NOTHING: do nothing, because a previous run recovered this cluster from this snapshot.
"""

_INITIAL_ENTRIES = 200
"""Limit for the Raft index of a cluster that nobody has used. An initialization writes about 50 entries."""

STEPS = {
    INITIALIZE: ["initialize a temporary cluster on the fresh nodes"],
    CONTINUE: ["continue with the temporary cluster that a previous run initialized"],
    REPLACE: ["take a safety snapshot of the cluster being replaced"],
    VERIFY: [
        "skip the upload: a previous run sent the snapshot (to restore again, start nodes with empty data directories)"
    ],
}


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
        restore_keeps_keys: whether the snapshot of that restore has the same keys as the cluster that it replaces.
        temporary_cluster_id: ID of the cluster that a previous run initialized, or None if not recorded.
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
        login_method, login_options: see `requirements.login_problems`.
        allow_other_product: the operator accepts a snapshot of Vault on OpenBao, or the reverse.
        recovered_cluster_id: ID of the cluster, if a recent recovery from this snapshot has already succeeded.
        stopped: empty nodes that a previous run has stopped. They are not in `nodes`.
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
    restore_keeps_keys: bool = False
    temporary_cluster_id: str | None = None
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
    allow_other_product: bool = False
    recovered_cluster_id: str | None = None
    stopped: Sequence[str] = ()
    controls: bool = False
    movable: Collection[str] = ()


@dataclass(frozen=True)
class Plan:
    """The plan of a recovery.

    Attributes:
        action: one of the constants above, or None if the recovery is refused.
        problems: reasons for the refusal, one sentence each.
        checks: checks for the record: name, result (``passed``, ``failed``, ``not checked``) and detail.
        steps: the planned steps, for the operator.
        seal_type: seal type of the nodes.
        versions: versions of Vault on the nodes, without duplicates.
        cluster_id: ID of the cluster whose data is replaced, or None unless the action is REPLACE.
        leader: address of the leader, as the operator listed it. None if there is no leader.
        product: product of the nodes, or of the snapshot if no node reports it.
        standby_reads: whether standbys serve reads and so must restart after the restore.
        set_aside: nodes whose data this recovery has created and cannot use. They start again as empty nodes.
    """

    action: str | None
    problems: list[str]
    checks: list[dict[str, str]]
    steps: list[str]
    seal_type: str | None
    versions: list[str]
    cluster_id: str | None = None
    standby_reads: bool = False
    leader: str | None = None
    product: str | None = None
    set_aside: list[str] = field(default_factory=list)

    def to_dict(self) -> dict[str, Any]:
        """Return the plan as a module result."""
        return asdict(self)


def plan(inputs: PlanInputs) -> Plan:
    """Return the plan. Changes nothing."""
    if _is_recovered(inputs):
        return Plan(NOTHING, problems=[], checks=[], steps=[], seal_type=None, versions=[])
    checks: list[dict[str, str]] = []
    problems = login_problems(inputs.login_method, inputs.login_options)

    def check(name: str, failed: Sequence[str], skip_reason: str | None, passed: str) -> None:
        problems.extend(failed)
        result = FAILED if failed else NOT_CHECKED if skip_reason else PASSED
        checks.append({"name": name, "result": result, "detail": "; ".join(failed) or skip_reason or passed})

    nodes = inputs.nodes
    problems += [text for node in nodes if (text := node.get("replication_problem"))][:1]
    passport = get_passport(inputs.snapshot)
    newest_version = max(passport["versions"], key=parse_version, default=None)
    manifest = inputs.snapshot.get("manifest") or {"vault_version": newest_version}
    snapshot_seal = passport["seal_type"] or known_seal_type(manifest)
    connection_errors = [
        str(node["problem"] or (f"{node['url']} is not responding")).rstrip(".")
        for node in nodes
        if not node["reachable"]
    ]
    reachable_urls = ", ".join(str(node["url"]) for node in nodes if node["reachable"])
    advice = (
        "If Vault is stopped on that node, start it. If Vault is hung after a restore, stop it on all nodes, then "
        "start it on all nodes. If the node is permanently lost, list only the "
        f"other nodes in vault_recovery_nodes: {reachable_urls}."
        if reachable_urls
        else (
            "No node is responding. If the nodes still have their data, start Vault there. If you are certain that all "
            "data is lost, start Vault on new nodes with empty data directories, and run the playbook again. "
            "If you have a configuration snapshot, the playbook rebuild_vault does both on bare hosts."
        )
        + seal_startup_advice(snapshot_seal, known_product(manifest))
    )
    unreachable = [f"{problem}." for problem in connection_errors[:-1]] + [
        f"{problem}. {advice}" for problem in connection_errors[-1:]
    ]
    removed = [
        f"{node['url']} was removed from its cluster and cannot join another cluster. Stop Vault, move the node's "
        "data aside, and start Vault."
        for node in nodes
        if node["removed_from_cluster"]
    ]
    if removed and inputs.restore:
        removed.append(REMOVED_BY_ORIGIN)
    check("every node responds", unreachable + removed, None, f"{len(nodes)} nodes")
    reachable = [node for node in nodes if node["reachable"]]

    check(*check_version(reachable, manifest, inputs.allow_other_product, newest_version))
    seals = [node["seal"] or {} for node in reachable]
    seal_types = {str(seal["type"]) for seal in seals if seal.get("type")}
    problems += [
        problem
        for node, seal in zip(reachable, seals)
        if (problem := describe_other_storage(node["url"], seal.get("storage_type")))
    ]
    check(*check_seal(reachable, snapshot_seal))
    check(*check_space(inputs.free_bytes, inputs.snapshot.get("state_size")))
    action = None
    own = [] if unreachable else _find_own_data(inputs)
    set_aside = own if set(own) <= set(inputs.movable) else []
    if not unreachable:
        action, refusal = (INITIALIZE, None) if set_aside else _choose_action(inputs, reachable, bool(own))
        check("the nodes may be overwritten", [refusal] if refusal else [], None, action or "")
    origin_result, origin_detail = inputs.origin
    # In two cases, the running cluster with the source cluster's ID is the target itself. After the restore (VERIFY),
    # the target has that ID, perhaps at an address that is not in `nodes`. With REPLACE, the target may be restored
    # from its own older snapshot.
    origin_is_target = action == VERIFY or (
        action == REPLACE and _get_cluster_ids(reachable) == {manifest.get("cluster_id")}
    )
    skip_reason = (
        origin_detail if origin_result == NOT_CHECKED or (origin_result == FAILED and origin_is_target) else None
    )
    check(
        "the source cluster is not running",
        [origin_detail] if origin_result == FAILED and not origin_is_target else [],
        skip_reason,
        origin_detail,
    )

    needs_root_token = inputs.verify_with_key_shares or (action == REPLACE and inputs.replace_with_key_shares)
    remedy = generate_root.REMEDY if inputs.verify_with_key_shares else generate_root.TARGET_REMEDY
    root_problem = generate_root.refusal_reason(reachable, inputs.generate_root, inputs.generate_root_enabled, remedy)
    check(
        "key shares can generate a root token",
        [root_problem] if needs_root_token and root_problem else [],
        None if inputs.generate_root or not needs_root_token else "there was no active node to query",
        "" if needs_root_token else "this recovery generates no root token",
    )
    if problems:
        action = None
    standby_reads = len(nodes) + len(inputs.stopped) > 1 and any(_reads_on_standby(node) for node in reachable)
    steps = _list_steps(inputs, action, set_aside, standby_reads, snapshot_seal == "shamir") if action else []
    versions = sorted({str(node["version"]) for node in reachable if node["version"]})
    return Plan(
        action=action,
        problems=problems,
        checks=checks,
        steps=steps,
        seal_type=seal_types.pop() if len(seal_types) == 1 else None,
        versions=versions,
        product=common_product(node["product"] for node in reachable) or known_product(manifest),
        cluster_id=next(iter(_get_cluster_ids(reachable))) if action == REPLACE else None,
        standby_reads=standby_reads,
        leader=None if set_aside else _find_leader(reachable),
        set_aside=set_aside,
    )


def _find_leader(nodes: Sequence[NodeState]) -> str | None:
    # The check for several leaders counts only initialized nodes, so no other node may become the leader.
    return next((str(node["url"]) for node in nodes if node["http_status"] == 200 and node["initialized"]), None)


def _list_steps(inputs: PlanInputs, action: str, set_aside: list[str], standby_reads: bool, shamir: bool) -> list[str]:
    first, *others = inputs.nodes
    is_new = action in (INITIALIZE, CONTINUE)
    stops = is_new and inputs.controls and others and (set_aside or not any(node["initialized"] for node in others))
    steps = [f"set the data of the interrupted run aside on {', '.join(set_aside)}"] if set_aside else []
    steps += [f"stop the empty nodes other than {first['url']}"] if stops else []
    steps += STEPS[action]
    steps += [f"restore {inputs.snapshot.get('path')} on the leader"] if action != VERIFY else []
    if stops or inputs.stopped:
        steps.append("restart the restored node, and start the others")
    elif standby_reads:
        steps.append(
            "restart OpenBao on every node after the restore, because its standbys keep serving reads from the old "
            "mounts (restart the nodes yourself if they are neither inventory hosts nor pods)"
        )
    elif is_new and inputs.controls:
        steps.append("restart the server on every inventory host, if its configuration has no cluster_name")
    steps += ["unseal every node with the key shares"] if shamir else []
    return [*steps, "read the canaries on every node, and write the record"]


def _find_own_data(inputs: PlanInputs) -> list[str]:
    """Return the nodes whose data this recovery has created, if the recovery cannot continue with that data."""
    nodes = [node for node in inputs.nodes if node["initialized"]]
    if inputs.lost_shares and not inputs.restore:
        # A node that died during the request reports that it is empty, but refuses another initialization.
        own = [inputs.nodes[0], *(node for node in inputs.nodes[1:] if node["initialized"])]
        return [node["url"] for node in own] if _has_lost_cluster(inputs, nodes) else []
    is_proven = _is_split(inputs, nodes) and _get_origin_id(inputs)
    return [node["url"] for node in nodes] if is_proven else []


def _get_origin_id(inputs: PlanInputs) -> str | None:
    return (inputs.snapshot.get("manifest") or {}).get("cluster_id")


def _has_lost_cluster(inputs: PlanInputs, nodes: Sequence[NodeState]) -> bool:
    """Return whether the initialized nodes have only the cluster whose keys and root token nobody has received."""
    ids, leader = _get_cluster_ids(nodes), _find_leader(nodes)
    # The other nodes can have joined only a first node that was unsealed.
    if nodes and (not inputs.nodes[0]["initialized"] or (len(nodes) > 1 and not leader)):
        return False
    return len(ids) <= 1 and _get_origin_id(inputs) not in ids and all(_is_unused(inputs, one, leader) for one in nodes)


def _is_unused(inputs: PlanInputs, node: NodeState, leader: str | None) -> bool:
    seal = node["seal"] or {}
    # A node that died during the request may have no key shares at all.
    if not seal or (seal.get("shares") or 0, seal.get("threshold") or 0) not in ((0, 0), (inputs.lost_shares,) * 2):
        return False
    if node["sealed"]:
        return node["url"] == inputs.nodes[0]["url"]
    # Somebody has the key shares of an unsealed Shamir node. Without a listed leader, the node is in another cluster.
    return seal.get("type") != "shamir" and bool(leader) and 0 < (node["raft_committed_index"] or 0) <= _INITIAL_ENTRIES


def _is_split(inputs: PlanInputs, nodes: Sequence[NodeState]) -> bool:
    """Return whether the leader died with the restored data, and the other nodes went on with the temporary cluster.

    Their leader still accepts the temporary root token, so a majority has never had the snapshot. Therefore the node
    with the restored data has never committed a write, and only this recovery has a token for the other nodes.
    """
    temporary = [node for node in nodes if node["cluster_id"] == inputs.temporary_cluster_id]
    others = [node for node in nodes if node not in temporary]
    if inputs.restore != "begun" or not inputs.temporary_token_valid or len(others) != 1 or not others[0]["cluster_id"]:
        return False
    leaders = {node["leader_address"] for node in temporary}
    is_alone = others[0]["http_status"] != 200 and others[0]["leader_address"] in {None, others[0]["url"], *leaders}
    return is_alone and bool(_find_leader(temporary)) and _get_origin_id(inputs) in (None, others[0]["cluster_id"])


def _is_recovered(inputs: PlanInputs) -> bool:
    """Return whether the operator is rerunning a completed recovery, and all of its nodes still serve requests."""
    expected_id = inputs.recovered_cluster_id
    if not expected_id or inputs.confirm:
        return False
    return all(node["serving"] and node["cluster_id"] == expected_id for node in inputs.nodes)


def _reads_on_standby(node: NodeState) -> bool:
    """Return whether the node, as a standby, would serve reads with the mounts from before the restore.

    The result is False for a Shamir seal: such a node joins after the restore, so it has only the restored mounts.
    """
    return (node["seal"] or {}).get("type") != "shamir" and serves_reads_on_standby(node["product"], node["version"])


def _get_cluster_ids(nodes: Sequence[NodeState]) -> set[str]:
    return {str(node["cluster_id"]) for node in nodes if node["cluster_id"]}


def _choose_action(inputs: PlanInputs, nodes: Sequence[NodeState], has_own_data: bool) -> tuple[str | None, str | None]:
    """Return the action, or the reason for the refusal."""
    initialized = [node for node in nodes if node["initialized"]]
    if not initialized:
        return INITIALIZE, None
    if _is_split(inputs, initialized):
        return None, (
            "The leader stopped during the restore. It has the restored data, but the other nodes still have the "
            "temporary cluster. The playbook cannot empty these nodes. Stop Vault on every node, move each node's data "
            "aside, start Vault, and run the playbook again."
        )
    if inputs.has_init_file and inputs.temporary_token_valid:
        return CONTINUE, None
    restore = inputs.restore
    origin = (inputs.snapshot.get("manifest") or {}).get("cluster_id")
    expected_ids = {origin or inputs.replaced_cluster_id, inputs.temporary_cluster_id, inputs.restored_cluster_id} - {
        None
    }
    if expected_ids and _get_cluster_ids(initialized) - expected_ids:
        # The nodes do not have the data of the recorded restore: they are in a different cluster.
        restore = None
    if inputs.restored_sha256 not in (None, inputs.snapshot.get("sha256")):
        # The previous run restored a different snapshot.
        restore = None
    if restore == "done":
        return VERIFY, None
    if inputs.init_file_empty or has_own_data:
        return None, (
            f"{initialized[0]['url']} is initialized, but init.json in the recovery directory has no keys, because a "
            "previous run was killed while initializing a cluster. If that run initialized this cluster, the cluster "
            "is empty and its keys are lost. In that case, stop Vault on every node, move each node's data aside, "
            "start Vault, and run the playbook again. If the cluster may hold data, do not wipe it. Instead, remove "
            "init.json and run the playbook again."
        )
    sealed = [node for node in initialized if node["sealed"]]
    if inputs.has_init_file:
        if inputs.temporary_token_valid is None and restore is None:
            return CONTINUE, None
        if restore == "begun":
            return VERIFY, None
    elif restore == "begun" and sealed and not inputs.restore_keeps_keys:
        # Only a restore with other keys seals a node. With the same keys, the key shares would unseal the old data too.
        return VERIFY, None
    if len(sealed) == len(initialized):
        return None, (
            f"{sealed[0]['url']} is initialized but sealed. The cluster may hold data, and a safety snapshot of a "
            "sealed cluster is not possible. Unseal it and run the playbook again. If you do not need its data, stop "
            "Vault on every node, move each node's data aside, start Vault, and run the playbook again."
        )
    names = [node["cluster_name"] for node in initialized if node["cluster_name"]]
    ids = sorted(_get_cluster_ids(initialized))
    if len(ids) > 1:
        members = "; ".join(
            f"{node['url']} is in '{node['cluster_name'] or 'vault'}' with the ID {node['cluster_id']}"
            for node in initialized
            if node["cluster_id"]
        )
        return None, f"The nodes belong to different clusters ({members}). Correct vault_recovery_nodes."
    # The nodes of one cluster can report different names (see vault/cluster_name.py). Each of them confirms it.
    name = inputs.confirm if inputs.confirm in names else choose_name(names) or "vault"
    if inputs.confirm == name and not ids:
        return None, (
            f"Cannot replace the cluster '{name}': no node reports its cluster ID. The playbook needs that ID to "
            "recheck the cluster before the restore. Wait until the cluster has a leader and run the playbook again."
        )
    if inputs.confirm == name and not any(node["http_status"] == 200 for node in initialized):
        leaders = ", ".join(sorted({str(node["leader_address"]) for node in initialized if node["leader_address"]}))
        return None, (
            f"Cannot replace the cluster '{name}': none of the nodes in vault_recovery_nodes is its leader (leader: "
            f"{leaders or 'unknown'}). List all nodes of the cluster in vault_recovery_nodes, or wait until it has a "
            "leader."
        )
    active = sorted({str(node["url"]) for node in initialized if node["http_status"] == 200})
    if inputs.confirm == name and len(active) > 1:
        # The leader gets the key shares or the token, and supplies the safety snapshot.
        return None, (
            f"Cannot replace the cluster '{name}': several nodes report that they are its leader "
            f"({', '.join(active)}). List each node only once in vault_recovery_nodes, and no load balancer. Find the "
            "leader with 'vault operator raft list-peers', and stop any other node that reports that it is active."
        )
    if inputs.confirm == name:
        return REPLACE, None
    if not active and not any(node["leader_address"] for node in initialized if node["serving"]):
        holders = ", ".join(str(node["url"]) for node in initialized if not node["sealed"])
        return None, (
            f"The cluster '{name}' has no leader, but has data on {holders}. If the other nodes have lost their data, "
            "run recover_vault_quorum instead: it loses fewer writes than a snapshot. Otherwise start and unseal them."
        )
    if origin and ids == [origin] and not inputs.confirm:
        return None, (
            f"{initialized[0]['url']} already serves the cluster '{name}' that the snapshot was taken from. If its "
            "data is correct, there is nothing to do. To replace the data with the snapshot, set "
            "vault_recovery_confirm to the name of the cluster. You then lose everything that was written since the "
            "snapshot."
        )
    if inputs.restore and not origin and not inputs.restored_cluster_id and not inputs.confirm:
        return None, (
            f"{initialized[0]['url']} holds the data of the cluster '{name}'. A previous run sent a snapshot, but this "
            "run cannot confirm that the cluster has its data. If it has, run the playbook again with the same "
            "snapshot, without check mode, and with a valid login in vault_recovery_auth or vault_recovery_key_shares. "
            "To replace the data instead, set vault_recovery_confirm to the name of the cluster."
        )
    confirm_hint = f" (vault_recovery_confirm is '{inputs.confirm}')" if inputs.confirm else ""
    return None, (
        f"{initialized[0]['url']} is initialized and holds the data of the cluster '{name}'{confirm_hint}. To replace "
        "that data, run the playbook again with the cluster's name in vault_recovery_confirm. The playbook takes a "
        "safety snapshot first." + _explain_self_initialization(initialized[0])
    )


def _explain_self_initialization(node: NodeState) -> str:
    seal = node["seal"] or {}
    if not (seal.get("recovery_seal") and seal.get("shares") == 0):
        return ""
    return (
        " The cluster has no recovery keys, which is typical for OpenBao's self-initialization. If these are the new "
        "nodes and they initialized themselves, stop OpenBao, remove the 'initialize' stanzas, move the data aside, "
        "and start OpenBao. Do this on every node. Then run the playbook again."
    )
