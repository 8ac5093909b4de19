# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The screen and the page of a review say the same."""

import json
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import judge
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window import kinds
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.summary import (
    build_report,
    list_lines,
    list_risks,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.sandbox.reports import render_review
from lab.reports import as_words, check_both

RELEASED = Path(__file__).parents[3] / "released/38bdca7f/lost_window/lost-window.json"
TIME = "2026-12-29T10:01:00.000Z"


def make_withdrawal(name, status, reason=""):
    place = {"type": "token", "name": name, "path": "auth/token/revoke", "labels": ["app"], "sources": ["nodes"]}
    command = f"vault write auth/token/revoke-accessor accessor={name}"
    return {**place, "time": TIME, "actor": "userpass-ada", "status": status, "reason": reason, "command": command}


def make_group(kind, path, command="", path_count=1):
    one = {"path": path, "count": 2, "last_at": TIME, "actors": ["userpass-ada"], "versions": [3], "command": command}
    paths = [{**one, "notes": ["outcome unknown"]}]
    return {"kind": kind, "count": 2, "path_count": path_count, "advice": kinds.ADVICE[kind], "paths": paths}


def make_result(**fields):
    source = {"name": "nodes", "type": "file", "entries": 9, "last_entry_at": TIME, "covered_minutes": 2}
    source |= {"problems": [], "cut_lines": 0, "devices": ["file/"], "log_raw": False}
    sources = [{**source, "gap_count": 1, "not_covered": ["2026-12-29T10:02Z to 2026-12-29T10:03Z"]}]
    known = {
        "format": 2,
        "has_entries": True,
        "sources": sources,
        "coverage": sources[0] | {"not_covered": ["one minute"]},
        "problems": [],
    }
    return {"record": json.loads(RELEASED.read_text()) | known | fields}


def check(result, *expected):
    check_both(build_report(result), render_review(result), *expected)


def test_a_released_record_without_entries_is_bad():
    record = json.loads(RELEASED.read_text())
    check({"record": record}, "red", [*record["limits"], "WITHDRAWN ACCESS: unknown"])


def test_a_review_has_its_remarks_and_commands():
    rows = [make_withdrawal("a", "planned"), make_withdrawal("b", "open", "it is protected")]
    delete = "vault delete 'sys/policies/acl/a <b>'"
    changes = [make_group(kinds.KEY_ROTATED, "transit/keys/k"), make_group("policy deleted", "sys/x", delete, 300)]
    result = make_result(withdrawals=rows, changes=changes, until=None)
    result["record"]["withdrawal_counts"]["unresolved"] = 7
    sentences = ["NOT COVERED", "STILL VALID", "vault_lost_window_until=end", "MAY WORK AGAIN", "Do not rotate"]
    sentences += ["it is protected", "7 more are too many", "changes.jsonl has all 300", "10:02Z to"]
    check(result, "yellow", sentences, [*(row["command"] for row in rows), delete])
    assert list_lines(result)[0] == "WITHDRAWN ACCESS: 1 planned, 8 open"


def test_a_repair_names_the_crls_and_has_no_command_for_finished_work():
    result = make_result(withdrawals=[make_withdrawal("a", "withdrawn again")]) | {"rebuilt_crls": ["pki/"]}
    report = build_report(result)
    assert "The CRL numbers of pki/ may be lower" in as_words(report)
    assert "revoke-accessor" not in as_words(report) + render_review(result)
    assert judge(report).is_success


def test_the_page_has_every_open_withdrawal():
    rows = [make_withdrawal(f"n{number}", "open") for number in range(300)]
    assert rows[-1]["command"] in render_review(make_result(withdrawals=rows))


def test_planned_access_is_open_unless_a_repair_follows():
    rows = [make_withdrawal("a", "planned")]
    outcomes = [judge(build_report(make_result(withdrawals=rows, until=until))) for until in (None, TIME)]
    assert [outcome.is_success for outcome in outcomes] == [False, True]


def test_a_source_that_was_not_read_is_open_but_a_gap_is_not():
    result = make_result()
    assert judge(build_report(result)).is_success
    result["record"]["sources"][0]["problems"] = ["It is not responding."]
    assert [one.text for one in judge(build_report(result)).open_points] == ["nodes: It is not responding."]


def test_the_confirmation_does_not_accept_a_mistyped_actor():
    record = make_result(withdrawals=[make_withdrawal("a", "planned")], unmatched_actors=["malory"])["record"]
    consent = Consent(read={"vault_lost_window_confirm": f"1 {record['cluster']['name']}"}.get)
    assert [risk.name for risk in list_risks(record) if not consent.is_accepted(risk)] == ["unmatched_actor:malory"]


@pytest.mark.parametrize(
    ("withdrawal", "version", "is_success"),
    [
        ({}, 2, False),
        ({"path": "auth/token/revoke-self"}, 2, True),
        ({"status": "withdrawn again"}, 2, True),
        ({"status": "withdrawn again"}, 1, False),
    ],
)
def test_a_repair_fails_while_withdrawn_access_may_be_valid(withdrawal, version, is_success):
    rows = [make_withdrawal("a", "open", "it is protected") | withdrawal]
    result = make_result(withdrawals=rows, changes=[make_group("policy written", "x")], format=version)
    assert judge(build_report(result)).is_success is is_success


def test_none_found_needs_a_window_that_was_read_whole():
    result = make_result()
    assert "unknown" in list_lines(result)[0]
    result["record"]["coverage"]["gap_count"] = 0
    assert "none found" in list_lines(result)[0]
    result["record"]["sources"][0]["problems"] = ["It is not responding."]
    assert "unknown" in list_lines(result)[0]
