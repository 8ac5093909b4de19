# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show what the choice passes over, and let the operator choose a newer state that lacks deleted data."""

from __future__ import annotations

import shlex
from collections.abc import Callable

from ....base.errors import RecoveryError, SnapshotError
from ....base.times import format_time, parse_time
from ....report.charts import duration
from ....report.commands import format_variable
from ....report.model import Fix
from ....report.risks import Risk
from ...catalog import passed_over
from ...catalog.choice import Reason
from ...catalog.request import Kind
from ...snapshot.chosen import ChosenSnapshot, PassedOver, get_moment
from ..common.newer_command import spell_request
from ..engine.context import Context
from ..engine.run import Question
from ..engine.settings import Settings
from ..engine.step import Interview

_STATE, _NEWER, _OLDER = "state", "newer", "older"


def show(context: Context) -> None:
    """Show both states. The plan lists everything else that the chosen one lacks."""
    chosen = context.state["chosen"]
    context.say(_compare(chosen, passed_over.list_offered(chosen)[0]))


def _compare(chosen: ChosenSnapshot, newer: PassedOver) -> list[str]:
    older_until, newer_until = parse_time(get_moment(chosen)), parse_time(newer["until"])
    older_name = f"{chosen['name']} and its archived log" if "replay" in chosen else chosen["name"]
    newer_name = "the archived log" if newer["is_log"] else newer["name"]
    gap = duration(max(newer_until - older_until, 1))
    return [
        f"THE STORE HAS TWO STATES. Only you know which one is right. The newer one is in {newer['store']}.",
        f"  {_NEWER}: writes until {format_time(newer_until)}, from {newer_name}",
        f"         Why it is not the default: {newer['detail'].rstrip('.')}.",
        f"  {_OLDER}: writes until {format_time(older_until)}, from {older_name}",
        f"         It lacks every write of the next {gap}.",
    ]


def _describe_risk(settings: Settings, older: ChosenSnapshot) -> Risk:
    newer = passed_over.list_offered(older)[0]
    request = spell_request(settings, newer)
    fix = Fix()
    if request != settings.snapshot:
        fix = Fix(
            "To restore the newer state, add:", shlex.join(["-e", format_variable("vault_recovery_snapshot", request)])
        )
    text = f"The older state {older['name']} lacks the writes until {format_time(parse_time(newer['until']))}."
    return Risk(f"older_state:{older['name']}", text, fix)


def find_obstacles(context: Context) -> list[Risk]:
    """Return a risk for each reason why the run cannot use a newer state, and for each doubt about the chosen one."""
    risks = _find_forgery(context.state["chosen"])
    # A rehearsal or a copy loses no write.
    if context.takes_over is not False:
        risks += _find_copy(context.state["chosen"])
        risks += _find_unauthentic(context) + _find_missing_keys(context) + _find_unreadable(context)
    return risks


def _find_forgery(chosen: ChosenSnapshot) -> list[Risk]:
    if "unauthentic" not in chosen:
        return []
    return [Risk(f"unauthentic_snapshot:{chosen['name']}", chosen["unauthentic"])]


def _find_copy(chosen: ChosenSnapshot) -> list[Risk]:
    if "possible_copy" not in chosen:
        return []
    return [Risk(f"possible_copy:{chosen['name']}", chosen["possible_copy"])]


def _find_unauthentic(context: Context) -> list[Risk]:
    older = context.state["chosen"]
    states = passed_over.list_unauthentic(older)
    if not states or context.settings.request.is_exact:
        return []
    text = (
        f"The store has a newer snapshot than {older['name']} that is not authentic: "
        f"{passed_over.name_state(states[0])}. Either it is forged, or the recovery loses its writes."
    )
    advice = "Find out who has stored it. If the key has changed, use the newest kit. If you trust the snapshot, add:"
    option = shlex.join(["-e", format_variable("vault_recovery_snapshot", states[0]["name"])])
    return [Risk(f"skipped_unauthentic:{older['name']}", context.hide(text), Fix(advice, option))]


def _find_unreadable(context: Context) -> list[Risk]:
    older, request = context.state["chosen"], context.settings.request
    states = passed_over.list_needing_repair(older)
    has_named_state = not (request.wants_newest or request.kind is Kind.TIME)
    # The operator has confirmed the loss of writes with the plan of a failover. Its store may be lost with the site.
    if not states or has_named_state or context.settings.is_failover:
        return []
    newer = passed_over.name_state(states[0])
    reason = states[0]["detail"].rstrip(".")
    text = f"The state {older['name']} may lack writes, because the run cannot use {newer}: {reason}."
    return [Risk(f"skipped_unreadable:{older['name']}", context.hide(text))]


def _find_missing_keys(context: Context) -> list[Risk]:
    older = context.state["chosen"]
    states = passed_over.list_needing_key(older)
    if not states or not context.settings.request.wants_newest:
        return []
    text = f"The older state {older['name']} lacks {passed_over.name_state(states[0])}, for which this run has no key."
    fix = Fix(states[0]["detail"] if states[0]["is_log"] else "")
    return [Risk(f"skipped_encrypted:{older['name']}", text, fix)]


def _list_questions(context: Context) -> list[Question]:
    is_unattended = context.run.check_mode or context.settings.is_drill
    text = f"Type {_NEWER} or {_OLDER} to choose the state"
    return [] if is_unattended else [Question(name=_STATE, text=text, is_secret=False, choices=[_NEWER, _OLDER])]


def apply_answer(choose: Callable[[Context], None], context: Context) -> None:
    """Repeat the step `choose` for the newer state, if the operator wants it.

    Raises:
        RecoveryError: the newer state is damaged.
        RiskError: nobody has chosen, and the older state would replace production.
    """
    answer = context.settings.typed.get(_STATE)
    has_chosen = answer or not context.settings.request.wants_newest
    if not has_chosen and context.takes_over is not False:
        context.require(_describe_risk(context.settings, context.state["chosen"]))
    if answer != _NEWER:
        return
    older, problems = context.state["chosen"], []
    requests = dict.fromkeys(one["request"] for one in passed_over.list_offered(older))
    for request in list(requests)[: max(context.settings.snapshot_candidates, 1)]:
        context.state["chosen"] = older
        context.state["picked"] = {older["request"]: request}
        try:
            choose(context)
        except SnapshotError as error:
            problems.append(context.hide(error))
        else:
            # A failed replay falls back to its snapshot, which must not undo the operator's decision.
            if not passed_over.list_offered(context.state["chosen"]) and _is_newer(context.state["chosen"], older):
                return
            problems.append(f"The archived log cannot be replayed until {request}.")
        for state in older["passed_over"]:
            if state["request"] == request:
                state.update({"reason": Reason.DAMAGED.value, "detail": problems[-1], "request": ""})
    context.save({"picked": {}, "chosen": older})
    raise RecoveryError(
        f"Cannot restore the newer state. {' '.join(problems)} No data was changed. Run the playbook again, and "
        f"type {_OLDER}, or request another snapshot by name."
    )


def _is_newer(chosen: ChosenSnapshot, older: ChosenSnapshot) -> bool:
    has_other_content = chosen.get("sha256") != older.get("sha256")
    return has_other_content and parse_time(get_moment(chosen)) >= parse_time(get_moment(older))


QUESTION = Interview(_list_questions)
