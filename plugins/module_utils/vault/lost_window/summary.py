# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The limits, the totals, the risks and the report of a review."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any

from ...report.charts import duration
from ...report.model import (
    Cell,
    Fact,
    Fix,
    Level,
    Note,
    Notice,
    OpenPoint,
    Remark,
    Report,
    Section,
    Table,
    Verdict,
    load_remark,
)
from ...report.risks import Risk
from ...report.terminal import render_lines
from . import kinds
from .cluster import COMPARABLE
from .record import ReviewRecord, Withdrawal
from .scan import UNKNOWN_DEVICE

_MAX_GAPS = 10
_SCREEN_WITHDRAWALS = 50
_MAX_POINTS = 10
_REPEAT = "Repeat each change that was intended, and review again with the audit log since the recovery."
_STILL_VALID = "THE PLANNED ACCESS IS STILL VALID."
_WITHDRAW = Fix(
    "To withdraw it, run this again with -e vault_lost_window_until=end. After an intrusion, replace end with a time "
    "before the intrusion."
)
_ADD_SOURCES = Fix("Correct or add sources in vault_lost_window_sources.")
_NO_DEVICE = Fix("The restored cluster has no audit device, so there may be no audit log. Notify the security team.")
_HIDDEN = {
    kinds.LEASE_CREATED: "The names of the accounts are HMACed. audit_non_hmac_response_keys=username would show them.",
    kinds.CERTIFICATE_ISSUED: "Serial numbers are HMACed. audit_non_hmac_response_keys=serial_number would show them.",
    "policy written": "The texts of policies are HMACed. audit_non_hmac_request_keys=policy on sys/ would show them.",
    kinds.LEASE_REVOKED: "Revoked lease IDs are HMACed. audit_non_hmac_request_keys=lease_id on sys/ would show them.",
}


def list_limits(record: ReviewRecord) -> Iterator[Remark]:
    """Yield what the review does not know, and why. A point is open if the review could not read something."""
    coverage, minutes = record["coverage"], record["window"]["minutes"]
    if not record["has_entries"]:
        yield OpenPoint(
            "NOTHING IS KNOWN about the window, because no source has an entry from it. Any change may be lost.",
            _ADD_SOURCES if record["devices"] else _NO_DEVICE,
        )
    elif coverage["gap_count"]:
        more = ", and more" if coverage["gap_count"] > _MAX_GAPS else ""
        yield Note(
            f"NOT COVERED: {minutes - coverage['covered_minutes']} of {minutes} minutes have no entry of the canary: "
            f"{', '.join(coverage['not_covered'][:_MAX_GAPS])}{more}. Either Vault or the canary was down, or changes "
            "are missing from this review."
        )
    if record["format"] < 2 and any(one["kind"] in kinds.WITHDRAWING for one in record["changes"]):
        yield OpenPoint("An earlier release made this review, and did not check the lost deletions and writes.")
    for source in record["sources"]:
        yield from _list_source_limits(source)
    for name, state in record["devices"].items():
        if state != COMPARABLE:
            yield Note(f"The audit device {name} is {state}.")
    if record["foreign_changes"]:
        yield Note(f"Changes that were left out because they are from another cluster: {record['foreign_changes']}.")
    yield from map(load_remark, record.get("typed_problems", []))
    yield from (Note(_HIDDEN[group["kind"]]) for group in record["changes"] if group["kind"] in _HIDDEN)


def _list_source_limits(source: Mapping[str, Any]) -> Iterator[Remark]:
    name = source["name"]
    yield from (OpenPoint(f"{name}: {problem}") for problem in source["problems"])
    if source["cut_lines"]:
        text = f"{name}: lines with an incomplete entry: {source['cut_lines']}. Each may hide a change."
        yield OpenPoint(text, Fix("Look for these requests in another source, or ask their clients."))
    if source["entries"] and (UNKNOWN_DEVICE in source["devices"] or not source["devices"]):
        known = (
            "An entry of the canary has an HMAC that the restored cluster does not reproduce"
            if source["devices"]
            else "It has no entry of the canary or the backup that shows whether the restored cluster has its salt"
        )
        advice = "" if source["devices"] else " For later reviews, deploy the role vault_canary."
        yield Note(
            f"{name}: not comparable. {known}. Its changes are listed, but a withdrawal whose HMAC "
            f"matches nothing stays open. Check the open withdrawals manually.{advice}"
        )
    if source["log_raw"]:
        yield OpenPoint(f"{name}: SECRETS IN CLEAR TEXT (log_raw). Treat the tokens and secrets in it as leaked.")


