# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The progress of one run of a quorum recovery."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

from ..engine.stored import Stored
from .plan import Plan


@dataclass
class StrayNode(Stored):
    """A lost node that has not opened its empty directory. It may use another one, which still has the old data."""

    host: str
    problems: str


@dataclass
class QuorumRun(Stored):
    """What the steps of this run have found out.

    Attributes:
        raft_data: the reports of the hosts or the pods, for `observation.check_quorum`.
        backup: the directory with the copy of the survivors' data.
        started: hosts of the lost nodes that this run has started.
        has_missed_keys: a node did not serve requests at the first attempt, because it could not decrypt its data.
        voter_problem: why a planned voter was not promoted.
        voters: the number of voters that autopilot has reported at the end, or 0.
    """

    raft_data: list[dict[str, Any]] = field(default_factory=list)
    plan: Plan = field(default_factory=Plan)
    backup: str = ""
    started: list[str] = field(default_factory=list)
    stray: StrayNode | None = None
    has_missed_keys: bool = False
    voter_problem: str = ""
    voters: int = 0

    @property
    def to_start(self) -> list[str]:
        """The hosts of the lost nodes that this run has yet to start."""
        return [host for host in self.plan.to_rejoin if host not in self.started]

    @property
    def absent(self) -> list[str]:
        """The lost nodes that cannot join, because their hosts are unreachable."""
        return [name for name in self.plan.lost if name not in self.plan.to_rejoin]

    def get_urls(self, names: Iterable[str]) -> list[str]:
        """Return the API addresses of these hosts or pods."""
        urls = {report["name"]: report["url"] for report in self.raft_data}
        return [urls[name] for name in names]
