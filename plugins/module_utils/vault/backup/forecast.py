# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Predict what a bucket will store in a year, and whether a recovery will still be able to read all that it needs.

A rule is a danger if it *may* act on one of our objects. It frees space only if it acts on *all* of their kind.
"""

from __future__ import annotations

import math
import time
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from ...base.durations import parse_duration
from ...base.errors import FileError
from ..catalog.abandoned import KEPT_SECONDS
from ..catalog.copies import isolate_store
from ..snapshot.names import ESCROW_FOLDER, KIT_FOLDER, LOG_FOLDER, SERVER_FILES_FOLDER, format_cluster
from ..stores.base import KIT_RECORD, MANIFEST_SUFFIX, Store
from ..stores.lifecycle import Action, Lifecycle, Rule
from ..stores.s3_lifecycle import parse_s3_lifecycle, recommend_rules
from .lock_times import get_lock_days, get_longest_days
from .retention import Retention
from .schedule import DAY, HOUR, get_interval

YEAR_DAYS = 365
_MANIFEST_BYTES = 8 * 1024
"""The usual size of a manifest or a record."""
_MAX_PROBLEMS = 10
_LOG = f"{LOG_FOLDER}/"
_SEE_RULES = "See docs/runbooks/alerts/vault-bucket-at-risk.md."


class Usage(NamedTuple):
    """How the backups use a store.

    Attributes:
        prefix: the store's prefix, with a slash at its end unless it is empty.
        interval_days: the time between two snapshots in this store.
        log_days: the days for which it keeps an archived log, or 0.
        lock_days: the days of the options' lock on each snapshot, or 0.
        longest_lock_days: the days for which some snapshot stays locked, if the bucket can lock.
        cluster: the cluster's name, with which the name of a snapshot begins, or "" if it is not known.
        snapshot_bytes, program_bytes: the size of one snapshot, and that of all saved programs and earlier escrow
            snapshots. Each is 0 if it is not known.
    """

    prefix: str
    retention: Retention | None
    interval_days: float
    log_days: float
    lock_days: float
    longest_lock_days: float
    tags: Mapping[str, str]
    cluster: str
    snapshot_bytes: int
    program_bytes: int

    @classmethod
    def of(
        cls,
        options: Mapping[str, Any],
        rpo: float | None = None,
        log_days: float = 0,
        cluster: str = "",
        snapshot_bytes: int = 0,
        program_bytes: int = 0,
    ) -> Usage:
        """Return the usage of a destination. Without `rpo`, in seconds, the backups are nightly. Raises ConfigError."""
        own_interval = parse_duration(options.get("interval_hours") or 0, "h") * HOUR
        return cls(
            prefix=f"{(options.get('prefix') or '').strip('/')}/".lstrip("/"),
            retention=Retention.from_options(options["retention"]) if options.get("retention") else None,
            interval_days=max(get_interval(rpo) if rpo else DAY, own_interval) / DAY,
            log_days=log_days,
            lock_days=get_lock_days(options),
            longest_lock_days=get_longest_days(options),
            tags={str(name): str(value) for name, value in (options.get("tags") or {}).items()},
            cluster=cluster,
            snapshot_bytes=snapshot_bytes,
            program_bytes=program_bytes,
        )


class Forecast(NamedTuple):
    """The state of a store after a year.

    Attributes:
        problems: a message with its fix for each rule that reaches a needed object, and for growth without a limit.
        stored_bytes: the size of all versions of the snapshots, the escrow snapshot and the programs, without the log.
        unknown: why the bucket's settings are unreadable, or "". The size then assumes the recommended ones.
    """

    problems: Sequence[str]
    stored_bytes: int
    unknown: str = ""

    @property
    def warnings(self) -> list[str]:
        """The problems, and the reason why none is known."""
        return [self.unknown] if self.unknown else list(self.problems)


class _Objects(NamedTuple):
    """One kind of our objects. It must exist for `kept_days`, and be readable without delay for `read_days`."""

    title: str
    key_start: str
    min_bytes: float
    max_bytes: float
    kept_days: float = math.inf
    read_days: float = math.inf

    def may_match(self, rule: Rule) -> bool:
        rest = rule.prefix[len(self.key_start) :]
        # Only the log has further folders.
        has_some_keys = rule.prefix.startswith(self.key_start) and (self.key_start.endswith(_LOG) or "/" not in rest)
        has_some_sizes = rule.min_bytes <= self.max_bytes and self.min_bytes <= rule.max_bytes
        return has_some_sizes and (has_some_keys or self.key_start.startswith(rule.prefix))

    def find_days(self, rules: Sequence[Rule], action: Action) -> float:
        """Return the age at which an action is certain for all of these objects. Without such a rule, infinity."""
        certain = [rule for rule in rules if rule.action is action and not rule.is_partial]
        by_key = [rule for rule in certain if self.key_start.startswith(rule.prefix)]
        by_size = [rule for rule in by_key if rule.min_bytes <= self.min_bytes and self.max_bytes <= rule.max_bytes]
        return min((rule.days for rule in by_size), default=math.inf)


def forecast_store(store: Store, usage: Usage) -> Forecast:
    """Read the settings of a store's bucket, and return the forecast. Each message names the store."""
    try:
        with isolate_store(store):
            lifecycle = store.read_lifecycle()
    except FileError as error:
        unknown = f"It is not known whether the lifecycle rules of {store.label} keep the backups. {error}"
        return forecast_recommended(usage)._replace(unknown=unknown)
    found = forecast(lifecycle, usage, time.time())
    return found._replace(problems=[f"{store.label}: {problem} {_SEE_RULES}" for problem in found.problems])


