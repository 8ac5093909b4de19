# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a recovery with an old kit, whose store has a note and no snapshot."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.kit_record import (
    describe_kit,
    leave_note,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.copies import Edition
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import procedures
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.decide import decide
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.progress import (
    KitRun,
    NamespaceRun,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.steps import Step

OLD = Edition("id", ["first"], {"stores": "a"}, 1800, [], [], [])
NEW = OLD._replace(revisions=["first", "second"], parts={"stores": "b"})


@pytest.fixture
def begin(start, tmp_path):
    (tmp_path / "store").mkdir()
    store = {"type": "filesystem", "path": str(tmp_path / "store")}
    leave_note(store, describe_kit("id", [], {}, "", True, edition=NEW.describe()), ["s3://new"], 1)

    def begin_with(kit=OLD, **options):
        context = start(store=store, snapshot="latest", **options)
        context.journal.put(KitRun(kit._asdict()))
        return context

    return begin_with


def test_the_move_comes_before_the_choice_fails(begin, capsys):
    context = begin(takeover=False)
    assert procedures.advance(context, 1)["failed"]
    assert "s3://new" in capsys.readouterr().out.splitlines()[0]
    assert context.state["moved_to"] == ["s3://new"]


@pytest.mark.parametrize("pods", [NamespaceRun(), NamespaceRun(kit="kit")])
@pytest.mark.parametrize(
    ("kit", "takeover", "check_mode", "asks"),
    [
        (OLD, True, False, True),
        (OLD, None, False, True),
        (OLD, False, False, False),
        (OLD, True, True, False),
        (NEW, True, False, False),
    ],
)
def test_only_an_old_kit_for_production_is_a_question_before_the_choice(begin, pods, kit, takeover, check_mode, asks):
    context = begin(kit, takeover=takeover)
    context.journal.put(pods)
    context.run.check_mode = check_mode
    Step.CHECK_KIT.perform(context)
    while (step := decide(context)).code != "choose":
        context.run.done.append(step.code)
    assert (Step.ASK_OLD_KIT.code in context.run.done) == asks


def test_only_a_typed_no_stops_the_recovery(begin):
    context = begin()
    [question] = Step.ASK_OLD_KIT.need.ask(context)
    for answer in (None, "yes"):
        context.settings.typed[question["name"]] = answer
        Step.ASK_OLD_KIT.perform(context)
    context.settings.typed[question["name"]] = "no"
    with pytest.raises(RecoveryError):
        Step.ASK_OLD_KIT.perform(context)


def test_a_resumed_takeover_keeps_the_warnings_although_it_has_updated_the_kit(begin):
    context = begin(NEW)
    context.save({"taken_over_from": "prod.snap", "kit_warnings": ["earlier"]})
    Step.CHECK_KIT.perform(context)
    assert context.state["kit_warnings"] == ["earlier"]


def test_a_later_record_in_a_former_store_is_a_move(begin):
    context = begin(NEW)
    later = describe_kit("id", [], {}, "", True, edition={"revision": "other"})._replace(written_at=2)
    context.journal.get(KitRun).former = {"s3://first": later._asdict()}
    Step.CHECK_KIT.perform(context)
    assert "s3://first" in context.state["moved_to"]
