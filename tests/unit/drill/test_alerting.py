# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The alerting part of a drill, with simulated modules."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import steps
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.procedure import decide
from unit.drill.samples import NOW, running

FOUND = {"arrived": True, "problem": "", "sent": NOW, "arrived_at": NOW, "alert_id": "Q1"}


def drill(answer, dry_run=False, **changes):
    part = running("alerting", lambda *_call: answer, {"dry_run": dry_run}, alerting_labels={}, **changes)
    for step in decide("alerting", part.settings, part.progress):
        steps.run(part, step, {})
    return part


@pytest.mark.parametrize("receiver", [{}, {"type": "slack"}])
def test_a_receiver_without_an_api_gives_accepted(receiver):
    assert drill({"receivers": ["chat"]}, receiver=receiver).result["measurements"] == {"delivery": "accepted"}


def test_the_summary_begins_with_the_marker():
    part = drill(FOUND, receiver={"type": "pagerduty"})
    _check, sent, search = (options for _module, options, _check_mode in part.calls)
    assert sent["annotations"]["summary"].startswith(search["marker"])
    assert part.result["measurements"] == {"delivery": "delivered"}


@pytest.mark.parametrize("receiver", [{}, {"type": "webhook"}])
def test_the_rehearsal_finds_what_would_fail(receiver):
    with pytest.raises(DrillError, match="Silenced"):
        drill({**FOUND, "obstacle": "Silenced."}, dry_run=True, receiver=receiver)
    with pytest.raises(DrillError, match="dr_drill_alerting_acknowledged"):
        drill(FOUND, dry_run=True, receiver=receiver, alerting_acknowledged=True)
