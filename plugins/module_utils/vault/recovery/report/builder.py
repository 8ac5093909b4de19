# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the record of a recovery from its journal."""

from __future__ import annotations

import platform
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any

from ....base.host.user import user_name
from ....base.times import parse_datetime
from ....report.model import Remark
from ....vault_api.products import VAULT, name_product
from ...snapshot.chosen import ChosenSnapshot, describe_uncertainty, get_earlier_upload, get_moment
from ...snapshot.manifest import known_product
from ..engine.facts import PostcheckResult
from ..engine.journal import Journal
from .next_steps import Situation, iter_duties, iter_repairs, plan_steps, read_steps, update_steps
from .record import (
    CHOICE_STEP,
    CLIENTS_STEP,
    HANDOVER,
    RECORD_FORMAT,
    RECOVERED,
    REPAIR,
    SAFETY_STEP,
    Clients,
    RecoveryRecord,
    Step,
)
from .remarks import derive_remarks, read_remarks


@dataclass(frozen=True)
class RunResult:
    """Result of one recovery run, as reported by the playbook.

    Attributes:
        status: RECOVERED or FAILED.
        objective: recovery time objective in seconds.
        rpo_objective: maximum age of the data in seconds, or None if there is no objective.
        problem: the reason for the failure.
        failed_task: the name of the task that failed.
        versions: versions of Ansible and other programs, by name.
        newer_command: the command that restores a newer state than this recovery has, or "".
        remarks: the open points and the notes that the tasks of this run have reported.
        plan: the plan of this run, with its details.
        situation: what the commands of the next steps depend on.
    """

    status: str
    objective: float
    rpo_objective: float | None = None
    problem: str | None = None
    failed_task: str | None = None
    versions: Mapping[str, Any] = field(default_factory=dict)
    newer_command: str = ""
    remarks: Sequence[Remark] = ()
    plan: Sequence[str] = ()
    situation: Situation = field(default_factory=Situation)


