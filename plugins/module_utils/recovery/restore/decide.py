# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decide the next step of a recovery. This is the only place that knows the order, and it has no side effects."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from ...vault.cluster_name import is_generated
from ..engine.facts import Node, Restart, State, Step
from ..engine.journal import may_have_changed_nodes
from .plan import CONTINUE, INITIALIZE, NOTHING, REPLACE, VERIFY

Cluster = Mapping[str, Node]
"""The nodes that are inventory hosts, by address."""


def decide(state: State, cluster: Cluster) -> Step | None:
    """Return the first step that is needed and follows the last finished step, or None if the run is complete."""
    run = state["run"]
    last = Step.of(run["step"])
    steps = _after_failure(state) if "failure" in run else _recovery(state, cluster)
    # The generators are lazy, so a condition can use the results of all steps above it.
    return next((step for step in steps if step.follows(last)), None)


def _recovery(state: State, cluster: Cluster) -> Iterator[Step]:
    yield from _preflight(state, cluster)
    run = state["run"]
    action = run["plan"]["action"]
    if action == NOTHING or run["check_mode"]:
        yield Step.DISCARD
        return
    if action in (INITIALIZE, CONTINUE):
        if nodes_to_stop(state, cluster):
            yield Step.STOP_OTHERS
        yield Step.INITIALIZE
    if action == REPLACE:
        yield Step.SAFETY_SNAPSHOT
    if action != VERIFY:
        yield Step.RESTORE
    if restart_reason(state):
        yield Step.RESTART
    yield from _verification(state)


def _preflight(state: State, cluster: Cluster) -> Iterator[Step]:
    run = state["run"]
    if run["asks_age_key"]:
        yield Step.ASK_AGE_KEY
    yield from (Step.CHOOSE, Step.INSPECT, Step.LOCK)
    if nodes_to_start(state, cluster):
        yield Step.START_DOWN
    if run["step"] == Step.START_DOWN.code:
        yield Step.INSPECT_AGAIN
    # The plan needs the answers of the first node, and such a node gives none.
    if run.get("half_initialized") and _can_set_aside(state, state["nodes"][:1]) and not run["check_mode"]:
        yield Step.SET_ASIDE_FIRST
    yield Step.PLAN
    if run["plan"]["action"] == NOTHING:
        return
    if run["asks_key_shares"]:
        yield Step.ASK_KEY_SHARES
        # The operator may need minutes. Meanwhile, the source cluster can become reachable again.
        if run["origin_urls"] and run["plan"]["action"] != VERIFY:
            yield Step.QUERY_ORIGIN
    yield Step.CHECK_RISKS
    if run["plan"]["set_aside"] and not run["check_mode"]:
        yield Step.SET_ASIDE


def _verification(state: State) -> Iterator[Step]:
    run = state["run"]
    yield Step.JOIN
    if run.get("hung"):
        yield Step.READ_JOIN_LOGS
    if not (run.get("repair") or run.get("rejoin")):
        yield Step.READ_CANARIES
    if run.get("repair"):
        yield from (Step.REPAIR, Step.JOIN_AGAIN)
    if run.get("rejoin"):
        yield from (Step.REJOIN, Step.JOIN_EMPTIED)
    if run.get("repair") or run.get("rejoin"):
        yield Step.READ_AGAIN
    if state.get("dynamic_canaries"):
        yield Step.ISSUE_CREDENTIALS
    yield from (Step.POSTCHECK, Step.WAIT_REDUNDANT, Step.FINISH)


def _after_failure(state: State) -> Iterator[Step]:
    if state["run"]["failure"]["needs_logs"]:
        yield Step.READ_LOGS
    yield Step.FAIL


def stopped_nodes(state: State, cluster: Cluster) -> list[str]:
    """Return the nodes that this recovery has stopped, and that are still down. The first node is never one of them."""
    return [
        url for url in state["nodes"][1:] if url in state.get("stopped", ()) and url in cluster and not cluster[url].up
    ]


def nodes_to_start(state: State, cluster: Cluster) -> list[str]:
    """Return the nodes of an interrupted recovery that have crashed, or that a killed run left stopped.

    Until the recovery changes a node, a node that it has never seen empty may have been stopped to protect its data.
    """
    run = state["run"]
    if run["check_mode"]:
        return []
    own = [url for url in cluster if may_have_changed_nodes(state) or url in state.get("seen_empty", ())]
    down = [url for url in own if not cluster[url].up and url not in stopped_nodes(state, cluster)]
    return [url for url in down if not run["reports"][run["hosts"][url]].get("stop_problem")]


def may_be_hung(state: State, url: str) -> bool:
    """Return whether a node that does not respond is stopped before it is started.

    If the restored node dies while two nodes join it, they block each other. They have no data of their own.
    """
    return bool(state.get("one_node")) and state.get("restore") == "done" and url != state["nodes"][0]


def can_rejoin(state: State, urls: Sequence[str]) -> bool:
    """Return whether this recovery began with empty nodes, and the playbook can empty these nodes again."""
    return bool(urls and state.get("temporary_cluster_id") and not state.get("replaced_cluster_id")) and _can_set_aside(
        state, urls
    )


def _can_set_aside(state: State, urls: Sequence[str]) -> bool:
    return state["run"]["controls"] and set(urls) <= set(state.get("data_directories", ()))


def nodes_to_stop(state: State, cluster: Cluster) -> list[str]:
    """Return the nodes to stop for a restore on the first node. If any other node has joined a cluster, return none."""
    running = [url for url in state["nodes"][1:] if url not in stopped_nodes(state, cluster)]
    return running if state["run"]["controls"] and all(cluster[url].empty for url in running) else []


def restart_reason(state: State) -> Restart | None:
    """Return why all nodes must restart after the restore, or None."""
    run, plan = state["run"], state["run"]["plan"]
    if state.get("stopped") or (state.get("one_node") and not state.get("restarted")):
        return Restart.ONE_NODE
    if state.get("restarted"):
        return None
    can_restart = bool(run["controls"] or run["kubernetes"])
    # A node with old mounts is detected later, unless a live cluster has gone back to a snapshot with the same mounts.
    if plan["standby_reads"] and (can_restart or plan["action"] == REPLACE):
        return Restart.STANDBY_READS
    if run["excluded"] and plan["seal_type"] != "shamir" and can_restart:
        return Restart.LATE_JOINER
    if is_generated(state.get("temporary_cluster_name")) and run["controls"] and not run["drill"]:
        return Restart.TEMPORARY_NAME
    return None
