# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The report for a terminal."""

from __future__ import annotations

from typing import Any

import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import Scan, create_finding
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.report import format_report
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.rules import RULES
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state.scan_state import ScanState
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


def test_report_of_a_clean_host_is_short() -> None:
    state = {
        "baseline": {"state": "compared", "written": "2025-12-01T10:00:00Z", "items": 412},
        "log_store": "ready",
        "delivery": {"sent": 0, "waiting": 0, "rejected": 0, "dropped": 0},
    }
    headline, _blank, baseline, log_store, _webhooks = format_report(make_report(**state)).splitlines()
    assert headline.startswith("web1: nothing found")
    for value in ("2025-12-01 10:00", "412", "compared"):
        assert value in baseline
    assert log_store.endswith(" ready.")


def test_most_severe_finding_is_first_with_next_steps_and_blind_spots() -> None:
    low = create_finding("listener.unexpected_loopback", "127.0.0.1:81", "A program listens.", {}, ["a"])
    miner = create_finding("process.miner_name", "xmrig", "It is named like a miner.", {}, ["b"])
    example = make_report(low, miner, blind_spots=["/x: Permission denied"], delivery={"sent": 0, "waiting": 2})
    example["findings"][0]["state"] = "ongoing"
    headline, first, second, blind_spots, webhooks = format_report(example).split("\n\n")
    assert headline.startswith("web1: 1 critical, 1 low, 1 place")
    for value in ("CRITICAL", "T1496", "xmrig", "2026-01-01 00:00", miner.summary, RULES[miner.rule].advice):
        assert value in first
    for value in (
        "LOW",
        "T1571",
        "127.0.0.1:81",
        f"[new, ID {example['findings'][1]['id']}]",
        low.summary,
        RULES[low.rule].advice,
    ):
        assert value in second
    assert "/x: Permission denied" in blind_spots
    assert "2 waiting" in webhooks


def test_failed_run_is_reported_at_the_top() -> None:
    lines = format_report({"host": "web1", "problem": "Cannot write /x: No space left on device."}).splitlines()
    assert "Cannot write /x: No space left on device." in lines[1]


def test_many_findings_fit_and_all_are_counted() -> None:
    rules = [rule for rule in RULES if rule != "baseline.written"]
    findings = [
        create_finding(rule, f"s{number}", "y" * 999, {}, [str(number)]) for rule in rules for number in range(20)
    ]
    lines = format_report(make_report(*findings, blind_spots=["x"] * 100)).splitlines()
    assert len(lines) < 60
    assert max(map(len, lines)) < 200
    assert "and 15 more: custodes detect --json" in lines[13]
    shown_rule_count = sum(line.startswith(("CRITICAL", "HIGH")) for line in lines)
    assert f"{20 * (len(rules) - shown_rule_count)} more findings: custodes detect --json" in lines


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
    assert "2 waiting" in lines[-2]
    for value in ("pager", "HTTP 500", "40 s"):
        assert value in lines[-1]


def test_a_process_is_shown_with_its_id() -> None:
    finding = create_finding("process.temporary_executable", "/tmp/x", "It runs.", {"pids": [7, 8]}, [])
    assert "/tmp/x  [new, PID 7 8]" in format_report(make_report(finding))


def test_script_and_unit_can_be_copied_into_an_allowlist_entry() -> None:
    fields = {"script": '/opt/a: "b"', "unit": "check\\x2dmk@.service"}
    finding = create_finding("process.reverse_shell", "/usr/bin/bash", "A shell.", {"pids": [7], **fields}, ["a"])
    (line,) = (line for line in format_report(make_report(finding)).splitlines() if "script: " in line)
    assert yaml.safe_load("{" + line.partition(": ")[2] + "}") == fields
