# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send alerts to webhooks, hold those that a ready log store receives, and keep undelivered alerts on disk.

The spool is saved after every acknowledgement, so that a restart sends nothing twice. If a crash happens between a
receiver's 2xx and that save, the events are sent again with the same IDs.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple, Optional

from ..base.durations import SECONDS
from ..base.errors import ConfigError
from ..base.settings import Kind, read
from ..net import transport
from . import receivers
from .events import SEVERITIES, Event
from .receivers import Destination
from .spool import HELD_SEVERITIES, URGENT, Entry, Spool

BACKOFF, MAX_BACKOFF, MAX_RETRY_AFTER = 60.0, 1800.0, 3600.0
"""Upper limit of the first backoff, upper limit of any backoff, and the longest Retry-After to honor, in seconds."""
MAX_PAUSE_SECONDS, MAX_PAUSES = 5.0, 3
"""Longest Retry-After (in seconds) that a delivery waits for, and the maximum number of such pauses per request."""
MAX_REFUSALS = 60
"""Maximum refused requests per destination in one delivery. This is enough to retry a refused batch event by event."""

_WRONG_DESTINATION_STATUSES = (401, 404, 405, 407, 410)
"""Status codes for a wrong URL or token. A single event can cause any other 4xx, such as 403 from a firewall."""


class Options(NamedTuple):
    """Delivery options.

    Attributes:
        when: "degraded" sends events only while the log store is not ready; "always" sends them in every run.
            "auto" is "always" for critical events and for the first event of a high finding about the host itself, and
            otherwise "degraded".
        to: "first" stops when one destination has accepted an event; "all" sends the event to every destination.
        min_severity: one of SEVERITIES.
        hold_seconds: how long the log store must be ready before an event counts as stored there.
        spool_max: maximum number of queued events.
        budget: maximum duration of one delivery in seconds.
        destinations: the destinations, in order of preference.
        version: the agent version, which is sent to the receivers.
    """

    when: str
    to: str
    min_severity: str
    hold_seconds: float
    spool_max: int
    budget: float
    destinations: tuple[Destination, ...]
    version: str

    @classmethod
    def from_config(cls, config: Any, version: str = "") -> Options:
        """Validate the `delivery` section of the configuration. Raises ConfigError."""
        options = read(config, "delivery", _OPTIONS)
        for name, values in (("when", (*HELD_SEVERITIES,)), ("to", ("first", "all")), ("min_severity", SEVERITIES)):
            if options[name] not in values:
                raise ConfigError(f"Configuration option 'delivery.{name}' must be one of {', '.join(values)}.")
        options["destinations"] = tuple(
            receivers.read_destination(entry, f"delivery.destinations[{number}]")
            for number, entry in enumerate(options["destinations"])
        )
        names = [destination.name for destination in options["destinations"]]
        for name in names:
            if names.count(name) > 1:
                raise ConfigError(f"Configuration section 'delivery' lists the destination {name!r:.100} twice.")
        return cls(version=version, **options)


_OPTIONS: dict[str, tuple[Kind, Any]] = {
    "when": (str, "auto"),
    "to": (str, "first"),
    "min_severity": (str, "medium"),
    "hold_seconds": (SECONDS, 600.0),
    "spool_max": (int, 1000),
    "budget": (SECONDS, 60.0),
    "destinations": (list, []),
}


def list_paged(spool_state: Mapping[str, Any], options: Options) -> set[str]:
    """Return the fingerprints of the findings that have an open incident at a pager."""
    states = spool_state.get("destinations", {})
    pagers = (one.name for one in options.destinations if one.type in receivers.PAGER_TYPES)
    return {fingerprint for name in pagers for fingerprint in states[name]["open"]}


def _full_jitter(ceiling: float) -> float:
    import random  # noqa: PLC0415 - only needed after a failure

    return random.uniform(0.0, ceiling)  # noqa: S311 - spreads load, no security purpose


def deliver(
    events: Sequence[Event],
    store_state: str,
    spool_state: dict[str, Any],
    options: Options,
    save: Callable[[], object],
    clock: Callable[[], float] = time.time,
    sleep: Callable[[float], None] = time.sleep,
    post: Callable[..., transport.Response] = transport.post,
    jitter: Callable[[float], float] = _full_jitter,
    monotonic: Callable[[], float] = time.monotonic,
) -> dict[str, Any]:
    """Add the events of this run to the spool, and send those that are due.

    While the log store is ready, hold the events that `options.when` selects. The "resolved" events for previously
    delivered alerts are not held.

    Args:
        events: this run's events. Events from the previous delivery may be included; they are recognized by their IDs.
        store_state: one of infrastructure.STATES.
        spool_state: the spool, initially empty. This function changes it.
        options: the delivery options.
        save: saves the spool. It raises no error, because a full disk must not prevent sending.
        clock, sleep, post, jitter, monotonic: functions that tests can replace. `jitter` returns the random part of
            the backoff.

    Returns:
        A report without secrets. `sent`, `rejected` and `dropped` count the events of this delivery. `waiting` counts
        the queued events. `held` and `dropped_held` count those of the waiting and the dropped events that were not due
        for a webhook. `destinations` maps each name to its last `problem` (or None), `retry_in` in seconds, and a
        `warning` about its type (or None).
    """
    names = [destination.name for destination in options.destinations]
    ready = store_state == "ready"
    held_severities = HELD_SEVERITIES[options.when] if ready else ()
    spool = Spool(spool_state, names, first_only=options.to == "first", held_severities=held_severities)
    sender = _Sender(spool, options, save, clock, sleep, post, jitter, monotonic)
    now = clock()
    spool.enqueue(events, now, options.min_severity)
    spool.retry_refused(now)
    spool.expire_stored_events(now, options.hold_seconds, ready=ready)
    spool.remove_completed()
    spool.enforce_limit(options.spool_max)
    save()
    sender.send()
    spool.remove_completed()
    save()
    return sender.report()


