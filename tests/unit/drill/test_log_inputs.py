# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The logs part judges each input of a host, and not only the marker. The host is simulated."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.parts import log_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.procedure import Code, Step
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.running_part import RunningPart


def test_a_wrong_path_fails_the_host_and_another_problem_is_a_finding():
    rows = [
        {"problem": "Too high.", "is_wrong": True},
        {"problem": "No file.", "is_wrong": False},
        {"problem": "", "is_wrong": False},
    ]
    part = RunningPart(
        "logs", SimpleNamespace(logs_marker_file=""), None, {}, SimpleNamespace(call=lambda *_call: {"inputs": rows})
    )
    with pytest.raises(DrillError, match=r"^Too high\.$"):
        log_steps.STEPS[Code.LOG_LINE](part, Step(Code.LOG_LINE, host="app-1"), {})
    assert part.result["findings"] == ["Fluent Bit on app-1 may miss lines. No file."]
