# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Track queued alerts and each receiver's state in a dictionary that the caller saves as JSON."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from ..base.times import parse_timestamp
from ..base.untrusted import load_json
from .events import RULES_OF_ANY_USER, SEVERITIES, Event, get_reported_rule

MAX_EVENT_BYTES = 16 * 1024
"""Maximum size of a JSON-encoded event in bytes. Larger events are sent without their evidence (see alerts.log)."""
MAX_OPEN = 5000
"""Maximum number of findings for which a destination can still get a "resolved" event."""
EVENTS_PER_TURN = 10
"""Number of events that one source can send, or keep in a full queue, before the other sources have their turn."""
RETRY_REFUSED_SECONDS = 86400
"""How long an urgent alert that every destination refuses is offered again. The finding's reminder then follows."""

URGENT = ("high", "critical")
HELD_SEVERITIES = {"auto": SEVERITIES[:-2], "degraded": SEVERITIES, "always": ()}
"""For each value of the option `when`, the severities that are not sent while the log store is ready."""

Entry = dict[str, Any]


class Spool:
    """The event queue and the state of each destination, stored in a dictionary with these keys:

    queue: a list of {event, since (seconds since the epoch), seq, acked: [names], rejected: [names]}.
    seq: the last sequence number used.
    ready_since: when the log store became ready, or None.
    dropped: the number of dropped findings that have not been reported yet.
    seen: the event IDs from the last call.
    destinations: maps each name to {failures, not_before, problem, refused, refused_status, open}.
        After a failure, it also has failed_at and the receiver's retry_after.
        `open` maps each open finding's fingerprint to the seq of the last event that the destination accepted.

    Args:
        value: the dictionary. It is initially empty, and this object modifies it in place.
        names: the destination names, in order of preference.
        first_only: if true, an event is delivered when one destination accepts it. Otherwise all must accept it.
        held_severities: the severities of the events that are left to the log store for now.
    """

    def __init__(
        self, value: dict[str, Any], names: Sequence[str], *, first_only: bool, held_severities: Sequence[str] = ()
    ) -> None:
        self.value = value
        self._names = names
        self._first_only = first_only
        self._held_severities = held_severities
        self.sent_ids: set[str] = set()
        self.refused_ids: set[str] = set()
        self.dropped = 0
        """IDs of the events that were acknowledged or refused through this object, and the number of dropped events."""
        self.dropped_held = 0
        self._retried_seqs: set[int] = set()
        for name, default in _INITIAL_SPOOL.items():
            value.setdefault(name, load_json(json.dumps(default)))
        states = value["destinations"]
        value["destinations"] = {name: states.get(name) or {**_INITIAL_STATE, "open": {}} for name in names}
        self._attempt_results: dict[str, set[bool]] = {name: set() for name in names}

    def state(self, name: str) -> dict[str, Any]:
        """Return the state of a destination."""
        state: dict[str, Any] = self.value["destinations"][name]
        return state

    def enqueue(self, events: Iterable[Event], now: float, min_severity: str) -> None:
        """Add new events of `min_severity` or higher, and "resolved" events for alerts that were sent or queued."""
        queue, event_ids = self.value["queue"], []
        seen_ids = {*self.value["seen"], *(entry["event"]["id"] for entry in queue)}
        for event in events:
            event_ids.append(event["id"])
            if event["id"] in seen_ids or not self._should_enqueue(event, min_severity):
                continue
            seen_ids.add(event["id"])
            self.value["seq"] += 1
            since = min(parse_timestamp(event["time"]), now)
            queue.append(
                {
                    "event": _limit_event_size(event),
                    "since": since,
                    "seq": self.value["seq"],
                    "acked": [],
                    "rejected": [],
                }
            )
        if event_ids:
            self.value["seen"] = event_ids

    def _should_enqueue(self, event: Event, min_severity: str) -> bool:
        fingerprint = event["fingerprint"]
        if event["state"] == "resolved":
            waiting = any(entry["event"]["fingerprint"] == fingerprint for entry in self.value["queue"])
            return waiting or any(fingerprint in state["open"] for state in self.value["destinations"].values())
        if event.get("in_flood"):
            # One event with a count stands for all of these.
            return False
        # The loss of alerts is always reported, regardless of the minimum severity.
        return _severity_rank(event) >= SEVERITIES.index(min_severity) or event["rule"].startswith("delivery.")

    def retry_refused(self, now: float) -> None:
        """Offer the urgent alerts again that no destination has accepted, because a receiver's fault can end."""
        for entry in list(filter(self._is_urgent_and_refused, self.value["queue"])):
            if now - entry["since"] < RETRY_REFUSED_SECONDS:
                entry["rejected"] = []
                self._retried_seqs.add(entry["seq"])
            else:
                self.value["queue"].remove(entry)

    def _is_urgent_and_refused(self, entry: Entry) -> bool:
        event = entry["event"]
        is_urgent_alert = event["severity"] in URGENT and event["state"] != "resolved"
        is_refused = entry["rejected"] and not entry["acked"] and not self._pending_destinations(entry)
        return is_urgent_alert and bool(is_refused) and not event["rule"].startswith("delivery.")

    def enforce_limit(self, limit: int) -> None:
        """Shrink the queue to `limit`. Drop the least severe, oldest events first, but never `delivery.dropped`.

        Events that a destination has accepted are dropped before all others. Otherwise a failing destination would
        fill the queue with them, and new events would not reach the working destinations.
        The source with the most events loses its events first, see _share_fairly().
        """
        queue = self.value["queue"]
        droppable = [entry for entry in queue if entry["event"]["rule"] != "delivery.dropped"]
        droppable.sort(key=lambda entry: (_severity_rank(entry["event"]), entry["seq"]), reverse=True)
        droppable = [
            *_share_fairly([entry for entry in droppable if not entry["acked"]]),
            *_share_fairly([entry for entry in droppable if entry["acked"]]),
        ]
        evicted = droppable[limit:]
        evicted_seqs = {entry["seq"] for entry in evicted}
        self.value["queue"] = [entry for entry in queue if entry["seq"] not in evicted_seqs]
        # An event that at least one destination has accepted is not lost.
        self.dropped = sum(not entry["acked"] for entry in evicted)
        self.dropped_held = sum(not entry["acked"] and self._is_held(entry) for entry in evicted)
        self.value["dropped"] += self.dropped

    def _is_held(self, entry: Entry) -> bool:
        """Return whether no destination needs this event while the log store stays ready."""
        return _is_left_to_store(self.value, entry, self._held_severities) and not self._resolves_any_alert(entry)

    def count_held(self) -> int:
        """Return the number of queued events that are not due for any destination."""
        return sum(map(self._is_held, self.value["queue"]))

    def expire_stored_events(self, now: float, seconds: float, *, ready: bool) -> None:
        """Record whether the log store is ready. Remove a held event after the store has been ready for `seconds`.

        The store must be ready without interruption, and time before the event was queued does not count.
        Keep the "resolved" event of an alert that stays queued, because its receiver will expect it.
        """
        since = self.value["ready_since"]
        # If the clock was set back, `since` is in the future. Count from now instead.
        self.value["ready_since"] = min(now, now if since is None else since) if ready else None
        if not ready:
            return
        remaining_entries, due = [], set()
        for entry in self.value["queue"]:
            event = entry["event"]
            entry["since"] = min(entry["since"], now)
            if not self._is_held(entry) or (event["state"] == "resolved" and event["fingerprint"] in due):
                remaining_entries.append(entry)
                due.add(event["fingerprint"])
            elif now - max(entry["since"], self.value["ready_since"]) < seconds:
                remaining_entries.append(entry)
            else:
                self._record_removal(entry)
        self.value["queue"] = remaining_entries

    def pending_alerts(self, name: str) -> list[Entry]:
        """Return the new and ongoing alerts for a destination: most severe first, then oldest, in turns."""
        entries = [
            entry
            for entry in self.value["queue"]
            if name in self._pending_destinations(entry) and not (self._first_only and entry["acked"])
        ]
        ordered = _share_fairly(sorted(entries, key=lambda entry: (-_severity_rank(entry["event"]), entry["seq"])))
        # Alerts that a receiver always refuses must not use up the attempts of the others.
        return sorted(ordered, key=lambda entry: entry["seq"] in self._retried_seqs)

    def due_alerts(self, name: str) -> list[Entry]:
        """Return the pending alerts for a destination that are not held."""
        return [entry for entry in self.pending_alerts(name) if not self._is_held(entry)]

    def pending_resolutions(self, name: str) -> list[Entry]:
        """Return a destination's "resolved" events. Hold back any that follow a pending alert for the same finding."""
        first_pending_seq: dict[str, int] = {}
        for entry in self.pending_alerts(name):
            fingerprint = entry["event"]["fingerprint"]
            seq: int = entry["seq"]
            first_pending_seq[fingerprint] = min(seq, first_pending_seq.get(fingerprint, seq))
        resolved = [entry for entry in self.value["queue"] if self._resolves_open_alert(name, entry)]
        return [
            entry
            for entry in resolved
            if first_pending_seq.get(entry["event"]["fingerprint"], entry["seq"]) >= entry["seq"]
        ]

    def _pending_destinations(self, entry: Entry) -> list[str]:
        """Return the destinations that must still get this event. There are none for "resolved" events.

        A `delivery.rejected` event is not sent to the destination that it is about, unless no other one exists.
        """
        event = entry["event"]
        if event["state"] == "resolved":
            return []
        excluded_name = event["subject"] if event["rule"] == "delivery.rejected" and len(self._names) > 1 else None
        return [name for name in self._names if name not in (*entry["acked"], *entry["rejected"], excluded_name)]

    def _resolves_open_alert(self, name: str, entry: Entry) -> bool:
        """Return whether this event resolves an alert that is open at the destination and has not recurred."""
        open_seq = self.state(name)["open"].get(entry["event"]["fingerprint"])
        is_resolved = entry["event"]["state"] == "resolved" and name not in entry["rejected"]
        return is_resolved and open_seq is not None and bool(open_seq < entry["seq"])

    def _resolves_any_alert(self, entry: Entry) -> bool:
        return any(self._resolves_open_alert(name, entry) for name in self._names)

    def acknowledge(self, name: str, entries: Iterable[Entry]) -> None:
        """Record that a destination has accepted these events."""
        state = self.state(name)
        for entry in entries:
            event = entry["event"]
            entry["acked"].append(name)
            self.sent_ids.add(event["id"])
            if event["state"] == "resolved":
                state["open"].pop(event["fingerprint"], None)
            else:
                state["open"][event["fingerprint"]] = max(entry["seq"], state["open"].get(event["fingerprint"], 0))
        while len(state["open"]) > MAX_OPEN:
            del state["open"][min(state["open"], key=state["open"].__getitem__)]
        self._attempt_results[name].add(True)

    def record_refusal(self, name: str, entries: Iterable[Entry], status: int) -> None:
        """Record that a destination has refused these events. Only `retry_refused` sends one to it again."""
        state = self.state(name)
        for entry in entries:
            entry["rejected"].append(name)
            self.refused_ids.add(entry["event"]["id"])
            if entry["seq"] not in self._retried_seqs or not state["refused"]:
                state["refused"] += 1
        state["refused_status"] = status
        self._attempt_results[name].add(False)

    def remove_completed(self) -> None:
        """Remove completed events. If a destination accepted all events in this delivery, reset its refusal count."""
        remaining_entries, waiting = [], {}
        for entry in self.value["queue"]:
            event = entry["event"]
            if event["state"] == "resolved":
                done = not self._resolves_any_alert(entry) and event["fingerprint"] not in waiting
            else:
                done = not self._pending_destinations(entry) or bool(self._first_only and entry["acked"])
            if not done or self._is_urgent_and_refused(entry):
                remaining_entries.append(entry)
                waiting[event["fingerprint"]] = entry["seq"]
            else:
                self._record_removal(entry)
        self.value["queue"] = remaining_entries
        for name, results in self._attempt_results.items():
            if results == {True}:
                self.state(name)["refused"] = 0

    def _record_removal(self, entry: Entry) -> None:
        """If the removed event reports dropped findings, subtract them from the number that is still unreported."""
        event = entry["event"]
        if event["rule"] == "delivery.dropped" and event["state"] != "resolved":
            count = event["evidence"].get("dropped")
            self.value["dropped"] = max(0, self.value["dropped"] - (count if isinstance(count, int) else 0))


