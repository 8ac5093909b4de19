# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether to flag a new snapshot, by comparing it with the last valid snapshot."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ..snapshot.archive import SnapshotInfo
from ..snapshot.manifest import Origin


def get_flag_reason(
    info: SnapshotInfo, origin: Origin, last_manifest: Mapping[str, Any] | None, max_key_loss_percent: float
) -> str | None:
    """Compare a snapshot with the last valid one. Return the reason to flag the new snapshot, or None.

    Args:
        last_manifest: manifest of the last valid snapshot.
        max_key_loss_percent: maximum percentage of keys that may be lost between two snapshots.
    """
    if last_manifest is None:
        return None
    reasons = []
    index, keys = last_manifest.get("index"), sum((last_manifest.get("key_counts") or {}).values())
    current_keys = sum(info.key_counts.values())
    if isinstance(index, int) and info.index < index:
        reasons.append(f"its Raft index is lower than before ({info.index}, was {index})")
    if current_keys < keys * (1 - max_key_loss_percent / 100):
        reasons.append(f"it has {current_keys} keys, down from {keys} (a loss of more than {max_key_loss_percent:g}%)")
    if not reasons:
        return None
    if last_manifest.get("cluster_id") != origin.cluster_id:
        reasons.append(
            f"it is from another cluster ({origin.cluster_id}, was {last_manifest.get('cluster_id')}), so "
            "either Vault was initialized again, or two clusters share this destination and each needs its own prefix"
        )
    return f"compared with {last_manifest.get('name')}, {', and '.join(reasons)}"
