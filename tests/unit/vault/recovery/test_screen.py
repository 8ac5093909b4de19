# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The plan and the result, as the operator sees them."""

from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Fact, Level
from ansible_collections.custodes.security_dr.plugins.module_utils.report.terminal import render_outcome
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common import one_plan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.backup_steps import PROTECT
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.result import build_outcome
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.html_page import html
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.record import REDUNDANCY_STEP
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.summary import markdown
from unit.vault.recovery.test_report import DATA, STEP, make_record

GOOD = {
    **DATA,
    "snapshot": {**DATA["snapshot"], "rejected": []},
    "steps": [{**STEP, "name": REDUNDANCY_STEP, "detail": {"voters": 3}}],
    "backups": {"running": True, "detail": ""},
}


def conclude(context, **changes):
    context.state.update(GOOD | changes)
    return build_outcome(context, make_record(**GOOD | changes))


def render(outcome):
    return [line.text.strip() for line in render_outcome(outcome)]


def test_a_good_headline_says_what_was_observed(start):
    text = "RECOVERED. Vault has served secrets since 03:00:14 UTC, with 3 voters. Backups run."
    assert conclude(start()).headline == (text, Level.GOOD)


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
        ({"moved_to": ["s3://new"], "kit_warnings": ["Moved."]}, "Moved. RECOVERED WITHOUT THE NEWEST DATA"),
    ],
)
def test_each_caveat_is_on_the_screen(start, changes, caveat):
    outcome = conclude(start(), **changes)
    assert caveat in " ".join(render(outcome))
    assert outcome.headline.level is Level.DOUBTFUL


@pytest.mark.parametrize(
    ("options", "command"),
    [
        ({}, "custodes.security_dr.protect_vault -i 'new hosts'"),
        ({"is_in_kit": True}, "protect-vault.yml -i 'new hosts'"),
        ({"is_in_kit": True, "takeover": True}, "protect-vault.yml"),
    ],
)
def test_a_command_addresses_the_recovered_nodes(start, options, command):
    outcome = conclude(start(inventories=["new hosts"], **options), backups={"running": False, "detail": PROTECT})
    assert f"ansible-playbook {command}" in render(outcome)


@pytest.mark.parametrize("sentence", ["Then run '{}' there.", "Run in the kit: {}"])
def test_a_long_command_stays_on_one_line(start, sentence):
    command = "ansible-playbook one.yml" + " -e a=b" * 20
    assert any(command in line for line in render(conclude(start(), node_problems=[sentence.format(command)])))


def test_a_command_of_the_server_can_be_pasted(start):
    command = "; ".join(["bao operator raft promote one"] * 5)
    problem = f"With a token, run: {command}"
    assert command in render(conclude(start(), node_problems=[problem]))
    assert command in render(conclude(start(), redundant=False, steps=[{**STEP, "detail": {"problem": problem}}]))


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
    record = {**make_record(), "plan": context.journal.get(one_plan.OnePlan).list_lines()}
    assert "minutiae" in markdown(record)
    assert "minutiae" in html(record, "/")