_INITIAL_SPOOL: dict[str, Any] = {
    "queue": [],
    "seq": 0,
    "ready_since": None,
    "dropped": 0,
    "seen": [],
    "destinations": {},
}
_INITIAL_STATE = {"failures": 0, "not_before": 0.0, "problem": None, "refused": 0, "refused_status": 0}


class Problem(NamedTuple):
    """A problem with the delivery itself. `rule` is the name of a host detection rule."""

    rule: str
    subject: str
    summary: str
    evidence: dict[str, Any]


def problems(value: Mapping[str, Any]) -> list[Problem]:
    """Return the last delivery's problems from the saved spool state. The next scan reports them as findings."""
    result = []
    for name, state in value.get("destinations", {}).items():
        count, status = state["refused"], state["refused_status"]
        if count:
            summary = f"The webhook {name} refused {count} alert{'s' if count > 1 else ''} (HTTP {status})."
            evidence = {"destination": name, "status": status, "refused": count}
            result.append(Problem("delivery.rejected", name, summary, evidence))
    count = value.get("dropped", 0)
    if count:
        summary = f"{count} finding{'s' if count > 1 else ''} dropped: no webhook accepted them and the queue was full."
        result.append(Problem("delivery.dropped", "spool", summary, {"dropped": count}))
    return result


