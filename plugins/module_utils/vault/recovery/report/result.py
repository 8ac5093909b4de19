# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the report of a recovery from its record alone."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from ....base.text import count
from ....base.times import format_time, parse_timestamp
from ....report.charts import duration
from ....report.model import Fact, Level, Note, Report, Verdict
from . import details
from .next_steps import read_steps
from .record import HANDOVER, RECOVERED, REDUNDANCY_STEP, RESUME, ROUTINE, RecoveryRecord
from .remarks import list_left_behind, read_remarks
from .summary import (
    awaits_certificates,
    describe_dropped,
    get_detail,
    get_objective,
    is_lossless,
    lacks_newer_data,
    name_data,
    verdict,
)

REASON = "Reason"
_BACKUPS = {True: "Backups run.", False: "Backups are NOT in place.", None: "It is not known whether backups run."}
_RESTORES = {"done": "The snapshot is restored.", "begun": "The restore started, but its result is unknown."}


def build_report(record: RecoveryRecord) -> Report:
    """Return the report."""
    facts = list(_iter_facts(record))
    if record["status"] == RECOVERED:
        headline, summary = _describe_success(record)
    else:
        headline, summary = Verdict("FAILED.", Level.BAD), _describe_failure(record)
        facts.insert(0, Fact(REASON, record["problem"] or "The reason is not known."))
    return Report(
        _name_recovery(record),
        headline,
        summary,
        scope=details.describe_run(record),
        sections=details.list_sections(record),
        facts=facts,
        remarks=[*read_remarks(record), *map(Note.from_step, read_steps(record, RESUME, HANDOVER, ROUTINE))],
    )


def build_later_report(record: RecoveryRecord) -> Report:
    """Return the report of a later run, which has not checked the data and the backups."""
    scope = "Of the takeover's open points, this run has checked only the clients, certificates and firewalls."
    return replace(build_report(record), summary=" ".join([*_iter_clients(record), scope]))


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
    return f"{record['product']} {kind}, {format_time(parse_timestamp(record['started_at']))}"


def _describe_success(record: RecoveryRecord) -> tuple[Verdict, str]:
    site = record.get("failover", {}).get("to")
    status = f"SITE {site.upper()} IS ACTIVE" if site else "RECOVERED"
    caveat = _describe_caveat(record)
    seconds = details.get_readable_seconds(record)
    readable_at = None if seconds is None else details.get_start(record) + seconds
    is_temporary = awaits_certificates(record)
    service = describe_service(record["product"], readable_at, has_temporary_certificates=is_temporary)
    if voters := get_detail(record, REDUNDANCY_STEP, "voters"):
        # A failover of OpenBao records their IDs.
        service += f", with {count(len(voters) if isinstance(voters, list) else voters, 'voter')}"
    missed = [name.upper() for name in ("rto", "rpo") if get_objective(record, name)[2] is False]
    sentences = [f"{service}.", *_iter_clients(record), *(f"The {name} was MISSED." for name in missed)]
    if "backups" in record:
        sentences.append(_BACKUPS[record["backups"]["running"]])
    level = Level.NEUTRAL if caveat or missed or is_temporary or record["rto_seconds"] is None else Level.GOOD
    return Verdict(f"{status}{caveat}.", level), " ".join(sentences)


def _iter_clients(record: RecoveryRecord) -> Iterator[str]:
    clients = record.get("clients")
    if clients and clients["served_at"]:
        _date, clock = format_time(parse_timestamp(clients["served_at"])).split(" ", 1)
        yield f"Clients have read through {clients['url']} since {clock}."
    elif clients:
        advice = "" if clients["problem"] else " To test them, repeat the command with -e vault_client_addr=URL."
        yield f"The clients were NOT shown to work.{advice}"


def _describe_caveat(record: RecoveryRecord) -> str:
    """Return the words that limit the status ``recovered``, or ""."""
    if lacks_newer_data(record):
        return " WITHOUT THE NEWEST DATA"
    return ", BUT NEWER DATA MAY EXIST" if list_left_behind(record) else ""


def _describe_failure(record: RecoveryRecord) -> str:
    subject = f'The task "{record["failed_task"]}"' if record.get("failed_task") else "The recovery"
    return f"{subject} failed. {_RESTORES.get(record['restore'] or '', 'No snapshot was restored.')}"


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
    if "clients" in record and (seconds := record["readable_seconds"]) is not None:
        yield Fact("Time", f"The nodes served secrets after {duration(seconds)}.")
    if record["safety_snapshot"]:
        yield Fact("Saved", f"Safety snapshot of the replaced cluster: {record['safety_snapshot']}")
    for path in (step["detail"].get("safety_snapshot") for step in record["steps"]):
        if path and path != record["safety_snapshot"]:
            yield Fact("Saved", f"Safety snapshot of another run: {path}")


def _iter_data_facts(record: RecoveryRecord) -> Iterator[Fact]:
    snapshot = record["snapshot"]
    if replay := snapshot.get("replay"):
        yield Fact("Data", f"Recovered to: {replay['recovered_to']}")
    yield from (Fact("Data", f"{name}: {value}") for name, value in describe_dropped(snapshot))
    rpo_name = "Lost time (RPO)" if replay else "Age of the snapshot (RPO)"
    yield Fact("Data", f"{rpo_name}: {_format_measurement(record, 'rpo')}")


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
