# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of the failover part: check the sites, and record each planned change of the active site."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Optional

from ...base.errors import DrillError, FileError
from ...report.model import OpenPoint, load_remark
from ...report.outcome import Outcome
from ...vault.node.check_results import NOT_CHECKED
from ...vault.recovery.engine.journal import Journal
from ...vault.recovery.report.next_steps import read_steps
from ...vault.recovery.report.record import REPAIR
from ...vault_api.sites.record import choose_newest
from ..history.record import FAILED, PASSED
from ..part import result_from_failure
from ..procedure import Code, Step
from ..running_part import RunningPart, require_success
from ..settings import Json

_NOT_BACK = (
    "Production may still be on site B. If the failover is unfinished, run fail_over_vault. Then run fail_back_vault."
)


def _check_sites(part: RunningPart, _step: Step, outcome: Json) -> None:
    """Fail unless the sites have their original layout. Otherwise the failback would not undo, but make a change."""
    answers = outcome["results"]
    if excluded := [host for host in part.settings.production_hosts if host not in outcome["play_hosts"]]:
        raise DrillError(f"Cannot drill a failover: --limit excludes {', '.join(excluded)}. Nothing was changed.")
    if silent := [one for one in answers if "record" not in one]:
        raise DrillError(
            f"Cannot read the site record of {', '.join(one['item'] for one in silent)}: {silent[0].get('msg')} "
            "Nothing was changed. The drill needs every host of both sites."
        )
    record = choose_newest(one["record"] for one in answers)
    if record["active"] != "a" or not record["complete"] or record["outdated"] or _read_unfinished(part):
        raise DrillError(
            "Cannot drill a failover: site B is active, or an earlier failover or failback is unfinished. Nothing was "
            "changed. Finish it, and return to site A with fail_back_vault."
        )


def _read_unfinished(part: RunningPart) -> Json:
    """Return the journal of a failover or a failback that has changed a node and has not ended."""
    with suppress(FileError):
        journal = Journal.load(Path(part.settings.failover_directory))
        if journal and journal.may_have_changed_nodes():
            return journal.data
    return {}


def _prepare_move(part: RunningPart, step: Step, _outcome: Json) -> Json:
    """Return the input of the failover's entry point, and whether to run it."""
    to = "a" if step.state == Code.FAIL_BACK.name else "b"
    # The drill's own confirmation covers both directions.
    options = {"to": to, "confirm": f"site-{to}", "directory": part.settings.failover_directory, "planned_only": True}
    if step.state != Code.FINISH_FAILOVER.name:
        return {"is_due": True, "options": options}
    # Only a finished failover can be reversed. A vault_failover_command that keeps failing must not prevent that.
    journal = _read_unfinished(part)
    without_command = {"command": ""} if (journal.get("failover") or {}).get("command_problem") else {}
    return {"is_due": bool(journal), "options": {**options, **without_command}}


def _check_plan(_part: RunningPart, _step: Step, outcome: Json) -> None:
    require_success(outcome)


def _record_move(part: RunningPart, step: Step, outcome: Json) -> None:
    """Record the time and the verdict of one direction. This raises nothing, so that the failback always follows."""
    name = "failback" if step.code is Code.FAIL_BACK else "failover"
    record = outcome.get("record")
    if outcome.get("failed"):
        advice = f" {_NOT_BACK}" if step.code is Code.FAIL_BACK else ""
        reason = f"The {name} failed: {result_from_failure(outcome)['failure_reason']}{advice}"
        part.record({"failure_reason": reason, "measurements": {f"{name}_verdict": FAILED}})
        # Only the failover's own errors have a type. Another task may fail after the move.
        if step.code is Code.FAIL_OVER and "error_type" in outcome:
            part.progress.has_stayed = not _read_unfinished(part)
    elif step.code is Code.FINISH_FAILOVER:
        part.record({"deviations": ["The drill finished the failed failover, so that it could fail back."]})
    elif not record:
        part.record({"evidence": [f"{name}: nothing to do, because that site was already active"]})
        if step.code is Code.FAIL_OVER:
            part.record({"failure_reason": "The failover had nothing to do, because site B was already active."})
    else:
        if "failure_reason" in part.result:
            part.record({"failure_reason": "The drill then returned to site A, so there is nothing to resume."})
        seconds, canaries = record["rto_seconds"], record["secrets"]
        verdict = PASSED if seconds <= part.settings.failover_objective else FAILED
        readable = sum(bool(canary["readable"]) for canary in canaries)
        unchecked = [check["name"] for check in record["checks"] if check["result"] == NOT_CHECKED]
        evidence = [
            f"{readable} of {len(canaries)} canary reads succeeded on site {record['failover']['to'].upper()}",
            *(f"not checked: {subject}" for subject in unchecked),
            f"record {os.path.basename(outcome['record_files'][0])}",
        ]
        part.record(
            {
                "measured": max(seconds, part.result.get("measured") or 0),
                "measurements": {f"{name}_seconds": seconds, f"{name}_verdict": verdict},
                "evidence": [f"{name}: {line}" for line in evidence],
                "findings": list(map(str, read_steps(record, REPAIR))),
            }
        )
        # Unlike the isolated copy of the Vault part, this is production, so each of its dependencies must work.
        for point in Outcome(list(map(load_remark, record["remarks"]))).open_points:
            part.report(OpenPoint(f"After the {name}: {point.text}", point.fix))


STEPS: dict[Code, Callable[[RunningPart, Step, Json], Optional[Json]]] = {
    Code.CHECK_SITES: _check_sites,
    Code.PREPARE_MOVE: _prepare_move,
    Code.PLAN_FAILOVER: _check_plan,
    Code.FAIL_OVER: _record_move,
    Code.FINISH_FAILOVER: _record_move,
    Code.FAIL_BACK: _record_move,
}
