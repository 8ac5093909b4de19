# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""diff_vault_snapshots shows the result of the task that has compared the snapshots."""

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.plugin_utils.sandbox.reports import render_diff

RESULT = {"snapshots": ["a.snap", "b.snap"], "table": ["row"], "differences": [{"path": "secret/a"}]}


@pytest.mark.parametrize("results", [[RESULT, {"needs_node": True}], [{"skipped": True}, RESULT]])
def test_the_task_with_a_table_gives_the_lines_and_the_json(results):
    assert render_diff(results, False) == ["From a.snap to b.snap:", "row"]
    assert json.loads(render_diff(results, True)) == RESULT["differences"]
