# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Record and describe the states that a choice passes over. Every job that reads a store shows these lines."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

from ...base.text import escape_line
from ...base.times import format_exact_time, format_time, parse_exact_time, parse_time
from ..snapshot.authentication import Voucher
from ..snapshot.chosen import PassedOver
from ..snapshot.names import cluster_in_name
from .choice import BY_REQUEST, NEEDS_DECISION, NEEDS_KEY, NEEDS_REPAIR, Reason, State

_MAX_RECORDED = 100
"""The number of states for each reason. The journal of a recovery has a size limit."""
_MAX_SHOWN = 3


def record(states: Sequence[State]) -> list[PassedOver]:
    """Return the states as a result or a journal has them."""
    counts: Counter[Reason | None] = Counter()
    recorded = []
    for state in states:
        counts[state.reason] += 1
        if state.reason and counts[state.reason] <= _MAX_RECORDED:
            item = PassedOver(
                name=state.name,
                store=state.store,
                is_log=state.is_log,
                until=format_exact_time(state.time) if state.time else None,
                index=state.raft_index or None,
                reason=state.reason.value,
                detail=state.detail,
                request=state.request,
            )
            recorded.append(item)
    return recorded


def read(snapshot: Mapping[str, Any]) -> list[State]:
    """Return the states that `record` has written to a chosen snapshot."""
    states = []
    for one in snapshot.get("passed_over", ()):
        # The journal of an earlier release has no index.
        index = one.get("index") or 0
        state = State(one["name"], one["store"], parse_exact_time(one["until"]), index, is_log=one["is_log"])
        states.append(state.reject(Reason(one["reason"]), one["detail"], one["request"]))
    return states


def list_left_behind(snapshot: Mapping[str, Any]) -> list[PassedOver]:
    """Return the states that a chosen or a recorded snapshot passes over, although the request has wanted them."""
    excluded = [reason.value for reason in BY_REQUEST]
    return [one for one in snapshot.get("passed_over", ()) if one["reason"] not in excluded]


def list_offered(snapshot: Mapping[str, Any]) -> list[PassedOver]:
    """Return the states that the operator can choose instead, newest first."""
    undecided = [reason.value for reason in NEEDS_DECISION]
    return [one for one in snapshot.get("passed_over", ()) if one["request"] and one["reason"] in undecided]


def list_needing_key(snapshot: Mapping[str, Any]) -> list[PassedOver]:
    """Return the states that only a missing key keeps from a restore, newest first."""
    reasons = [reason.value for reason in NEEDS_KEY]
    return [one for one in snapshot.get("passed_over", ()) if one["reason"] in reasons]


def list_needing_repair(snapshot: Mapping[str, Any]) -> list[PassedOver]:
    """Return the states that are damaged or unreachable, newest first."""
    reasons = [reason.value for reason in NEEDS_REPAIR]
    return [one for one in snapshot.get("passed_over", ()) if one["reason"] in reasons]


def list_unauthentic(snapshot: Mapping[str, Any]) -> list[PassedOver]:
    """Return the newer snapshots that the key should authenticate, but does not. Another tool's files are none."""
    is_authentic = snapshot.get("vouched_by") == Voucher.KEY.value
    own_job = cluster_in_name(snapshot.get("name") or "") if is_authentic else None
    states = []
    for one in snapshot.get("passed_over", ()):
        is_from_own_job = own_job is not None and cluster_in_name(one["name"]) == own_job
        has_lost_manifest = is_from_own_job and one["reason"] == Reason.NO_MANIFEST.value
        if has_lost_manifest or one["reason"] == Reason.UNAUTHENTIC.value:
            states.append(one)
    return states


def name_state(state: PassedOver) -> str:
    """Return the name, the store and the time of a state."""
    subject = "the rest of the archived log" if state["is_log"] else state["name"] or "any newer snapshot"
    until = f" (writes until {format_time(parse_time(state['until']))})" if state["until"] else ""
    return f"{subject} in {state['store']}{until}"


def describe(states: Sequence[PassedOver]) -> list[str]:
    """Return a line for each state, or only for the newest ones if many have the same reason."""
    counts: Counter[str] = Counter()
    lines = []
    for state in states:
        counts[state["reason"]] += 1
        if counts[state["reason"]] <= _MAX_SHOWN:
            line = f"Skipped {name_state(state)}: {state['detail'].rstrip('.')}."
            lines.append(f"{line} To use it, request {state['request']}." if state["request"] else line)
    if omitted := len(states) - len(lines):
        lines.append(f"Skipped at least {omitted} more for the same reasons.")
    return [escape_line(line) for line in lines]


def describe_logs(snapshot: Mapping[str, Any]) -> list[str]:
    """Return the lines about the archived logs that are left behind. The list of rejected copies lacks them."""
    return describe([one for one in list_left_behind(snapshot) if one["is_log"]])


def describe_flaws(snapshot: Mapping[str, Any]) -> list[str]:
    """Return a line for each rejected copy that costs no write, because another copy or the log replaces it."""
    passed = {one["name"] for one in snapshot.get("passed_over", ()) if not one["is_log"]}
    flaws = [one for one in snapshot.get("rejected") or () if one["name"] not in passed]
    return [f"Skipped {one['name']} in {one.get('store', 'its store')}: {one['problem']}" for one in flaws[:_MAX_SHOWN]]


def omit_described(notes: Sequence[str], snapshot: Mapping[str, Any]) -> list[str]:
    """Return the notes that do not repeat the reason of a state that is passed over."""
    details = [one["detail"] for one in snapshot.get("passed_over", ()) if one["is_log"]]
    return [note for note in notes if not any(detail in note for detail in details)]
