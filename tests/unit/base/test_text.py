# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that text from outside cannot format a Markdown report or control a terminal."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

import pytest
from ansible.module_utils.testing import patch_module_args
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import watchdog
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import find_common_start
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import rollout
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history.report import render_markdown
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Fix, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent, Risk, RiskError
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.secrets import hide_secrets
from lab.drill_records import sample_records
from markdown_it import MarkdownIt
from unit.vault.recovery import forms
from unit.vault.recovery.test_report import make_record

HOSTILE = "\x1b[2J\x9b\u202e\ud800`<b>|![a](//b) ~~c~~ *d* &rlm;\r\n\n# e"
PARSER = MarkdownIt("commonmark").enable(["table", "strikethrough"])


def poison(value: Any) -> Iterator[Any]:
    """Yield one copy of a JSON value for each string in it, with hostile text appended to that string."""
    if isinstance(value, str):
        yield value + HOSTILE
    elif isinstance(value, dict):
        yield from ({**value, name: bad} for name, item in value.items() for bad in poison(item))
    elif isinstance(value, list):
        yield from ([*value[:at], bad, *value[at + 1 :]] for at, item in enumerate(value) for bad in poison(item))


def assert_inert(page: str, original: str) -> None:
    assert page.replace("\n", "").isprintable()
    assert page.count("\n") <= original.count("\n")
    for token in PARSER.parse(page):
        for child in token.children or []:
            assert child.type in ("text", "softbreak", "strong_open", "strong_close"), page
            assert child.content.isprintable(), page


def test_every_field_of_the_drill_report_is_escaped() -> None:
    name, record = sample_records(1)[0]
    finding = {"id": "F-1", "part": "logs", "text": "t", "owner": "o", "due": "2027-01-01", "status": "open"}
    record = {**record, "parts": record["parts"][:1], "findings": [finding], "abort_reason": "r"}
    # A changed name makes the part unknown, which adds a row to the parts that were not drilled.
    renamed = {**record, "parts": [{**record["parts"][0], "name": "other"}]}
    original = render_markdown([(name, renamed)], ["p"], "2026-12-01")
    for hostile in poison(record):
        assert_inert(render_markdown([(name, hostile)], [HOSTILE], "2026-12-01"), original)


def test_every_field_of_the_recovery_report_and_summary_is_escaped() -> None:
    record = make_record(problem="p", risks=[{"kind": "k", "message": "m"}])
    record["remarks"] = [OpenPoint("t", Fix("a", "c")).to_dict()]
    # The collection writes these itself, and they select the parts of the report.
    own = {name: record[name] for name in ("status", "started_at", "finished_at")}
    for poisoned in poison(record):
        hostile = {
            **poisoned,
            **own,
            "steps": [{**step, "started_at": own["started_at"]} for step in poisoned["steps"]],
        }
        assert_inert(forms.markdown(hostile), forms.markdown(record))
        assert forms.screen(hostile).isprintable()


def test_summaries_have_no_control_characters() -> None:
    results = [{"failed": True, "msg": HOSTILE}, {"version": HOSTILE, "baseline": {"state": HOSTILE}}]
    hosts = {f"{HOSTILE}{number}": rollout.summarize_host(result) for number, result in enumerate(results)}
    assert "".join(rollout.format_table(hosts, [])).isprintable()
    with pytest.raises(RiskError) as refusal:
        Consent().require(Risk(f"ignored:{HOSTILE}", HOSTILE, Fix(HOSTILE, HOSTILE)))
    assert [line.isprintable() for line in str(refusal.value).split("\n")] == [True] * 4
    run = {"findings": [], "blind_spots": [HOSTILE], "delivery": {}, "problem": None}
    assert [line.isprintable() for line in watchdog.format_report(run).split("\n")] == [True] * 3


def test_errors_keep_only_line_breaks_and_tabs() -> None:
    assert str(CustodesError("ä\x1b[2J\r\n\tb\r\u202e")) == "ä\\x1b[2J\n\tb\\r\\u202e"


def test_module_escapes_its_message_and_still_hides_secrets(capsys: pytest.CaptureFixture[str]) -> None:
    with patch_module_args({"password": "hid\rden"}), pytest.raises(SystemExit):
        SecurityDrModule({"password": {"no_log": True}}, vault=False).fail_json(msg="\x1b[2J hid\rden.")
    assert json.loads(capsys.readouterr().out)["msg"] == "\\x1b[2J (hidden)."


@pytest.mark.parametrize("no_log", [False, True])
def test_module_escapes_its_whole_result_except_secret_values(no_log: bool, capsys: pytest.CaptureFixture[str]) -> None:
    kept = {"path": "/a\u00a0b\u3000ä", "content": "a\r\n\tb\n"}
    options = {"password": "hid\x1b\u00a0den", "values": True, "_ansible_no_log": no_log}
    with patch_module_args(options), pytest.raises(SystemExit):
        SecurityDrModule({"password": {"no_log": True}, "values": {"type": "bool"}}, vault=False).exit_json(
            nodes=[{"\x9b": ("\x1b[2J\r\u202e\ud800",)}], echo="hid\x1b\u00a0den", secrets=[{"values": "\x1b"}], **kept
        )
    result = json.loads(capsys.readouterr().out)
    assert result["nodes"] == [{"\\x9b": ["\\x1b[2J\\r\\u202e\\ud800"]}]
    assert result["secrets"] == [{"values": "\x1b" if no_log else "\\x1b"}]
    assert "hid" not in result["echo"]
    assert {name: result[name] for name in kept} == kept


def test_hide_secrets_function_escapes_the_output_of_other_modules() -> None:
    assert hide_secrets("\x1b[2J") == "\\x1b[2J"


@pytest.mark.parametrize(
    ("texts", "start"),
    [(["2027/"], "2027/"), (["2027/", "2019/", "2026/"], "20"), ([b"ab", b"a"], b"a"), (["a", "b"], "")],
)
def test_the_common_start_can_end_inside_a_name(texts, start):
    assert find_common_start(texts) == start
