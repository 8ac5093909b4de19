# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test when a drill part is skipped, how its result accumulates, and when it aborts the drill."""

from __future__ import annotations

from datetime import datetime, timezone
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import part

NOW = datetime(2026, 11, 27, 22, 0, 1, tzinfo=timezone.utc)
DOWN = {"alerts": [{"labels": {"alertname": "VaultDown"}}] * 2}
FAULT = {"description": "stop loki", "rolled_back_at": None, "rolled_back_by": None}


@pytest.mark.parametrize(
    ("window_end", "firing", "reason"),
    [
        (None, DOWN, ""),
        ("2026-11-27T22:01Z", {"alerts": []}, ""),
        ("2026-11-27 23:00 UTC", {"alerts": []}, ""),
        ("2026-11-27T22:00Z", {"alerts": []}, "the maintenance window ended at 2026-11-27T22:00Z"),
        ("2026-11-27T22:01Z", DOWN, "a real alert is firing: VaultDown"),
        ("2026-11-27T22:01Z", {"msg": "connection refused"}, "connection refused"),
        ("2026-11-27T22:01Z", {}, "Alertmanager was not queried"),
    ],
)
def test_skip_reason(window_end: str | None, firing: dict[str, Any], reason: str) -> None:
    assert part.skip_reason(window_end, firing, NOW) == reason


def test_results_accumulate_without_repeated_reasons() -> None:
    first = {"measured": 0.0, "measurements": {"a": 1}, "evidence": ["a"], "failure_reason": "A."}
    second = {"measured": None, "measurements": {"b": 2}, "evidence": ["b"], "failure_reason": "B."}
    merged = part.merge(part.merge({}, first), second)
    assert merged == {
        "measured": 0.0,
        "measurements": {"a": 1, "b": 2},
        "evidence": ["a", "b"],
        "failure_reason": "A. B.",
    }
    assert part.merge(merged, {"failure_reason": "B."}) == part.merge(merged, {"failure_reason": None}) == merged


def test_failure_reason_contains_only_the_messages_of_failed_loop_items() -> None:
    items = [{"msg": "fine"}, {"failed": True, "msg": "rc 1", "stderr": "denied"}, {"failed": True, "msg": "rc 1"}]
    assert part.result_from_failure({"results": items}) == {"failure_reason": "rc 1 denied"}
    assert part.result_from_failure({}) == {"failure_reason": "The part failed without an error message."}


@pytest.mark.parametrize(
    ("task", "problem"),
    [
        ({"fault": {**FAULT, "rolled_back_at": "now", "rolled_back_by": "timer"}}, "The rollback timer"),
        ({"fault": {**FAULT, "rolled_back_at": "now", "rolled_back_by": "other"}}, "Another tool"),
        ({"fault": None}, "Check that this fault is rolled back: stop loki on log1."),
        ({"unreachable": True}, "its host is unreachable"),
    ],
)
def test_part_fails_unless_the_drill_performs_the_rollback(task: dict[str, Any], problem: str) -> None:
    injected_fault = part.result_from_fault({"fault": FAULT, "host": "log1", "state": "injected"}, None)["fault"]
    assert (
        problem
        in part.result_from_fault({**task, "host": "log1", "state": "rolled_back"}, injected_fault)["failure_reason"]
    )


def test_failed_part_aborts_the_drill_only_on_request() -> None:
    failed = {"name": "logs", "verdict": "failed", "measured": 31.04, "objective": {"maximum": 30.0}}
    assert part.judge(failed, {"failure_reason": "Down."}, False)["summary"] == "logs: failed, 31.0 s of 30. Down."
    assert part.judge(failed, {}, False) == {"summary": "logs: failed, 31.0 s of 30", "abort_reason": ""}
    assert "logs" in part.judge(failed, {}, True)["abort_reason"]
    assert part.judge({**failed, "verdict": "passed"}, {}, True)["abort_reason"] == ""


@pytest.mark.parametrize(("length", "count"), [(100_000, 1), (10, 10_000)])
def test_alert_names_cannot_fill_the_record(length: int, count: int) -> None:
    alerts = [{"labels": {"alertname": f"{number}{'x' * length}"}} for number in range(count)]
    assert len(part.skip_reason("2999", {"alerts": alerts}, NOW)) < 2000
