# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A job that renews certificates, as the search of a host reports it."""

from __future__ import annotations

from dataclasses import dataclass, field

CRON, TIMER, AGENT = "cron", "timer", "agent"


@dataclass
class Renewal:
    """A cron job, a timer or an agent. All values are plain JSON, and none contains a secret.

    Args:
        name: the cron file or the unit. Two lines of one cron file have the same name.
        kind: CRON, TIMER or AGENT.
        files: the certificate files that the job names.
        ca_addresses: HOST:PORT of each CA that the job names.
        mounts: the Vault PKI mounts that the job names.
        problem: a sentence that says why the job does not work as a schedule, or "".
        evidence: a phrase about the job's last run.
        max_pause: the longest time between two runs in seconds. 0 for an agent, and if the time is unknown.
    """

    name: str
    kind: str
    files: list[str] = field(default_factory=list)
    ca_addresses: list[str] = field(default_factory=list)
    mounts: list[str] = field(default_factory=list)
    problem: str = ""
    evidence: str = ""
    max_pause: float = 0.0