def build_record(journal: Journal, run_result: RunResult, now: datetime) -> RecoveryRecord:
    """Return the record of a recovery whose run ends now."""
    data = journal.data
    started = parse_datetime(data["started_at"])
    # Use the restored snapshot, or the selected snapshot if the restore has not run yet.
    snapshot: ChosenSnapshot = data.get("snapshot") or data.get("chosen") or ChosenSnapshot()
    recovered = run_result.status == RECOVERED
    # Ignore readable_at if the recovery failed. It can be set even then: the static canaries were read, and a later run
    # or a dynamic canary failed afterward.
    readable = data.get("readable_at") if recovered else None
    rto = (parse_datetime(readable) - started).total_seconds() if readable else None
    late = (now - started).total_seconds() > run_result.objective
    moment = get_moment(snapshot)
    failover = data.get("failover") or {}
    last_write = _find_last_write(data, snapshot)
    is_misdated = bool(get_earlier_upload(snapshot))
    rpo = _measure_age(parse_datetime(moment), last_write, data["steps"]) if moment and not is_misdated else None
    # A planned failover takes its snapshot after the last write.
    rpo = 0.0 if failover.get("stopping") else rpo
    rpo_objective = run_result.rpo_objective
    restored = recovered or journal.restore == "done"
    rpo_met = None if not restored or rpo is None or rpo_objective is None else rpo <= rpo_objective
    log_notes = snapshot.get("log_notes") or []
    has_intact_log = "replay" in snapshot and log_notes in ([], [describe_uncertainty(snapshot["replay"])])
    if has_intact_log and not rpo_met:
        # An outage is always longer than an objective of seconds, and nothing shows when the last write was accepted.
        rpo_met = None
    product = data.get("product") or known_product(snapshot.get("manifest") or {}) or VAULT
    server = ", ".join(data.get("server_versions") or [])
    record: RecoveryRecord = {
        "format": RECORD_FORMAT,
        "status": run_result.status,
        "product": product,
        "problem": run_result.problem and name_product(run_result.problem, product),
        "failed_task": run_result.failed_task,
        "started_at": data["started_at"],
        "finished_at": now.isoformat(timespec="milliseconds"),
        "nodes": data["nodes"],
        "cluster_id": data.get("restored_cluster_id") or (snapshot.get("manifest") or {}).get("cluster_id"),
        "runs": data["runs"],
        "operator": f"{user_name()}@{platform.node()}",
        "versions": {**run_result.versions, **({"server": server} if server else {})},
        "snapshot": {
            "path": snapshot.get("path"),
            "store": snapshot.get("store"),
            "taken_at": snapshot.get("taken_at"),
            "index": snapshot.get("index"),
            "sha256": snapshot.get("sha256"),
            "size": snapshot.get("size"),
            "manifest": snapshot.get("manifest"),
            "restore_test": snapshot.get("restore_test"),
            "vouched_by": snapshot.get("vouched_by"),
        },
        "rejected_snapshots": [_describe_rejection(rejection) for rejection in snapshot.get("rejected") or []],
        "safety_snapshot": data.get("safety_snapshot"),
        "restore": journal.restore,
        "rpo_seconds": None if rpo is None else round(rpo, 3),
        "rpo_objective_seconds": rpo_objective,
        "rpo_met": rpo_met,
        "readable_seconds": None if rto is None else round(rto, 3),
        "rto_seconds": None if rto is None else round(rto, 3),
        "rto_objective_seconds": run_result.objective,
        "rto_met": rto <= run_result.objective if rto is not None else False if late and not recovered else None,
        "redundant": data.get("redundant"),
        "plan": list(run_result.plan),
        "checks": data.get("checks") or [],
        "risks": data.get("risks") or [],
        "postcheck": data.get("postcheck") or PostcheckResult(problems=[], unchecked=[], leases=[]),
        "secrets": data.get("secrets") or [],
        "dynamic_canaries": data.get("dynamic_canaries") or [],
        "steps": list(data["steps"]),
    }
    if replay := snapshot.get("replay"):
        record["snapshot"]["replay"] = replay
    if stored_at := snapshot.get("stored_at"):
        record["snapshot"]["stored_at"] = stored_at
    if snapshot.get("rekey") and not snapshot.get("has_replayed_rekey"):
        record["snapshot"]["is_before_rekey"] = True
    if log_notes:
        record["snapshot"]["log_notes"] = log_notes
    if passed_over := snapshot.get("passed_over"):
        record["snapshot"]["passed_over"] = passed_over
    if run_result.newer_command:
        record["newer_command"] = run_result.newer_command
    if kit_warnings := data.get("kit_warnings"):
        record["kit_warnings"] = kit_warnings
    if moved_to := data.get("moved_to"):
        record["moved_to"] = moved_to
    if dropped := snapshot.get("dropped_leases"):
        record["snapshot"]["dropped_leases"] = dropped
    if backups := data.get("backups"):
        record["backups"] = backups
    if failover:
        record["failover"] = {
            name: failover[name] for name in ("to", "planned", "follows", "moves", "lost", "returned")
        }
        record["failover"]["fenced_at"] = failover.get("fenced_at")
        record["failover"]["missing_entries"] = failover.get("missing_entries")
        record["failover"]["set_aside"] = [f"{host}:{path}" for host, path in data.get("outdated_data", {}).items()]
    if data.get("rebuild", {}).get("temporary_ca"):
        record["has_temporary_certificates"] = True
        # The outage lasts for the clients, so the objective can only be missed or still open.
        record["rto_met"] = False if late else None
    if recovered and (clients := find_clients(data)):
        record["wish"] = journal.run.wish
        record["urls"] = {host: url for url, host in journal.run.hosts.items()}
        _add_clients(record, clients)
    record["next_steps"] = plan_steps(record, run_result.situation, list(iter_repairs(data)), list(iter_duties(data)))
    _add_remarks(record, run_result.remarks)
    return record


