# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check whether a host's alerts.log and the webhooks contain the events that a test expects.

A state file for each host stores the number of checked log lines and the undelivered events. A case has these keys:

    host: the host name.
    log: the full text of the host's alerts.log.
    webhooks: each webhook's name, mapped to lab.receiver's response to GET /control/NAME.
    state: the state of the expected events, new or resolved.
    expected: a list of {"rule", "technique", "mentions"}. Each entry must match exactly one new log line.
    allowed_rules: globs for other rules that may appear in the new lines. Default: "infrastructure.*".
    delivered: one of these modes:
        once            Every pending event was acknowledged exactly once.
        later           New events are still pending, and no new finding has been acknowledged yet.
        resolved_later  Like once, but resolved events may still be pending. The agent sends them only to the
                        webhooks that received the finding, and retries a failed delivery later.
        never           Pending and new events must never be sent.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

SEVERITIES = ("info", "low", "medium", "high", "critical")
_FIELDS = {"id", "time", "state", "host", "fingerprint", "rule", "severity", "technique", "subject", "summary"}
_DELIVERY_MODES = ("once", "later", "resolved_later", "never")

Event = Mapping[str, Any]


@dataclass
class CheckState:
    """State of a host after the last check.

    Attributes:
        lines: number of checked log lines.
        pending: IDs of events that a webhook has to acknowledge.
        suppressed: IDs of events that must not be sent to a webhook.
    """

    lines: int = 0
    pending: list[str] = field(default_factory=list)
    suppressed: list[str] = field(default_factory=list)


def check_case(case: Mapping[str, Any], before: CheckState) -> tuple[list[str], CheckState]:
    """Return one sentence for each problem, and the new state."""
    errors: list[str] = []
    all_events = list(_parse_events(case["log"], errors))
    events = all_events[before.lines :]
    errors += [
        f"the log contains the ID {name} {count} times"
        for name, count in _duplicates(event["id"] for event in all_events)
    ]
    errors += _check_events(case, events)

    after = CheckState(len(all_events), list(before.pending), list(before.suppressed))
    for number, event in enumerate(all_events[before.lines :], start=before.lines):
        is_suppressed = _is_suppressed(all_events[:number], event, after.suppressed)
        (after.suppressed if is_suppressed else after.pending).append(event["id"])
    delivered = case["delivered"]
    if delivered not in _DELIVERY_MODES:
        return [*errors, f"delivered is {delivered!r}, and has to be one of {', '.join(_DELIVERY_MODES)}"], before
    if delivered == "never":
        after.suppressed, after.pending = [*after.suppressed, *after.pending], []
    errors += _check_delivery(case["webhooks"], all_events, after, delivered)
    if delivered == "once":
        after.pending = []
    if delivered == "resolved_later":
        resolved_ids = {event["id"] for event in all_events if event["state"] == "resolved"}
        after.pending = [event_id for event_id in after.pending if event_id in resolved_ids]
    return errors, after


def _parse_events(log: str, errors: list[str]) -> Iterable[Event]:
    """Yield one event per line. Report lines that are not a JSON object, or that contain control characters."""
    if log and not log.endswith("\n"):
        errors.append("the last line of the log is incomplete")
    for number, line in enumerate(log.split("\n")[:-1], start=1):
        try:
            event = json.loads(line)
        except ValueError:
            errors.append(f"line {number} is not valid JSON: {line!r:.200}")
            continue
        if not isinstance(event, dict) or not event.keys() >= _FIELDS:
            errors.append(f"line {number} is not a complete event: {line!r:.200}")
            continue
        errors += [
            f"line {number} contains a character that is not printable"
            for text in _iter_strings(event)
            if not text.isprintable()
        ]
        yield event


def _iter_strings(value: Any) -> Iterable[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, Mapping):
        for name, item in value.items():
            yield name
            yield from _iter_strings(item)
    elif isinstance(value, list):
        for item in value:
            yield from _iter_strings(item)


