# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the report of a recovery from its record alone. This file has the only rules for its level and its warnings."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from ....base.times import format_time, to_unix_time
from ....report.model import CAUTION, Fact, Fix, Level, Notice, Report, Verdict
from ...catalog import passed_over
from . import details
from .next_steps import read_steps
from .record import COMMAND_STEP, HANDOVER, RECOVERED, REDUNDANCY_STEP, REPAIR, RESUME, ROUTINE, RecoveryRecord
from .summary import (
    BEGIN_RESTORE,
    describe_dropped,
    duration,
    get_detail,
    get_objective,
    has_earlier_shares,
    is_lossless,
    lacks_newer_data,
    name_data,
    verdict,
)

_BACKUPS = {True: "Backups run.", False: "Backups are NOT in place.", None: "It is not known whether backups run."}
_RESTORES = {"done": "The snapshot is restored.", "begun": "The restore started, but its result is unknown."}
_NEWER_DATA = (
    "This command restores it, and discards the writes since this recovery. Put other options before its -e. With "
    "OpenBao and Vault 2, it asks for a token that may force a restore (vault_recovery_target_token). Without such a "
    "token, recover onto blank hosts with the same vault_recovery_snapshot."
)


def build_report(record: RecoveryRecord) -> Report:
    """Return the report."""
    facts, attention = list(_iter_facts(record)), list(_iter_attention(record))
    next_steps = read_steps(record, RESUME, REPAIR, HANDOVER, ROUTINE)
    if record["status"] == RECOVERED:
        has_warnings = bool(attention) or any(fact.label == CAUTION for fact in facts)
        headline, summary = _judge_success(record, has_warnings=has_warnings)
    else:
        headline, summary = Verdict("FAILED.", Level.BAD), _describe_failure(record)
    return Report(
        _name_recovery(record),
        headline,
        summary,
        scope=details.describe_run(record),
        attention=attention,
        sections=details.list_sections(record),
        next_steps=next_steps,
        facts=facts,
    )


def describe_service(product: str, readable_at: float | None, *, has_temporary_certificates: bool) -> str:
    """Return what the canaries have shown, as a sentence without its end. `readable_at` is a Unix time."""
    if readable_at is None:
        return f"{product} serves requests, but no secret was read"
    _date, clock = format_time(readable_at).split(" ", 1)
    limit = " behind temporary certificates that clients reject" if has_temporary_certificates else ""
    return f"{product} has served secrets since {clock}{limit}"


def _name_recovery(record: RecoveryRecord) -> str:
    cluster = (record["snapshot"]["manifest"] or {}).get("cluster_name") or "an unnamed cluster"
    site = record.get("failover", {}).get("to", "")
    kind = {"a": "failback to site A", "b": "failover to site B"}.get(site, f"recovery of {cluster}")
    return f"{record['product']} {kind}, {format_time(to_unix_time(record['started_at']))}"


def _judge_success(record: RecoveryRecord, *, has_warnings: bool) -> tuple[Verdict, str]:
    site = record.get("failover", {}).get("to")
    status = f"SITE {site.upper()} IS ACTIVE" if site else "RECOVERED"
    caveat = _describe_caveat(record)
    seconds = record["rto_seconds"]
    readable_at = None if seconds is None else details.get_start(record) + seconds
    is_temporary = bool(record.get("has_temporary_certificates"))
    service = describe_service(record["product"], readable_at, has_temporary_certificates=is_temporary)
    if voters := get_detail(record, REDUNDANCY_STEP, "voters"):
        service += f", with {voters} voter{'s' * (voters != 1)}"
    missed = [name.upper() for name in ("rto", "rpo") if get_objective(record, name)[2] is False]
    sentences = [f"{service}.", *(f"The {name} was MISSED." for name in missed)]
    lacks_backups = False
    if "backups" in record:
        sentences.append(_BACKUPS[record["backups"]["running"]])
        lacks_backups = not record["backups"]["running"]
    level = Level.DOUBTFUL if has_warnings or caveat or missed or lacks_backups else Level.GOOD
    return Verdict(f"{status}{caveat}.", level), " ".join(sentences)


def _describe_caveat(record: RecoveryRecord) -> str:
    """Return the words that limit the status ``recovered``, or ""."""
    repairs = read_steps(record, REPAIR)
    caveat = ", ACTION REQUIRED" if repairs else ", not fully checked" if record["postcheck"]["unchecked"] else ""
    if lacks_newer_data(record):
        return f" WITHOUT THE NEWEST DATA{caveat}"
    return f", BUT NEWER DATA MAY EXIST{caveat}" if _list_left_behind(record) else caveat


def _describe_failure(record: RecoveryRecord) -> str:
    subject = f'The task "{record["failed_task"]}"' if record.get("failed_task") else "The recovery"
    return f"{subject} failed. {_RESTORES.get(record['restore'] or '', 'No snapshot was restored.')}"


def _list_left_behind(record: RecoveryRecord) -> list[Any]:
    return passed_over.list_left_behind(record["snapshot"]) if record["status"] == RECOVERED else []


def _iter_attention(record: RecoveryRecord) -> Iterator[Notice]:
    """Yield the reason for a failure, the newer data with its command, and the warnings of the start."""
    if record["status"] != RECOVERED:
        yield Notice(record["problem"] or "The reason is not known.")
    if states := _list_left_behind(record):
        newer = next((one for one in states if one["request"]), states[0])
        certainty = "WAS" if newer["until"] else "MAY HAVE BEEN"
        state, reason = passed_over.name_state(newer), newer["detail"].rstrip(".")
        fix = Fix(_NEWER_DATA, record["newer_command"]) if record.get("newer_command") else Fix()
        yield Notice(f"NEWER DATA {certainty} LEFT BEHIND: {state}. Reason: {reason}.", fix)
        yield from map(Notice, passed_over.describe([one for one in states if one["reason"] != newer["reason"]]))
    yield from map(Notice, [*record.get("kit_warnings", ()), *record.get("variable_warnings", ())])


