# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read an Alertmanager's counters of notifications. They begin with its process, and carry no time.

All receivers of one type share them, unless Alertmanager has the feature flag receiver-name-in-metrics. With that flag,
each reload sets them to 0.

Source: Alertmanager's RetryStage and Metrics.InitializeFor in notify/.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Sequence
from typing import NamedTuple

from ...base.errors import AlertingError
from ..prometheus.api import Sample
from ..prometheus.matchers import parse_matchers
from .api import Send

NAMES = "alertmanager_notification(?:s|_requests)(?:_failed)?_total"
LOADED_AT = "alertmanager_config_last_reload_success_timestamp_seconds"
_NUMBER = r"\d{1,20}(?:\.\d+)?(?:e\+\d\d)?"
_SAMPLE = re.compile(rf"(?m)^({NAMES}\{{.{{0,2000}}\}}) ({_NUMBER})$")


class Counts(NamedTuple):
    """Numbers of notifications of one receiver type. A notification has `failed` when its retries have ended."""

    started: int
    accepted: int
    failed: int
    failed_requests: int = 0

    @property
    def pending(self) -> int:
        """Notifications in progress, plus all resolved notifications that `send_resolved: false` has dropped."""
        return self.started - self.accepted - self.failed


class Counters(NamedTuple):
    """One reading. `process` changes with a restart. `loaded_at` is the Unix time of the last reload, or 0."""

    samples: Sequence[Sample]
    process: str = ""
    loaded_at: float = 0

    @property
    def has_receiver_names(self) -> bool:
        """Whether each receiver has its own counters."""
        return any("receiver_name" in sample.labels for sample in self.samples)

    def select(self, kind: str, receivers: Collection[str]) -> Counts:
        """Return the counts of an integration type that include those of these receivers."""
        sums: Counter[str] = Counter()
        for labels, value in self.samples:
            is_own = "receiver_name" not in labels or labels["receiver_name"] in receivers
            if is_own and labels.get("integration") == kind:
                sums[labels.get("__name__", "").removeprefix("alertmanager_")] += int(value)
        failed_requests = sums["notification_requests_failed_total"]
        accepted = sums["notification_requests_total"] - failed_requests
        return Counts(sums["notifications_total"], accepted, sums["notifications_failed_total"], failed_requests)


def read_counters(send: Send, url: str) -> Counters:
    """Return the present counters of the instance at `url`. Raises AlertingError."""
    status, text = send("GET", "/metrics")
    samples = []
    for series, number in _SAMPLE.findall(text):
        labels = {matcher.name: matcher.value for matcher in parse_matchers(series)}
        samples.append(Sample(labels, float(number)))
    if status != 200 or not samples:
        raise AlertingError(f"{url}/metrics returned HTTP {status} without notification counters.")
    process = _find_value(text, "process_start_time_seconds")
    return Counters(samples, process, parse_load_time(_find_value(text, LOADED_AT)))


def parse_load_time(text: str) -> float:
    """Return the value of LOADED_AT, or 0 if the text is not a time."""
    return float(text) if re.fullmatch(_NUMBER, text) else 0


def _find_value(text: str, metric: str) -> str:
    found = re.search(rf"(?m)^{metric} (\S{{1,40}})$", text)
    return found[1] if found else ""
