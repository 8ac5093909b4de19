# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which record of a recovery or a failover gives the lost window."""

import json
from datetime import datetime
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AuditError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.job import (
    _build_window,
    _read_recovery,
)

UNPLANNED, PLANNED, FOLLOWS = {"planned": False, "follows": False}, {"planned": True}, {"follows": True}
BEGIN, FIRST_RELEASES_STEP = "Begin the restore", "Wait for the Raft peers, restore"
RELEASED = Path(__file__).parents[3] / "released"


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


@pytest.mark.parametrize(("failover", "seconds"), [({}, 90), ({"fenced_at": "2026-01-01T00:01:05.000+00:00"}, 65)])
def test_the_window_of_a_failover_ends_at_the_fence(failover, seconds):
    record = {"snapshot": {"taken_at": "2026-01-01T00:00:00Z"}, "finished_at": "2026-01-01T00:01:30Z"}
    window = _build_window({"start": None, "end": None, "overlap": 0}, {**record, "failover": failover})
    assert window.end - window.start == seconds


def make_steps(*names):
    """Each step takes one minute, and the first one begins at 01:00."""
    return [
        {"name": name, "started_at": f"2026-01-01T01:{minute:02}:00+00:00", "seconds": 60.0}
        for minute, name in enumerate(names)
    ]


@pytest.mark.parametrize(
    ("names", "minutes"),
    [
        pytest.param(["Choose the snapshot", "Safety snapshot", BEGIN, "Restore the snapshot", "Unseal"], 64, id="one"),
        pytest.param([BEGIN, "The restore did not start", BEGIN, "Restore the snapshot"], 64, id="second attempt"),
        pytest.param([BEGIN, "Choose the snapshot", "Unseal"], 62, id="killed during the upload"),
    ],
)
def test_the_window_of_a_rollback_ends_at_the_restore(names, minutes):
    record = {"snapshot": {"taken_at": "2026-01-01T00:00:00Z"}, "started_at": "2026-01-01T00:10:00Z"}
    window = _build_window({"start": None, "end": None, "overlap": 0}, {**record, "steps": make_steps(*names)})
    assert window.end - window.start == 60 * minutes


@pytest.mark.parametrize("file", sorted(RELEASED.glob("*/recovery_record/recovery-*.json")), ids=lambda one: one.name)
def test_the_window_of_a_released_record_ends_at_its_restore(file):
    record = _read_recovery(str(file))
    restore = next(step for step in record["steps"] if step["name"] in ("Restore the snapshot", FIRST_RELEASES_STEP))
    window = _build_window({"start": None, "end": None, "overlap": 0}, record)
    assert window.end == pytest.approx(
        datetime.fromisoformat(restore["started_at"]).timestamp() + restore["seconds"], abs=0.01, rel=0
    )
