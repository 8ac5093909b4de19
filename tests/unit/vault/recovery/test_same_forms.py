# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The screen, the page and Markdown show one level, the same warnings and the same next steps."""

import re

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import CAUTION, Level
from ansible_collections.custodes.security_dr.plugins.module_utils.report.terminal import render_brief
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.record import read_record
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.result import build_report
from markdown_it import MarkdownIt
from tools.checkout import ROOT
from unit.vault.recovery.forms import html, markdown
from unit.vault.recovery.test_page import Page, make_record, make_step

RELEASED = sorted([*ROOT.glob("tests/released/*/recovery_record/*"), *ROOT.glob("tests/released/*/failover_record/*")])
REKEY = make_record(steps=[make_step("Restore the snapshot", 0, 1, has_other_keys=True)])
SIGNS = {
    Level.GOOD: ("green", "passed", "✓"),
    Level.DOUBTFUL: ("yellow", "aborted", "!"),
    Level.BAD: ("red", "failed", "✗"),
}


def assert_same_forms(record):
    report = build_report(record, "/x")
    lines = list(render_brief(report))
    page, text = html(record), markdown(record)
    [color] = {line.color for line in lines} - {None}
    [style] = re.findall(r'<div class="verdict (\w+)"', page)
    [symbol] = re.findall(r"(?m)^\*\*(\S) ", text)
    assert (color, style, symbol) == SIGNS[report.headline.level]

    warnings = [fact.text for fact in report.facts if fact.label == CAUTION]
    warnings += [notice.text for notice in report.attention]
    steps = [part for step in report.next_steps for part in (step.advice, step.command) if part]
    assert steps
    forms = [" ".join(line.text for line in lines), Page(page).text, Page(MarkdownIt().render(text)).text]
    for form in forms:
        assert [part for part in warnings + steps if " ".join(part.split()) not in " ".join(form.split())] == []
    return report.headline.level, warnings


@pytest.mark.parametrize("path", RELEASED, ids=lambda path: path.parts[-3])
def test_a_released_record(path):
    record = read_record(path)
    assert_same_forms(record)
    assert [action for action in record["required_actions"] if action not in Page(html(record)).text] == []


def test_a_restore_across_a_rekey():
    level, [warning] = assert_same_forms(REKEY)
    assert (level, "rekey" in warning) == (Level.DOUBTFUL, True)
