# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Limit the number and size of the recorded findings, so that no user can displace the findings about root."""

from __future__ import annotations

import json
from collections import Counter, defaultdict
from collections.abc import Iterable

from ...base.host.budgets import Budget
from ..findings import Finding, create_finding
from ..rules import SEVERITIES
from . import floods

MAX_OPEN_FINDINGS = 500
"""Maximum recorded findings about root per severity, so that many minor findings cannot displace a critical one."""
MAX_USER_FINDINGS = 125
"""Maximum recorded findings per severity for each other user. All these users together have four times as many."""
RESERVE_DIVISOR = 25
"""If these slots are used up, each rule can still have this fraction of them, so that a flood hides no other rule."""
SLOT_BYTES = 4096
"""A finding about a user, a process or a listener counts once more for each multiple of this size."""
MAX_USER_BYTES = 384 * 1024
"""Maximum size of one scanner's findings for each user other than root. The result of a child process must fit."""
FINDING_BYTES = 1024
"""The cost of a finding in addition to its size, for the time that its evidence takes."""
_PROCESS_RULES = ("process.", "listener.")
"""Prefixes of the rules that have their own slots, because /proc does not reliably show who caused a finding."""


class Quota:
    """Limits the findings of each user while a scanner creates them. Root has no limit."""

    def __init__(self, blind_spots: list[str]) -> None:
        self._budget = Budget(MAX_USER_BYTES, 0)
        self._blind_spots = blind_spots

    def admit(self, uid: int) -> bool:
        """Return whether the user can have another finding. If not, add a blind spot."""
        if not uid or self._budget.get_rest(uid) > 0:
            return True
        message = "A user has too many suspicious processes or sockets; the rest were not reported."
        if message not in self._blind_spots:
            self._blind_spots.append(message)
        return False

    def charge(self, finding: Finding) -> None:
        """Subtract a finding from the quota of its user."""
        if finding.user:
            self._budget.charge(finding.user, FINDING_BYTES + len(json.dumps(finding)))


class Slots:
    """The room for findings in one run. Processes and listeners never share slots with other findings."""

    def __init__(self) -> None:
        self._budgets: dict[tuple[bool, str], Budget] = defaultdict(
            lambda: Budget(MAX_USER_FINDINGS, MAX_OPEN_FINDINGS)
        )
        self._reserves: dict[tuple[str, str], Budget] = defaultdict(
            lambda: Budget(MAX_USER_FINDINGS // RESERVE_DIVISOR, MAX_OPEN_FINDINGS // RESERVE_DIVISOR)
        )
        self.rejected: list[Finding] = []

    def _get_budget(self, finding: Finding) -> Budget:
        # Any user can cause blind spots and state.full, so they have their own slots (blind spots: for each scanner).
        name = finding.subject if finding.rule in ("scan.blind_spot", "state.full", floods.RULE) else finding.severity
        return self._budgets[_is_about_process(finding), name]

    def keep(self, finding: Finding) -> None:
        """Count a finding that is already recorded."""
        for budget in (self._get_budget(finding), self._reserves[finding.rule, finding.severity]):
            budget.charge(finding.user, _count_slots(finding))

    def replace(self, old: Finding, new: Finding) -> bool:
        """Count the new version of a finding that keep() has counted, and return whether there is room for it."""
        if (old.user, old.severity) != (new.user, new.severity):
            return self.admit(new)
        growth = 0 if old == new else _count_slots(new) - _count_slots(old)
        return growth <= 0 or self._get_budget(new).take(new.user, growth)

    def admit(self, finding: Finding) -> bool:
        """Count a new finding, and return whether there is room for it."""
        budgets = self._get_budget(finding), self._reserves[finding.rule, finding.severity]
        has_room = _count_slots(finding) <= max(budget.get_rest(finding.user) for budget in budgets)
        if has_room:
            self.keep(finding)
        else:
            self.rejected.append(finding)
        return has_room

    def list_overflow_findings(self, counted: Iterable[floods.Batch]) -> list[Finding]:
        """Return the findings that count the rejected ones, separately for root and for processes and listeners.

        Args:
            counted: the floods, whose own findings have that count.
        """
        kinds = {batch._replace(episode_id="") for batch in counted}
        overflows: dict[tuple[bool, bool], Counter[str]] = defaultdict(Counter)
        for finding in self.rejected:
            if floods.Batch.of(finding, "") not in kinds:
                overflows[bool(finding.user), _is_about_process(finding)][finding.severity] += 1
        findings = []
        for (is_user, is_process), overflow in overflows.items():
            counts = ", ".join(f"{count} {severity}" for severity, count in overflow.items())
            limit = "for users other than root" if is_user else f"of {MAX_OPEN_FINDINGS} per severity"
            noun = "process and listener findings" if is_process else "findings"
            summary = f"The number of {noun} exceeds the limit {limit}. Not listed individually: {counts}."
            key = (["users"] if is_user else []) + (["processes"] if is_process else [])
            worst = max(overflow, key=SEVERITIES.index)
            findings.append(create_finding("state.full", "findings", summary, overflow, key, severity=worst))
        return findings


def _is_about_process(finding: Finding) -> bool:
    return finding.rule.startswith(_PROCESS_RULES)


def _count_slots(finding: Finding) -> int:
    return 1 + len(json.dumps(finding)) // SLOT_BYTES if finding.user or _is_about_process(finding) else 1
