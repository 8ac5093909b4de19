# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out whether a cluster outgrows its disks or its recovery time. The alerts have the same limits."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from datetime import timedelta

from ...base.errors import FileError
from ...base.times import format_time
from ...report.charts import duration
from ..backup.capacity import read_leases, read_state_size
from ..catalog.copies import MAX_COMPARED
from ..catalog.fetch import FetchResult
from ..catalog.lineage import identify, relate
from ..catalog.trials.evidence import summarize
from ..catalog.trials.proven import find_last_passed_test
from ..recovery.restore.planning.requirements import check_space
from .estate import Estate, Finding
from .facts import Growth, Snapshot

MAX_NEW_LEASES = 10_000
MAX_LEASE_RATIO = 1.2
"""A path must exceed both limits, because a small count doubles easily, and a large one varies by thousands."""


def observe_growth(found: FetchResult) -> Growth:
    """Return the size of the recovery's choice, and the leases of the snapshot that is closest to one day older."""
    manifest, taken_at = found.manifest or {}, found.copy.entry.taken_at
    if found.info:
        growth = Growth(found.info.state_size, found.info.passport["leases"])
    else:
        growth = Growth(read_state_size(manifest), read_leases(manifest))
    day_before = taken_at - timedelta(days=1)
    older = [copy for copy in found.alternatives if copy.entry.has_manifest and copy.entry.taken_at < taken_at]
    older.sort(key=lambda copy: abs(copy.entry.taken_at - day_before))
    with suppress(FileError):
        for copy in older[:MAX_COMPARED]:
            earlier = copy.manifest() or {}
            is_own = relate(identify(earlier), identify(manifest)).is_one_line
            if is_own and not earlier.get("flagged"):
                span = taken_at - copy.entry.taken_at
                return growth._replace(earlier_leases=read_leases(earlier), seconds=span.total_seconds())
    return growth


def check_growth(estate: Estate) -> Iterator[Finding]:
    """Yield the findings for the newest snapshot. Without one, the verdicts already report that."""
    if not estate.snapshots:
        return
    newest = estate.snapshots[0]
    yield from _check_leases(newest.growth)
    yield from _check_disks(estate, newest.growth.state_size)
    yield from _check_restore_time(estate, newest)


def _check_leases(growth: Growth) -> Iterator[Finding]:
    if growth.leases is None:
        yield Finding("leases_growing", "Leases may be growing: no count was found in the backups.", checked=False)
        return
    large = {path: count for path, count in growth.leases.items() if count > MAX_NEW_LEASES}
    for path, count in large.items():
        subject = f"{path} has {count:,} leases"
        if growth.earlier_leases is None:
            yield Finding("leases_growing", f"{subject}, and no earlier count was read.", checked=False)
            continue
        before = growth.earlier_leases.get(path, 0)
        if count > max(before + MAX_NEW_LEASES, before * MAX_LEASE_RATIO):
            message = f"{subject}, and had {before:,} in a snapshot {duration(growth.seconds)} earlier."
            yield Finding("leases_growing", f"{message} Follow the runbook vault-leases-growing.md.")


def _check_disks(estate: Estate, state_size: int | None) -> Iterator[Finding]:
    if state_size is None:
        yield Finding("disk_too_small", "A disk may be too small: the database's size is not known.", checked=False)
        return
    subject = f"The database has {state_size / 2**20:.1f} MiB."
    known = {host: free for host, free in estate.free_bytes.items() if free is not None}
    for problem in check_space(known, state_size).problems:
        yield Finding("disk_too_small", f"{subject} {problem}")
    unread = ", ".join(sorted(estate.free_bytes.keys() - known.keys()))
    if unread or not known:
        message = f"The free disk space of {unread or 'the nodes'} is not known. {subject}"
        yield Finding("disk_too_small", message, checked=False)


def _check_restore_time(estate: Estate, snapshot: Snapshot) -> Iterator[Finding]:
    trials = [trial for store in estate.stores for trial in store.trials]
    test = find_last_passed_test(trials, summarize({**snapshot.manifest, "passport": snapshot.passport}))
    if test is None or not test["seconds"]:
        yield Finding("restore_too_slow", "A restore may be too slow: no restore test has timed one.", checked=False)
    elif test["seconds"] > estate.rto:
        yield Finding(
            "restore_too_slow",
            f"The restore test of {format_time(test['ended_at'])} took {test['seconds']} s, but the recovery time "
            f"objective is {estate.rto:.0f} s. Follow the runbook vault-leases-growing.md.",
        )
