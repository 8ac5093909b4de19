# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The report for a terminal."""

from __future__ import annotations

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import Scan, create_finding
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.report import format_report
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.rules import RULES
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scan_state import ScanState
from hypothesis import given
from hypothesis import strategies as st

NOW = 1_767_225_600


def make_report(*findings: Any, **kwargs: Any) -> dict[str, Any]:
    scan_state = ScanState()
    scan_state.update({"x": Scan(list(findings), [])}, NOW, "web1", 60)
    return {
        "host": "web1",
        "started": "2026-01-01T00:00:00Z",
        "duration": 0.0523,
        "findings": scan_state.list_open_findings(),
        **kwargs,
    }


def test_report_of_a_clean_host_has_three_lines() -> None:
    state = {
        "baseline": {"state": "compared", "written": "2025-12-01T10:00:00Z", "items": 412},
        "log_store": "ready",
        "delivery": {"sent": 0, "waiting": 0, "rejected": 0, "dropped": 0},
    }
    assert format_report(make_report(**state)) == (
        "web1: nothing found. Scanned 2026-01-01 00:00 UTC in 0.05 s.\n"
        "\n"
        "Baseline from 2025-12-01 10:00 UTC, 412 items: compared.\n"
        "Log store: ready.\n"
        "Webhooks in that run: nothing sent, nothing waiting.\n"
    )


def test_most_severe_finding_is_first_with_next_steps_and_blind_spots() -> None:
    low = create_finding("listener.unexpected_loopback", "127.0.0.1:81", "A program listens.", {}, ["a"])
    miner = create_finding("process.miner_name", "xmrig", "It is named like a miner.", {}, ["b"])
    example = make_report(low, miner, blind_spots=["/x: Permission denied"], delivery={"sent": 0, "waiting": 2})
    example["findings"][0]["state"] = "ongoing"
    assert format_report(example) == (
        "web1: 1 critical, 1 low, 1 place not scanned. Scanned 2026-01-01 00:00 UTC in 0.05 s.\n"
        "\n"
        "CRITICAL process.miner_name (T1496)\n"
        "  xmrig  [since 2026-01-01 00:00 UTC]\n"
        "    It is named like a miner.\n"
        f"  Next step: {RULES['process.miner_name'].advice}\n"
        "\n"
        "LOW listener.unexpected_loopback (T1571)\n"
        "  127.0.0.1:81  [new]\n"
        "    A program listens.\n"
        f"  Next step: {RULES['listener.unexpected_loopback'].advice}\n"
        "\n"
        "NOT SCANNED (an intruder could be hiding here):\n"
        "  /x: Permission denied\n"
        "\n"
        "Webhooks in that run: 2 waiting.\n"
    )


def test_failed_run_is_reported_at_the_top() -> None:
    lines = format_report({"host": "web1", "problem": "Cannot write /x: No space left on device."}).splitlines()
    assert lines[1] == "THE RUN FAILED: Cannot write /x: No space left on device."


def test_many_findings_fit_and_all_are_counted() -> None:
    findings = [
        create_finding(rule, f"s{number}", "y" * 999, {}, [str(number)]) for rule in RULES for number in range(20)
    ]
    lines = format_report(make_report(*findings, blind_spots=["x"] * 100)).splitlines()
    assert len(lines) < 60
    assert max(map(len, lines)) < 200
    assert "and 15 more: custodes detect --json" in lines[13]
    shown_rule_count = sum(line.startswith(("CRITICAL", "HIGH")) for line in lines)
    assert f"{20 * (len(RULES) - shown_rule_count)} more findings: custodes detect --json" in lines


@given(st.text(st.characters(categories=None)))
def test_control_characters_do_not_reach_the_terminal(name: str) -> None:
    example = make_report(blind_spots=[name], problem=name)
    example["findings"] = [{"severity": "low", "rule": "x", "subject": name, "summary": name, "advice": name}]
    assert all(line.isprintable() for line in format_report(example).split("\n"))


def test_failing_webhook_is_reported_with_the_reason() -> None:
    destinations = {
        "pager": {"problem": "It returned HTTP 500.", "retry_in": 40},
        "chat": {"problem": None, "retry_in": 0},
    }
    delivery = {"sent": 0, "waiting": 2, "rejected": 0, "dropped": 0, "destinations": destinations}
    lines = format_report({"host": "web-1", "delivery": delivery}).splitlines()
    assert lines[-2:] == ["Webhooks in that run: 2 waiting.", "  pager: It returned HTTP 500. Next attempt in 40 s."]


def test_a_process_is_shown_with_its_id() -> None:
    finding = create_finding("process.temporary_executable", "/tmp/x", "It runs.", {"pids": [7, 8]}, [])
    assert "/tmp/x  [new, PID 7 8]" in format_report(make_report(finding))
