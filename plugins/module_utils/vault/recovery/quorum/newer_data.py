# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the lost nodes that have writes which no survivor has. A recovery would discard these writes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ....report.model import Fix
from ....report.risks import Risk
from ...node.raft_position import Position
from .nodes import Node

_START = Position(term=0, index=0)


def count_newer_entries(lost_nodes: Sequence[Node], survivors: Sequence[Node]) -> dict[str, int]:
    """Return the lost nodes that are ahead of every survivor, each with the number of entries."""
    counts = {}
    for node in lost_nodes:
        applied = node.data.get("applied") or _START
        count = min(_count_missing(survivor, applied) for survivor in survivors)
        if count > 0:
            counts[node.name] = count
    return counts


def _count_missing(survivor: Node, committed: Position) -> int:
    """The survivor's log counts as its data, because the recovery applies all of it."""
    applied = survivor.data.get("applied") or _START
    logged = survivor.data.get("logged") or _START
    missing = committed["index"] - max(applied["index"], logged["index"])
    if missing <= 0 and logged["term"] < committed["term"]:
        # The log of a deposed leader ends with entries that the next leader has replaced.
        return committed["index"] - applied["index"]
    return missing


def list_risks(counts: Mapping[str, int], survivors: Sequence[str], may_have_peers_json: bool) -> list[Risk]:
    """Return a risk for each node in the result of `count_newer_entries`."""
    names = ", ".join(survivors)
    risks = []
    for name, count in counts.items():
        entries = "1 Raft entry" if count == 1 else f"{count} Raft entries"
        text = (
            f"{name} is declared lost, but has newer data than every survivor: {entries} that did not reach {names}. "
            "The recovered cluster would lack these writes."
        )
        advice = f"Start {name} with its data instead, and unseal it. If no leader is elected, run this again."
        if may_have_peers_json:
            advice = (
                f"An earlier run may have written peers.json on {names}, so starting {name} now could create a second "
                "cluster. To keep the writes, see 'A lost node has newer data' in the runbook vault-quorum-lost.md."
            )
        risks.append(Risk(f"newer_data:{name}", text, Fix(advice)))
    return risks
