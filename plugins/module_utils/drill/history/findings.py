# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open the findings of a drill, carry them over to the next drill, and close them."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any, NamedTuple, Optional

from ...base.errors import DrillError
from ...base.times import format_exact_time
from .coverage import find_prevented_parts
from .fields import DrillRecord, Finding

DEFAULT_DUE_DAYS = 30
"""Default number of days until a finding is due."""
_MAX_REASON_LENGTH = 1000

# Text that differs in each drill: log markers, recovery directories and recovery records.
_VARIABLE_TEXT = re.compile(r"\bmarker-[0-9a-f-]{8,}|\brecovery-\d{8}T[\w.-]+")


class Assignment(NamedTuple):
    """The owner of new findings, and the days until they are due. Defaults: the operator, and DEFAULT_DUE_DAYS."""

    owner: Optional[str] = None
    days: Optional[int] = None


def add_finding(drill: DrillRecord, part: str, text: str, assignment: Assignment, now: datetime) -> None:
    """Add a finding to the journal, or reopen the finding that has the same text."""
    existing = next(
        (
            finding
            for finding in drill["findings"]
            if finding["part"] == part and _is_same_finding(finding["text"], text)
        ),
        None,
    )
    if existing is not None:
        # The problem has recurred, so reopen the finding.
        existing.update({"status": "open", "closed": None, "text": text})
        return
    number = 1 + sum(finding["first_seen_in"] == drill["id"] for finding in drill["findings"])
    due = now + timedelta(days=assignment.days or DEFAULT_DUE_DAYS)
    drill["findings"].append(
        {
            "id": f"F-{drill['id']}-{number}",
            "part": part,
            "text": text,
            "owner": assignment.owner or drill["operator"],
            "due": due.date().isoformat(),
            "status": "open",
            "closed": None,
            "first_seen_in": drill["id"],
        }
    )


def add_prevented_parts(drill: DrillRecord, abort_reason: Optional[str], assignment: Assignment, now: datetime) -> None:
    """Add a finding for each part that a problem of the estate has kept from running."""
    for part, reason in find_prevented_parts(drill, abort_reason).items():
        # Every later record repeats an open finding, and the abort reason has the whole text.
        cause = reason[:_MAX_REASON_LENGTH].rstrip(".")
        add_finding(drill, part, f"The drill could not run this part: {cause}.", assignment, now)


def _is_same_finding(first: str, second: str) -> bool:
    return _VARIABLE_TEXT.sub("#", first) == _VARIABLE_TEXT.sub("#", second)


def carry_over_findings(
    records: Sequence[tuple[str, DrillRecord]], closed: Sequence[Mapping[str, Any]], now: datetime
) -> list[Finding]:
    """Return the open findings of the newest record. Findings listed in `closed` are marked as closed."""
    latest_findings = records[-1][1]["findings"] if records else []
    findings = [item.copy() for item in latest_findings if item["status"] == "open"]
    by_id = {item["id"]: item for item in findings}
    past_findings = [item for _name, record in records for item in record["findings"]]
    for closure in closed:
        finding = by_id.get(closure["id"])
        entry = (closure["by"], closure["text"])
        if any(
            closure["id"] == item["id"] and item["closed"] and _get_closure_key(item["closed"]) == entry
            for item in past_findings
        ):
            # An earlier drill already used this entry to close the finding, and the entry is still in the variables.
            # Ignore the entry: if the finding was reopened since then, only a new entry may close it again.
            continue
        if finding is None:
            if any(closure["id"] == item["id"] for item in past_findings):
                continue
            open_ids = ", ".join(by_id) or "none"
            raise DrillError(f"Cannot close the finding {closure['id']}: it does not exist. Open findings: {open_ids}.")
        finding["status"] = "closed"
        finding["closed"] = {"by": closure["by"], "text": closure["text"], "at": format_exact_time(now)}
    return findings


def _get_closure_key(closed: Mapping[str, str]) -> tuple[str, str]:
    return closed["by"], closed["text"]