def _iter_facts(record: RecoveryRecord) -> Iterator[Fact]:
    is_recovered = record["status"] == RECOVERED
    if is_recovered and record.get("failover", {}).get("moves"):
        yield Fact("Data", f"Lost writes: {_describe_loss(record)}")
    # Only a quorum recovery and a failover of OpenBao succeed without a snapshot.
    if record["snapshot"]["path"] or not is_recovered:
        yield from _iter_data_facts(record)
    # During most of a planned change, the old site serves the clients.
    time_name = "Duration of the change, mostly without an outage" if is_lossless(record) else "Recovery time (RTO)"
    yield Fact("Time", f"{time_name}: {_format_measurement(record, 'rto')}")
    yield from (Fact(CAUTION, text) for text in _iter_cautions(record))
    if record["safety_snapshot"]:
        yield Fact("Saved", f"Safety snapshot of the replaced cluster: {record['safety_snapshot']}")
    for path in (step["detail"].get("safety_snapshot") for step in record["steps"]):
        if path and path != record["safety_snapshot"]:
            yield Fact("Saved", f"Safety snapshot of another run: {path}")


def _iter_data_facts(record: RecoveryRecord) -> Iterator[Fact]:
    snapshot = record["snapshot"]
    if replay := snapshot.get("replay"):
        yield Fact("Data", f"Recovered to: {replay['recovered_to']}")
    for note in passed_over.omit_described(snapshot.get("log_notes", ()), snapshot):
        yield Fact(CAUTION, f"Archived log: {note}")
    yield from (Fact("Data", f"{name}: {value}") for name, value in describe_dropped(snapshot))
    rpo_name = "Lost time (RPO)" if replay else "Age of the snapshot (RPO)"
    yield Fact("Data", f"{rpo_name}: {_format_measurement(record, 'rpo')}")


def _iter_cautions(record: RecoveryRecord) -> Iterator[str]:
    is_recovered = record["status"] == RECOVERED
    # A step that a later run has repeated counts only with its last result.
    last_details = {step["name"]: step["detail"] for step in record["steps"]}
    problems = {name: detail["problem"] for name, detail in last_details.items() if detail.get("problem")}
    if is_recovered and record["redundant"] is None:
        yield "Tolerates the loss of a node: not known"
    if record["redundant"] is False:
        cause = next((name for name in reversed(problems) if name != COMMAND_STEP), None)
        yield "Tolerates the loss of a node: NO" + (f": {problems.pop(cause)}" if cause else "")
    yield from (f"Step '{name}': {problem}" for name, problem in problems.items())
    forced = [step["name"] for step in record["steps"] if step["detail"].get("forced")]
    # With a Shamir seal, a restore is forced from its beginning, and that is normal.
    if forced and BEGIN_RESTORE not in forced:
        yield "Forced restore: yes, so the server has not checked the snapshot with its seal"
    if is_recovered and not record["secrets"]:
        yield "Canaries read: NONE: list canary secrets in vault_recovery_canaries"
    for read in record["secrets"]:
        if read.get("lease_revoked") is False:
            yield f"The lease of the credentials issued by {read['path']} was not revoked. Revoke it."
    yield from (f"Not checked: {subject}" for subject in record["postcheck"]["unchecked"])
    if has_earlier_shares(record):
        yield "Key shares: those from the time of the snapshot apply again, even if a rekey has withdrawn them"
    if flagged := (record["snapshot"]["manifest"] or {}).get("flagged"):
        yield f"The snapshot was flagged when it was taken: {flagged}"
    left_behind = {f"{one['store']}/{one['name']}" for one in _list_left_behind(record) if not one["is_log"]}
    for rejection in record["rejected_snapshots"]:
        if rejection["path"] not in left_behind:
            yield f"Rejected snapshot {rejection['path']}: {rejection['problem']}"


def _describe_loss(record: RecoveryRecord) -> str:
    """Return which acknowledged writes a failover has lost."""
    failover = record["failover"]
    missing = failover.get("missing_entries")
    if is_lossless(record) and failover["returned"]:
        return f"those that {', '.join(failover['returned'])} may have accepted after the failover"
    if is_lossless(record):
        return "none, because the change was planned"
    if not failover["follows"]:
        return f"those between the {name_data(record['snapshot'])} and the fence"
    if missing is None:
        return "unknown, because too few nodes of the old site have reported their Raft index"
    if missing:
        return f"those in at least {missing} Raft entries, which had not reached the new site"
    # An old site that still has its majority can elect a leader between the last look and the fence.
    return "none until the plan was confirmed, because the new site has the Raft index that the old site had then"


def _format_measurement(record: RecoveryRecord, name: str) -> str:
    """Return the measured time with its objective and the verdict."""
    measured, objective, _met = get_objective(record, name)
    outcome = verdict(record, name).replace("missed", "MISSED")
    limit = "" if objective is None else f"objective {duration(objective)}"
    if measured is None:
        return f"{outcome} ({limit})" if limit else outcome
    return f"{duration(measured)} ({limit}, {outcome})" if limit else duration(measured)
