# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the outage of the logs part, with a simulated clock and simulated searches."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timezone

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import steps
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.part import judge
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.preflight import check
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.procedure import Code, Step
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.takeover import Service
from unit.drill.samples import CONFIRMED, NOW, running, settings
from unit.fake_systemd import answer


@pytest.mark.parametrize(
    ("dry_run", "timer", "pauses", "is_short"),
    [(False, 600, [75], False), (False, 60, [30], True), (True, 600, [], False), (True, 60, [], True)],
)
def test_the_fault_outlasts_three_retries_but_not_the_timer(dry_run, timer, pauses, is_short):
    slept = []
    part = running("logs", None, {"dry_run": dry_run, "done": {"ROLL_BACK_EARLIER": NOW - 10, "LOG_LINE": NOW}})
    part = replace(part, sleep=slept.append, settings=settings(rollback_after=timer))
    steps.run(part, Step(Code.HOLD_FAULT), {})
    assert (slept, "findings" in part.result) == (pauses, is_short)


def test_a_line_is_lost_only_after_the_backoff_of_a_sound_pipeline():
    line = {"item": "app-1", "marker": "m", "since": NOW}
    progress = {"lines": {"app-1": line}, "done": {"ROLL_BACK": NOW}}
    part = running("logs", lambda *_call: {"failed": True, "msg": "Not found."}, progress)
    with pytest.raises(DrillError, match=r"app-1.*retry_limit"):
        steps.run(part, Step(Code.AWAIT_BACKLOG, host="app-1"), {})
    assert part.calls[0][1]["wait"] == 345


def test_a_rehearsal_finds_that_the_fault_stops_both_backends():
    backends = {f"logs_{name}": {"name": name, "url": "https://loki.example.com"} for name in ("primary", "secondary")}
    with pytest.raises(DrillError, match="dr_drill_logs_secondary"):
        check(settings(mode="rehearsal", **backends), datetime.fromtimestamp(NOW, timezone.utc), CONFIRMED)


@pytest.mark.parametrize(("option", "count"), [("", 1), ("Retry_Limit 3", 1), ("Retry_Limit False", 0)])
def test_a_rehearsal_finds_an_output_with_few_retries(tmp_path, option, count):
    (tmp_path / "proc/7").mkdir(parents=True)
    (tmp_path / "proc/7/cmdline").write_text("fluent-bit\0-c\0/own.conf")
    (tmp_path / "own.conf").write_text(f"[OUTPUT]\n Name stdout\n[OUTPUT]\n Name loki\n Host loki\n {option}\n")
    lossy = Service(answer(0, "MainPID=7"), str(tmp_path)).list_lossy_outputs()
    part = running("logs", lambda *_call: {"marker": "m", "time": NOW, "lossy_outputs": lossy}, {"dry_run": True})
    steps.run(part, Step(Code.LOG_LINE, host="app-1"), {})
    shown = judge({"name": "logs", "verdict": "passed", "measured": None}, part.result, True)
    assert shown["summary"].count("loki (loki)") == count
