# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A plan and the result that follows it."""

from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import (
    Level,
    Note,
    OpenPoint,
    Report,
    Verdict,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal import reports


def test_the_result_repeats_the_open_points_of_the_plan_but_not_its_notes(monkeypatch, tmp_path):
    lines = []
    monkeypatch.setattr(run_state, "_locate", tmp_path.joinpath)
    monkeypatch.setattr(run_state, "_HAS_EXIT_HANDLER", True)
    monkeypatch.setattr(reports, "show_lines", lines.extend)
    remarks, headline = [Note("A limit."), OpenPoint("A gap.")], Verdict("Done", Level.NEUTRAL)
    run_state.report(*remarks, host="sandbox")
    reports.show(Report("Plan", headline, remarks=remarks))
    assert reports.conclude(Report("Result", headline, remarks=[Note("News.")]))["failed"]
    screen = " ".join(line.text for line in lines)
    assert [screen.count(text) for text in ("A limit", "A gap", "News")] == [1, 2, 1]
