# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The plan and the result, as the operator sees them."""

from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Fact, Level
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import judge
from ansible_collections.custodes.security_dr.plugins.module_utils.report.terminal import render_brief
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common import one_plan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.end_steps import (
    describe_situation,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.builder import (
    RunResult,
    build_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.record import (
    CERTIFICATE_STEP,
    REDUNDANCY_STEP,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.result import build_report
from unit.vault.recovery.forms import html, markdown
from unit.vault.recovery.test_report import DATA, NOW, STEP, make_record

GOOD = {
    **DATA,
    "snapshot": {**DATA["snapshot"], "rejected": []},
    "steps": [{**STEP, "name": REDUNDANCY_STEP, "detail": {"voters": 3}}],
    "backups": {"running": True, "detail": ""},
}


def record(context, objective=900, rpo_objective=None, **changes):
    context.state.update(GOOD | changes)
    result = RunResult("recovered", objective, rpo_objective, situation=describe_situation(context))
    return build_record(context.journal, result, NOW)


def conclude(context, **changes):
    return build_report(record(context, **changes))


def render(outcome):
    return [line.text.strip() for line in render_brief(outcome)]


def test_a_good_headline_says_what_was_observed(start):
    report = conclude(start())
    assert report.headline == ("RECOVERED.", Level.GOOD)
    assert report.summary == "Vault has served secrets since 03:00:14 UTC, with 3 voters. Backups run."


def test_the_voters_that_a_failover_has_listed_are_counted(start):
    steps = [{**STEP, "name": REDUNDANCY_STEP, "detail": {"voters": ["b1", "b2", "b3"]}}]
    assert ", with 3 voters. " in conclude(start(), steps=steps).summary


@pytest.mark.parametrize(("objective", "met", "verdict"), [(900, None, "not met yet"), (15, False, "MISSED")])
def test_the_time_objective_is_not_met_behind_temporary_certificates(start, objective, met, verdict):
    found = record(start(), objective, rebuild={"temporary_ca": "PEM", "actions": ["Replace them."]})
    assert found["rto_seconds"] < objective
    assert found["rto_met"] is met
    report = build_report(found)
    assert report.headline.level is not Level.GOOD
    assert f"{verdict}: clients reject" in " ".join(render(report))


@pytest.mark.parametrize(
    ("changes", "caveat"),
    [
        ({"secrets": [], "readable_at": None}, "no secret was read"),
        ({"objective": 1}, "RTO was MISSED"),
        ({"rpo_objective": 1}, "RPO was MISSED"),
        ({"redundant": False}, "loss of a node: NO"),
        ({"backups": {"running": None, "detail": ""}}, "not known whether backups run"),
        ({"postcheck": {"problems": [], "unchecked": ["plugins"]}}, "Not checked: plugins"),
        ({"rebuild": {"temporary_ca": "PEM", "actions": ["Replace them."]}}, "that clients reject"),
        ({"moved_to": ["s3://new"], "kit_warnings": ["Moved."]}, "RECOVERED WITHOUT THE NEWEST DATA"),
    ],
)
def test_each_caveat_is_on_the_screen(start, changes, caveat):
    outcome = conclude(start(), **changes)
    assert caveat in " ".join(render(outcome))
    assert judge(outcome).is_success is ("Not checked" not in caveat)


@pytest.mark.parametrize(
    ("options", "command"),
    [
        ({}, "custodes.security_dr.protect_vault -i 'new hosts'"),
        ({"is_in_kit": True}, "protect-vault.yml -i 'new hosts'"),
        ({"is_in_kit": True, "takeover": True}, "protect-vault.yml"),
    ],
)
def test_a_command_addresses_the_recovered_nodes(start, options, command):
    backups = {"running": False, "detail": "Run protect_vault.", "needs_protect": True}
    outcome = conclude(start(inventories=["new hosts"], **options), backups=backups)
    assert f"ansible-playbook {command}" in render(outcome)


COMMAND = "ansible-playbook one.yml" + " -e a=b" * 20
FIX = {"advice": "Run:", "command": COMMAND}


@pytest.mark.parametrize(
    "changes",
    [
        {"rebuild": {"actions": ["Run:"], "command": COMMAND}},
        {"postcheck": {"problems": [], "fixes": [FIX], "unchecked": []}},
    ],
)
def test_a_command_has_a_line_of_its_own_and_is_part_of_the_required_action(start, changes):
    written = record(start(), **changes)
    assert COMMAND in render(build_report(written))
    assert written["required_actions"] == [f"Run: {COMMAND}"]


def test_a_quotation_stays_on_one_line(start):
    assert any(COMMAND in line for line in render(conclude(start(), node_problems=[f"Then run '{COMMAND}' there."])))


def test_the_handover_is_required_but_is_no_defect(start):
    steps = [*GOOD["steps"], {**STEP, "name": CERTIFICATE_STEP, "detail": {"expires_at": "2027-02-01"}}]
    written = record(start(takeover=True), rebuild={}, steps=steps)
    assert [action.split()[0] for action in written["required_actions"]] == ["Point", "Renew"]
    assert build_report(written).headline == ("RECOVERED.", Level.GOOD)


def test_the_same_step_for_three_nodes_stands_once(start):
    written = record(start(), rebuild={"todo": ["Copy the plugin."] * 3})
    assert written["required_actions"] == ["Copy the plugin."]


@pytest.mark.parametrize("takeover", [True, False])
def test_a_rehearsal_offers_no_review_of_production(start, takeover):
    lines = render(conclude(start(is_in_kit=True, takeover=takeover)))
    assert any(line.startswith("ansible-playbook review-lost-window.yml") for line in lines) is takeover


@pytest.mark.parametrize(("is_verbose", "check_mode"), [(False, False), (True, False), (False, True)])
def test_the_plan_shows_a_fact_once_and_the_record_has_the_details(start, capsys, is_verbose, check_mode):
    context = start()
    context.terminal, context.run.check_mode = replace(context.terminal, is_verbose=is_verbose), check_mode
    one_plan.add(context, [Fact("Seal", "lost")])
    one_plan.show(context, "First", [Fact("Data", "taken 119.0 s ago")])
    one_plan.show(context, "Second", [Fact("Data", "taken 2 min 5 s ago"), Fact(one_plan.DETAIL, "minutiae")])
    details = " Detail minutiae" if is_verbose or check_mode else ""
    mode = " (--check: this run changes nothing)" if context.run.check_mode else ""
    assert " ".join(capsys.readouterr().out.split()) == f"First{mode} Data taken 119.0 s ago Seal lost{details}"
    with_plan = {**make_record(), "plan": context.journal.get(one_plan.OnePlan).list_lines()}
    assert "minutiae" in markdown(with_plan)
    assert "minutiae" in html(with_plan)


@pytest.mark.parametrize("key_shares", [[], ["a", "b", "c"]])
def test_the_plan_says_how_many_key_shares_to_bring(start, capsys, key_shares):
    context = start(key_shares=key_shares)
    context.run.key_threshold = 3
    one_plan.show(context, "Plan", [])
    one_plan.add_key_shares(context)
    assert " ".join(capsys.readouterr().out.split()) == "Plan Needs 3 key shares."


@pytest.mark.parametrize("is_in_kit", [True, False])
def test_the_review_asks_for_the_inventory_that_names_the_log_backends(start, is_in_kit):
    manifest = {"dependencies": {"audit_devices": [{"type": "file"}]}}
    context = start(is_in_kit=is_in_kit)
    (step,) = conclude(context, snapshot={**GOOD["snapshot"], "manifest": manifest}).remarks
    assert ("inventory with -i" in step.text) is not is_in_kit
