# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decide the next step of a quorum recovery. Only this file knows its order, and it has no side effects."""

from __future__ import annotations

from ..engine.facts import State, Step
from .plan import NOTHING, RECOVER

TITLES = {
    1: "Read the Raft data of every node",
    2: "Check that the quorum is lost and plan the recovery",
    3: "Move the data of the lost nodes aside",
    4: "Create a cluster of the survivors",
    5: "Wait for the survivors, and rejoin the lost nodes",
    6: "Read the canaries and wait until the cluster is fault-tolerant",
    7: "Write the recovery record",
}
"""The seven steps that the playbook shows."""


def decide(state: State) -> Step | None:
    """Return the first step that is needed and follows the last finished step, or None if the run is complete.

    A step ends only when it has succeeded on all of its hosts.
    """
    run = state["run"]
    plan, last, on_hosts = run.get("quorum", {}), Step.of(run["step"]), not run["kubernetes"]
    recovers, resets = plan.get("action") == RECOVER, on_hosts and bool(plan.get("to_reset"))
    has_work = plan.get("action") != NOTHING
    starts_lost = on_hosts and not run.get("stray") and bool(nodes_to_rejoin(state))
    order = {
        Step.START: True,
        Step.READ_DATA: True,
        Step.PLAN_QUORUM: True,
        Step.ASK_KEY_SHARES: run.get("asks_key_shares"),
        Step.COUNT_KEY_SHARES: has_work and not run["check_mode"],
        Step.LOCK_HOSTS: has_work and on_hosts,
        Step.LOCK: has_work,
        Step.DISCARD: not has_work or run["check_mode"],
        Step.CONFIRM_PLAN: True,
        Step.STOP_LOST: resets,
        Step.MOVE_LOST: resets,
        # Every survivor has stopped and has its copy before the first peers.json exists. A later run relies on that.
        Step.STOP_SURVIVORS: recovers and on_hosts,
        Step.COPY_SURVIVORS: recovers and on_hosts,
        Step.WRITE_PEERS: recovers and on_hosts,
        Step.START_SURVIVORS: recovers and on_hosts,
        Step.RECOVER_PODS: recovers and not on_hosts,
        Step.WAIT_LEADER: True,
        # One node at a time, because two nodes that start with old data could form a quorum.
        Step.START_LOST: starts_lost,
        Step.STOP_STRAY: run.get("stray"),
        Step.JOIN: True,
        # No snapshot has replaced keys or data, so a restart repairs nothing. These two steps fail instead.
        Step.JOIN_AGAIN: run.get("repair"),
        Step.READ_AGAIN: True,
        Step.ISSUE_CREDENTIALS: state.get("dynamic_canaries"),
        Step.PROMOTE: state.get("product") != "Vault",
        Step.ASK_TOKEN: run.get("asks_token"),
        Step.PROMOTE_WITH_TOKEN: run.get("asks_token"),
        Step.POSTCHECK: True,
        Step.WAIT_REDUNDANT: True,
        Step.NOTE_ABSENT: set(plan.get("lost", ())) - set(plan.get("to_rejoin", ())),
        Step.FINISH: True,
    }
    if last is Step.START_LOST and starts_lost:
        return last
    steps = [] if last is Step.DISCARD else list(order)[list(order).index(last) + 1 :]
    return next((step for step in steps if order[step]), None)


def nodes_to_rejoin(state: State) -> list[str]:
    """Return the hosts of the lost nodes that this run has yet to start."""
    run = state["run"]
    return [host for host in run.get("quorum", {}).get("to_rejoin", ()) if host not in run.get("started", ())]
