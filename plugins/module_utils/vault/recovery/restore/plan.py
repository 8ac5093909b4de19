# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan a recovery before it changes anything: choose the action, check the requirements, and list the steps.

If it can, a recovery writes the data directories of empty nodes (planning/method.py). Through the API, the leader
replicates the snapshot to running nodes. Those can keep their old Raft TLS keys, and then reject a node that restarts
or joins, so all nodes restart afterward.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from ....report.risks import Risk
from ....vault_api.login import generate_root
from ....vault_api.nodes.health import NodeState
from ....vault_api.products import common_product, serves_reads_on_standby
from ...node.check_results import FAILED, NOT_CHECKED
from ...snapshot.manifest import known_product
from ..common.login_check import login_problems
from .origin import UNSEEN, describe_living_source, describe_unseen_source
from .planning import action_facts, requirements
from .planning.action import CONTINUE, INITIALIZE, NOTHING, REPLACE, VERIFY, Action, Refusal, choose_action
from .planning.method import Method, WrittenNode, choose_method, find_log_problems
from .planning.plan_inputs import PlanInputs
from .planning.refusals import describe_refusal, describe_replacement
from .planning.requirements import Check, Source

__all__ = ["CONTINUE", "INITIALIZE", "NOTHING", "REPLACE", "VERIFY", "Plan", "PlanInputs", "plan"]

STEPS = {
    INITIALIZE: ["initialize a temporary cluster on the fresh nodes"],
    CONTINUE: ["continue with the temporary cluster that a previous run initialized"],
    REPLACE: ["take a safety snapshot of the cluster being replaced"],
    VERIFY: [
        "skip the restore, which a previous run has done (to restore again, start nodes with empty data directories)"
    ],
}


@dataclass(frozen=True)
class Plan:
    """The plan of a recovery.

    Attributes:
        action: the result of `choose_action`, or None if the recovery is refused.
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
        method: how the nodes get the snapshot, for the operator. Empty if the run restores nothing.
        written_nodes: the nodes whose data directory the run writes. Without any, it uses the server's API.
        risks: the caller must get the operator's consent to these before the action.
    """

    action: Action | None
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
    method: str = ""
    written_nodes: list[WrittenNode] = field(default_factory=list)
    risks: list[Risk] = field(default_factory=list)

    def to_dict(self) -> dict[str, Any]:
        """Return the plan as a module result."""
        return {**asdict(self), "risks": [risk.to_dict() for risk in self.risks]}


def plan(inputs: PlanInputs) -> Plan:
    """Return the plan. Changes nothing."""
    cluster = action_facts.assess_cluster(inputs)
    previous = action_facts.assess_previous_run(inputs)
    confirmation = action_facts.assess_confirmation(inputs)
    outcome = choose_action(cluster, previous, confirmation)
    if outcome == NOTHING:
        return Plan(NOTHING, problems=[], checks=[], steps=[], seal_type=None, versions=[])

    source = Source.of(inputs.snapshot)
    checks, problems = _run_checks(inputs, source, outcome)
    action = None if problems or isinstance(outcome, Refusal) else outcome

    nodes = inputs.reachable_nodes
    set_aside = action_facts.find_nodes_to_set_aside(inputs)
    method = _choose_method(inputs, action)
    written_nodes = method.nodes if method else []
    product = common_product(node["product"] for node in nodes)
    return Plan(
        action=action,
        problems=problems,
        checks=[check.to_dict() for check in checks],
        steps=list(_list_steps(inputs, source, action, set_aside, written_nodes)) if action else [],
        seal_type=_get_common_seal_type(nodes),
        versions=_list_versions(nodes),
        product=product or known_product(source.manifest),
        cluster_id=action_facts.get_cluster_ids(nodes).pop() if action == REPLACE else None,
        standby_reads=_has_standby_reads(inputs),
        leader=None if set_aside else action_facts.find_leader(nodes),
        set_aside=set_aside,
        method=method.describe() if method else "",
        written_nodes=written_nodes,
        risks=[check.risk for check in checks if check.risk],
    )


def _run_checks(inputs: PlanInputs, source: Source, outcome: Action | Refusal) -> tuple[list[Check], list[str]]:
    """Return the checks for the record, and all problems. The record omits login, replication and storage."""
    checks: list[Check] = []
    problems: list[str] = []

    def add(check: Check) -> None:
        checks.append(check)
        problems.extend(check.problems)

    nodes = inputs.reachable_nodes
    problems += login_problems(inputs.login_method, inputs.login_options)
    problems += requirements.find_replication_problems(inputs.nodes)
    add(requirements.check_responses(inputs.nodes, source, after_restore=bool(inputs.restore)))
    add(requirements.check_version(nodes, source.manifest, source.newest_version))
    problems += requirements.find_storage_problems(nodes)
    if outcome == INITIALIZE:
        problems += requirements.find_member_problems(inputs.members)
    if not isinstance(outcome, Refusal) and (method := _choose_method(inputs, outcome)):
        problems += find_log_problems(inputs, method)
    add(requirements.check_seal(nodes, source.seal_type))
    add(requirements.check_space(inputs.free_bytes, inputs.snapshot.get("state_size")))
    if outcome is not Refusal.UNREACHABLE_NODE:
        add(_check_overwrite(inputs, outcome))
    add(_check_origin(inputs, outcome))
    add(_check_root_token(inputs, outcome))
    return checks, problems


