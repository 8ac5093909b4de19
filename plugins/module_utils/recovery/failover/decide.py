# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide the next step of a failover or a failback. Only this file knows its order, and it has no side effects."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from ..engine.facts import State, Step
from ..restore import decide as recovery

_AFTER_CANARIES = (Step.RUN_COMMAND, Step.MARK_SITES)
_HANDOVER = (Step.BLOCK_CLIENTS, Step.LAST_SNAPSHOT, Step.FENCE)


def decide(state: State, observe: Callable[[], recovery.Cluster]) -> Step | None:
    """Return the first step that is needed and that this run has not done, or None if the run is complete."""
    run = state["run"]
    if "failure" in run:
        facts = state.get("failover")
        # Until the old site stops, it has all the data, and can simply go on.
        can_roll_back = facts and run.get("sites", {}).get("hands_over") and not facts.get("stopping")
        is_begun = Step.CONFIRM_SITES.code in run["done"] and Step.ROLL_BACK.code not in run["done"]
        return Step.ROLL_BACK if can_roll_back and is_begun else recovery.decide(state, {})
    return next((step for step in _list_steps(state, observe) if step and step.code not in run["done"]), None)


def _list_steps(state: State, observe: Callable[[], recovery.Cluster]) -> Iterator[Step | None]:
    """Yield the steps lazily, so that a condition can use the results of all steps above it."""
    run = state["run"]
    yield Step.INSPECT_SITES
    if run.get("unblocks"):
        yield Step.UNBLOCK_CLIENTS
    yield Step.PLAN_SITES
    plan = run["sites"]
    if run["check_mode"] or plan.get("is_done"):
        yield from (Step.UNLOCK_SITES, Step.DISCARD)
        return
    if run["asks_confirmation"]:
        yield Step.ASK_CONFIRMATION
    if run["asks_key_shares"] and not plan["restores"]:
        yield Step.ASK_KEY_SHARES
    is_confirmed = Step.CONFIRM_SITES.code in run["done"]
    # The operator may need minutes. Meanwhile, the old site can return.
    if {Step.ASK_CONFIRMATION.code, Step.ASK_KEY_SHARES.code} & set(run["done"]) and not is_confirmed:
        yield Step.INSPECT_SITES_AGAIN
    yield from (Step.CONFIRM_SITES, Step.CLEAR_TARGET, Step.OPEN_TARGET)
    if not plan["hands_over"]:
        yield Step.FENCE
    yield from _restore(state, observe) if plan["restores"] else _take_over(state)
    yield from (Step.CONCLUDE, Step.UNLOCK_SITES, Step.FINISH)


def _restore(state: State, observe: Callable[[], recovery.Cluster]) -> Iterator[Step | None]:
    """Yield the next step of the recovery, after those of the failover that belong before it."""
    run = state["run"]
    own = [code for code in run["done"] if Step.READ_DATA.follows(Step.of(code))]
    step = recovery.decide({**state, "run": {**run, "step": own[-1] if own else Step.START.code}}, observe())
    # The clients wait only for the restore: every check and the temporary cluster come first.
    if step is Step.RESTORE and run["sites"]["hands_over"]:
        yield from _HANDOVER
    if step is Step.WAIT_REDUNDANT:
        yield from _AFTER_CANARIES
    if step is not Step.FINISH:
        yield step


def _take_over(state: State) -> Iterator[Step]:
    plan = state["run"]["sites"]
    # A promoted node already leads. Otherwise the leader moves with the votes, so the canaries come after that.
    moves_first = plan["follows"] and not plan["promotes"]
    if plan["promotes"]:
        yield Step.PROMOTE_COPY
    if not plan["record"]["complete"]:
        yield Step.EMPTY_FOLLOWERS
    yield Step.JOIN_TARGET
    if moves_first:
        yield Step.MOVE_VOTES
    yield Step.READ_AGAIN
    if state.get("dynamic_canaries"):
        yield Step.ISSUE_CREDENTIALS
    yield Step.POSTCHECK
    # The user's command may hang, and the cluster must not wait for it with one voter.
    if plan["follows"]:
        yield Step.MOVE_VOTES
    yield from _AFTER_CANARIES
    if not plan["follows"]:
        yield Step.WAIT_REDUNDANT
