# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that inject a part's fault on each of its hosts, and roll it back."""

from __future__ import annotations

from collections.abc import Mapping

from ...base.errors import DrillError
from ..part import WOULD_ABORT, merge_fault
from ..procedure import Code, Step
from ..running_part import RunningPart, StepTable
from ..settings import Json

_OF_ONE_HOST = ("fault", "rollback_failure")
"""The keys of a part's result that `merge_fault` keeps for a single host."""


def note_abort(part: RunningPart, reason: str) -> None:
    """Note why a drill would abort now. Only the first reason counts, as in a drill."""
    is_noted = any(text.startswith(WOULD_ABORT) for text in part.result.get("deviations", ()))
    if reason and not is_noted:
        part.record({"deviations": [WOULD_ABORT + reason]})


def _record_fault(part: RunningPart, step: Step, outcome: Json) -> None:
    if step.state == "injected" and not outcome.keys() & {"fault", "stopped"}:
        raise DrillError(outcome.get("msg") or "Cannot inject the fault: its host is unreachable.")
    by_host = part.progress.faults
    is_untouched = step.host in part.progress.failures and step.host not in by_host
    if is_untouched and outcome.get("unreachable"):
        return
    note_abort(part, outcome.get("would_stop", ""))
    shared = {name: value for name, value in part.result.items() if name not in _OF_ONE_HOST}
    merged = merge_fault({**shared, **by_host.get(step.host, {})}, {**outcome, "host": step.host, "state": step.state})
    by_host[step.host] = {name: merged.pop(name) for name in _OF_ONE_HOST if name in merged}
    part.result = {**merged, **_summarize(by_host)}
    if part.must_end and step.code is not Code.ENSURE_ROLLED_BACK:
        raise DrillError(part.result["failure_reason"])


def _summarize(by_host: Mapping[str, Json]) -> Json:
    """Return one fault for the record, from its first injection to its last rollback."""
    summary: Json = {}
    if failures := [one["rollback_failure"] for one in by_host.values() if "rollback_failure" in one]:
        summary["rollback_failure"] = " ".join(failures)
    faults = {host: one["fault"] for host, one in by_host.items() if one.get("fault")}
    if not faults:
        return summary
    (first_host, first), *others = faults.items()
    if not others:
        return {**summary, "fault": first}
    fault = {**first, "description": first["description"].removesuffix(first_host) + ", ".join(faults)}
    for name in ("confirmed_at", "rolled_back_at"):
        times = [one[name] for one in faults.values()]
        fault[name] = max(times) if all(times) else None
    actors = [one["rolled_back_by"] for one in faults.values()]
    fault["rolled_back_by"] = next((actor for actor in actors if actor != "drill"), "drill") if all(actors) else None
    return {**summary, "fault": fault}


def _lend_login(part: RunningPart, step: Step, _outcome: Json) -> None:
    settings = part.settings
    # The rollback timer of each host starts with its own injection.
    duration = settings.rollback_after + 2 * settings.fault_wait * len(settings.list_fault_hosts(part.name))
    _call_lender(part, step, "monitoring.login.loan.lend", {"password": settings.lent_password, "duration": duration})


def _revoke_login(part: RunningPart, step: Step, _outcome: Json) -> None:
    _call_lender(part, step, "monitoring.login.loan.revoke", {})


def _call_lender(part: RunningPart, step: Step, function: str, arguments: Json) -> None:
    """One Alertmanager is enough for the stop condition, and the login expires without a revocation too."""
    result = part.calls.call(function, arguments, False)
    if result.get("failed"):
        verb = function.rpartition(".")[2]
        part.record({"deviations": [f"Cannot {verb} the drill's login on {step.host}: {result.get('msg')}"]})


STEPS: StepTable = {
    **dict.fromkeys((Code.CHECK_FAULT, Code.INJECT, Code.ROLL_BACK, Code.ENSURE_ROLLED_BACK), _record_fault),
    Code.LEND_LOGIN: _lend_login,
    Code.REVOKE_LOGIN: _revoke_login,
}