def _check_events(case: Mapping[str, Any], events: list[Event]) -> Iterable[str]:
    """Report expected findings that are not in exactly one event, and unexpected findings."""
    state = case.get("state", "new")
    allowed_rules = case.get("allowed_rules", ["infrastructure.*"])
    unmatched = list(events)
    for expected in case["expected"]:
        matching = [event for event in events if event["state"] == state and _matches(event, expected)]
        if len(matching) != 1:
            yield f"{expected['rule']} for {expected['mentions']} is {state} in {len(matching)} lines instead of 1"
        unmatched = [event for event in unmatched if event not in matching]
    for event in unmatched:
        if not any(fnmatchcase(event["rule"], glob) for glob in allowed_rules):
            yield f"unexpected event: {event['state']} {event['rule']}: {event['summary']}"
    for event in events:
        if event["host"] != case["host"]:
            yield f"{event['id']} came from the wrong host: {event['host']}"


def _matches(event: Event, expected: Mapping[str, str]) -> bool:
    if (event["rule"], event["technique"]) != (expected["rule"], expected["technique"]):
        return False
    return any(
        expected["mentions"] in text
        for text in _iter_strings([event["subject"], event["summary"], event.get("evidence")])
    )


def _is_suppressed(earlier: list[Event], event: Event, suppressed: list[str]) -> bool:
    """Return whether an event must not be sent: its severity is low, or its finding was never sent."""
    if event["state"] != "resolved":
        return SEVERITIES.index(event["severity"]) < SEVERITIES.index("medium")
    opening_events = [
        previous
        for previous in earlier
        if previous["fingerprint"] == event["fingerprint"] and previous["state"] == "new"
    ]
    return not opening_events or opening_events[-1]["id"] in suppressed


def _check_delivery(
    webhooks: Mapping[str, Any], all_events: list[Event], after: CheckState, delivered: str
) -> Iterable[str]:
    sent: Counter[str] = Counter()
    acknowledged: Counter[str] = Counter()
    for name, webhook in webhooks.items():
        if webhook["forgotten"]:
            yield f"the receiver has discarded requests to {name}, so the delivery cannot be checked"
        for arrival in webhook["arrived"]:
            ids = [event["id"] for event in (arrival["body"] or {}).get("events", [])]
            sent.update(ids)
            if arrival["status"] is not None and 200 <= arrival["status"] < 300:
                acknowledged.update(ids)
    resolved_ids = {event["id"] for event in all_events if event["state"] == "resolved"}
    descriptions = {
        event["id"]: f"{event['id']} ({event['state']} {event['rule']}: {event['subject']})" for event in all_events
    }
    for event_id in after.suppressed:
        if sent[event_id]:
            yield f"{descriptions[event_id]} was sent, and should not have been"
    for event_id, text in descriptions.items():
        if acknowledged[event_id] > 1:
            yield f"{text} was acknowledged {acknowledged[event_id]} times"
    for event_id in after.pending:
        if not acknowledged[event_id] and (
            delivered == "once" or (delivered == "resolved_later" and event_id not in resolved_ids)
        ):
            yield f"{descriptions[event_id]} was not delivered"
        if delivered == "later" and acknowledged[event_id] and event_id not in resolved_ids:
            yield f"{descriptions[event_id]} was delivered too early"


def _duplicates(ids: Iterable[str]) -> list[tuple[str, int]]:
    return [(name, count) for name, count in Counter(ids).items() if count > 1]


def check_new_events(directory: Path, case: Mapping[str, Any]) -> list[str]:
    """Check a case and store the new state in `directory`. Return one sentence for each problem."""
    file = directory / f"checked-{case['host']}.json"
    before = CheckState(**json.loads(file.read_text())) if file.exists() else CheckState()
    errors, after = check_case(case, before)
    # The state is also stored after a failure, so that the next case is checked independently.
    file.write_text(json.dumps(vars(after)))
    return errors
