# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Combine identical suspicious processes into one finding."""

from __future__ import annotations

from typing import Any, Optional

from ..budgets import UNKNOWN_UID
from ..findings import Finding, create_finding
from ..rules import RULES, SEVERITIES

_SEVERITIES_IN_CONTAINERS = {
    "process.deleted_executable": "low",
    "process.temporary_executable": "medium",
    "process.unusual_executable": "low",
}


class Group:
    """Processes with the same rule, location, program, user and match."""

    def __init__(self, severity: Optional[str], summary: str, subject: str, evidence: dict[str, Any]) -> None:
        self.severity = severity
        self.summary = summary
        self.subject = subject
        self.evidence = evidence
        self.pids: dict[int, None] = {}
        self.containers: dict[str, None] = {}
        self.unless_packaged: tuple[str, ...] = ()

    def raise_severity(self, rule: str, severity: Optional[str]) -> None:
        """Use the severity of the worst process, so that a harmless process cannot hide another one."""
        default = RULES[rule].severity
        self.severity = max(self.severity or default, severity or default, key=SEVERITIES.index)


def make_finding(key: tuple[str, ...], group: Group) -> Finding:
    """Return the finding of a group. The key consists of rule, location, program, user ID and any further parts."""
    evidence = {"pids": list(group.pids), **group.evidence}
    if len(group.containers) > 1:
        evidence["containers"] = list(group.containers)
    finding = create_finding(key[0], group.subject, group.summary, evidence, key[1:], group.severity)
    return finding._replace(user=parse_user(key[3]), unless_packaged=group.unless_packaged)


def parse_user(uid: str) -> int:
    """Return the user who pays for a group."""
    return int(uid) if uid.isdigit() else UNKNOWN_UID


def adjust_severity(rule: str, location: str, matched: str) -> Optional[str]:
    """Return a lower severity in containers, whose images have their own paths and libraries, and get replaced."""
    if location == "container" and rule == "process.library_hijack" and matched.startswith(("/usr/", "/lib", "lib")):
        return "low"
    return _SEVERITIES_IN_CONTAINERS.get(rule) if location == "container" else None
