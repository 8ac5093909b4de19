# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the Molecule scenario's event check: it accepts correct results and reports wrong ones."""

from __future__ import annotations

import json
from typing import Any

import pytest
from lab.event_check import CheckState, check_case

CRON = {"rule": "schedule.cron", "technique": "T1053.003", "mentions": "/etc/cron.d/x"}


def make_event(number: int, state: str = "new", *, severity: str = "high", **overrides: Any) -> dict[str, Any]:
    return {
        "id": f"id-{number}",
        "time": "2026-01-31T12:00:00Z",
        "state": state,
        "host": "app-1",
        "fingerprint": "f1",
        "rule": "schedule.cron",
        "severity": severity,
        "technique": "T1053.003",
        "subject": "/etc/cron.d/x",
        "summary": "A cron file is new.",
        "evidence": {},
        **overrides,
    }


def make_arrival(*ids: int, status: int | None = 200) -> dict[str, Any]:
    return {"status": status, "body": {"events": [{"id": f"id-{number}"} for number in ids]}}


def make_case(events: list[dict[str, Any]], *arrivals: dict[str, Any], **overrides: Any) -> dict[str, Any]:
    return {
        "host": "app-1",
        "log": "".join(json.dumps(entry) + "\n" for entry in events),
        "webhooks": {"first": {"forgotten": 0, "arrived": list(arrivals)}},
        "expected": [CRON],
        "delivered": "once",
        **overrides,
    }


def test_accepts_an_event_that_was_delivered_once() -> None:
    errors, check_state = check_case(
        make_case([make_event(1)], make_arrival(1, status=500), make_arrival(1, status=None), make_arrival(1)),
        CheckState(),
    )

    assert (errors, check_state) == ([], CheckState(lines=1))


def test_delayed_events_stay_pending_until_delivered() -> None:
    errors, check_state = check_case(make_case([make_event(1)], delivered="later"), CheckState())
    assert (errors, check_state.pending) == ([], ["id-1"])

    delivery_errors, _unused = check_case(make_case([make_event(1)], expected=[]), check_state)
    assert delivery_errors == ["id-1 (new schedule.cron: /etc/cron.d/x) was not delivered"]

    assert check_case(make_case([make_event(1)], make_arrival(1), expected=[]), check_state) == (
        [],
        CheckState(lines=1),
    )


def test_silenced_events_are_never_delivered() -> None:
    errors, check_state = check_case(make_case([make_event(1)], delivered="never"), CheckState())
    assert (errors, check_state) == ([], CheckState(lines=1, suppressed=["id-1"]))

    events = [make_event(1), make_event(2, "resolved")]
    assert check_case(make_case(events, state="resolved"), check_state) == (
        [],
        CheckState(lines=2, suppressed=["id-1", "id-2"]),
    )
    errors, _unused = check_case(make_case(events, make_arrival(2), state="resolved"), check_state)
    assert errors == ["id-2 (resolved schedule.cron: /etc/cron.d/x) was sent, and should not have been"]


def test_only_resolved_events_may_wait_for_an_unavailable_webhook() -> None:
    events = [make_event(1), make_event(2, "resolved"), make_event(3, fingerprint="f2")]
    options = {"state": "resolved", "allowed_rules": ["*"], "delivered": "resolved_later"}

    errors, check_state = check_case(make_case(events, make_arrival(1), **options), CheckState())

    assert errors == ["id-3 (new schedule.cron: /etc/cron.d/x) was not delivered"]
    assert check_state.pending == ["id-2"]
    assert check_case(make_case(events, make_arrival(1, 2), expected=[]), check_state)[0] == []


@pytest.mark.parametrize(
    ("case", "expected"),
    [
        (make_case([]), "schedule.cron for /etc/cron.d/x is new in 0 lines instead of 1"),
        (make_case([make_event(1), make_event(2)], make_arrival(1, 2)), "is new in 2 lines instead of 1"),
        (make_case([make_event(1, technique="T1")], make_arrival(1)), "is new in 0 lines instead of 1"),
        (make_case([make_event(1)]), "was not delivered"),
        (make_case([make_event(1)], make_arrival(1, status=429)), "was not delivered"),
        (make_case([make_event(1)], make_arrival(1), make_arrival(1)), "was acknowledged 2 times"),
        (make_case([make_event(1)], make_arrival(1), delivered="later"), "was delivered too early"),
        (make_case([make_event(1)], make_arrival(1, status=500), delivered="never"), "should not have been"),
        (make_case([make_event(1, severity="low")], make_arrival(1)), "should not have been"),
        (make_case([make_event(1)], make_arrival(1), expected=[]), "unexpected event: new schedule.cron"),
        (make_case([make_event(1), make_event(1)], make_arrival(1)), "the log contains the ID id-1 2 times"),
        (make_case([make_event(1, host="other")], make_arrival(1)), "came from the wrong host: other"),
        (
            make_case([make_event(1, subject="/etc/cron.d/x\x1b[31m")], make_arrival(1)),
            "line 1 contains a character that is not printable",
        ),
        (
            {**make_case([make_event(1)], make_arrival(1)), "log": json.dumps(make_event(1))},
            "the last line of the log is incomplete",
        ),
        (
            {**make_case([make_event(1)], make_arrival(1)), "log": json.dumps(make_event(1)) + "\nred\n"},
            "line 2 is not valid JSON: 'red'",
        ),
    ],
)
def test_reports_wrong_results(case: dict[str, Any], expected: str) -> None:
    errors, _unused = check_case(case, CheckState())

    assert expected in "\n".join(errors)


def test_accepts_events_of_allowed_rules() -> None:
    events = [make_event(1), make_event(2, rule="infrastructure.unreachable", technique="", fingerprint="f2")]

    assert check_case(make_case(events, make_arrival(1, 2)), CheckState())[0] == []
    assert check_case(make_case(events, make_arrival(1, 2), allowed_rules=[]), CheckState())[0] == [
        "unexpected event: new infrastructure.unreachable: A cron file is new."
    ]
