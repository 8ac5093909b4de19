# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sum up the many findings of one rule that one scan has opened, so that they cause one notification.

Each of them is still recorded and logged. A finding that a later scan opens is no part of the flood, so a flood cannot
prepare a hiding place.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from ...notify.events import RULES_OF_ANY_USER
from ..findings import Finding, create_finding

RULE = "state.flood"
MAX_SINGLE_FINDINGS = 20
"""More findings than this in one batch are a flood."""


class Batch(NamedTuple):
    """What the findings of a flood have in common. `episode_id` identifies the scan that opened them."""

    rule: str
    severity: str
    user: str
    episode_id: str

    @classmethod
    def of(cls, finding: Finding, episode_id: str) -> Batch:
        """Return the batch of a finding."""
        return cls(finding.rule, finding.severity, str(finding.user), episode_id)


def find(recorded: Iterable[tuple[Finding, str]], unrecorded: Mapping[Batch, int]) -> dict[Batch, Finding]:
    """Return a finding for each flood. It stays open until the last of its findings has ended.

    Args:
        recorded: each open finding, with its episode ID.
        unrecorded: the number of findings that have no room, by their batch without an episode ID.
    """
    batches: dict[Batch, list[Finding]] = defaultdict(list)
    reported = set()
    for finding, episode_id in recorded:
        if finding.rule == RULE:
            reported.add(finding.key[: len(Batch._fields)])
        elif finding.severity not in ("info", "low"):
            batches[Batch.of(finding, episode_id)].append(finding)
    return {
        batch: _describe(batch, members, unrecorded.get(batch._replace(episode_id=""), 0))
        for batch, members in batches.items()
        if len(members) > MAX_SINGLE_FINDINGS or batch in reported
    }


def _describe(batch: Batch, members: list[Finding], unrecorded: int) -> Finding:
    count, first = len(members) + unrecorded, members[0]
    summary = f"One scan has found many cases of {batch.rule}. Open now: {count}. The first one: {first.summary}"
    evidence = {"count": count, "unrecorded": unrecorded, "subjects": [member.subject for member in members]}
    # Only the count shows a further finding that has no room. A user must not be able to page with each change of it.
    is_only_from_root = not first.user and not batch.rule.startswith(RULES_OF_ANY_USER)
    key = [*batch, str(unrecorded) if is_only_from_root else ""]
    return create_finding(RULE, batch.rule, summary, evidence, key, batch.severity)._replace(user=first.user)
