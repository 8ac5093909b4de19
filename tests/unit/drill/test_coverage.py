# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The status of a quarter, the loss of data and the numbers of restore tests. The results of parts are simulated."""

from datetime import datetime
from functools import partial
from types import SimpleNamespace
from unittest.mock import patch

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import backups, part
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import chain
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history.coverage import PART_LABELS
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history.record import Drill, render_metrics
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history.report import (
    list_quarters,
    list_statuses,
    render_html,
    render_markdown,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.parts.data_loss import judge_loss
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.evidence import (
    add_trial,
    read_tallies,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.proven import (
    PROOF,
    RESTORE,
    RESTORE_TEST,
    make_trial,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.tallies import (
    MAX_TALLIES,
    sum_by_quarter,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.drill import records as record_tasks
from lab.stores import open_store
from unit.door.controller import build_task
from unit.drill.test_report import VALIDATOR, Page, collapse_whitespace
from unit.vault.assessment.test_log_archive import NOW, Shipped
from unit.vault.catalog.test_proven import STAGING, snapshot

BACKUPS = {
    "rpo_objective_seconds": 60,
    "log_seconds_at_risk": None,
    "log_doubt": "",
    "restore_tests": {},
    "problems": [],
}
VAULT = {"vault": {"rpo_seconds": 20}}
OTHERS = {name: {} for name in PART_LABELS if name != "vault"}


def at(day):
    return datetime.fromisoformat(f"{day}T00:00+00:00")


def run(directory, parts, day="2026-11-01", stores=None, result=None, **details):
    drill, now = Drill(directory), at(day)
    drill.start({"mode": "drill", "scope": [*parts], "operator": "alice", **details}, [], now)
    drill.add_backups(BACKUPS | (stores or {}))
    for name, measurements in parts.items():
        drill.start_part(name, "Title", {"description": "time", "unit": "s", "maximum": 300}, now)
        drill.finish_part(name, {"measured": 13, "measurements": measurements, **(result or {})}, now)
    VALIDATOR.validate(drill.finish(None, now)["record"])
    return chain.read_records(directory)


@pytest.mark.parametrize("render", [render_html, render_markdown])
def test_a_first_drill_names_its_limits(tmp_path, render):
    parts = {"vault": {"rpo_seconds": 90, "restored_on": "isolated_node"}, "alerting": {"delivery": "accepted"}}
    details = {"approver": "bob", "participants": ["cy", "di"], "not_drilled": {"logs": ["dr_drill_logs_fault"]}}
    records = run(tmp_path, parts, **details)
    text = collapse_whitespace(Page(render(records, [], "2026-12-01")).text).replace("\\", "")
    for expected in ("one isolated node", "accepted", "bob", "cy, di", "dr_drill_logs_fault", "objective: missed"):
        assert expected in text
    assert "delivered" not in text
    assert "complete" not in text.lower().replace("incomplete", "")


@pytest.mark.parametrize(
    ("second", "status", "not_drilled"),
    [
        ({}, "Complete.", 0),
        ({"mode": "rehearsal"}, "Incomplete. Not drilled: Vault.", 1),
        ({"day": "2027-01-01"}, "Incomplete. Not drilled: Vault.", 5),
        ({"result": {"skip_reason": "an alert"}}, "Incomplete. Not drilled: Vault.", 1),
        ({"result": {"measured": 301}}, "Incomplete. Not passed: Vault.", 0),
        ({"stores": {"rpo_objective_seconds": 10}}, "Incomplete. Recovery point objective: missed.", 0),
    ],
)
def test_the_report_the_audit_and_the_metrics_agree(tmp_path, second, status, not_drilled):
    run(tmp_path, OTHERS, "2026-10-01")
    records = run(tmp_path, VAULT, **second)
    assert ["2026 Q4", status, "none recorded"] in list_statuses(records, "2027-01-02")
    assert f"2026 Q4: {status}" in read_coverage(tmp_path, "2027-01-02")
    assert f"custodes_drill_parts_not_drilled {not_drilled}" in render_metrics(records).splitlines()


@pytest.mark.parametrize(
    ("age", "at_risk", "doubt", "expected"),
    [
        pytest.param(60, None, "", (60, "met"), id="snapshot"),
        pytest.param(61, None, "", (61, "missed"), id="old snapshot"),
        pytest.param(250, 0, "", (0, "met"), id="idle"),
        pytest.param(250, 245, "", (245, "missed"), id="lagging"),
        pytest.param(9000, 0, "", (9000, "missed"), id="not replayed"),
        pytest.param(250, 0, "No index.", (None, "not known"), id="idle or lagging"),
        pytest.param(None, 0, "", (None, "not known"), id="not restored"),
    ],
)
def test_the_loss_of_data_is_judged(tmp_path, age, at_risk, doubt, expected):
    parts = {"vault": {"rpo_seconds": age} if age else {}}
    record = run(tmp_path, parts, stores={"log_seconds_at_risk": at_risk, "log_doubt": doubt})[0][1]
    loss = judge_loss(record)
    assert (loss.seconds, loss.verdict) == expected
    assert len(record["findings"]) == expected.count("missed")


def test_an_idle_archive_has_nothing_at_risk(tmp_path, monkeypatch):
    monkeypatch.setattr(backups, "observe_log", partial(backups.observe_log, clock=lambda: NOW))
    found = backups.observe_backups([Shipped(tmp_path, 50).options], None, lambda: 101)
    assert found == BACKUPS | {"rpo_objective_seconds": 10, "log_seconds_at_risk": 0}


def test_restore_tests_count_once_and_outlive_their_snapshots(tmp_path):
    options = {"type": "filesystem", "path": str(tmp_path)}
    store = open_store(options)
    for day in ("2026-09-30", "2026-10-01", "2026-10-02", "2026-10-03", "2026-12-31"):
        for by, is_nightly in ((RESTORE_TEST, True), (RESTORE_TEST, False), (PROOF, False)):
            add_trial(store, make_trial(by, at(day).timestamp(), snapshot(), passed=[RESTORE]), is_nightly=is_nightly)
    add_trial(store, make_trial(RESTORE_TEST, at(day).timestamp(), {}, failed=[RESTORE]), is_nightly=True)
    found = backups.observe_backups([options, options], 60, int)
    assert found["restore_tests"] == {"2026 Q3": {"passed": 1, "failed": 0}, "2026 Q4": {"passed": 4, "failed": 1}}

    run(tmp_path / "records", VAULT)
    records = run(tmp_path / "records", VAULT, "2027-01-04", found, mode="rehearsal")
    assert list_statuses(records, "2027-01-04")[-1][2] == "4 passed, 1 failed, as of 2027-01-04"

    add_trial(
        store, make_trial(RESTORE_TEST, at(day).timestamp(), snapshot(**STAGING), failed=[RESTORE]), is_nightly=True
    )
    assert sum_by_quarter(read_tallies(store), snapshot()) == found["restore_tests"]


def test_the_store_keeps_only_the_newest_quarters(tmp_path):
    store, years = open_store(str(tmp_path)), range(2000, 2030)
    for year in years:
        trial = make_trial(RESTORE_TEST, at(f"{year}-01-01").timestamp(), snapshot(), passed=[RESTORE])
        add_trial(store, trial, is_nightly=True)
    assert [one["quarter"] for one in read_tallies(store)] == [f"{year} Q1" for year in years[-MAX_TALLIES:]]


def test_only_the_loss_is_called_rpo(tmp_path):
    records = run(tmp_path, {"vault": {"rpo_seconds": 101}}, stores={"log_seconds_at_risk": 0})
    page = render_html(records, [], "2026-12-01")
    assert page.count("(RPO)") == 1
    assert "rpo_seconds" not in page


def test_a_failure_without_a_time_shows_none(tmp_path):
    records = run(tmp_path, VAULT, result={"measured": None, "failure_reason": "Down."})
    page = render_html(records, [], "2026-12-01")
    assert "FAILED (not measured)" in page


ALL = {**VAULT, **OTHERS}
TODAY = "2026-12-01"
SURVEYED = {"versions": {"survey": "1"}}
FAILED_LOGS = {"name": "logs", "verdict": "failed", "measured": None}
REAL_ALERT = part.describe_real_alerts({"alerts": [{"labels": {"alertname": "PagerDown"}}]})


def abort(directory, reason, scope=("alerting", "monitoring"), skipped=("alerting",), **options):
    drill, now = Drill(directory), at("2026-11-02")
    drill.start({"mode": "drill", "scope": scope, "operator": "alice"}, [], now)
    for name in skipped:
        drill.start_part(name, "Title", {"description": "time", "unit": "s", "maximum": 300}, now)
        drill.finish_part(name, {"skip_reason": reason}, now)
    with set_clock(now):
        record = record_tasks.finish(build_task(), directory, reason, **options)["record"]
    VALIDATOR.validate(record)
    return record


def set_clock(now):
    return patch.object(record_tasks, "datetime", SimpleNamespace(now=lambda _zone: now))


def read_coverage(directory, day):
    with set_clock(at(day)):
        return record_tasks.verify(directory)["coverage"]


def get_status(directory):
    _header, (_title, status, _tests) = list_statuses(chain.read_records(directory), TODAY)
    return status


def get_cells(directory):
    header, row = list_quarters([record for _name, record in chain.read_records(directory)], TODAY)
    return dict(zip(header, row))


@pytest.mark.parametrize(
    ("reason", "skipped"),
    [
        (REAL_ALERT, ["alerting"]),
        (part.describe_real_alerts({"msg": "Cannot reach Alertmanager."}), ["alerting"]),
        (part.judge(FAILED_LOGS, {"stop_reason": "an alert"}, True)["abort_reason"], []),
        (part.judge(FAILED_LOGS, {"rollback_failure": "Down."}, True)["abort_reason"], []),
    ],
)
def test_a_prevented_part_gets_a_finding_and_loses_its_pass(tmp_path, reason, skipped):
    run(tmp_path, ALL)
    findings = abort(tmp_path, reason, skipped=skipped, finding_owner="sre", finding_days=7)["findings"]
    assert [one["part"] for one in findings] == ["alerting", "monitoring"]
    assert {(one["owner"], one["due"], reason in one["text"]) for one in findings} == {("sre", "2026-11-09", True)}
    assert get_status(tmp_path) == "Incomplete. Not drilled: Alerting, Monitoring."
    assert get_cells(tmp_path)["Monitoring"].endswith("then NOT RUN (drill aborted)")
    run(tmp_path, {"alerting": {}, "monitoring": {}}, "2026-11-03")
    assert get_status(tmp_path) == "Complete."


@pytest.mark.parametrize(
    ("reason", "skipped"),
    [
        (part.skip_reason("2026-11-01T10:00Z", {}, at("2026-11-02")), ["alerting"]),
        ("the maintenance window is over since 2026-11-01T10:00Z", ["alerting"]),
        (part.judge(FAILED_LOGS, {}, True)["abort_reason"], []),
        ("The drill was killed, or its controller was lost.", []),
    ],
)
def test_other_aborts_say_nothing_about_the_remaining_parts(tmp_path, reason, skipped):
    run(tmp_path, ALL)
    assert abort(tmp_path, reason, skipped=skipped)["findings"] == []
    assert get_status(tmp_path) == "Complete."


def test_a_prevented_failover_does_not_hide_its_failure(tmp_path):
    run(tmp_path, ALL, "2026-10-01")
    run(tmp_path, {"failover": {}}, result={"measured": 301})
    abort(tmp_path, REAL_ALERT, ["failover"], [])
    assert get_status(tmp_path) == "Incomplete. Not drilled: Failover."


def test_a_record_without_an_environment_belongs_to_the_only_one(tmp_path):
    run(tmp_path, VAULT, "2026-10-01", {"restore_tests": {"2026 Q4": {"passed": 1, "failed": 0}}})
    records = run(tmp_path, OTHERS, environment="prod")
    assert list_statuses(records, TODAY)[1:] == [["2026 Q4 prod", "Complete.", "1 passed, 0 failed, as of 2026-10-01"]]
    assert read_coverage(tmp_path, TODAY) == ["2026 Q4 prod: Complete."]
    assert "custodes_drill_parts_not_drilled 0" in render_metrics(records)

    records = run(tmp_path, VAULT, "2026-11-02", environment="staging")
    statuses = {title: status for title, status, _tests in list_statuses(records, TODAY)[1:]}
    assert list(statuses) == ["2026 Q4", "2026 Q4 prod", "2026 Q4 staging"]
    assert statuses["2026 Q4 prod"] == "Incomplete. Not drilled: Vault."
    assert "custodes_drill_parts_not_drilled 5" in render_metrics(records)


@pytest.mark.parametrize(
    ("later", "is_absent"),
    [
        pytest.param({"not_drilled": {"host_detection": ["dr_drill_host_detection_host"]}}, True, id="kit"),
        pytest.param(SURVEYED, True, id="not mentioned"),
        pytest.param({"not_drilled": {"host_detection": ["a receiver"]}, **SURVEYED}, False, id="found"),
        pytest.param({"scope": ["host_detection"], "mode": "rehearsal"}, False, id="in scope"),
    ],
)
def test_a_part_that_the_hosts_lack_is_no_gap(tmp_path, later, is_absent):
    run(tmp_path, VAULT, "2026-10-01", mode="rehearsal", not_drilled={"host_detection": []}, **SURVEYED)
    run(tmp_path, {name: values for name, values in ALL.items() if name != "host_detection"})
    records = run(tmp_path, VAULT, "2026-11-02", **later)
    status = "Complete. Not found on the hosts" if is_absent else "Incomplete. Not drilled"
    assert get_status(tmp_path) == f"{status}: Host detection."
    assert (get_cells(tmp_path)["Host detection"] == "not found") == is_absent
    assert f"custodes_drill_parts_not_drilled {int(not is_absent)}" in render_metrics(records)
    for render in (render_html, render_markdown):
        assert ("5 of 5 parts" in render(records, [], TODAY)) == is_absent


def test_the_needs_that_a_search_found_outlast_a_run_in_the_kit(tmp_path):
    run(tmp_path, VAULT, "2026-10-01", mode="rehearsal", not_drilled={"monitoring": ["a second server"]}, **SURVEYED)
    records = run(tmp_path, VAULT, not_drilled={"monitoring": ["dr_drill_monitoring_fault"]})
    assert "| Monitoring | a second server |" in render_markdown(records, [], TODAY)


@pytest.mark.parametrize(
    ("reach", "text", "limit"),
    [
        ({"covered": 3, "found": 4}, "3 of 4 hosts", " Logs: 3 of 4 hosts."),
        ({"covered": 4, "found": 4}, "4 of 4 hosts", ""),
        ({"covered": 3}, "3 hosts", ""),
        ({"covered": 1}, "1 host", ""),
    ],
)
def test_a_part_says_how_much_it_covers(tmp_path, reach, text, limit):
    records = run(tmp_path, ALL | {"logs": {"subjects": "hosts", **reach}})
    assert get_status(tmp_path) == f"Complete.{limit}"
    for render in (render_html, render_markdown):
        page = render(records, [], TODAY).replace("\\", "")
        assert f"Title (covers {text})" in page
        assert "covered:" not in page
