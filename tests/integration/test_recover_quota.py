# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recover a cluster with a tight rate limit. In the lab, the nodes and the controller share one quota."""

from __future__ import annotations

from lab.backup import documented_recovery_policy
from lab.playbook import make_origin
from lab.recovery import Recovery


def test_recovery_ends_under_a_quota_of_two_requests_in_five_seconds(lab, tmp_path, request):
    # A join takes two requests. Two followers with one address could take the first one from each other for ever.
    origin = make_origin(lab, "quota", nodes=2, database=False)
    request.addfinalizer(origin.cluster.stop)
    client = origin.cluster.client()
    client.sys.create_or_update_policy("recovery-verify", documented_recovery_policy())
    client.write_data("sys/quotas/rate-limit/all", data={"rate": 2, "interval": "5s"})
    (snapshot := tmp_path / "quota.snap").write_bytes(client.sys.take_raft_snapshot().content)
    origin.cluster.wipe_and_start()
    finished = Recovery.of(origin, tmp_path, snapshot=str(snapshot), dynamic_canaries=[]).run()
    assert finished.rc == 0, finished.output
