# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lock of an S3 store whose options name none. It never fails an upload."""

from __future__ import annotations

import math
import time
from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any, NamedTuple

from ...base.errors import S3Error, StoreError
from .s3_client import Bucket

MODE = "GOVERNANCE"
"""An administrator can lift a lock in this mode."""
PROBE = "lock-probe.json"
"""See lock_probe.py."""
_MARGIN = timedelta(hours=1)
"""The retention counts from the start of a backup, which is earlier than its uploads."""
MAX_DAYS = 3650
_RECHECK_SECONDS = 600
"""The agent that archives the log runs for months, and must notice a new setting or permission."""


def read_lock_settings(bucket: Bucket) -> Mapping[str, Any] | None:
    """Return the ObjectLockConfiguration, which is empty if the bucket cannot lock, or None if it cannot be read."""
    try:
        response = bucket.send("get_object_lock_configuration", "read the settings of the object lock")
    except StoreError as error:
        has_no_setting = isinstance(error, S3Error) and error.status in (400, 404, 405, 501)
        return {} if has_no_setting else None
    settings: Mapping[str, Any] = response.get("ObjectLockConfiguration", {})
    return settings if settings.get("ObjectLockEnabled") == "Enabled" else {}


class BucketRule(NamedTuple):
    """The default retention of a bucket. Without one, the days are 0. An event hold lasts until it is released."""

    mode: str = MODE
    days: float = 0
    has_event_hold: bool = False

    @classmethod
    def from_settings(cls, settings: Mapping[str, Any]) -> BucketRule:
        """Return the rule in the result of `read_lock_settings`."""
        rule = settings.get("Rule", {}).get("DefaultRetention", {})
        days = rule.get("Days") or rule.get("Years", 0) * 366
        # An old botocore drops DefaultEventHold. Only such a rule has a mode, but no period.
        has_event_hold = "DefaultEventHold" in rule or (bool(rule.get("Mode")) and not days)
        return cls(rule.get("Mode") or MODE, days, has_event_hold)


class DefaultLock:
    """Decides whether new objects are locked, and for how long.

    Attributes:
        refusal: whether the service has refused the lock, although the bucket has the feature.
        rule: the bucket's default retention at the last call of `is_available`.
    """

    def __init__(self, bucket: Bucket, days: float, log_days: float) -> None:
        self._bucket, self._days, self._log_days = bucket, days, log_days
        self._checked_at, self._is_enabled = -math.inf, False
        self.refusal, self.rule = False, BucketRule()

    def is_available(self) -> bool:
        """Return False also if a lock could shorten the bucket's own: its settings are unreadable, or have a hold."""
        if time.monotonic() - self._checked_at > _RECHECK_SECONDS:
            settings = read_lock_settings(self._bucket) or {}
            self._is_enabled, self.rule = bool(settings), BucketRule.from_settings(settings)
            self._checked_at, self.refusal = time.monotonic(), False
        return self._is_enabled and not (self.refusal or self.rule.has_event_hold)

    def fit_days(self, days: float) -> float:
        """Return the longer of these days and the bucket's. A lock that no one can lift keeps the bucket's days."""
        return max(days, self.rule.days) if self.rule.mode == MODE else self.rule.days

    def find_end(self, now: datetime, *, is_log: bool) -> datetime | None:
        """Return the end of the lock for a new object, or None if it gets no lock but the bucket's own."""
        days = min(self._log_days if is_log else self._days, MAX_DAYS)
        if not (days and self.is_available()):
            return None
        duration = timedelta(days=self.fit_days(days)) - _MARGIN
        return now + duration if duration > timedelta(days=self.rule.days) else None

    def give_up(self, attributes: dict[str, Any], error: S3Error) -> bool:
        """Remove the lock from a request if the error may be about it. See `Amend`."""
        if error.status not in (400, 403, 501) or "ObjectLockMode" not in attributes:
            return False
        del attributes["ObjectLockMode"], attributes["ObjectLockRetainUntilDate"]
        self.refusal = True
        return True
