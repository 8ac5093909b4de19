# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure how large a cluster is, and how much disk space it has left."""

from __future__ import annotations

import shutil
from collections import Counter
from collections.abc import Mapping

from ...base.untrusted import sanitize
from ..snapshot.passport import OTHER, get_passport

MAX_LEASE_PATHS = 20


def read_leases(manifest: Mapping[str, object]) -> dict[str, int] | None:
    """Return the number of leases by path, or None if the manifest is encrypted or has no passport."""
    passport = manifest.get("passport")
    has_counts = isinstance(passport, dict) and "leases" in passport
    return get_passport(manifest)["leases"] if has_counts else None


def limit_paths(leases: Mapping[str, int]) -> dict[str, int]:
    """Return the largest paths, and the sum of the rest as OTHER. The alert needs that sum even if it is 0."""
    named = Counter({path: count for path, count in leases.items() if path != OTHER})
    largest = dict(named.most_common(MAX_LEASE_PATHS))
    return {**largest, OTHER: sum(leases.values()) - sum(largest.values())}


def read_state_size(manifest: Mapping[str, object]) -> int | None:
    """Return the bytes of the uncompressed database, or None if the manifest lacks them."""
    return sanitize(manifest.get("state_size"), int) or None


def read_free_bytes(directory: str) -> int | None:
    """Return the free disk space, or None. A parent directory is no substitute, because it may be on another disk."""
    try:
        return shutil.disk_usage(directory).free
    except OSError:
        return None