def find_clients(journal: Mapping[str, Any]) -> Clients | None:
    """Return the last test of the clients, if there was one. A resumed run that only repeats it keeps the time."""
    tests = [step["detail"] for step in journal["steps"] if step["name"] == CLIENTS_STEP]
    if not tests:
        return None
    last = tests[-1]
    served_at = last["served_at"]
    if served_at and journal.get("readable_at"):
        times = [test["served_at"] for test in tests if test["served_at"] and test["url"] == last["url"]]
        served_at = min((one for one in times if one >= journal["readable_at"]), default=served_at)
    return Clients(url=last["url"], served_at=served_at, problem=last["failure"])


def complete_record(
    earlier: RecoveryRecord,
    clients: Clients,
    remarks: Sequence[Remark],
    now: datetime,
    *,
    has_replaced_certificates: bool,
) -> RecoveryRecord:
    """Return the record of a takeover with a later test of its clients. Its other open points stay."""
    record = earlier.copy()
    record["runs"] += 1
    record["finished_at"] = now.isoformat(timespec="milliseconds")
    if has_replaced_certificates:
        del record["has_temporary_certificates"]
    _add_clients(record, clients)
    record["next_steps"] = update_steps(earlier, record)
    derived = derive_remarks(earlier)
    _add_remarks(record, [*(remark for remark in read_remarks(earlier) if remark not in derived), *remarks])
    return record


def _add_clients(record: RecoveryRecord, clients: Clients) -> None:
    record["clients"] = clients
    end = parse_datetime(clients["served_at"] or record["finished_at"])
    seconds = (end - parse_datetime(record["started_at"])).total_seconds()
    is_in_time = seconds <= record["rto_objective_seconds"]
    if clients["served_at"]:
        record["rto_seconds"], record["rto_met"] = round(seconds, 3), is_in_time
    else:
        # The outage lasts, so the objective can only be missed or still open.
        record["rto_seconds"], record["rto_met"] = None, None if is_in_time else False


def _add_remarks(record: RecoveryRecord, of_tasks: Sequence[Remark]) -> None:
    record["required_actions"] = list(map(str, read_steps(record, REPAIR, HANDOVER)))
    record["remarks"] = [remark.to_dict() for remark in dict.fromkeys([*derive_remarks(record), *of_tasks])]


def _find_last_write(journal: Mapping[str, Any], snapshot: ChosenSnapshot) -> datetime:
    """Return the time until which the source cluster may have accepted writes."""
    if fenced_at := (journal.get("failover") or {}).get("fenced_at"):
        return parse_datetime(fenced_at)
    # A cluster that is rolled back serves its clients until the restore, which follows the safety snapshot.
    safety_steps = [step for step in journal["steps"] if step["name"] == SAFETY_STEP]
    source_id = (snapshot.get("manifest") or {}).get("cluster_id")
    may_replace_source = not source_id or source_id == journal.get("replaced_cluster_id")
    if safety_steps and may_replace_source:
        return _get_end(safety_steps[-1])
    return parse_datetime(journal["started_at"])


def _get_end(step: Step) -> datetime:
    return parse_datetime(step["started_at"]) + timedelta(seconds=step["seconds"])


def _measure_age(moment: datetime, last_write: datetime, steps: list[Step]) -> float | None:
    """Return the age of the restored data in seconds, or None if it was dated in the future when it was chosen."""
    if moment <= last_write:
        return (last_write - moment).total_seconds()
    # The source has stored more data since the first run began, so its writes did not end then.
    for step in steps:
        ended_at = _get_end(step)
        if step["name"] == CHOICE_STEP and moment <= ended_at:
            return (ended_at - moment).total_seconds()
    return None


def _describe_rejection(rejection: Mapping[str, Any]) -> dict[str, str]:
    """Return the address and the problem of a snapshot that was not used."""
    return {
        "path": rejection.get("path") or f"{rejection['store']}/{rejection['name']}",
        "problem": rejection["problem"],
    }
