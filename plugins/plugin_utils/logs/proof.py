# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the steps of prove_log_pipeline for a host, and show the result of all hosts."""

from __future__ import annotations

import secrets
import shutil
import tempfile
from collections.abc import Sequence
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

from ansible.utils.display import Display

from ...filter.controller_path import controller_path
from ...module_utils.base.disk.files import check_unused
from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.durations import parse_start
from ...module_utils.base.errors import ConfigError, LogsError
from ...module_utils.base.text import escape_line
from ...module_utils.logs.account import collection
from ...module_utils.logs.account.period import SECOND
from ...module_utils.logs.proof import report
from ...module_utils.logs.proof.result import HostProof
from ...module_utils.logs.proof.steps import STEPS, Prover, Request
from ...module_utils.report.model import Note
from ...module_utils.report.risks import confirm
from ...module_utils.report.terminal import render_brief
from ...module_utils.settings.parsers import to_bool, to_text
from .. import run_state
from ..ansible_core import is_controller, to_plain
from ..door.task import Task
from ..inputs.variables import START, Reader
from ..terminal.reports import conclude, list_inventories, show
from .backends import open_access
from .proof_hosts import TaskHosts

Json = dict[str, Any]

_PROOF, _DECISION, _EXPORT = "__log_proof", "__log_proof_decision", "__log_export"
"""The variables in which the playbook registers the steps."""


@on_controller
def prove(task: Task) -> Json:
    """Run all steps. This needs a controller that searches the backends itself."""
    return _prove(task, STEPS)


@on_controller
def mark(task: Task) -> Json:
    """Log a marker line on the host."""
    return _prove(task, ["mark"])


@on_controller
def find(task: Task) -> Json:
    """Search for the marker line from the task's host."""
    return _prove(task, ["find"])


@on_controller
def count(task: Task) -> Json:
    """Count the lines in the host's queue and local copy."""
    return _prove(task, ["count"])


@on_controller
def search(task: Task) -> Json:
    """Read the lines of the period in each backend, from the task's host."""
    return _prove(task, ["search"])


@on_controller
def compare(task: Task) -> Json:
    """Compare the lines of each backend with the local copy."""
    return _prove(task, ["compare"])


def _open_reader(task: Task) -> Reader:
    return Reader("prove_log_pipeline", task.templar, task.variables)


def _read_start(task: Task) -> float | None:
    since = to_text(_open_reader(task).get("log_pipeline_since"))
    return parse_start("log_pipeline_since", since, task.variables[START]["time"])


def _open_hosts(task: Task) -> TaskHosts:
    options = {name: _open_reader(task).get(f"log_pipeline_marker_{name}") for name in ("file", "format")}
    return TaskHosts(
        task.call,
        task.connection,
        str(task.variables["inventory_hostname"]),
        {name: value for name, value in options.items() if value},
        is_controller(task.variables, _open_reader(task).find("log_pipeline_query_host") or "localhost"),
    )


def _prove(task: Task, steps: Sequence[str]) -> Json:
    previous = to_plain(task.variables.get(_PROOF) or {})
    is_first = steps[0] == STEPS[0]
    proof = HostProof() if is_first else HostProof(**previous["proof"])
    stage = task.variables.get("__log_proof_stage", "first")
    if stage == "first":
        # The report shows one period, although the hosts log their markers at different times.
        end, narrowing = task.variables[START]["time"], {}
    else:
        # The operator has agreed to refill that period.
        decision, host = to_plain(task.variables[_DECISION]), task.variables["inventory_hostname"]
        end, narrowing = decision["ends"][host], decision["narrowings"][host]
    hosts, wait = _open_hosts(task), _open_reader(task).get("log_pipeline_wait")
    access = open_access(task.variables, task.templar, from_controller=hosts.searches_here)
    start = _read_start(task)
    request = Request(
        access.find_searches,
        30 if wait is None else wait,
        start,
        end,
        access.read_retentions() if start else {},
        refills=stage == "refill",
        run=secrets.token_hex(8) if is_first and stage == "first" else previous["run"],
        is_last=stage == "check" or not _may_refill(task),
        refilled=_list_refilled(previous) if is_first else previous["refilled"],
        **narrowing,
    )
    prover = Prover(proof, request, hosts)
    for step in steps:
        prover.run(step)
    has_sent = any(account.get("refill", {}).get("sent") for account in proof.accounts.values())
    return {"changed": has_sent, "proof": asdict(proof), "run": request.run, "refilled": request.refilled}


def _read_consent(task: Task) -> bool | None:
    setting = _open_reader(task).get("log_pipeline_refill")
    return None if setting in (None, "") else to_bool(setting)


def _may_refill(task: Task) -> bool:
    return _read_consent(task) is not False and not task.check_mode


