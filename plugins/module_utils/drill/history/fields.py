# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The fields of a drill record, as in docs/reference/schemas/drill-record.schema.json."""

from __future__ import annotations

from typing import Any, TypedDict

from ...vault.catalog.trials.tallies import Counts

RESTORED_ON, ISOLATED_NODE = "restored_on", "isolated_node"
"""A measurement of the Vault part, and its value if the drill has no DR cluster."""
DELIVERY, DELIVERED, ACCEPTED = "delivery", "delivered", "accepted"
"""A measurement of a part that sends an alert, and its values. ACCEPTED means that the receiver was not queried."""
SUBJECTS, COVERED, FOUND = "subjects", "covered", "found"
"""Measurements of a part's reach: a plural noun such as "hosts", how many of them the part covers, and how many the
search of the hosts found. FOUND is absent if nothing was searched."""
SURVEY, SURVEY_VERSION = "survey", "1"
"""The entry in ``versions`` of a run that has searched the hosts."""
SKIP_NOTE = "Skipped: "
"""The beginning of the deviation that has the reason of a skipped part."""
KILLED = "The drill was killed, or its controller was lost."
"""The abort reason of a record that the next drill has written."""


class Objective(TypedDict):
    """The limit for the measurement of a drill part."""

    description: str
    unit: str
    maximum: float


class Part(TypedDict):
    """A drill part. ``finished_at`` is None only in the journal."""

    name: str
    title: str
    started_at: str
    verdict: str
    finished_at: str | None
    objective: Objective
    measured: float | None
    measurements: dict[str, Any]
    fault: dict[str, Any] | None
    evidence: list[str]
    deviations: list[str]


class Finding(TypedDict):
    """A problem that stays in every record until somebody closes it."""

    id: str
    part: str
    text: str
    owner: str
    due: str
    status: str
    first_seen_in: str
    closed: dict[str, str] | None


class Backups(TypedDict):
    """The state of the snapshot stores at the start of a drill.

    Attributes:
        log_seconds_at_risk: the time whose writes the archived Raft log lacks. None without an archive.
        log_doubt: the reason why that time is not certain, or empty.
        restore_tests: the numbers by quarter.
    """

    rpo_objective_seconds: float
    log_seconds_at_risk: float | None
    log_doubt: str
    restore_tests: dict[str, Counts]
    problems: list[str]


class DrillRecord(TypedDict, total=False):
    """A record after `earlier.upgrade`, or the journal, which lacks the fields from ``finished_at`` on."""

    schema_version: int
    id: str
    mode: str
    operator: str
    approver: str
    participants: list[str]
    reason: str
    environment: str
    window: str
    started_at: str
    scope: list[str]
    not_drilled: dict[str, list[str]]
    versions: dict[str, str]
    backups: Backups
    parts: list[Part]
    findings: list[Finding]
    pending_result: dict[str, Any]
    finished_at: str
    outcome: str
    verdict: str
    sha256: str
    abort_reason: str | None
    previous: dict[str, str] | None
    signature: dict[str, str] | None