def list_undelivered(value: Mapping[str, Any], when: str) -> list[Event]:
    """Return the alerts in a saved spool that are due for a webhook, and that none has accepted."""
    held = HELD_SEVERITIES.get(when, ()) if value.get("ready_since") is not None else ()
    due = [
        entry for entry in value.get("queue", ()) if not entry["acked"] and not _is_left_to_store(value, entry, held)
    ]
    return [entry["event"] for entry in due if entry["event"]["state"] != "resolved"]


def _is_left_to_store(value: Mapping[str, Any], entry: Entry, held_severities: Sequence[str]) -> bool:
    """A high event is held like a medium one if it repeats a notification, or if each host of a fleet would send it."""
    event = entry["event"]
    if event["severity"] != "high":
        return event["severity"] in held_severities
    sent_seqs = (state["open"].get(event["fingerprint"], entry["seq"]) for state in value["destinations"].values())
    is_reminder = event["state"] == "reminded" and not event.get("escalated")
    is_repeated = is_reminder and any(seq < entry["seq"] for seq in sent_seqs)
    is_central = get_reported_rule(event).startswith("infrastructure.")
    return ("medium" if is_repeated or is_central else "high") in held_severities


def _share_fairly(entries: list[Entry]) -> list[Entry]:
    """Reorder the entries so that a flood from one source cannot displace the events of the other sources.

    Users take turns. All users together then take turns with root, because one account can have many user IDs.
    """
    entries = _take_turns(entries, lambda event: event.get("user_id", 0))
    return _take_turns(entries, lambda event: bool(event.get("user_id")))


def _take_turns(entries: list[Entry], get_owner: Callable[[Event], int]) -> list[Entry]:
    counts: Counter[tuple[bool, int]] = Counter()
    turns = {}
    for entry in entries:
        source = entry["event"]["rule"].startswith(RULES_OF_ANY_USER), get_owner(entry["event"])
        turns[entry["seq"]] = counts[source] // EVENTS_PER_TURN
        counts[source] += 1
    return sorted(entries, key=lambda entry: turns[entry["seq"]])


def _severity_rank(event: Event) -> int:
    return SEVERITIES.index(event["severity"])


def _limit_event_size(event: Event) -> dict[str, Any]:
    if len(json.dumps(event)) <= MAX_EVENT_BYTES:
        return dict(event)
    return {**event, "evidence": {"cut": "too long to send, see alerts.log"}}