def _list_refilled(previous: Json) -> list[str]:
    refills = {alias: account.get("refill") for alias, account in previous.get("proof", {}).get("accounts", {}).items()}
    return [alias for alias, refill in refills.items() if refill and not refill["problem"]]


def _collect(task: Task, variable: str) -> dict[str, Json]:
    hostvars = task.variables["hostvars"]
    return {str(host): to_plain(hostvars[host][variable]) for host in task.variables["ansible_play_hosts"]}


def _collect_proofs(task: Task) -> dict[str, HostProof]:
    return {host: HostProof(**result["proof"]) for host, result in _collect(task, _PROOF).items()}


def _describe_run(task: Task, *, can_refill: bool) -> report.Run:
    since = to_text(_open_reader(task).get("log_pipeline_since"))
    limit = str(task.variables.get("ansible_limit") or "")
    return report.Run(list_inventories(task.variables), since, task.check_mode, can_refill, limit)


@on_controller
def show_result(task: Task) -> Json:
    """End the job with its report. If a refill can come first, ask, and return the next ``tasks``."""
    proofs = _collect_proofs(task)
    lacking = {host: proof for host, proof in proofs.items() if proof.missing}
    if not lacking or not _may_refill(task):
        return conclude(report.build_report(proofs, _describe_run(task, can_refill=False)))
    show(replace(report.build_report(proofs, _describe_run(task, can_refill=True)), remarks=()))
    if not _read_consent(task) and not confirm(run_state.ask_once, escape_line(report.offer_refill(lacking))):
        return {"tasks": "decline_refill"}
    ends = {host: proof.period[1] // SECOND - max(0, proof.clock_offset) for host, proof in lacking.items()}
    narrowings = {host: proof.narrow() for host, proof in lacking.items()}
    return {"tasks": "refill_logs", "ends": ends, "narrowings": narrowings}


@on_controller
def discard(task: Task) -> None:
    """Delete the notes that the host has kept for a refill."""
    previous = to_plain(task.variables[_PROOF])
    proof = HostProof(**previous["proof"])
    if proof.missing:
        _open_hosts(task).discard({"period": proof.period, "run": previous["run"]})


@on_controller
def show_result_without_refill(task: Task) -> Json:
    """End the job with the summary of its report, which the question has already shown."""
    run_state.report(Note("No line was sent."))
    final_report = report.build_report(_collect_proofs(task), _describe_run(task, can_refill=False))
    return conclude(final_report, render=render_brief)


@on_controller
def show_result_after_refill(task: Task) -> Json:
    """End the job with its report. After a refill, the next step is in the backend's answer."""
    return conclude(report.build_report(_collect_proofs(task), _describe_run(task, can_refill=True)))


@on_controller
def show_refills(task: Task) -> None:
    """Show how many lines each backend has accepted."""
    for sentence in report.describe_refills(_collect_proofs(task)):
        Display().display(escape_line(sentence))


def _read_collection(task: Task) -> tuple[Path, list[int]]:
    start = _read_start(task)
    if start is None:
        raise ConfigError("log_pipeline_collect needs log_pipeline_since, such as 4h. Nothing was read.")
    dest = Path(controller_path(to_text(_open_reader(task).get("log_pipeline_collect"))))
    check_unused(dest)
    return dest, [int(start) * SECOND, (int(task.variables[START]["time"]) + 1) * SECOND]


@on_controller
def export(task: Task) -> Json:
    """Fetch the lines of this host. They wait beside the result, where there is room for them."""
    dest, period = _read_collection(task)
    try:
        # Not through base/: this creates a private directory with a random name.
        directory = Path(tempfile.mkdtemp(prefix=f".{dest.name}.", dir=dest.parent))
    except OSError as error:
        raise ConfigError(f"Cannot write to {dest.parent}: {error.strerror}. Correct log_pipeline_collect.") from error
    file = directory / "lines.gz"
    # Not through base/: the directory is private to this run.
    file.touch(0o600)
    try:
        local = _open_hosts(task).fetch_result("logs.proof.host.export", {"period": period}, str(file))
    except LogsError as error:
        return {"directory": str(directory), "problem": str(error)}
    return {"directory": str(directory), "file": str(file), "local": local, "problem": ""}


@on_controller
def merge(task: Task) -> Json:
    """Sort the exported lines of all hosts into one file, and end the job with its report."""
    results = _collect(task, _EXPORT)
    try:
        dest, period = _read_collection(task)
        exports = {host: Path(result["file"]) for host, result in results.items() if "file" in result}
        database = Path(results[task.variables["inventory_hostname"]]["directory"], "lines.db")
        merged = collection.merge(exports, dest, database) if exports else {}
    finally:
        for result in results.values():
            # Not through base/: the directory is private to this run.
            shutil.rmtree(result["directory"], ignore_errors=True)
    results = {host: {**result, **merged.get(host, {})} for host, result in results.items()}
    return {**conclude(report.build_collection_report(str(dest), period, results)), "changed": bool(merged)}
