# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The final report of protect_vault. The hosts, the kit and the cluster are simulated."""

from dataclasses import asdict
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.action.internal import _vault_protection_summary as action
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Fix, Level
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.proving.proof import Verdict
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.work import ControllerPlan
from lab.reports import as_words
from unit.vault.assessment.test_assessment import assess

PROVEN = Verdict("Proven.", is_proven=True)
APPLY = Fix("Run:", "kubectl apply")


@pytest.fixture
def finish(monkeypatch, tmp_path):
    """Return a function that runs the action, and returns its result and its report."""
    shown, written = [], {"changed": True, "path": "/kit", "notes": ["A gap of the kit."]}
    kit = Mock(**{"write.return_value": written, "advise_on_copies.return_value": ["Copy the kit."]})
    monkeypatch.setattr(action, "show", shown.append)
    monkeypatch.setattr(action, "allow_ssh", Mock())
    monkeypatch.setattr(action, "CurrentKit", Mock(return_value=kit))
    monkeypatch.setattr(action, "Reader", Mock(**{"return_value.read.return_value.directory": str(tmp_path)}))
    monkeypatch.setattr(action.CronJob, "from_dict", lambda _job: Mock(describe_next_step=lambda: APPLY))

    def run(proof=PROVEN, agents=("a",), cronjob=None, obstacle="", error=None, check_mode=False):
        plan = ControllerPlan({}, "", "sesame", {}, [], [], None, ["A gap."], agents=agents, remarks=["A remark."])
        task = Mock(check_mode=check_mode, async_val=0, args={"hosts": list(agents), "proof": proof._asdict()})
        module = action.ActionModule(task, Mock(), Mock(), Mock(), Mock(template=lambda value: value), Mock())
        module._assess = Mock(return_value=assess(), side_effect=error)
        module._write_with_namespace = kit.write
        variables = {
            "__vault_protect_controller_plan": asdict(plan),
            "__vault_protect_prepared": {"cronjob": cronjob},
            "hostvars": {"localhost": {}, "a": {"__vault_snapshot_install": {"sandbox_obstacle": obstacle}}},
        }
        return module.run(task_vars=variables), shown.pop()

    return run


@pytest.mark.parametrize(
    ("run", "words", "level"),
    [
        ({}, "are scheduled", Level.GOOD),
        ({"agents": [], "cronjob": {"applies": True}}, "are scheduled", Level.GOOD),
        ({"agents": [], "cronjob": {"applies": False}}, "not applied", Level.DOUBTFUL),
        ({"agents": []}, "no snapshot agent", Level.DOUBTFUL),
        ({"check_mode": True}, "changed nothing", Level.GOOD),
        ({"proof": Verdict("Not proven.")}, "no restore", Level.DOUBTFUL),
        ({"proof": Verdict("Not proven.", has_failed=True)}, "has failed", Level.BAD),
    ],
)
def test_the_headline_claims_only_what_the_run_has_done(finish, run, words, level):
    result, report = finish(**run)
    assert words in report.headline.text
    assert report.headline.level is level
    assert result.get("failed", False) == (level is Level.BAD)
    assert (APPLY in report.next_steps) == (words == "not applied")


def test_a_missing_proof_and_an_obstacle_need_attention_but_a_remark_does_not(finish):
    _result, report = finish(Verdict("Not proven."), obstacle="no bubblewrap")
    attention = " ".join(notice.text for notice in report.attention)
    assert "Not proven." in attention
    assert "no bubblewrap" in attention
    assert "A remark." not in attention


def test_a_failed_assessment_loses_no_note(finish):
    result, report = finish(error=FileError("The disk is full."))
    assert (result["failed"], result["changed"], report.headline.level) == (True, True, Level.BAD)
    assert "The disk is full." in result["msg"]
    for note in ("Proven.", "A gap.", "A gap of the kit.", "A remark.", "/kit", "Copy the kit."):
        assert note in as_words(report)