def forecast_recommended(usage: Usage) -> Forecast:
    """Return the forecast for a versioned bucket that has only the recommended rules."""
    return forecast(parse_s3_lifecycle(recommend_rules([usage.prefix]), "Enabled"), usage, 0)


def forecast(lifecycle: Lifecycle, usage: Usage, now: float) -> Forecast:
    """Return what a bucket with these settings does to the backups in the year after the Unix time `now`."""
    in_time = [rule for rule in lifecycle.rules if rule.starts_at <= now + YEAR_DAYS * DAY]
    rules = [rule for rule in in_time if rule.tags.items() <= usage.tags.items()]
    lifecycle = lifecycle._replace(rules=rules)
    rotated, lasting = _list_objects(usage)
    count = _count_snapshots(lifecycle, usage, rotated[0])
    # The escrow snapshot is one more.
    stored_bytes = round((count + 1) * (usage.snapshot_bytes + _MANIFEST_BYTES)) + usage.program_bytes
    problems = [*_iter_growth(lifecycle, usage, rotated, count), *_iter_losses(lifecycle, usage, rotated + lasting)]
    return Forecast(list(dict.fromkeys(problems))[:_MAX_PROBLEMS], stored_bytes)


def _list_objects(usage: Usage) -> tuple[list[_Objects], list[_Objects]]:
    """Return the objects that the backups replace, with the snapshots first, and those that are stored only once."""
    prefix, size = usage.prefix, usage.snapshot_bytes
    start = f"{prefix}{format_cluster(usage.cluster)}-" if usage.cluster else prefix
    # A recovery reads the newest snapshot, even after a failed run, and the one before the start of the log.
    read_days = usage.log_days + 2 * usage.interval_days
    # Without a retention, the owner may let the bucket delete the older snapshots.
    kept_days = max([read_days, *(days for _step, days in _list_periods(usage))])
    if usage.retention and usage.retention.keep_key_generations:
        kept_days = math.inf
    rotated = [
        _Objects("snapshots that are still needed", start, size, math.inf, kept_days, read_days),
        _Objects("manifests", start, _MANIFEST_BYTES, _MANIFEST_BYTES, kept_days, kept_days),
    ]
    if usage.log_days:
        log_days = max(read_days, KEPT_SECONDS / DAY)
        rotated.append(_Objects("the archived log", prefix + _LOG, 1, math.inf, log_days, log_days))
    lasting = [
        _Objects("the escrow snapshot", f"{prefix}{ESCROW_FOLDER}/", 1, math.inf),
        _Objects("the saved programs", f"{prefix}{SERVER_FILES_FOLDER}/", 1, math.inf),
        _Objects("the kit's content", f"{prefix}{KIT_FOLDER}/", 1, math.inf),
        _Objects("the kit's record", prefix + KIT_RECORD + MANIFEST_SUFFIX, 1, _MANIFEST_BYTES),
    ]
    return rotated, lasting


