# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of the host detection part: check each scanner, start a simulated miner, and follow its alert."""

from __future__ import annotations

import re

from ...base.errors import DrillError
from ...base.hiding.command_output import hide_in_output
from ...report.model import OpenPoint
from ..history.fields import ACCEPTED, DELIVERY
from ..procedure import Code, Step
from ..receivers import await_delivery, get_receiver
from ..running_part import RunningPart, StepTable, require_exit_zero
from ..settings import Json

_ADVICE = "On the host, check the output of custodes detect --last and of journalctl -u custodes-detection.service."
# The lines of a scan's output that a failure quotes.
_SCAN_SUMMARY = re.compile("^(?:Log store|Webhooks|NOT SCANNED|.*Next attempt in).*", re.MULTILINE)


def _marker(part: RunningPart, step: Step) -> str:
    """Return a text that only the alert of this host contains."""
    return f"drill-{part.progress.drill_id}-miner-{step.number + 1}-"


def _check_scanner(part: RunningPart, step: Step, _outcome: Json) -> None:
    scanner = part.call("drill.hosts.tasks.check_scanner")["answer"]
    is_readable = bool(scanner) and "obstacle" not in scanner
    if not is_readable and not part.settings.has_own_scan_command:
        reason = scanner.get("obstacle", "it is not installed")
        raise DrillError(
            f"Cannot check the scanner, because {reason}. Run deploy_host_detection, or choose another host."
        )
    if not is_readable:
        part.note(step.subject, "the schedule of dr_drill_host_detection_command was not checked")
        return
    if scanner["problems"]:
        raise DrillError(f"The host is blind, as assess_hosts reports too. {' '.join(scanner['problems'])}")
    part.progress.scanners[step.host] = scanner
    part.note(step.subject, "the scanner's timer is enabled, and has run lately")


def _start_miner(part: RunningPart, step: Step, _outcome: Json) -> None:
    settings = part.settings
    request = {"parent": settings.host_detection_directory, "marker": _marker(part, step)}
    miner = part.call("drill.hosts.tasks.start_miner", **request, seconds=settings.rollback_after)["answer"]
    part.progress.miners[step.host] = {**miner, "since": part.clock()}


def _remove_miner(part: RunningPart, step: Step, _outcome: Json) -> None:
    miner = part.progress.miners[step.host]
    directory = miner["directory"]
    try:
        part.call(
            "drill.hosts.tasks.remove_miner", directory=directory, pid=miner["pid"], pid_started=miner["pid_started"]
        )
    except DrillError as error:
        part.add_finding(OpenPoint(f"Cannot delete {directory} on {step.host}: {error} Delete it."))


def _check_forced_scan(part: RunningPart, step: Step, outcome: Json) -> None:
    options = {"command": part.settings.host_detection_command}
    require_exit_zero("dr_drill_host_detection_command", step, outcome, options)
    output = outcome["stdout"]
    listed = "reported" if _marker(part, step) in output else "did not list"
    part.progress.scan = hide_in_output(" ".join([f"The scan {listed} the program.", *_SCAN_SUMMARY.findall(output)]))


def _await_scan(part: RunningPart, step: Step, _outcome: Json) -> None:
    """Read the scanner's own record. A command that replaces the installed scanner leaves none."""
    if step.host not in part.progress.scanners:
        return
    scanner, miner = part.progress.scanners[step.host], part.progress.miners[step.host]
    wait = scanner["max_pause"] if part.settings.waits_for_scan else 0
    marker = _marker(part, step)
    scan = part.call("drill.hosts.tasks.await_scan", marker=marker, since=miner["started_at"], wait=wait)["answer"]
    if not scan and part.settings.has_own_scan_command:
        return
    if not scan:
        raise DrillError(f"No scan was recorded within {wait:g} s of the start of a program named xmrig. {_ADVICE}")
    if not scan["is_reported"]:
        raise DrillError(
            f"A scan has run, and has not reported the program named xmrig. Check its allowlist. {_ADVICE}"
        )
    if part.settings.host_detection_fault and scan["log_store"] == "ready":
        raise DrillError("The fault is not real: the scanner still reaches its log store. Correct the fault.")
    part.progress.scan = " ".join(["The scan reported the program.", *scan["webhook_problems"]])
    miner.update(seconds=round(scan["seconds"], 3), accepted_by=scan["accepted_by"])


def _await_miner_alert(part: RunningPart, step: Step, _outcome: Json) -> None:
    settings, miner = part.settings, part.progress.miners[step.host]
    if not settings.queries_emergency_receiver:
        _require_acceptance(part, step)
        return
    receiver = f"the {get_receiver(part)['type']} receiver"
    failure = (
        f"{step.host} ran a program named xmrig, but after {settings.host_detection_objective} s {receiver} has no "
        "alert about it."
    )
    advice = f"{part.progress.scan} {_ADVICE}"
    result = await_delivery(part, _marker(part, step), miner["since"], f"xmrig reported to {receiver}", failure, advice)
    if settings.waits_for_scan:
        # The wait for the timer is the operator's schedule, and no delay of the alert.
        result["measured"] = miner["seconds"]
    part.add_result(step.subject, result)


def _require_acceptance(part: RunningPart, step: Step) -> None:
    miner = part.progress.miners[step.host]
    if not miner.get("accepted_by"):
        raise DrillError(
            f"No webhook has accepted the alert about the program named xmrig. {part.progress.scan} {_ADVICE}"
        )
    part.measure(miner["seconds"])
    part.record({"measurements": {DELIVERY: ACCEPTED}})
    part.note(step.subject, f"the alert about xmrig was accepted by {', '.join(miner['accepted_by'])}")


STEPS: StepTable = {
    Code.CHECK_SCANNER: _check_scanner,
    Code.START_MINER: _start_miner,
    Code.SCAN: _check_forced_scan,
    Code.AWAIT_SCAN: _await_scan,
    Code.AWAIT_MINER_ALERT: _await_miner_alert,
    Code.REMOVE_MINER: _remove_miner,
}
