# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide what is known of a receiver. The newest evidence wins.

The counts come from each Alertmanager. Their order comes from the receipt of a delivery test, or from a Prometheus
that scrapes them.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from enum import IntEnum, auto
from functools import cache
from typing import NamedTuple, Optional

from ...base.times import format_time
from ..alertmanager.counters import LOADED_AT, NAMES, Counters
from ..alertmanager.receipts import RETENTION_SECONDS, build_receipt, find_receipt
from ..alertmanager.routing import Route, shares_type
from ..prometheus.matchers import Matcher, format_selector, require
from .stack import Notifier, Stack

_RETRY_SECONDS = 120
"""Alertmanager repeats a failed request within this time."""
_STARTUP_SECONDS = 2
"""Alertmanager loads its first configuration within this time after the start time in its API."""


class Health(IntEnum):
    """The state of a receiver, from the best to the worst."""

    PROVEN = auto()
    UNPROVEN = auto()
    """Notifications of its type succeed, but they may be those of other receivers, or of an earlier configuration."""
    UNTRIED = auto()
    DOUBTFUL = auto()
    REFUSING = auto()
    """No request has ever succeeded, and Alertmanager keeps trying with an alert that fires now."""


class Finding(NamedTuple):
    """A state, and the sentences that support it."""

    health: Health
    evidence: str


class Receivers:
    """The receivers of a stack at the Unix time `now`. Raises AlertingError."""

    def __init__(self, stack: Stack, now: float) -> None:
        self._stack = stack
        self._now = now
        self._get_finding = cache(self._judge_counts)

    def judge(self, notifier: Notifier, route: Route) -> Finding:
        """Return the state of the best integration, with the evidence on all of them."""
        findings = [self._judge_type(notifier, route.receiver, kind) for kind in route.integrations]
        return Finding(min(findings).health, " ".join(finding.evidence for finding in findings))

    def _judge_type(self, notifier: Notifier, receiver: str, kind: str) -> Finding:
        own = self._get_finding(notifier, receiver, kind)
        if own.health is not Health.UNTRIED:
            return own
        # The passive peer of a cluster sends nothing.
        peers = [one for one in self._stack.notifiers if one.config_text == notifier.config_text]
        findings = [self._get_finding(peer, receiver, kind) for peer in peers]
        best = min((one for one in findings if one.health is not Health.UNTRIED), default=own)
        return best._replace(health=min(best.health, Health.DOUBTFUL))

    def _judge_counts(self, notifier: Notifier, receiver: str, kind: str) -> Finding:
        counters = notifier.counters or self._read_earlier(notifier, 1)
        if not counters:
            return Finding(Health.UNTRIED, f"The counters at {notifier.url}/metrics cannot be read.")
        counts = counters.select(kind, [receiver])
        receipt = build_receipt(receiver, kind, notifier.started_at, counters)
        if tested_at := find_receipt(notifier.expired_silences, receipt):
            return Finding(Health.PROVEN, f"Its {kind} integration passed a test alert at {format_time(tested_at)}.")
        if not counts.started:
            since = "it loaded its configuration" if counters.has_receiver_names else "it started"
            return Finding(Health.UNTRIED, f"{notifier.url} has sent it no {kind} notification since {since}.")
        is_shared = not counters.has_receiver_names and shares_type(notifier.config, receiver, kind)
        evidence = (
            f"Requests by {kind} from {notifier.url}: {counts.accepted} accepted, {counts.failed_requests} failed."
        )
        if is_shared:
            evidence += f" All receivers of the type {kind} share these counts."
        if not counts.accepted and not counts.failed_requests:
            return Finding(Health.DOUBTFUL, f"{evidence} Notifications without a response: {counts.started}.")
        if not counts.accepted:
            is_certain = receiver in notifier.busy_receivers and not is_shared
            return Finding(Health.REFUSING if is_certain else Health.DOUBTFUL, evidence)
        if not self._has_recovered(notifier, receiver, kind, counters, is_shared=is_shared):
            return Finding(Health.DOUBTFUL, f"{evidence} No delivery to it is known after the last failure.")
        if is_shared:
            return Finding(Health.UNPROVEN, evidence)
        if not self._has_delivered_since_reload(notifier, receiver, kind, counters):
            return Finding(Health.UNPROVEN, f"{evidence} No delivery to it is known after the last reload.")
        return Finding(Health.PROVEN, evidence)

    def _has_delivered_since_reload(self, notifier: Notifier, receiver: str, kind: str, counters: Counters) -> bool:
        """A reload can change the receiver. It resets only the counters that have the receiver's name."""
        if counters.has_receiver_names or 0 < counters.loaded_at <= notifier.started_at + _STARTUP_SECONDS:
            return True
        if not counters.loaded_at:
            return False
        _age, earlier = self._find_oldest(notifier, counters, lambda one: one.loaded_at == counters.loaded_at)
        return earlier.select(kind, [receiver]).accepted < counters.select(kind, [receiver]).accepted

    def _has_recovered(
        self, notifier: Notifier, receiver: str, kind: str, counters: Counters, *, is_shared: bool
    ) -> bool:
        """Return whether newer evidence outweighs all failures."""
        counts = counters.select(kind, [receiver])
        if not counts.failed_requests or counts.accepted == counts.started:
            return True
        quiet_for, earlier = self._find_oldest(
            notifier, counters, lambda one: one.select(kind, [receiver]).failed_requests == counts.failed_requests
        )
        accepted_since = counts.accepted - earlier.select(kind, [receiver]).accepted
        if not counts.failed and quiet_for > _RETRY_SECONDS:
            return True
        # The successes of a heartbeat say nothing about a pager. A shared failure counts as long as a receipt does.
        return accepted_since > 0 and (not is_shared or quiet_for > RETENTION_SECONDS)

    def _find_oldest(
        self, notifier: Notifier, present: Counters, is_unchanged: Callable[[Counters], bool]
    ) -> tuple[int, Counters]:
        """Bisect the age of the last change, and return the first counters after it. A gap makes it look newer."""
        oldest_age, limit = 0, math.ceil(self._now - notifier.started_at)
        oldest = present
        while limit - oldest_age > 1:
            age = (oldest_age + limit) // 2
            counters = self._read_earlier(notifier, age)
            if counters and is_unchanged(counters):
                oldest_age, oldest = age, counters
            else:
                limit = age
        return oldest_age, oldest

    def _read_earlier(self, notifier: Notifier, age: int) -> Optional[Counters]:
        """Return the counters of `age` seconds ago, if a Prometheus has them."""
        for (monitor, target), server in self._stack.identities.items():
            if server is notifier:
                matchers = [
                    Matcher("__name__", "=~", f"{NAMES}|{LOADED_AT}"),
                    *require({"job": target.job, "instance": target.instance}),
                ]
                samples = monitor.api.query(f"{format_selector(matchers)} offset {age}s")
                if samples and all(math.isfinite(sample.value) for sample in samples):
                    load_times = [value for labels, value in samples if labels.get("__name__") == LOADED_AT]
                    return Counters(samples, loaded_at=max(load_times, default=0))
        return None
