# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Combine identical suspicious processes into one finding."""

from __future__ import annotations

from typing import Any, Optional

from ..budgets import UNKNOWN_UID
from ..findings import Finding, create_finding


class Group:
    """Processes with the same rule, program, user and location."""

    def __init__(self, severity: Optional[str], summary: str, subject: str, evidence: dict[str, Any]) -> None:
        self.severity = severity
        self.summary = summary
        self.subject = subject
        self.evidence = evidence
        self.pids: dict[int, None] = {}
        self.peers: dict[str, None] = {}
        self.containers: dict[str, None] = {}


def make_finding(key: tuple[str, ...], group: Group) -> Finding:
    """Return the finding of a group. The key consists of rule, location, program and user ID."""
    evidence = {"pids": list(group.pids), **group.evidence}
    evidence.update({"peers": list(group.peers)} if group.peers else {})
    if len(group.containers) > 1:
        evidence["containers"] = list(group.containers)
    finding = create_finding(key[0], group.subject, group.summary, evidence, key[1:], group.severity)
    return finding._replace(user=parse_user(key[3]))


def parse_user(uid: str) -> int:
    """Return the user who pays for a group."""
    return int(uid) if uid.isdigit() else UNKNOWN_UID


def adjust_severity(rule: str, location: str) -> Optional[str]:
    """Return a lower severity in containers, where replaced images and programs in /tmp are usually harmless."""
    if location != "container":
        return None
    return {"process.deleted_executable": "low", "process.temporary_executable": "medium"}.get(rule)
