# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Risks, open points and notes, and what follows from them."""

import json
import shlex
from unittest.mock import Mock

import pytest
from ansible.parsing.splitter import parse_kv
from ansible_collections.custodes.security_dr.plugins.module_utils.report.markdown import render_markdown
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import (
    Fact,
    Fix,
    Level,
    Note,
    OpenPoint,
    Report,
    Scale,
    Verdict,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import judge, settle
from ansible_collections.custodes.security_dr.plugins.module_utils.report.page import render_page
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import (
    ACCEPT,
    Consent,
    Risk,
    RiskError,
    load_risk,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.report.terminal import render_brief, render_lines

DEAD, CLIENTS = OpenPoint("The audit device is dead.", Fix("Repair it.")), Note("Point the clients.")
LEASES = Risk("leases:db/", "Leases expire.")
WIPE = Risk("replace_cluster:prod", "The data is replaced.")


def make_report(level, *remarks, **fields):
    return Report("Job", Verdict("Verdict", level), facts=[Fact("Data", "read")], remarks=remarks, **fields)


@pytest.mark.parametrize(
    ("level", "remarks", "shown", "exit_code"),
    [
        (Level.GOOD, [], Level.GOOD, 0),
        (Level.GOOD, [CLIENTS], Level.GOOD, 0),
        (Level.NEUTRAL, [CLIENTS], Level.NEUTRAL, 0),
        (Level.GOOD, [CLIENTS, DEAD], Level.DOUBTFUL, 1),
        (Level.DOUBTFUL, [], Level.DOUBTFUL, 1),
        (Level.BAD, [], Level.BAD, 1),
        (Level.BAD, [DEAD], Level.BAD, 1),
    ],
)
def test_the_level_and_the_exit_code_agree(level, remarks, shown, exit_code):
    report = make_report(level, *remarks)
    assert (settle(report).headline.level, judge(report).exit_code) == (shown, exit_code)


def test_an_assessment_fails_only_by_fail_on_or_by_an_open_point_of_the_job_around_it():
    fields = {"scale": Scale({"survives": Level.GOOD, "fails": Level.BAD}), "outcome": "fails"}
    assert judge(make_report(Level.BAD, CLIENTS, **fields)).is_success
    assert not judge(make_report(Level.BAD, **fields), "fails").is_success
    assert not judge(make_report(Level.BAD, DEAD, **fields)).is_success


@pytest.mark.parametrize("render", [render_lines, render_brief, render_markdown, render_page])
def test_each_remark_stands_once_below_the_verdict(render):
    rendered = render(make_report(Level.GOOD, CLIENTS, DEAD, CLIENTS, DEAD))
    text = rendered if isinstance(rendered, str) else "\n".join(line.text for line in rendered)
    assert text.count("Point the clients") == text.count("audit device") == 1
    assert text.index("Verdict") < text.index("audit device") < text.index("Repair") < text.index("Point the clients")


@pytest.mark.parametrize("answers", [[None], [""], ["no"], ["prod", None], ["y", "no"]])
def test_only_yes_is_consent(answers):
    with pytest.raises(RiskError):
        Consent(ask=Mock(side_effect=answers)).require(LEASES)


def test_one_question_covers_all_risks_and_the_result_names_the_harm():
    ask, remarks = Mock(side_effect=["yse", " Yes\n"]), []
    Consent(ask=ask, report=remarks.append).require(LEASES, WIPE)
    assert all(risk.text in ask.call_args.args[0] for risk in (LEASES, WIPE))
    assert [(type(remark), LEASES.text in remark.text) for remark in remarks] == [(Note, True)]


@pytest.mark.parametrize(
    ("variables", "risk", "is_accepted"),
    [
        ({ACCEPT: "clock, leases"}, LEASES, True),
        ({"vault_recovery_accept_risks": ["leases"]}, LEASES, True),
        ({ACCEPT: True}, LEASES, False),
        ({ACCEPT: "leases:db/"}, LEASES, True),
        ({ACCEPT: "leases:ssh/"}, LEASES, False),
        ({ACCEPT: "replace_cluster"}, WIPE, False),
        ({ACCEPT: "old_kit,old_kit:1"}, Risk("old_kit:2", "Old."), False),
        ({ACCEPT: "key_shares,wrong_key_shares"}, Risk("wrong_key_shares", "Wrong."), False),
        ({"vault_recovery_confirm": "prod"}, WIPE, True),
        ({"vault_recovery_confirm": "prod"}, LEASES, False),
        ({"vault_recovery_confirm": "staging"}, WIPE, False),
        ({"vault_recovery_confirm": ""}, Risk("replace_cluster:", "No name."), False),
    ],
)
def test_a_variable_accepts_exactly_its_risk(variables, risk, is_accepted):
    assert Consent(read=variables.get).is_accepted(risk) is is_accepted


@pytest.mark.parametrize("subject", ["prod", "O'Hare", "Web Server 1", "a,b", 'a "b" \\c'])
def test_the_printed_setting_accepts_the_risks_and_keeps_the_earlier_ones(subject):
    risks = [LEASES, Risk(f"older_state:{subject}", "Old."), Risk(f"replace_cluster:{subject}", "Wipe.")]
    with pytest.raises(RiskError) as refusal:
        Consent(read={ACCEPT: ["leases"]}.get).require(*risks)
    variables = {}
    for argument in shlex.split(f"{refusal.value} More text.".rpartition("add: ")[2].splitlines()[0])[1::2]:
        variables.update(json.loads(argument) if argument.startswith("{") else parse_kv(argument))
    assert all(map(Consent(read=variables.get).is_accepted, risks))


def test_a_plan_asks_nothing_and_leaves_a_harm_open():
    ask, remarks = Mock(), []
    Consent(ask=ask, report=remarks.append, is_plan=True).require(LEASES, WIPE)
    assert (ask.call_count, list(map(type, remarks))) == (0, [OpenPoint])


def test_what_is_known_to_fail_is_refused_without_a_question():
    ask, wrong = Mock(return_value="yes"), Risk("wrong_key_shares", "Wrong.")
    with pytest.raises(RiskError, match=r"(?s)Leases expire.*Wrong") as refusal:
        Consent(ask=ask).require(LEASES, wrong)
    assert (ask.call_count, ACCEPT in str(refusal.value)) == (0, False)
    remarks = []
    Consent(report=remarks.append, is_plan=True).require(wrong)
    assert [(type(remark), remark.fix.command) for remark in remarks] == [(OpenPoint, "")]


def test_a_host_accepts_a_risk_beside_those_of_the_controller():
    hosts = [{}, {ACCEPT: "leases", "vault_recovery_confirm": "prod"}]
    consent = Consent(read={ACCEPT: ["clock:a"]}.get).with_hosts(hosts)
    risks = [LEASES, Risk("clock:a", "A."), Risk("clock:b", "B."), WIPE]
    assert list(map(consent.is_accepted, risks)) == [True, True, False, False]


def test_a_harm_that_no_stop_prevents_is_open_once_until_each_object_is_accepted():
    risks = [Risk(f"unshipped_audit_log:/{name}", "Unshipped.") for name in "abc"]
    for accepted, kind, rest in ((1, OpenPoint, "log:/c"), (3, Note, "")):
        remarks, variables = [], {ACCEPT: [risk.name for risk in risks[:accepted]]}
        Consent(read=variables.get, report=remarks.append).disclose(*risks)
        assert [(type(remark), remark.fix.command.endswith(rest)) for remark in remarks] == [(kind, True)]


def test_a_risk_survives_json():
    assert [load_risk(json.loads(json.dumps(risk.to_dict()))) for risk in (LEASES, WIPE)] == [LEASES, WIPE]