def _check_overwrite(inputs: PlanInputs, outcome: Action | Refusal) -> Check:
    name = "the nodes may be overwritten"
    if isinstance(outcome, Refusal):
        return Check(name, [describe_refusal(outcome, inputs)])
    return Check(name, detail=outcome, risk=describe_replacement(inputs) if outcome == REPLACE else None)


def _check_origin(inputs: PlanInputs, outcome: Action | Refusal) -> Check:
    name = "the source cluster is not running"
    result, detail = inputs.origin
    if result == FAILED and not _is_origin_the_target(inputs, outcome):
        accepted = f"{detail} The operator has stated that the nodes are isolated from it"
        return Check(name, detail=accepted, risk=describe_living_source(detail))
    if result == UNSEEN and not _is_origin_the_target(inputs, outcome):
        return Check(name, skip_reason=detail, risk=describe_unseen_source(detail))
    if result in (FAILED, NOT_CHECKED, UNSEEN):
        return Check(name, skip_reason=detail)
    return Check(name, detail=detail)


def _is_origin_the_target(inputs: PlanInputs, outcome: Action | Refusal) -> bool:
    """Return whether a running cluster with the source cluster's ID is the target itself."""
    if outcome == VERIFY:
        # After the restore, the target has that ID, perhaps at an address that is not in `nodes`.
        return True
    if outcome == REPLACE:
        # The target may be restored from its own older snapshot.
        return action_facts.get_cluster_ids(inputs.nodes) == {inputs.origin_id}
    return False


def _check_root_token(inputs: PlanInputs, outcome: Action | Refusal) -> Check:
    name = "key shares can generate a root token"
    if inputs.verify_with_key_shares:
        remedy = generate_root.REMEDY
    elif outcome == REPLACE and inputs.replace_with_key_shares:
        remedy = generate_root.TARGET_REMEDY
    else:
        return Check(name, detail="this recovery generates no root token")
    nodes = inputs.reachable_nodes
    if problem := generate_root.refusal_reason(nodes, inputs.generate_root, inputs.generate_root_enabled, remedy):
        return Check(name, [problem])
    if not inputs.generate_root:
        return Check(name, skip_reason="there was no active node to query")
    return Check(name)


def _choose_method(inputs: PlanInputs, action: Action | None) -> Method | None:
    """Return None if the run restores nothing."""
    if action == INITIALIZE:
        return choose_method(inputs)
    if action == CONTINUE:
        return Method([], "a previous run has initialized a temporary cluster")
    if action == REPLACE:
        return Method([], "the cluster has data")
    return None


def _list_steps(
    inputs: PlanInputs, source: Source, action: Action, set_aside: list[str], written_nodes: list[WrittenNode]
) -> Iterator[str]:
    if set_aside:
        yield f"set the data of the interrupted run aside on {', '.join(set_aside)}"
    if urls := ", ".join(node["url"] for node in written_nodes):
        yield f"stop {urls}"
        members = ", ".join(f"{node['id']} at {node['address']}" for node in written_nodes)
        yield f"write the data of {inputs.snapshot.get('path')} to their data directories as {members}, and start them"
    else:
        yield from _list_api_steps(inputs, source, action)
    if source.seal_type == "shamir":
        yield "unseal every node with the key shares"
    yield "read the canaries on every node, and write the record"


def _list_api_steps(inputs: PlanInputs, source: Source, action: Action) -> Iterator[str]:
    yield from STEPS[action]
    if inputs.absent_pods and source.seal_type != "shamir":
        yield "join each further pod when Kubernetes starts it"
    if action != VERIFY:
        yield f"restore {inputs.snapshot.get('path')} on the leader"

    if action == VERIFY and inputs.has_restarted:
        return
    if _has_standby_reads(inputs):
        yield (
            "restart OpenBao on every node after the restore, because its standbys keep serving reads from the old "
            "mounts (restart the nodes yourself if they are neither inventory hosts nor pods)"
        )
    else:
        yield from _describe_restart(inputs, source, action)


def _describe_restart(inputs: PlanInputs, source: Source, action: Action) -> Iterator[str]:
    """Announce the restart that `nodes.restart_reason` decides after the restore."""
    is_shamir = source.seal_type == "shamir"
    replaces = action == REPLACE or (action == VERIFY and bool(inputs.replaced_cluster_id))
    if is_shamir and not replaces:
        if inputs.controls and action != VERIFY:
            yield "restart the server on every inventory host, if its configuration has no cluster_name"
        return
    step = "restart every node, so that it loads the restored Raft TLS keys"
    if is_shamir and action != VERIFY:
        step += ", unless the restore seals it"
    if inputs.controls or inputs.is_in_pods:
        yield step
    else:
        yield f"ask you to {step}"


def _has_standby_reads(inputs: PlanInputs) -> bool:
    node_count = len(inputs.nodes) + len(inputs.absent_pods)
    return node_count > 1 and any(map(_reads_on_standby, inputs.reachable_nodes))


def _reads_on_standby(node: NodeState) -> bool:
    """Return whether the node, as a standby, would serve reads with the mounts from before the restore.

    The result is False for a Shamir seal: such a node joins after the restore, so it has only the restored mounts.
    """
    if requirements.get_seal_type(node) == "shamir":
        return False
    return serves_reads_on_standby(node["product"], node["version"])


def _get_common_seal_type(nodes: Sequence[NodeState]) -> str | None:
    reported_types = map(requirements.get_seal_type, nodes)
    known_types = set(filter(None, reported_types))
    return known_types.pop() if len(known_types) == 1 else None


def _list_versions(nodes: Sequence[NodeState]) -> list[str]:
    versions = {node["version"] for node in nodes if node["version"]}
    return sorted(versions)
