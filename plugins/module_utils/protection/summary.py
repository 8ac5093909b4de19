# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Say what a run of protect_vault has achieved."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

Results = Mapping[str, Mapping[str, Any]]


class Summary(NamedTuple):
    """The lines for the user, and those of them for which the run fails."""

    lines: list[str]
    failures: list[str]


def summarize(controller: Mapping[str, Any], installed: Results, verified: Results) -> Summary:
    """Return the verdicts.

    Args:
        controller: the verdict of `proof.prove`, which counts unless a host has run the restore test.
        installed, verified: the results of these steps, by host.
    """
    proofs = [result["proof"] for result in verified.values() if result.get("proof", {}).get("text")]
    escrows = [result["escrow"] for result in verified.values() if "escrow" in result]
    verdicts = [*(proofs or [controller]), *escrows]
    lines = [verdict["text"] for verdict in verdicts]
    hosts: dict[str, list[str]] = {}
    for host, result in installed.items():
        if obstacle := result.get("sandbox_obstacle"):
            hosts.setdefault(obstacle, []).append(host)
    for obstacle, names in hosts.items():
        lines.append(f"Neither a restore test nor an escrow snapshot is possible on {', '.join(names)}: {obstacle}.")
    return Summary(lines, [verdict["text"] for verdict in verdicts if verdict["has_failed"]])
