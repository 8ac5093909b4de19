# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The status of a quarter, the loss of data and the numbers of restore tests. The results of parts are simulated."""

from datetime import datetime
from functools import partial

import pytest
from ansible_collections.custodes.security_dr.plugins.action.internal.drill_record import _verify
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import backups, chain
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.coverage import PART_LABELS
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.data_loss import judge_loss
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.record import Drill, render_metrics
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.report import (
    list_statuses,
    render_html,
    render_markdown,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.evidence import add_trial, read_tallies
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.proven import (
    PROOF,
    RESTORE,
    RESTORE_TEST,
    make_trial,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.tallies import (
    MAX_TALLIES,
    sum_by_quarter,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import open_store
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
        ({"environment": "staging"}, "Incomplete. Not drilled: Vault.", 5),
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
    assert f"2026 Q4: {status}" in _verify(tmp_path, None, at("2027-01-02"))["coverage"]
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
        for by in (RESTORE_TEST, PROOF):
            add_trial(store, make_trial(by, at(day).timestamp(), snapshot(), passed=[RESTORE]))
    add_trial(store, make_trial(RESTORE_TEST, at(day).timestamp(), {}, failed=[RESTORE]))
    found = backups.observe_backups([options, options], 60, int)
    assert found["restore_tests"] == {"2026 Q3": {"passed": 1, "failed": 0}, "2026 Q4": {"passed": 4, "failed": 1}}

    run(tmp_path / "records", VAULT)
    records = run(tmp_path / "records", VAULT, "2027-01-04", found, mode="rehearsal")
    assert list_statuses(records, "2027-01-04")[-1][2] == "4 passed, 1 failed, as of 2027-01-04"

    add_trial(store, make_trial(RESTORE_TEST, at(day).timestamp(), snapshot(**STAGING), failed=[RESTORE]))
    assert sum_by_quarter(read_tallies(store), snapshot()) == found["restore_tests"]


def test_the_store_keeps_only_the_newest_quarters(tmp_path):
    store, years = open_store(str(tmp_path)), range(2000, 2030)
    for year in years:
        add_trial(store, make_trial(RESTORE_TEST, at(f"{year}-01-01").timestamp(), snapshot(), passed=[RESTORE]))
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
