# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The screen, the page and Markdown show one level and the same remarks."""

import re
from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Level
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import settle
from ansible_collections.custodes.security_dr.plugins.module_utils.report.terminal import render_brief
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.failure_steps import fail
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.run import Failure
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.record import read_record
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.result import (
    REASON,
    build_report,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.snapshot_choice import (
    describe_found,
)
from markdown_it import MarkdownIt
from tools.checkout import ROOT
from unit.vault.recovery.forms import html, markdown
from unit.vault.recovery.test_page import DATA, Page, make_record, make_step
from unit.vault.recovery.test_steps import found

RELEASED = sorted([*ROOT.glob("tests/released/*/recovery_record/*"), *ROOT.glob("tests/released/*/failover_record/*")])
REKEY = make_record(steps=[make_step("Restore the snapshot", 0, 1, has_other_keys=True)])
SIGNS = {
    Level.GOOD: ("green", "passed", "✓"),
    Level.DOUBTFUL: ("yellow", "aborted", "!"),
    Level.BAD: ("red", "failed", "✗"),
}


def assert_same_forms(record):
    report = settle(build_report(record))
    lines = list(render_brief(build_report(record)))
    page, text = html(record), markdown(record)
    [color] = {line.color for line in lines} - {None}
    [style] = re.findall(r'<div class="verdict (\w+)"', page)
    [symbol] = re.findall(r"(?m)^\*\*(\S) ", text)
    assert (color, style, symbol) == SIGNS[report.headline.level]

    remarks = [remark.text for remark in report.remarks]
    remarks += [fact.text for fact in report.facts if fact.label == REASON]
    commands = [remark.fix.command for remark in report.remarks]
    assert {step["advice"] for step in record.get("next_steps", ())} <= set(remarks)
    assert remarks
    forms = [" ".join(line.text for line in lines), Page(page).text, Page(MarkdownIt().render(text)).text]
    for form in forms:
        assert [part for part in remarks + commands if " ".join(part.split()) not in " ".join(form.split())] == []
    return report.headline.level, remarks


@pytest.mark.parametrize("path", RELEASED, ids=lambda path: path.parts[-3])
def test_a_released_record(path):
    record = read_record(path)
    assert_same_forms(record)
    assert [action for action in record["required_actions"] if action not in Page(html(record)).text] == []


@pytest.mark.parametrize(
    "record", [REKEY, make_record(snapshot={**DATA["snapshot"], "rekey": "It is older."})], ids=["rollback", "empty"]
)
def test_a_restore_across_a_rekey(record):
    level, remarks = assert_same_forms(record)
    [note] = [text for text in remarks if text.startswith("Key shares")]
    assert (level, "rekey" in note) == (Level.GOOD, True)
    assert [step["kind"] for step in record["next_steps"] if "rekey again" in step["advice"]] == ["handover"]


@pytest.mark.parametrize(("rekey", "warns"), [("A later snapshot has other keys.", True), ("The log has it.", False)])
def test_a_replayed_rekey_has_withdrawn_the_earlier_shares(start, rekey, warns):
    base = replace(found(), rekey="A later snapshot has other keys.")
    replayed = replace(base, base=base, rekey=rekey)
    replayed.to_dict = lambda: {**DATA["snapshot"], "rekey": rekey}
    record = make_record(snapshot=describe_found(start(), replayed))
    assert ("rekey" in markdown(record)) is warns


@pytest.mark.parametrize("restore", [None, "done"])
def test_a_failed_run(start, capsys, restore):
    context = start()
    context.state.update(restore=restore)
    context.run.locks = [{"item": "n1", "locked": True}]
    context.run.failure = Failure("plan", "Step 2", "It was refused.", None, "RecoveryError")
    fail(context)
    record = read_record(next(context.directory.glob("recovery-*.json")))
    _level, remarks = assert_same_forms(record)

    report, steps = build_report(record), [step["advice"] for step in record["next_steps"]]
    assert (record["problem"] in remarks, report.findings, report.next_steps) == (True, (), ())
    shown = " ".join([*capsys.readouterr().out.split(), context.outcome["msg"]])
    assert {shown.count(part) for part in (report.headline.text, report.summary, *remarks, *steps)} == {1}
    assert (f"force_unlock to {context.run.holder['id']}" in steps[-1]) is bool(restore)
    assert (str(context.directory) in steps[0]) is bool(restore)
    assert ("changed no node" in record["problem"]) is not bool(restore)
