# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the failover part of a drill with simulated results of the failover."""

from __future__ import annotations

from datetime import datetime, timezone

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import steps
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import chain, report
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history.record import Drill
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.procedure import Code, Step, decide
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import Journal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.record import INITIAL
from unit.drill.samples import NOW, running

TIME = datetime.fromtimestamp(NOW, timezone.utc)
FAILURE = {"failed": True, "msg": "No canary."}


@pytest.fixture
def part(tmp_path):
    return running("failover", production_hosts=["a-1", "b-1"], failover_directory=str(tmp_path))


def sites(play_hosts=("a-1", "b-1"), **answer):
    return {"results": [{"item": "a-1", "record": None}, {"item": "b-1", **answer}], "play_hosts": play_hosts}


def moved(to, seconds):
    record = {
        "rto_seconds": seconds,
        "secrets": [],
        "checks": [],
        "next_steps": [],
        "remarks": [],
        "failover": {"to": to},
    }
    return {"record": record, "record_files": [f"/records/{to}.json"]}


def interrupt(directory, **facts):
    Journal.new(directory, ["https://b-1"], TIME).add("Plan", {}, TIME, {"failover": {"to": "b", **facts}})


def prepare(part, code):
    return steps.run(part, Step(Code.PREPARE_MOVE, state=code.name), {})


@pytest.mark.parametrize(
    "outcome",
    [
        sites(record={**INITIAL, "active": "b"}),
        sites(record={**INITIAL, "complete": False}),
        sites(record={**INITIAL, "outdated": ["b-1"]}),
        sites(unreachable=True, msg="Timeout."),
        sites(["a-1"], record=INITIAL),
    ],
)
def test_needs_the_original_layout_and_every_host(part, outcome):
    with pytest.raises(DrillError):
        steps.run(part, Step(Code.CHECK_SITES), outcome)
    assert part.progress.done == {}


def test_does_not_resume_the_failover_of_another_run(part, tmp_path):
    steps.run(part, Step(Code.CHECK_SITES), sites(record=INITIAL))
    interrupt(tmp_path)
    with pytest.raises(DrillError, match="unfinished"):
        steps.run(part, Step(Code.CHECK_SITES), sites(record=INITIAL))


@pytest.mark.parametrize(("code", "to"), [(Code.PLAN_FAILOVER, "b"), (Code.FAIL_OVER, "b"), (Code.FAIL_BACK, "a")])
def test_every_move_is_planned(part, code, to):
    options = prepare(part, code)["options"]
    assert (options["to"], options["confirm"], options["planned_only"]) == (to, f"site-{to}", True)


def test_finishes_only_a_failover_that_failed_halfway(part, tmp_path):
    assert not prepare(part, Code.FINISH_FAILOVER)["is_due"]
    interrupt(tmp_path)
    move = prepare(part, Code.FINISH_FAILOVER)
    assert (move["is_due"], move["options"].get("command")) == (True, None)
    interrupt(tmp_path, command_problem="failed with status 1")
    assert prepare(part, Code.FINISH_FAILOVER)["options"]["command"] == ""


@pytest.mark.parametrize(
    ("outcome", "is_halfway", "returns"),
    [({"error_type": "RecoveryError"}, False, False), ({"error_type": "RecoveryError"}, True, True), ({}, False, True)],
)
def test_fails_back_unless_the_failover_has_changed_nothing(part, tmp_path, outcome, is_halfway, returns):
    steps.run(part, Step(Code.CHECK_SITES), sites(record=INITIAL))
    if is_halfway:
        interrupt(tmp_path)
    steps.run(part, Step(Code.FAIL_OVER), {**FAILURE, **outcome})
    part.progress.ended = True
    assert bool(decide("failover", part.settings, part.progress)) == returns


@pytest.mark.parametrize(
    ("there", "back", "measured", "verdicts"),
    [
        (moved("b", 21), moved("a", 12), 21, ["passed", "passed", "passed"]),
        (moved("b", 21), moved("a", 301), 301, ["failed", "passed", "failed"]),
        (FAILURE, moved("a", 12), 12, ["failed", "failed", "passed"]),
        (FAILURE, {"ended": True}, None, ["failed", "failed", None]),
        (moved("b", 21), FAILURE, 21, ["failed", "passed", "failed"]),
        ({"ended": True}, moved("a", 12), 12, ["failed", None, "passed"]),
    ],
)
def test_record_and_report_have_both_directions(part, tmp_path, there, back, measured, verdicts):
    steps.run(part, Step(Code.FAIL_OVER), there)
    steps.run(part, Step(Code.FAIL_BACK), back)
    drill = Drill(tmp_path / "records")
    drill.start({"mode": "drill", "scope": ["failover"], "operator": "alice"}, [], TIME)
    drill.start_part("failover", "Title", {"description": "time", "maximum": 300, "unit": "s"}, TIME)
    entry = drill.finish_part("failover", part.result, TIME)["part"]
    drill.finish(None, TIME)
    directions = [entry["measurements"].get(f"{name}_verdict") for name in ("failover", "failback")]
    assert (entry["measured"], [entry["verdict"], *directions]) == (measured, verdicts)
    lines = report.render_markdown(chain.read_records(drill.directory), [], "2027-01-15").splitlines()
    rows = [line for line in lines if "failover |" in line or "failback |" in line]
    assert [row.split()[-2] for row in rows] == [verdict for verdict in directions if verdict]
    assert any(line.endswith("| Monitoring | Failover |") for line in lines)


def test_an_open_point_of_a_move_is_one_of_the_drill(part):
    remarks, outcome = [], moved("b", 1)
    part.report = remarks.append
    outcome["record"]["remarks"] = [OpenPoint("The database is down.").to_dict(), Note("Move the clients.").to_dict()]
    steps.run(part, Step(Code.FAIL_OVER), outcome)
    assert remarks == [OpenPoint("After the failover: The database is down.")]
