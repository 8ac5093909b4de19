# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The recovery's choice of a snapshot. The assessment makes the same choice."""

from __future__ import annotations

from collections.abc import Sequence

from ...backup.clusters import describe_other_cluster
from ...backup.fetch import FetchResult
from ...backup.tampering import Fetch, fetch_despite_tampering
from ...base.errors import MixedClustersError
from ...stores.base import Store


def choose_in_stores(stores: Sequence[Store], candidates: int, fetch_from: Fetch) -> FetchResult:
    """Return the chosen snapshot. Raises the errors of `fetch_from` and of `require_one_cluster`."""
    return require_one_cluster(fetch_despite_tampering(stores, fetch_from), candidates)


def require_one_cluster(found: FetchResult, candidates: int) -> FetchResult:
    """Return the snapshot. Raises MixedClustersError if only its age sets it apart from one of another cluster."""
    if problem := describe_other_cluster(found, candidates):
        raise MixedClustersError(f"Cannot choose a snapshot: {problem}")
    return found
