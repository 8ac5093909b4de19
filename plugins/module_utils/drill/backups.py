# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the restore tests and the state of the log archive for a drill's record. Every request only reads."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from datetime import datetime, timezone

from ..base.errors import CustodesError
from ..vault.assessment.facts import Log
from ..vault.assessment.log_status import observe_log
from ..vault.backup.schedule import DEFAULT_RPO
from ..vault.catalog.choice import CANDIDATES
from ..vault.catalog.fetch import FetchResult, preview
from ..vault.catalog.trials.evidence import read_tallies, summarize_found
from ..vault.catalog.trials.tallies import merge_counts, sum_by_quarter
from ..vault.raft_log.archive import open_archive
from ..vault.stores import open_store
from ..vault.stores.base import Store
from ..vault.stores.spec import StoreSpec
from .history.fields import Backups


def observe_backups(stores: Sequence[StoreSpec], rpo: float | None, read_index: Callable[[], int]) -> Backups:
    """Return the facts. An unreadable store is one of them, and does not stop the drill.

    Args:
        rpo: the objective in seconds. By default, that of the log archive or of the newest snapshot.
        read_index: returns the applied Raft index of production, or 0.
    """
    problems = [] if stores else ["vault_store is not set."]
    readings = []
    logs: list[Log] = []
    for options in stores:
        try:
            store = open_store(options)
            found = _find_newest(store, problems)
            readings.append(sum_by_quarter(read_tallies(store), summarize_found(found) if found else {}))
            if found and open_archive(store).read_head() and (log := observe_log(store, found, read_index())):
                logs.append(log)
                rpo = rpo or log.rpo
            if found and found.manifest:
                rpo = rpo or found.manifest.get("rpo_seconds")
        except CustodesError as error:
            problems.append(str(error))
    best = min(logs, key=lambda one: (one.doubt is not None, one.seconds_at_risk), default=None)
    quarters = sorted({quarter for reading in readings for quarter in reading})
    return Backups(
        rpo_objective_seconds=rpo or DEFAULT_RPO,
        log_seconds_at_risk=best.seconds_at_risk if best else None,
        log_doubt=best.doubt.reason if best and best.doubt else "",
        restore_tests={name: merge_counts([one[name] for one in readings if name in one]) for name in quarters},
        problems=list(dict.fromkeys(problems)),
    )


def _find_newest(store: Store, problems: list[str]) -> FetchResult | None:
    """The failed tests of a store without a usable snapshot still count."""
    try:
        return preview([store], candidates=CANDIDATES, now=datetime.now(timezone.utc), max_bytes=0)
    except CustodesError as error:
        problems.append(str(error))
        return None
