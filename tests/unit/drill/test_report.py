# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The report: its content, the scale of its charts, and the escaping of values."""

from __future__ import annotations

import json
import re
from html.parser import HTMLParser
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import jsonschema
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import parse_timestamp
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import chain
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history.report import (
    list_findings,
    list_quarters,
    render_html,
    render_markdown,
    timeline,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.report import charts
from hypothesis import given
from hypothesis import strategies as st
from lab.drill_records import sample_records

TODAY = "2026-12-01"
RECORDS = sample_records(4)
SCHEMA = json.loads((Path(__file__).parents[3] / "docs/reference/schemas/drill-record.schema.json").read_text())
VALIDATOR = jsonschema.Draft202012Validator(SCHEMA)


class Page(HTMLParser):
    """Collect the text and the tags of a page."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.text, self.tags = "", list[tuple[str, dict[str, str | None]]]()
        self.feed(text)

    def handle_data(self, data: str) -> None:
        self.text += data

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append((tag, dict(attrs)))


def modify_record(record: dict[str, Any], **kwargs: Any) -> list[tuple[str, dict[str, Any]]]:
    linked = chain.link({**record, **kwargs}, None)
    return [("drill-1.json", {**linked, "signature": None})]


def collapse_whitespace(text: str) -> str:
    return " ".join(text.split())


def test_sample_records_match_the_schema() -> None:
    VALIDATOR.check_schema(SCHEMA)
    assert chain.find_problems(RECORDS) == []
    for _name, record in RECORDS:
        VALIDATOR.validate(record)


def test_newest_drill_comes_first() -> None:
    page = collapse_whitespace(Page(render_html(RECORDS, [], TODAY)).text)
    assert "2026-11-27 20:00 UTC by operator-1, Q4 2026" in page
    assert "PASSED Finished: 6 of 6 parts met their objective." in page
    assert page.index("Scorecard") < page.index("Timeline") < page.index("All drills")
    assert f"SHA-256 {RECORDS[-1][1]['sha256']}" in page
    assert page.count("UTC") == 1 + 4


def test_aborted_drill_shows_its_reason() -> None:
    values = {"outcome": "aborted", "verdict": "failed", "abort_reason": "a real alert is firing: VaultDown"}
    page = collapse_whitespace(Page(render_html(modify_record(RECORDS[-1][1], **values), [], TODAY)).text)
    assert "FAILED Aborted:" in page
    assert "Reason: a real alert is firing: VaultDown" in page


@pytest.mark.parametrize(("today", "overdue"), [("2026-12-27", False), ("2026-12-28", True)])
def test_finding_is_overdue_the_day_after_its_due_date(today: str, overdue: bool) -> None:
    assert ("2026-12-27, overdue" in render_html(RECORDS, [], today)) is overdue
    assert ("OVERDUE" in render_markdown(RECORDS, [], today)) is overdue


def test_rehearsals_are_listed_separately() -> None:
    page = collapse_whitespace(Page(render_html(modify_record(RECORDS[-1][1], mode="rehearsal"), [], TODAY)).text)
    assert "No drill has run yet." in page
    assert "Rehearsals" in page
    assert "polyline" not in render_html(modify_record(RECORDS[-1][1], mode="rehearsal"), [], TODAY)


def test_no_records() -> None:
    assert "No drill has run yet." in render_html([], [], TODAY)
    assert render_markdown([], [], TODAY).startswith("# Disaster recovery drills")


def test_tampering_is_reported_at_the_top() -> None:
    page = Page(render_html(RECORDS, ["drill-1.json was modified."], TODAY)).text
    assert collapse_whitespace(page).index("drill-1.json was modified.") < collapse_whitespace(page).index("Scorecard")
    assert "broken, see the top of this page" in collapse_whitespace(page)
    assert "The records were tampered with" in render_markdown(RECORDS, ["x"], TODAY)


def test_page_is_self_contained() -> None:
    page = Page(render_html(RECORDS, [], TODAY))
    assert {tag for tag, _attrs in page.tags} & {"script", "link", "img", "iframe", "object"} == set()
    assert not re.search(r"url\(|@import|https?://(?!www\.w3\.org/2000/svg)", render_html(RECORDS, [], TODAY))


@given(st.text(min_size=1))
def test_values_are_escaped(text: str) -> None:
    hostile = f"</td><script>alert(1)</script>{text}<img src=x onerror=y>\" onload='z'"
    record = RECORDS[-1][1]
    parts = [
        {
            **record["parts"][0],
            "title": hostile,
            "evidence": [hostile],
            "deviations": [hostile],
            "fault": {**record["parts"][1]["fault"], "description": hostile},
        }
    ]
    finding = {**record["findings"][0], "text": hostile, "owner": hostile}
    values = {"operator": hostile, "reason": hostile, "abort_reason": hostile, "parts": parts, "findings": [finding]}
    records = [("drill-1.json", {**record, **values, "versions": {hostile: hostile}})]
    page = Page(render_html(records, [hostile], TODAY))
    assert {tag for tag, _attrs in page.tags} & {"script", "img"} == set()
    assert not any(name.startswith("on") for _tag, attrs in page.tags for name in attrs)
    assert "<script" not in render_markdown(records, [hostile], TODAY).replace("\\<", "")


def test_timeline_is_to_scale() -> None:
    record = RECORDS[-1][1]
    root = ElementTree.fromstring(timeline(record))  # noqa: S314
    bars = [element for element in root if element.get("class") in ("passed", "failed")]
    total_seconds = parse_timestamp(record["finished_at"]) - parse_timestamp(record["started_at"])
    for part, rect in zip(record["parts"], bars, strict=True):
        part_seconds = parse_timestamp(part["finished_at"]) - parse_timestamp(part["started_at"])
        assert float(rect.get("width", "0")) == pytest.approx(part_seconds / total_seconds * 730, abs=0.2)
    assert len([element for element in root if element.get("class") == "fault"]) == 4


def test_trend_is_to_scale() -> None:
    points: list[tuple[str, float | None, bool]] = [("a", 10.0, True), ("b", None, False), ("c", 20.0, False)]
    root = ElementTree.fromstring(charts.trend(points, 40.0, "x"))  # noqa: S314
    circles = [element for element in root if (element.tag or "").endswith("circle")]
    assert [circle.get("class") for circle in circles] == ["passed", "failed"]
    (objective,) = [element for element in root if element.get("class") == "objective"]
    zero = 180.0
    heights = [zero - float(circle.get("cy", "0")) for circle in circles] + [zero - float(objective.get("y1", "0"))]
    assert heights == pytest.approx([heights[2] / 4, heights[2] / 2, heights[2]], abs=0.2)


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (None, "-"),
        (0, "0 s"),
        (0.04, "0.0 s"),
        (41.2, "41 s"),
        (300, "5 min"),
        (301, "5 min 1 s"),
        (3600, "1 h"),
        (3660, "1 h 1 min"),
        (90000, "1 d 1 h"),
    ],
)
def test_durations(value: float | None, text: str) -> None:
    assert charts.duration(value) == text


def test_markdown_has_the_scorecard() -> None:
    text = render_markdown(RECORDS, [], TODAY)
    assert "| Alerts reach the receiver |" in text
    assert "| 2026-11-27 20:00 UTC | drill | finished | passed | none |" in text


@pytest.mark.parametrize("forged", [{"method": "ssh", "value": "x"}, "yes"])
def test_report_does_not_call_a_record_signed(forged: Any) -> None:
    records = [(name, {**record, "signature": forged}) for name, record in RECORDS]
    page = Page(render_html(records, [], TODAY)).text
    assert "with an unverified signature field" in page
    for text in (page, render_markdown(records, [], TODAY)):
        assert "does not verify signatures" in text
        assert not re.search(r"\bsigned\b", text)


def test_report_shows_missing_quarters_partial_drills_and_repeated_parts() -> None:
    first, _missing, third, fourth = (record for _name, record in RECORDS)
    partial = {**third, "scope": ["alerting"], "parts": [{**third["parts"][3], "verdict": "passed", "measured": 11}]}
    failed = {**fourth, "parts": [{**fourth["parts"][0], "verdict": "failed"}]}
    drills = [first, partial, failed, fourth]
    rows = {quarter: cells for quarter, *cells in list_quarters(drills, "2027-01-01")}
    assert list(rows) == ["Quarter", "2027 Q1", "2026 Q4", "2026 Q3", "2026 Q2", "2026 Q1"]
    assert (set(rows["2027 Q1"]), set(rows["2026 Q2"])) == ({"not yet run"}, {"NOT RUN"})
    assert [cell.split()[0] for cell in rows["2026 Q3"]] == ["NOT", "NOT", "NOT", "passed", "NOT", "NOT"]
    assert re.fullmatch(r"FAILED .*, then passed .*", rows["2026 Q4"][0])
    for render in (render_html, render_markdown):
        text = render([("name", record) for record in [*drills, {**_missing, "mode": "rehearsal"}]], [], TODAY)
        assert (text.count("NOT RUN"), text.count("1 of 6 parts")) == (11, 1)


def test_closed_finding_stays_in_the_report() -> None:
    (finding,) = RECORDS[-1][1]["findings"]
    closed = {**finding, "status": "closed", "closed": {"by": "bob", "text": "PR 7", "at": "2026-12-03T10:00:00Z"}}
    _header, row = list_findings([("name", {"findings": findings}) for findings in ([finding], [closed], [])])
    assert (row[0], row[-1]) == (finding["id"], "closed 2026-12-03 by bob: PR 7")


def test_drill_in_another_environment_does_not_complete_a_quarter() -> None:
    drill = RECORDS[-1][1]
    drills = [{**drill, "environment": "prod", "parts": []}, {**drill, "environment": "test", "outcome": "aborted"}]
    _header, production, other = list_quarters(drills, TODAY)
    assert production == ["2026 Q4 prod", *["not yet run"] * 6]
    assert other[1].endswith("drill aborted)")
