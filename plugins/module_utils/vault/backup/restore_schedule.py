# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let the backup's heartbeat report a restore test that keeps failing or has stopped.

The test may run on another host. So each run leaves in the store the time by which the next one must have ended.

A killed run records no result, so it counts as a test that has stopped.

The test counts from the first result that it writes to the store. It has stopped 12 hours after its timer's second
missed run, or after eight days if it has no timer.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from functools import partial

from ...base.errors import FileError
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from ...base.times import format_utc
from ...net.deadline import run_within
from ..catalog.trials.evidence import REPEATED, read_record, read_tallies, write_record
from ..catalog.trials.proven import RESTORE_TEST, Trial, judge, list_own
from ..snapshot.authentication import NO_KEYS
from ..snapshot.manifest import Manifest
from ..stores.base import EVIDENCE, MANIFEST_SUFFIX, Store

ROUND_SECONDS = 12 * 3600
"""The timers of six nodes start within this time."""
_UNKNOWN_SCHEDULE_SECONDS = 8 * 86400
"""The limit of the alert VaultRestoreTestStale."""
_SECONDS = 60.0
"""The time that one store may add to a backup."""


def find_overdue_time(run: Runner, timer: str, now: float) -> int:
    """Return the Unix time at which a timer has missed two runs."""
    systemd = Systemd(run)
    calendars = systemd.find(timer).list_calendars()
    if times := [time for calendar in calendars for time in systemd.list_elapses(calendar, 2, is_local=True)]:
        return int(max(times)) + ROUND_SECONDS
    return int(now) + _UNKNOWN_SCHEDULE_SECONDS


def end_schedule(store: Store) -> None:
    """Record that no further test is expected. Raises FileError."""
    trials = read_record(store)
    if any(trial["overdue_at"] for trial in trials):
        write_record(store, [{**trial, "overdue_at": 0} for trial in trials], read_tallies(store))


def check_schedule(stores: Sequence[Store], newest: Manifest, now: float) -> str:
    """Return why the heartbeat must report a failure, or "". The backup itself reports a store that does not work."""
    if newest.get("seal_type") == "shamir":
        return ""
    records: list[list[Trial]] = []
    for store in stores:
        with suppress(FileError):
            run_within(partial(_collect_tests, store, newest, records), _SECONDS)
    tests = max(filter(None, records), key=lambda record: record[-1]["ended_at"], default=[])
    if not tests or not tests[-1]["overdue_at"]:
        return ""
    if now > tests[-1]["overdue_at"]:
        return (
            f"The restore test has stored no result since {format_utc(tests[-1]['ended_at'])}. Follow the runbook "
            f"vault-restore-test-failed.md. If its host was removed, delete {EVIDENCE}{MANIFEST_SUFFIX} in the store."
        )
    standing = judge(tests, tests[-1]["snapshot"], now)
    if len(standing.failures) >= REPEATED:
        return f"The restore test keeps failing. {standing.describe_failure()}"
    return ""


def _collect_tests(store: Store, newest: Manifest, records: list[list[Trial]]) -> None:
    # A test that lacks the key must not count as stopped. A forged record gains nothing over a deleted one here.
    trials = read_record(store, NO_KEYS)
    records.append([trial for trial in list_own(trials, newest) if trial["by"] == RESTORE_TEST])
