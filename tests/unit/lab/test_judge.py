# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the judge of the Molecule scenario: it accepts correct results and reports wrong ones."""

from __future__ import annotations

import json
from typing import Any

import pytest
from lab.judge import Judged, judge

CRON = {"rule": "schedule.cron", "technique": "T1053.003", "names": "/etc/cron.d/x"}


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
    errors, judge_state = judge(
        make_case([make_event(1)], make_arrival(1, status=500), make_arrival(1, status=None), make_arrival(1)), Judged()
    )

    assert (errors, judge_state) == ([], Judged(lines=1))


def test_delayed_events_stay_pending_until_delivered() -> None:
    errors, judge_state = judge(make_case([make_event(1)], delivered="later"), Judged())
    assert (errors, judge_state.owed) == ([], ["id-1"])

    delivery_errors, _unused = judge(make_case([make_event(1)], expected=[]), judge_state)
    assert delivery_errors == ["id-1 (new schedule.cron: /etc/cron.d/x) was not delivered"]

    assert judge(make_case([make_event(1)], make_arrival(1), expected=[]), judge_state) == ([], Judged(lines=1))


def test_silenced_events_are_never_delivered() -> None:
    errors, judge_state = judge(make_case([make_event(1)], delivered="never"), Judged())
    assert (errors, judge_state) == ([], Judged(lines=1, silent=["id-1"]))

    events = [make_event(1), make_event(2, "resolved")]
    assert judge(make_case(events, state="resolved"), judge_state) == ([], Judged(lines=2, silent=["id-1", "id-2"]))
    errors, _unused = judge(make_case(events, make_arrival(2), state="resolved"), judge_state)
    assert errors == ["id-2 (resolved schedule.cron: /etc/cron.d/x) was sent, and should not have been"]


def test_only_resolved_events_may_wait_for_an_unavailable_webhook() -> None:
    events = [make_event(1), make_event(2, "resolved"), make_event(3, fingerprint="f2")]
    options = {"state": "resolved", "also": ["*"], "delivered": "ends_later"}

    errors, judge_state = judge(make_case(events, make_arrival(1), **options), Judged())

    assert errors == ["id-3 (new schedule.cron: /etc/cron.d/x) was not delivered"]
    assert judge_state.owed == ["id-2"]
    assert judge(make_case(events, make_arrival(1, 2), expected=[]), judge_state)[0] == []


@pytest.mark.parametrize(
    ("judged", "expected"),
    [
        (make_case([]), "schedule.cron of /etc/cron.d/x is new in 0 lines instead of 1"),
        (make_case([make_event(1), make_event(2)], make_arrival(1, 2)), "is new in 2 lines instead of 1"),
        (make_case([make_event(1, technique="T1")], make_arrival(1)), "is new in 0 lines instead of 1"),
        (make_case([make_event(1)]), "was not delivered"),
        (make_case([make_event(1)], make_arrival(1, status=429)), "was not delivered"),
        (make_case([make_event(1)], make_arrival(1), make_arrival(1)), "was acknowledged 2 times"),
        (make_case([make_event(1)], make_arrival(1), delivered="later"), "was delivered already"),
        (make_case([make_event(1)], make_arrival(1, status=500), delivered="never"), "should not have been"),
        (make_case([make_event(1, severity="low")], make_arrival(1)), "should not have been"),
        (make_case([make_event(1)], make_arrival(1), expected=[]), "unexpected event: new schedule.cron"),
        (make_case([make_event(1), make_event(1)], make_arrival(1)), "the log contains the ID id-1 2 times"),
        (make_case([make_event(1, host="other")], make_arrival(1)), "has the host other"),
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
def test_reports_wrong_results(judged: dict[str, Any], expected: str) -> None:
    errors, _unused = judge(judged, Judged())

    assert expected in "\n".join(errors)


def test_accepts_events_of_allowed_rules() -> None:
    events = [make_event(1), make_event(2, rule="infrastructure.unreachable", technique="", fingerprint="f2")]

    assert judge(make_case(events, make_arrival(1, 2)), Judged())[0] == []
    assert judge(make_case(events, make_arrival(1, 2), also=[]), Judged())[0] == [
        "unexpected event: new infrastructure.unreachable: A cron file is new."
    ]
