# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The record of a review as lines for a terminal. The page shows the same statements."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any

from ..recovery.report.summary import duration
from . import kinds
from .cluster import COMPARABLE
from .record import ReviewRecord
from .scan import UNKNOWN_DEVICE

MAX_LINES = 10
"""Paths per kind on a terminal."""

_HIDDEN = {
    kinds.LEASE_CREATED: "The names of the accounts are HMACed. audit_non_hmac_response_keys=username would show them.",
    kinds.CERTIFICATE_ISSUED: "Serial numbers are HMACed. audit_non_hmac_response_keys=serial_number would show them.",
    "policy written": "The texts of policies are HMACed. audit_non_hmac_request_keys=policy on sys/ would show them.",
    "lease revoked": "Revoked lease IDs are HMACed. audit_non_hmac_request_keys=lease_id on sys/ would show them.",
}


def list_limits(record: ReviewRecord) -> Iterator[str]:
    """Yield what the review does not know, and why."""
    coverage, minutes = record["coverage"], record["window"]["minutes"]
    if not record["has_entries"]:
        yield "NOTHING IS KNOWN about the window, because no source has an entry from it. Any change may be lost."
    elif coverage["gap_count"]:
        more = ", and more" if coverage["gap_count"] > MAX_LINES else ""
        yield (
            f"NOT COVERED: {minutes - coverage['covered_minutes']} of {minutes} minutes have no entry of the canary: "
            f"{', '.join(coverage['not_covered'][:MAX_LINES])}{more}. Either Vault or the canary was down, or changes "
            "are missing from this review."
        )
    for source in record["sources"]:
        yield from (f"{source['name']}: {problem}" for problem in source["problems"])
        if source["cut_lines"]:
            yield f"{source['name']}: lines with an incomplete entry: {source['cut_lines']}. Each may hide a change."
        if source["entries"] and (UNKNOWN_DEVICE in source["devices"] or not source["devices"]):
            known = (
                "An entry of the canary has an HMAC that the restored cluster does not reproduce"
                if source["devices"]
                else "It has no entry of the canary or the backup that shows whether the restored cluster has its salt"
            )
            advice = "" if source["devices"] else " For later reviews, deploy the role vault_canary."
            yield (
                f"{source['name']}: not comparable. {known}. Its changes are listed, but a withdrawal whose HMAC "
                f"matches nothing stays open. Check the open withdrawals manually.{advice}"
            )
        if source["log_raw"]:
            yield f"{source['name']}: SECRETS IN CLEAR TEXT (log_raw). Treat the tokens and secrets in it as leaked."
    yield from (f"The audit device {name} is {text}." for name, text in record["devices"].items() if text != COMPARABLE)
    if record["foreign_changes"]:
        yield f"Changes that were left out because they are from another cluster: {record['foreign_changes']}."
    yield from record["problems"]
    yield from (_HIDDEN[group["kind"]] for group in record["changes"] if group["kind"] in _HIDDEN)


def count_withdrawals(record: ReviewRecord) -> dict[str, int]:
    """Return the number of withdrawals by status. ``open`` includes those that are too many for the list."""
    rows = record["withdrawals"]
    counts = Counter(row["status"] for row in rows if row["name"])
    counts["open"] += record["withdrawal_counts"]["unresolved"]
    return {status: counts[status] for status in ("planned", "withdrawn again", "failed", "open")}


def format_withdrawals(record: ReviewRecord) -> Iterator[str]:
    """Yield the totals, and the first withdrawals of each status."""
    counts = count_withdrawals(record)
    totals = ", ".join(f"{count} {status}" for status, count in counts.items() if count)
    yield f"WITHDRAWN ACCESS: {totals or ('none found' if record['has_entries'] else 'unknown')}"
    if count := record["withdrawal_counts"]["already_withdrawn"]:
        yield f"  Withdrawn before this review: {count}"
    for status, count in counts.items():
        rows = [row for row in record["withdrawals"] if row["status"] == status][: 5 * MAX_LINES]
        for row in rows:
            labels = f" ({', '.join(row['labels'])})" if row["labels"] else ""
            reason = f": {row['reason']}" if row["reason"] else ""
            name = f"{row['name']}{labels}" if row["name"] else f"at {row['path']}"
            yield f"  {status}: {row['type']} {name}, withdrawn at {row['time']} by {row['actor']}{reason}"
        if count > len(rows):
            yield f"  {status}: {count - len(rows)} more"
    if others := [f"{one['kind']} ({one['count']})" for one in record["changes"] if one["kind"] in kinds.MANUAL]:
        yield f"THE REPAIR DOES NOT REPEAT these changes, which may have withdrawn access too: {', '.join(others)}."


def summarize(record: ReviewRecord) -> list[str]:
    """Return the lines of the whole review. Lost transit keys come first."""
    window = record["window"]
    lines = [
        f"{record['cluster']['name']} has lost {duration(window['seconds'])}: {window['start']} to {window['end']}"
    ]
    urgent = [group for group in record["changes"] if group["kind"] in (kinds.KEY_ROTATED, kinds.KEY_USED)]
    lines += [line for group in urgent for line in _format_kind(group)]
    lines += [
        f"Source {one['name']}: covers {one['covered_minutes']} of {window['minutes']} minutes, "
        f"{one['entries']} entries" + (f", the last at {one['last_entry_at']}" if one["entries"] else "")
        for one in record["sources"]
    ]
    lines += record["limits"]
    lines += [line for group in record["changes"] if group not in urgent for line in _format_kind(group)]
    return [*lines, *format_withdrawals(record)]


def _format_kind(group: Mapping[str, Any]) -> Iterator[str]:
    yield f"{group['kind'].upper()} ({group['count']}): {group['advice']}"
    for one in group["paths"][:MAX_LINES]:
        details = [
            f"{one['count']} times until {one['last_at']}" if one["count"] > 1 else one["last_at"],
            *([f"version {one['versions'][-1]}"] if one["versions"] else []),
            f"by {', '.join(one['actors'][-3:])}{' and others' if len(one['actors']) > 3 else ''}",
            *one["notes"],
        ]
        yield f"  {one['path']}: {', '.join(details)}"
    if group["path_count"] > MAX_LINES:
        yield f"  {group['path_count'] - MAX_LINES} more paths"