def _list_periods(usage: Usage) -> list[tuple[float, float]]:
    """Return for each rule of the retention the days between its snapshots, and the age of its oldest one."""
    rule, interval = usage.retention, usage.interval_days
    if rule is None:
        return []
    counts = ((interval, rule.min_count), (HOUR / DAY, rule.hourly), (1, rule.daily), (7, rule.weekly))
    steps = [(max(step, interval), count) for step, count in (*counts, (30, rule.monthly))]
    return [(interval, rule.max_age_days), *((step, step * count) for step, count in steps)]


def _iter_losses(lifecycle: Lifecycle, usage: Usage, kinds: Sequence[_Objects]) -> Iterator[str]:
    def is_too_early(rule: Rule, kind: _Objects) -> bool:
        # A lock stops the deletion of a version, but neither a delete marker nor a transition.
        limits = {
            Action.EXPIRE: kind.kept_days,
            Action.ARCHIVE: kind.read_days,
            Action.ARCHIVE_VERSIONS: min(kind.read_days, usage.longest_lock_days) if lifecycle.keeps_versions else 0,
        }
        return rule.days < limits.get(rule.action, 0)

    if lifecycle.leaves_markers and not lifecycle.keeps_versions:
        yield "the versioning is suspended, so the agents' key can destroy each new snapshot. Enable it again."
    for rule in lifecycle.rules:
        if titles := [kind.title for kind in kinds if kind.may_match(rule) and is_too_early(rule, kind)]:
            when = f"after {rule.days:g} days"
            if rule.starts_at:
                when = time.strftime("from %Y-%m-%d on", time.gmtime(rule.starts_at))
            yield (
                f"{when}, the lifecycle rule {rule.name!r:.100} {rule.action.value} {', '.join(titles)}. A recovery "
                "could not read them. Remove that action, or narrow the rule's filter."
            )


def _iter_growth(lifecycle: Lifecycle, usage: Usage, rotated: Sequence[_Objects], count: float) -> Iterator[str]:
    def lacks(action: Action) -> bool:
        return any(kind.find_days(lifecycle.rules, action) >= YEAR_DAYS for kind in deleted)

    is_expired = rotated[0].find_days(lifecycle.rules, Action.EXPIRE) < math.inf
    deleted = rotated if usage.retention or is_expired else rotated[2:]
    scope = f"for all objects below {usage.prefix}" if usage.prefix else "for all objects"
    if lifecycle.keeps_versions and lacks(Action.EXPIRE_VERSIONS):
        yield (
            f"the bucket grows without limit, to {count:,.0f} snapshots in a year, because deleted objects stay as "
            f"earlier versions. Add a lifecycle rule that expires them (S3: NoncurrentVersionExpiration) {scope}."
        )
    has_default_lock = not usage.lock_days and lifecycle.lock_days >= YEAR_DAYS
    if has_default_lock and usage.retention and usage.retention.max_age_days < YEAR_DAYS:
        yield (
            f"the bucket's default retention locks each object for {lifecycle.lock_days:g} days, so it grows to "
            f"{count:,.0f} snapshots in a year. Shorten it, or set object_lock_mode and object_lock_days in the store."
        )
    if lifecycle.leaves_markers and lacks(Action.REMOVE_MARKERS):
        yield (
            "the delete markers stay forever, so a listing can time out in a recovery. Add a lifecycle rule with "
            f"ExpiredObjectDeleteMarker {scope}."
        )


def _count_snapshots(lifecycle: Lifecycle, usage: Usage, snapshots: _Objects) -> float:
    """Return the number of snapshots that the bucket stores after a year, with the earlier versions."""
    # The service rounds the time of an action up to midnight, which adds half a day on average.
    delay = snapshots.find_days(lifecycle.rules, Action.EXPIRE_VERSIONS) + 0.5 if lifecycle.keeps_versions else 0
    expiry = snapshots.find_days(lifecycle.rules, Action.EXPIRE) + 0.5
    periods = _list_periods(usage) or [(usage.interval_days, math.inf)]
    stored = [(step, min(days, expiry) + delay) for step, days in periods]
    locked = (usage.interval_days, usage.lock_days or lifecycle.lock_days)
    count = covered = 0.0
    # Each period adds only the snapshots that are older than those of the shorter periods.
    for step, days in (locked, *stored):
        end = max(covered, min(days, YEAR_DAYS))
        count += (end - covered) / step
        covered = end
    return count
