# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Metrics of the log archive for Prometheus."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from ...base.host.textfile import Family, render_gauges

PREFIX = "vault_snapshot_log_"

_NODE_METRICS = {
    "shipping": "Whether this node is responsible for archiving the Raft log.",
    "rpo_seconds": "Recovery point objective of the log archive.",
    "readable_timestamp_seconds": "Time at which the agent last could read the Raft log of this node, or 0.",
}
# Only the node that ships has these. They have the label `destination`.
_DESTINATION_METRICS = {
    "complete_until_timestamp_seconds": "Time up to which a destination has every write. It advances while Vault is "
    "idle.",
    "trusted": "0 if the archive has failed its proof or has an unknown operation, otherwise 1.",
    "last_proof_timestamp_seconds": "Time at which a snapshot plus the archived log last matched a later snapshot. It "
    "starts with the chain, and advances while there is nothing to prove.",
}


def locate(snapshot_metrics: Path) -> Path:
    """Return the path of the metrics file, which is next to that of the snapshots."""
    return snapshot_metrics.with_suffix(".log.prom")


def render(node: Mapping[str, float], destinations: Mapping[str, Mapping[str, float]], vault: str) -> str:
    """Return the content of the metrics file. `vault` is the value of that label, which is omitted if it is empty."""
    labels = {"vault": vault} if vault else {}
    families: list[Family] = [(name, text, [(labels, node[name])]) for name, text in _NODE_METRICS.items()]
    for name, text in _DESTINATION_METRICS.items():
        samples = [({"destination": label, **labels}, values[name]) for label, values in destinations.items()]
        families.append((name, text, samples))
    return render_gauges(PREFIX, families)
