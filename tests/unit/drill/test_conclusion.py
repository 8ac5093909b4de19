# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The final summary and the error of the playbook."""

from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.conclusion import conclude
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.part import judge

FAILURES = [f"app-{number}: its line was refused." for number in range(12)]


def conclude_logs(failure_reason="Down.", not_drilled=None, stop_on_failure=False):
    part = {"name": "logs", "title": "Logs work", "verdict": "failed", "measured": None}
    part["measurements"] = {"subjects": "hosts", "covered": 13, "found": 14}
    part["evidence"] = ["passed: web", *(f"failed: {text}" for text in FAILURES)]
    judged = judge(part, {"failure_reason": failure_reason}, stop_on_failure)
    record = {"mode": "drill", "verdict": "failed", "sha256": "", "abort_reason": judged["abort_reason"]}
    record["parts"] = [part]
    outcome = {"record": {"record": record, "record_file": "r"}, "signatures": {}, "report": {}}
    outcome["summaries"] = {"logs": judged["summary"]}
    settings = SimpleNamespace(mode="drill", heartbeats={}, not_drilled=not_drilled or {}, wanted_parts=[], scope=[])
    return conclude(settings, outcome, [], check_mode=False)


def test_the_summary_has_the_reach_and_the_first_failures():
    shown = [f"  failed: {text}" for text in FAILURES[:10]]
    expected = ["failed: Logs work (covers 13 of 14 hosts)", *shown, "  and 2 more in the record"]
    assert conclude_logs().summary[:12] == expected


@pytest.mark.parametrize("prefix", ["", "failed: "])
@pytest.mark.parametrize("stop_on_failure", [False, True])
def test_the_error_omits_the_failed_subjects_but_no_other_error(prefix, stop_on_failure):
    reason = " ".join([*(prefix + text for text in FAILURES), "Cannot clean up."])
    failure = conclude_logs(reason, stop_on_failure=stop_on_failure).outcome.failure
    assert "app-" not in failure
    assert "logs: failed. Cannot clean up. The summary above" in failure
    assert ("Reason: the part logs failed: Cannot clean up." in failure) == stop_on_failure


def test_a_part_that_the_hosts_lack_needs_nothing():
    summary = conclude_logs(not_drilled={"host_detection": [], "monitoring": ["a second server"]}).summary
    assert summary[12:14] == ["not found: host_detection", "not drilled: monitoring needs a second server"]


def test_an_interrupted_prompt_aborts_the_drill():
    assert "was aborted" in conclude_logs("The prompt was interrupted.").outcome.failure
