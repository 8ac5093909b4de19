# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rules of every report, shown on an assessment of Vault."""

from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Evidence, Row, Section
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import judge
from ansible_collections.custodes.security_dr.plugins.module_utils.report.page import render_page
from ansible_collections.custodes.security_dr.plugins.module_utils.report.repeats import share_causes
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import Voters
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.report import SCALE, build_report
from lab.reports import as_text, as_words
from unit.vault.assessment.test_assessment import NOTHING, assess, store


@pytest.mark.parametrize("evidence", [Evidence("It was seen."), Evidence(" ", "all nodes")])
def test_a_good_verdict_cannot_be_built_without_its_evidence(evidence):
    assert Row("A node is lost", SCALE.get("unknown"), evidence).evidence == evidence
    with pytest.raises(ValueError, match="evidence"):
        Row("A node is lost", SCALE.get("survives"), evidence)


def test_a_good_headline_needs_a_good_row():
    with pytest.raises(ValueError, match="No row"):
        replace(build_report(assess()), sections=[])


@pytest.mark.parametrize("render", [as_words, render_page])
def test_a_store_without_a_snapshot_and_its_fix_stand_once_above_the_rows(render):
    result = assess(store(snapshot=NOTHING))
    affected = [row for row in result["disasters"] if NOTHING.reason in row["why"]]
    assert len(affected) == 5
    shown = render(build_report(result))
    assert (shown.count(NOTHING.reason), shown.count(affected[0]["fix"]), shown.count("See [1]")) == (1, 1, 5)
    assert shown.index(NOTHING.reason) < shown.index(affected[0]["fix"]) < shown.index(affected[0]["title"])


def test_the_worst_row_is_first_and_each_command_has_a_line_of_its_own():
    result = assess(store(snapshot=NOTHING), voters=Voters(["a"]))
    report = build_report(result)
    assert [row.verdict.text for row in report.rows] == ["fails"] * 6 + ["unknown", "survives"]
    lines = [line.strip() for line in as_text(report).splitlines()]
    assert [lines.count(row["fix"]) for row in result["disasters"] if row["fix"]] == [1] * 7


def test_a_part_of_a_sentence_is_no_shared_cause():
    reasons = ["no rule fires", "no rule fires, but another Prometheus cannot be read.", "in time, no rule fires"]
    rows = [Row("A row", SCALE.get("fails"), Evidence(reason)) for reason in reasons]
    report = replace(build_report(assess([])), findings=[], sections=[Section("Rows", rows)])
    assert share_causes(report).rows == rows


def test_an_assessment_of_an_earlier_release_is_shown_without_an_invented_coverage():
    result = assess()
    assert "3 voters, as" in as_words(build_report(result))
    for row in result["disasters"]:
        del row["covers"]
    assert as_words(build_report(result)).count("has not recorded") == 8


def test_the_error_in_ci_says_why_the_cluster_could_not_be_assessed():
    assert "It is sealed." in judge(build_report(assess(problem="It is sealed.")), "fails").failure