class _Sender:
    def __init__(
        self,
        spool: Spool,
        options: Options,
        save: Callable[[], object],
        clock: Callable[[], float],
        sleep: Callable[[float], None],
        post: Callable[..., transport.Response],
        jitter: Callable[[float], float],
        monotonic: Callable[[], float],
    ) -> None:
        self._spool, self._options, self._save = spool, options, save
        self._clock, self._sleep, self._post = clock, sleep, post
        self._jitter, self._monotonic = jitter, monotonic
        self._deadline = self._turn_ends = monotonic() + options.budget

    def send(self) -> None:
        """Send to each destination that is not in backoff. New and ongoing alerts go before "resolved" events."""
        usable = [candidate for candidate in self._options.destinations if not self._get_retry_delay(candidate)]
        for number, destination in enumerate(usable):
            destinations_left = len(usable) - number
            # Each destination gets a share of the time, so that many slow responses cannot use up the whole budget.
            now = self._monotonic()
            self._turn_ends = now + (self._deadline - now) / destinations_left
            if self._send_all(destination, self._spool.due_alerts(destination.name), destinations_left):
                self._send_all(destination, self._spool.pending_resolutions(destination.name), destinations_left)

    def _get_retry_delay(self, destination: Destination) -> float:
        """Return the seconds until the next attempt.

        The backoff does not grow while a high or critical alert waits. If the clock was set back, return 0.
        """
        state, now = self._spool.state(destination.name), self._clock()
        waited = now - state.get("failed_at", now)
        remaining: float = state["not_before"] - now
        if waited < 0 or remaining > MAX_RETRY_AFTER:
            return 0.0
        if any(entry["event"]["severity"] in URGENT for entry in self._spool.due_alerts(destination.name)):
            remaining = min(remaining, max(BACKOFF, state.get("retry_after", 0.0)) - waited)
        return max(remaining, 0.0)

    def _send_all(self, destination: Destination, entries: list[Entry], destinations_left: int) -> bool:
        """Send all batches. Return False if this delivery should stop sending to the destination."""
        by_id = {entry["event"]["id"]: entry for entry in entries}
        batches = receivers.split_batches(destination.type, [entry["event"] for entry in entries])
        refusals = 0
        while batches:
            batch = batches.pop(0)
            status = self._send(destination, batch, destinations_left)
            if status is None:
                return False
            sent_entries = [by_id[event["id"]] for event in batch]
            if status < 300:
                self._spool.acknowledge(destination.name, sent_entries)
            else:
                refusals += 1
                if status not in _WRONG_DESTINATION_STATUSES and len(batch) > 1:
                    batches[:0] = [[event] for event in batch]
                else:
                    self._spool.record_refusal(destination.name, sent_entries, status)
            self._save()
            if refusals >= MAX_REFUSALS:
                return False
        return True

    def _send(self, destination: Destination, batch: Sequence[Event], destinations_left: int) -> Optional[int]:
        """Return the HTTP status if the events were accepted (2xx) or refused (most 4xx), or None to retry later."""
        request = receivers.request(destination, batch, self._options.version)
        state = self._spool.state(destination.name)
        for pauses in range(MAX_PAUSES + 1):
            remaining = self._deadline - self._monotonic()
            if remaining < 1 or self._monotonic() > self._turn_ends:
                return None
            timeout = min(destination.timeout, remaining / destinations_left)
            try:
                response = self._post(
                    request.url, request.body, request.headers, destination.ca_cert, timeout, destination.proxy
                )
            except transport.HttpError as error:
                self._back_off(state, str(error), 0.0)
                return None
            status, wait = response.status, response.retry_after or 0.0
            if 200 <= status < 300:
                state.update(failures=0, not_before=0.0, problem=None)
                return status
            state["problem"] = f"It returned HTTP {status}."
            if 400 <= status < 500 and status not in (408, 429):
                return status
            remaining = self._turn_ends - self._monotonic()
            if response.retry_after is None or wait > min(MAX_PAUSE_SECONDS, remaining - 1) or pauses == MAX_PAUSES:
                break
            self._sleep(wait)
        self._back_off(state, f"It returned HTTP {status}.", wait)
        return None

    def _back_off(self, state: dict[str, Any], problem: str, retry_after: float) -> None:
        state["failures"] += 1
        ceiling = min(MAX_BACKOFF, BACKOFF * 2.0 ** min(state["failures"] - 1, 20))
        wait = max(self._jitter(ceiling), min(retry_after, MAX_RETRY_AFTER))
        now = self._clock()
        state.update(not_before=now + wait, failed_at=now, retry_after=retry_after, problem=problem)
        self._save()

    def report(self) -> dict[str, Any]:
        """Return the report that deliver() describes."""
        return {
            "sent": len(self._spool.sent_ids),
            "waiting": len(self._spool.value["queue"]),
            "held": self._spool.count_held(),
            "rejected": len(self._spool.refused_ids),
            "dropped": self._spool.dropped,
            "dropped_held": self._spool.dropped_held,
            "destinations": {
                destination.name: {
                    "problem": self._spool.state(destination.name)["problem"],
                    "retry_in": round(self._get_retry_delay(destination)),
                    "warning": receivers.END_OF_SERVICE.get(destination.type),
                }
                for destination in self._options.destinations
            },
        }
