# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which record of a recovery or a failover gives the lost window."""

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AuditError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.job import (
    _build_window,
    _read_recovery,
)

UNPLANNED, PLANNED, FOLLOWS = {"planned": False, "follows": False}, {"planned": True}, {"follows": True}


def find(directory, *failovers):
    """Write one record a day, and return the day of the chosen one. None is a recovery."""
    for day, failover in enumerate(failovers, 1):
        file = directory / ("failover" if failover else "recovery") / f"recovery-2026010{day}T000000Z.json"
        file.parent.mkdir(exist_ok=True)
        record = {"format": 1, "restore": "done", "status": "recovered", "started_at": str(day)}
        file.write_text(json.dumps({**record, **({"failover": failover} if failover else {})}))
    return int(_read_recovery(str(directory / "recovery"), str(directory / "failover"))["started_at"])


@pytest.mark.parametrize(
    ("failovers", "day"),
    [([UNPLANNED], 1), ([None, UNPLANNED], 2), ([UNPLANNED, None], 2), ([UNPLANNED, PLANNED], 1), ([None, FOLLOWS], 1)],
)
def test_the_newest_restore_that_lost_writes_counts(tmp_path, failovers, day):
    assert find(tmp_path, *failovers) == day


def test_a_planned_failover_has_no_window(tmp_path):
    with pytest.raises(AuditError):
        find(tmp_path, PLANNED)


@pytest.mark.parametrize(("failover", "seconds"), [({}, 31), ({"fenced_at": "2026-01-01T00:01:05.000+00:00"}, 65)])
def test_the_window_of_a_failover_ends_at_the_fence(failover, seconds):
    record = {"snapshot": {"taken_at": "2026-01-01T00:00:00Z"}, "started_at": "2026-01-01T00:00:31Z"}
    window = _build_window({"start": None, "end": None, "overlap": 0}, {**record, "failover": failover})
    assert window.end - window.start == seconds
