# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let a host report the escrow snapshots of a store that the controller cannot read."""

from __future__ import annotations

import time
from datetime import datetime, timezone

from ..snapshot.manifest import Manifest
from ..stores import open_store
from ..stores.spec import StoreSpec
from .escrows import Escrow, get_marks, list_escrows, locate_escrow
from .history import History, read_history
from .trials.proven import ESCROW, judge


def report_escrows(store: StoreSpec) -> list[Manifest]:
    """Return the cluster and the key marks of each escrow snapshot that has not failed. Raises CustodesError."""
    escrows = list_escrows(open_store(locate_escrow(store)), datetime.now(timezone.utc))
    history = read_history(open_store(store))
    manifests = [escrow.manifest for escrow in escrows if not has_failed(escrow, history)]
    return [{"cluster_id": one.get("cluster_id"), "escrow_of": {**get_marks(one)}} for one in manifests]


def has_failed(escrow: Escrow, history: History) -> bool:
    """Return whether prove_vault has failed to use an escrow snapshot since this one was made."""
    failures = judge(history["trials"], history["snapshot"], time.time(), ESCROW).failures
    return any(failure["ended_at"] > escrow.copy.entry.taken_at.timestamp() for failure in failures)