def format_confirmation(record: ReviewRecord) -> str:
    """Return the value of vault_lost_window_confirm for the plan of a review."""
    return f"{count_withdrawals(record)['planned']} {record['cluster']['name']}"


def list_risks(record: ReviewRecord) -> Iterator[Risk]:
    """Yield the risks of the repair that a review has planned."""
    name, planned = record["cluster"]["name"], count_withdrawals(record)["planned"]
    yield Risk(
        f"withdraw_access:{format_confirmation(record)}",
        f"Objects to withdraw in the cluster {name}: {planned}. This cannot be undone.",
    )
    for actor in record["unmatched_actors"]:
        yield Risk(
            f"unmatched_actor:{actor}",
            f"The excluded actor {actor} matches no change. If it is mistyped, the repair repeats its withdrawals.",
        )


def count_withdrawals(record: ReviewRecord) -> dict[str, int]:
    """Return the number of withdrawals by status. ``open`` includes those that are too many for the list."""
    rows = record["withdrawals"]
    counts = Counter(row["status"] for row in rows if row["name"])
    counts["open"] += record["withdrawal_counts"]["unresolved"]
    return {status: counts[status] for status in ("planned", "withdrawn again", "failed", "open")}


def format_totals(record: ReviewRecord) -> str:
    """Return the line with the number of withdrawals by status."""
    totals = ", ".join(f"{count} {status}" for status, count in count_withdrawals(record).items() if count)
    if totals or not record["has_entries"]:
        return f"WITHDRAWN ACCESS: {totals or 'unknown'}"
    has_unread = record["coverage"]["gap_count"] or any(one["cut_lines"] for one in record["sources"])
    if has_unread or any(isinstance(one, OpenPoint) for one in list_limits(record)):
        return "WITHDRAWN ACCESS: unknown. The part that could be checked has none"
    return "WITHDRAWN ACCESS: none found"


def list_lines(result: Mapping[str, Any]) -> list[str]:
    """Return the ``summary`` of a module's result."""
    return [format_totals(result["record"]), *(line.text for line in render_lines(build_report(result)))]


def build_report(result: Mapping[str, Any]) -> Report:
    """Return the report for the result of a review or of a repair."""
    record: ReviewRecord = result["record"]
    name, window, counts = record["cluster"]["name"], record["window"], count_withdrawals(record)
    lost_keys = [group for group in record["changes"] if group["kind"] in (kinds.KEY_ROTATED, kinds.KEY_USED)]
    others = [group for group in record["changes"] if group not in lost_keys]
    level = Level.BAD if counts["failed"] or not record["has_entries"] else Level.NEUTRAL
    earlier = record["withdrawal_counts"]["already_withdrawn"]
    return Report(
        title=f"The lost window of {name}",
        headline=Verdict(f"{name} has lost {duration(window['seconds'])}", level),
        summary=format_totals(record),
        facts=[
            Fact("Window", f"{window['start']} to {window['end']}"),
            Fact("Sources", f"cover {record['coverage']['covered_minutes']} of {window['minutes']} minutes"),
            Fact("Repairs", f"{earlier} withdrawn before this review. The file repairs.jsonl lists all repairs."),
        ],
        remarks=[
            *(OpenPoint(f"DATA LOSS: {group['kind']}. The keys are listed below.") for group in lost_keys),
            *list_limits(record),
            *_list_remaining_work(record, result.get("rebuilt_crls", [])),
        ],
        sections=[
            *map(_describe_kind, lost_keys),
            Section("Sources", table=_tabulate_sources(record)),
            *(_describe_status(record, status, count) for status, count in counts.items()),
            *map(_describe_kind, others),
            Section("Lost changes", notices=[] if record["changes"] else [Notice("The sources show none.")]),
        ],
    )


