# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node's clock was ahead when it stored its last data, and that date has passed. The server is simulated."""

import os
from datetime import datetime, timezone
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc, parse_time
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.wrong_dates import find_earlier_upload
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import Journal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.builder import (
    RunResult,
    build_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import snapshot_choice
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.planning import risks
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.chosen import get_moment
from unit.vault.catalog.test_roll_forward import Cluster, make_context


@pytest.mark.parametrize("last", ["snapshot", "entries", "idle"])
@pytest.mark.parametrize("ahead", [0, 3600])
def test_the_loss_begins_no_later_than_the_last_upload(tmp_path, last, ahead):
    cluster = Cluster(tmp_path / "store")
    cluster.back_up(named=last != "snapshot")
    earlier = set(cluster.path.rglob("*")) if last != "snapshot" else set()
    cluster.time += ahead if earlier else 0
    if last == "entries":
        cluster.ship()
    elif last == "idle":
        cluster.time += 300
        cluster.chain.append([], cluster.time)
    true_time = cluster.time - ahead
    for file in set(cluster.path.rglob("*")) - earlier:
        os.utime(file, (true_time, true_time))

    context = make_context(cluster)
    chosen = snapshot_choice.describe_found(context, snapshot_choice.find_snapshot(context))
    now = datetime.fromtimestamp(cluster.time + 60, timezone.utc)
    data = {"started_at": now.isoformat(), "nodes": [], "runs": 1, "steps": [], "snapshot": chosen}
    record = build_record(Journal(tmp_path, data, writes=False), RunResult("recovered", 900, 120), now)

    assert parse_time(get_moment(chosen)) == parse_time(get_moment(record["snapshot"])) == true_time
    assert (record["rpo_seconds"], record["rpo_met"]) == ((None, None) if ahead else (60, True))
    findings = risks.assess(chosen, [], [], [], restored=False)
    assert any(format_utc(true_time) in finding.text for finding in findings) == bool(ahead)


@pytest.mark.parametrize(("offset", "expected"), [(None, format_utc(1000)), (-600, ""), (600, format_utc(1000))])
def test_a_store_whose_clock_is_behind_contradicts_nothing(offset, expected):
    stored = SimpleNamespace(stored_at=datetime.fromtimestamp(1000, timezone.utc))
    store = SimpleNamespace(look_up=lambda _name: stored, clock_offset=offset)
    assert find_earlier_upload(store, "a.snap", 1600) == expected
