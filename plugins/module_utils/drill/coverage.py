# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide what the drills of a quarter have covered, for the report, the audit and the metrics."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from ..vault.catalog.tallies import name_quarter
from .data_loss import MET, judge_loss
from .fields import ACCEPTED, DELIVERY, ISOLATED_NODE, RESTORED_ON, DrillRecord, Part

PART_LABELS = {
    "vault": "Vault",
    "logs": "Logs",
    "certificates": "Certificates",
    "alerting": "Alerting",
    "host_detection": "Host detection",
    "monitoring": "Monitoring",
}
"""The parts that a complete quarter needs."""
ALL_LABELS = {**PART_LABELS, "failover": "Failover"}


class Quarter(NamedTuple):
    """The drills of one environment in one calendar quarter (UTC), oldest first."""

    name: str
    environment: str
    drills: Sequence[DrillRecord]

    @property
    def title(self) -> str:
        """The name and the environment."""
        return f"{self.name} {self.environment}".strip()

    @property
    def parts(self) -> dict[str, Part]:
        """The newest result of each part that has run."""
        return {part["name"]: part for drill in self.drills for part in drill["parts"] if part["verdict"] != "skipped"}

    @property
    def not_drilled(self) -> list[str]:
        """The names of the required parts that have not run."""
        return [name for name in PART_LABELS if name not in self.parts]

    def list_gaps(self) -> list[str]:
        """Return a sentence for each reason why the quarter is not complete."""
        failed = [name for name, part in self.parts.items() if part["verdict"] != "passed"]
        groups = {"Not drilled": self.not_drilled, "Not passed": failed}
        gaps = [f"{gap}: {', '.join(map(get_label, names))}." for gap, names in groups.items() if names]
        losses = [loss for loss in map(judge_loss, self.drills) if loss]
        if losses and losses[-1].verdict != MET:
            gaps.append(f"Recovery point objective: {losses[-1].verdict}.")
        return gaps

    def describe(self) -> str:
        """Return the status, its reasons, and the limits of the results."""
        gaps = self.list_gaps()
        limits = [f"{get_label(name)}: {limit}." for name, part in self.parts.items() if (limit := name_limit(part))]
        return " ".join(["Incomplete." if gaps else "Complete.", *gaps, *limits])


def get_label(name: str) -> str:
    """Return the name of a part for readers."""
    return ALL_LABELS.get(name, name)


def name_limit(part: Part) -> str:
    """Return why a part proves less than its full form, or ""."""
    if part["measurements"].get(RESTORED_ON) == ISOLATED_NODE:
        return "one isolated node"
    return "accepted, receiver not queried" if part["measurements"].get(DELIVERY) == ACCEPTED else ""


def find_quarter(records: Sequence[DrillRecord], date: str, environment: str) -> Quarter:
    """Return the quarter of a date. A rehearsal, or a drill in staging, proves nothing about production."""
    name = name_quarter(date)
    drills = [one for one in records if one["mode"] == "drill" and one.get("environment", "") == environment]
    return Quarter(name, environment, [one for one in drills if name_quarter(one["started_at"]) == name])


def find_last_quarter(drills: Sequence[DrillRecord]) -> Quarter:
    """Return the quarter of the newest drill."""
    return find_quarter(drills, drills[-1]["started_at"], drills[-1].get("environment", ""))


def group_by_quarter(records: Sequence[DrillRecord], today: str) -> list[Quarter]:
    """Return each environment's quarters from `today` back to the first drill, including those without a drill."""
    drills = [record for record in records if record["mode"] == "drill"]
    months = [int(date[:4]) * 12 + int(date[5:7]) - 1 for date in (today, *(one["started_at"] for one in drills))]
    numbers = range(max(months) // 3, min(months) // 3 - 1, -1)
    dates = [f"{number // 4:04}-{number % 4 * 3 + 1:02}" for number in numbers]
    environments = sorted({drill.get("environment", "") for drill in drills}) or [""]
    return [find_quarter(drills, date, environment) for environment in environments for date in dates]
