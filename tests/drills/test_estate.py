# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Drill an estate with four typed values. Then hide one defect at a time, which must fail its part.

    pytest tests/drills                      # builds the estate, and runs all tests
    pytest tests/drills -k certificates      # the defects of one part

keep.py keeps an estate for several runs. ESTATE_CHECKOUT is the path of another checkout that sets up the estate.
The log stores and S3 are **simulated**, and the logs part needs FLUENT_BIT_BIN.
"""

from __future__ import annotations

import shutil
from types import SimpleNamespace

import pytest
import yaml
from drills.estate.defects import DEAD_PAGER, DEFECTS, OUTAGE_ALERT, SUBJECTS
from drills.estate.judge import Part, list_findings, list_statuses, matches
from drills.estate.upkeep import hidden, list_firewall_tables, settle
from lab.fluent_bit import WHERE_FROM, fluent_bit_binary

needs_fluent_bit = pytest.mark.skipif(not fluent_bit_binary(), reason=f"The logs part needs Fluent Bit. {WHERE_FROM}")


def case(value, part):
    marks = [needs_fluent_bit] if part == "logs" else []
    return pytest.param(value, marks=marks, id=str(value))


def read_part(estate, outcome, name):
    assert outcome.record, outcome.output
    return Part(outcome.record, name, estate.addresses)


@pytest.fixture(scope="module")
def healthy(estate, operator, tmp_path_factory):
    """A full drill, and then the guide's first command. `records` is a copy from that time."""
    full = operator.drill()
    tables = list_firewall_tables(estate)
    last = operator.drill_only_vault()
    records = shutil.copytree(operator.records, tmp_path_factory.mktemp("healthy") / "records")
    settle(estate)
    return SimpleNamespace(full=full, last=last, tables=tables, records=records)


def test_the_plan_is_one_variable(operator):
    assert list(yaml.safe_load(operator.plan_file.read_text())) == ["dr_drill_plan"]


def test_the_healthy_drills_succeed_and_leave_no_fault(healthy):
    for outcome in (healthy.full, healthy.last):
        assert outcome.rc == 0, outcome.output
    assert healthy.tables == {}


@pytest.mark.parametrize("name", [case(name, name) for name in SUBJECTS])
def test_the_healthy_estate_passes(estate, healthy, name):
    part = read_part(estate, healthy.full, name)
    assert part.verdict == "passed", part
    assert [subject for subject in SUBJECTS[name] if not part.has_passed(subject)] == [], part


@pytest.mark.parametrize("name", [case(name, name) for name in ("logs", "certificates", "alerting", "host_detection")])
def test_the_healthy_drill_covers_all_that_it_has_found(estate, healthy, name):
    measurements = read_part(estate, healthy.full, name).measurements
    assert measurements["subjects"]
    # web-1 has two endpoints.
    expected = len(SUBJECTS[name]) + (name == "certificates")
    assert (measurements["found"], measurements["covered"]) == (expected, expected)


@needs_fluent_bit
def test_the_healthy_drill_finds_an_audit_entry_in_both_backends(estate, healthy):
    evidence = repr(read_part(estate, healthy.full, "logs"))
    assert matches(r"audit entry (\S+) is in secondary.*audit entry \1 is in primary", evidence), evidence


def test_the_healthy_quarter_is_one_complete_row(healthy):
    for outcome in (healthy.full, healthy.last):
        statuses = list_statuses(outcome.report, outcome.record)
        assert len(statuses) == 1, outcome.report
        assert statuses[0].startswith("Complete"), outcome.report


def test_the_healthy_records_verify(operator, healthy):
    assert healthy.last.record["previous"]["sha256"] == healthy.full.record["sha256"]
    outcome = operator.verify(healthy.last.record["sha256"])
    assert outcome.rc == 0, outcome.output


@pytest.mark.parametrize("defect", [case(defect, defect.part) for defect in DEFECTS])
def test_a_hidden_defect_fails_its_part(estate, operator, defect, tmp_path):
    with hidden(estate, defect.changes):
        # A record repeats the open findings of earlier drills, so each test begins its own chain.
        outcome = operator.drill(defect.part, records=tmp_path / "records")
        tables = list_firewall_tables(estate)

    part = read_part(estate, outcome, defect.part)
    assert part.verdict == "failed", part
    assert outcome.rc != 0
    assert tables == {}

    for subject, cause in defect.causes.items():
        assert matches(cause, part.get_cause(subject)), part
        assert part.has_finding(cause), part
    if defect.cause:
        assert part.has_finding(defect.cause), part

    affected = [*defect.causes, *defect.suspects]
    assert part.list_other_failures(affected) == [], part
    healthy_subjects = [subject for subject in SUBJECTS[defect.part] if subject not in affected]
    assert [subject for subject in healthy_subjects if not part.has_passed(subject)] == [], part


@needs_fluent_bit
def test_a_dead_pager_after_a_fault_ends_the_earlier_pass(estate, operator, healthy, tmp_path):
    earlier = read_part(estate, healthy.full, "alerting")
    assert earlier.verdict == "passed", earlier
    records = shutil.copytree(healthy.records, tmp_path / "records")
    with hidden(estate, [DEAD_PAGER, OUTAGE_ALERT]):
        outcome = operator.drill("logs", "alerting", records=records)
        tables = list_firewall_tables(estate)

    # The failing notifications can abort the drill before the alerting part begins.
    assert outcome.rc != 0
    assert "alerting" not in [part["name"] for part in outcome.record["parts"] if part["verdict"] == "passed"]
    assert set(list_findings(outcome.record, "alerting")) - set(earlier.findings), outcome.record["findings"]
    assert tables == {}
    (status,) = list_statuses(outcome.report, outcome.record)
    assert matches("^Incomplete.*Alerting", status)
