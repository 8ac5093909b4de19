# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The final report of protect_vault. The hosts, the kit and the cluster are simulated."""

from dataclasses import asdict, replace
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Fix, Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.declaration import Basis
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods.plan import CronJob
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.proving.proof import Verdict
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.retirement import Retirement
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.settings import PodSettings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.work import ControllerPlan
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection import summary as action
from unit.door.controller import build_task, run_task
from unit.vault.assessment.test_assessment import assess

PROVEN = Verdict("Proven.", is_proven=True)
APPLY = Fix("Run:", "kubectl apply")


def describe_cronjob(applies):
    return asdict(
        CronJob(PodSettings.read(Basis({})), [], {"metadata": {"name": "s"}, "stringData": {"a": "b"}}, applies)
    )


@pytest.fixture
def finish(monkeypatch, tmp_path, capsys):
    """Return a function that ends the job, and returns its result and its screen."""
    written = {"changed": True, "path": "/kit", "notes": ["A gap of the kit."]}
    kit = Mock(**{"write.return_value": written, "advise_on_copies.return_value": ["Copy the kit."]})
    kit.advise_on_backends.return_value = []
    monkeypatch.setattr(run_state, "_locate", tmp_path.joinpath)
    monkeypatch.setattr(action, "allow_ssh", Mock())
    monkeypatch.setattr(action.this_run, "DIRECTORY", tmp_path / "run")
    monkeypatch.setattr(action, "open_kubectl", Mock(**{"return_value.get.return_value": None}))
    monkeypatch.setattr(action._Ending, "_destroy_logins", Mock(return_value=False))
    monkeypatch.setattr(action, "CurrentKit", Mock(return_value=kit))
    monkeypatch.setattr(action, "Reader", Mock(**{"return_value.read.return_value.directory": str(tmp_path)}))
    monkeypatch.setattr(CronJob, "describe_next_step", lambda _job: APPLY)

    def run(proof=PROVEN, agents=("a",), obstacle="", error=None, check_mode=False, expects_proof=True, **prepared):
        plan = ControllerPlan(
            {"variables": {}}, "", "sesame", {"kubernetes": {}}, [], [], None, expects_proof, agents=agents
        )
        monkeypatch.setattr(action._Ending, "_assess", Mock(return_value=assess(), side_effect=error))
        monkeypatch.setattr(action._Ending, "_write_with_namespace", kit.write)
        variables = {
            "__vault_protect_prepared": {"controller": asdict(plan), "cronjob": None, "continues": True, **prepared},
            "hostvars": {"localhost": {}, "a": {"__vault_snapshot_install": {"sandbox_obstacle": obstacle}}},
        }
        run_state.report(Note("An earlier note."))
        task = build_task(variables, check_mode=check_mode)
        result = run_task(task, "protection.summary.finish", hosts=list(agents), proof=proof._asdict())
        run.lines = capsys.readouterr().out.splitlines()
        return result, " ".join(" ".join(run.lines).split())

    run.written = written
    return run


def test_a_run_without_a_change_shows_only_the_verdicts_and_the_open_points(finish, tmp_path):
    finish.written["changed"] = False
    assert "An earlier note." in finish(changed=True)[1]
    result, screen = finish(obstacle="no bubblewrap")
    assert result["failed"]
    assert ("no bubblewrap" in screen, "An earlier note." in screen, len(finish.lines) <= 15) == (True, False, True)
    assert "An earlier note." in next(tmp_path.glob("*.html")).read_text()


@pytest.mark.parametrize(
    ("run", "words", "fails"),
    [
        ({}, "are scheduled", False),
        ({"agents": [], "cronjob": describe_cronjob(applies=True)}, "are scheduled", False),
        ({"agents": [], "cronjob": describe_cronjob(applies=False)}, "not applied", False),
        ({"agents": []}, "no snapshot agent", False),
        ({"check_mode": True}, "changed nothing", False),
        ({"proof": Verdict("Not proven."), "expects_proof": False}, "Notes: - Not proven.", False),
        ({"proof": Verdict("Not proven.")}, "Open points: - Not proven.", True),
        ({"proof": Verdict("Broken.", has_failed=True), "expects_proof": False}, "Open points: - Broken.", True),
        ({"proof": PROVEN._replace(remarks=[OpenPoint("Not compared.").to_dict()])}, "Not compared.", True),
        ({"obstacle": "no bubblewrap"}, "Open points: - Neither a restore test", True),
    ],
)
def test_the_result_stands_once_and_claims_only_what_the_run_has_done(finish, run, words, fails):
    result, screen = finish(**run)
    assert words in screen
    assert result.get("failed", False) == fails
    assert [screen.count(text) for text in ("DISASTERS", "An earlier note.", "A gap of the kit.")] == [1, 1, 1]
    assert (APPLY.command in screen) == (words == "not applied")


@pytest.mark.parametrize(("stored", "is_open"), [(None, True), ({"a": "eA=="}, True), ({"a": "Yg=="}, False)])
def test_a_change_of_the_keys_ends_only_when_the_cronjob_has_them(finish, stored, is_open):
    action.open_kubectl.return_value.get.return_value = stored and {"data": stored}
    plan = ControllerPlan({"variables": {}}, "", "", {"kubernetes": {}}, [], [], None, False)
    controller = asdict(replace(plan, retirement=Retirement(is_changing=True)))
    result, screen = finish(agents=[], cronjob=describe_cronjob(applies=False), controller=controller)
    assert ("has not ended" in screen, bool(result.get("failed"))) == (is_open, is_open)


def test_a_failed_assessment_loses_no_note(finish):
    result, screen = finish(error=FileError("The disk is full."))
    assert (result["failed"], result["changed"]) == (True, True)
    for text in ("The disk is full.", "Proven.", "An earlier note.", "A gap of the kit.", "/kit", "Copy the kit."):
        assert text in screen


@pytest.mark.parametrize(("remark", "fails"), [(Note("The rest."), False), (OpenPoint("The rest."), True)])
def test_a_plan_or_a_removal_ends_with_its_remarks(finish, remark, fails):
    run_state.report(remark)
    result, screen = finish(continues=False)
    assert (result.get("failed", False), result["changed"]) == (fails, False)
    assert "The rest." in screen


def test_a_key_of_the_kit_that_cannot_read_the_new_backups_fails_the_run(finish, monkeypatch):
    monkeypatch.setattr(action, "iter_read_problems", lambda _stores: ["Its key cannot read."])
    result, screen = finish()
    assert result["failed"]
    assert "Open points: - Its key cannot read." in screen