def _list_remaining_work(record: ReviewRecord, rebuilt_crls: list[str]) -> Iterator[Remark]:
    if count_withdrawals(record)["planned"]:
        # With a time in `until`, the review is the plan of the repair that follows it.
        yield Note(_STILL_VALID) if record["until"] else OpenPoint(_STILL_VALID, _WITHDRAW)
    rows = [row for row in record["withdrawals"] if row["status"] == "open"]
    # A client that logs out, as the backup agent does, has not lost its access.
    logouts = [row for row in rows if row["path"].endswith("/revoke-self")]
    shown = [row for row in rows if not row["path"].endswith("/revoke-self")][:_MAX_POINTS]
    for row in shown:
        yield OpenPoint(f"WITHDRAWN ACCESS MAY WORK AGAIN: {row['name'] or row['path']} ({row['type']}).")
    if (more := count_withdrawals(record)["open"] - len(logouts) - len(shown)) > 0:
        text = f"More withdrawals that the repair cannot repeat, so that their access may be valid: {more}."
        yield OpenPoint(text, Fix("The page has the reason for each, and its command if the object is known."))
    if mounts := ", ".join(rebuilt_crls):
        yield Note(f"The CRL numbers of {mounts} may be lower than before.", Fix("Clear the CRL caches."))


def _tabulate_sources(record: ReviewRecord) -> Table:
    rows = []
    for one in record["sources"]:
        minutes = f"{one['covered_minutes']} of {record['window']['minutes']} minutes"
        coverage = Verdict(minutes, Level.BAD if one["gap_count"] else Level.GOOD)
        entries = f"{one['entries']} entries" + (f", the last at {one['last_entry_at']}" if one["entries"] else "")
        gaps = f"not covered: {', '.join(one['not_covered'])}" if one["not_covered"] else ""
        rows.append((f"{one['name']} ({one['type']})", coverage, entries, gaps))
    return Table(("Source", "Covers", "Entries", "Gaps"), rows, len(rows))


def _describe_status(record: ReviewRecord, status: str, count: int) -> Section:
    rows = [_describe_withdrawal(one) for one in record["withdrawals"] if one["status"] == status]
    notices = [Notice(f"{count - len(rows)} more are too many for the record.")] if count > len(rows) else []
    if rows and status == "open":
        notices.append(Notice(_REPEAT))
    table = Table(("Object", "Withdrawn", "Reason and command"), rows, _SCREEN_WITHDRAWALS, len(rows))
    return Section(f"Withdrawn access: {count} {status}", notices=notices, table=table)


def _describe_withdrawal(one: Withdrawal) -> list[Cell]:
    name = one["name"] or f"at {one['path']}"
    labels = f" ({', '.join(one['labels'])})" if one["labels"] else ""
    sources = ", ".join(one["sources"]) or "the journal of another program"
    fix = Fix() if one["status"] == "withdrawn again" else Fix(one["reason"], one["command"])
    return [f"{one['type']} {name}{labels}", f"{one['time']} by {one['actor']}, in {sources}", fix]


def _describe_kind(group: Mapping[str, Any]) -> Section:
    notices = [Notice(group["advice"])]
    if group["path_count"] > len(group["paths"]):
        notices.append(Notice(f"Only changes.jsonl has all {group['path_count']} paths."))
    table = Table(("Path", "Last change", "Client", "Detail", "Command"), list(map(_describe_path, group["paths"])))
    return Section(f"Lost changes: {group['kind']} ({group['count']})", notices=notices, table=table)


def _describe_path(one: Mapping[str, Any]) -> list[Cell]:
    times = [f"{one['count']} times"] if one["count"] > 1 else []
    versions = [f"version {', '.join(map(str, one['versions']))}"] if one["versions"] else []
    detail = ", ".join([*times, *versions, *one["notes"]])
    return [one["path"], one["last_at"], ", ".join(one["actors"]), detail, Fix(command=one["command"])]
