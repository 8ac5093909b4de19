# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a recovery with an old kit, whose store has a note and no snapshot."""

from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import Outcome
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.kit_record import (
    describe_kit,
    leave_note,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.copies import Edition
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import procedures
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.progress import (
    KitRun,
    NamespaceRun,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.steps import Step
from lab.recovery_settings import make_terminal
from lab.stores import spec

OLD = Edition("id", ["first"], 1800, [])
NEW = OLD._replace(revisions=["first", "second"])


@pytest.fixture
def begin(start, tmp_path):
    (tmp_path / "store").mkdir()
    store = {"type": "filesystem", "path": str(tmp_path / "store")}
    leave_note(spec(store), describe_kit("id", [], {}, "", True, edition=NEW.describe()), ["s3://new"], 1)

    def begin_with(kit=OLD, answer=None, **options):
        context = start(**{"store": store, "snapshot": "latest", **options})
        context.terminal = make_terminal(print, confirm=lambda _question: answer)
        context.journal.put(KitRun(kit._asdict()))
        return context

    return begin_with


def test_a_rehearsal_names_the_move_when_its_choice_fails(begin, capsys):
    context = begin(takeover=False)
    assert procedures.advance(context, 1)["error_type"] != "RiskError"
    assert "s3://new" in capsys.readouterr().out
    assert context.state["moved_to"] == ["s3://new"]


@pytest.mark.parametrize("pods", [NamespaceRun(), NamespaceRun(kit="kit")])
@pytest.mark.parametrize("takeover", [True, None])
@pytest.mark.parametrize("snapshot", ["latest", "prod.snap"])
def test_an_unattended_recovery_stops_at_an_old_kit_before_the_choice(begin, pods, takeover, snapshot):
    context = begin(takeover=takeover, snapshot=snapshot)
    context.journal.put(pods)
    result = procedures.advance(context, 1)
    assert (result["error_type"], context.run.failure.step) == ("RiskError", Step.CHECK_KIT.code)
    assert "-e custodes_accept_risks=moved_backups:s3://new,old_kit:second" in result["msg"]


@pytest.mark.parametrize(
    "consent", [{"answer": "yes"}, {"accept_risks": ["moved_backups:s3://new", "old_kit:second"]}, {"takeover": False}]
)
def test_the_result_names_an_old_kit_that_the_operator_has_accepted(begin, consent):
    context = begin(**consent)
    Step.CHECK_KIT.perform(context)
    remarks = context.end_job()
    assert (Outcome(remarks).is_success, "kit is old" in str(remarks)) == (True, True)


def test_the_variables_of_a_node_accept_a_risk(begin):
    context = begin()
    context.settings = replace(context.settings, hosts=[Host("n1", "https://n1:8200")])
    hostvars = {"n1": {"custodes_accept_risks": "old_kit:second"}, "other": {"custodes_accept_risks": ["clock:a"]}}
    context.inventory = replace(context.inventory, hostvars=hostvars)
    assert (context.accepts("old_kit:second"), context.accepts("clock:a")) == (True, False)


def test_check_mode_goes_on_with_an_open_point(begin):
    context = begin()
    context.run.check_mode = True
    Step.CHECK_KIT.perform(context)
    outcome = Outcome(context.end_job())
    assert not outcome.is_success
    assert "s3://new" in " ".join(point.text for point in outcome.open_points)


def test_the_operator_can_decline_before_any_request_to_a_host(begin):
    context = begin(answer="no", takeover=True)
    result = procedures.advance(context, 1)
    assert (result["error_type"], context.run.failure.step) == ("RiskError", Step.CHECK_KIT.code)
    assert (result["ended"], "the answer was no" in result["msg"]) == (True, True)


def test_moved_backups_are_a_risk_unless_the_operator_names_the_snapshot(begin):
    Step.CHECK_KIT.perform(begin(NEW, snapshot="prod.snap"))
    with pytest.raises(RiskError, match="moved_backups"):
        Step.CHECK_KIT.perform(begin(NEW))


def test_a_resumed_takeover_keeps_the_findings_although_it_has_updated_the_kit(begin):
    context = begin(NEW)
    context.save({"taken_over_from": "prod.snap", "kit_warnings": ["earlier"]})
    Step.CHECK_KIT.perform(context)
    assert context.state["kit_warnings"] == ["earlier"]


def test_a_later_record_in_a_former_store_is_a_move(begin):
    context = begin(NEW, "yes")
    later = describe_kit("id", [], {}, "", True, edition={"revision": "other"})._replace(written_at=2)
    context.journal.get(KitRun).former = {"s3://first": later._asdict()}
    Step.CHECK_KIT.perform(context)
    assert "s3://first" in context.state["moved_to"]
