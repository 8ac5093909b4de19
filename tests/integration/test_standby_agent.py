# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test what the agent and the alerts assume about permanent non-voters, with a real OpenBao."""

from __future__ import annotations

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.sites.standby import run_standby
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites import record as sites
from lab.processes import wait_for

pytestmark = pytest.mark.openbao


def test_non_voters_report_their_copy_and_add_no_failure_tolerance(lab, tmp_path, monkeypatch):
    cluster = lab.cluster("standby-site", nodes=3, awskms=False, start=False)
    leader, *followers = cluster.nodes
    for node in followers:
        config = json.loads(node.config_file.read_text())
        config["storage"]["raft"]["retry_join_as_non_voter"] = True
        node.config_file.write_text(json.dumps(config))
    cluster.start()
    cluster.initialize(shares=1, threshold=1, wait_voters=False)
    monkeypatch.setattr(sites, "RECORD_FILE", str(tmp_path / "site.json"))
    sites.write_site({"site": "b", "follows": True}, sites.RECORD_FILE)
    config = {"vault": {"url": followers[0].address, "ca_cert": str(cluster.ca_file), "retries": 0}}

    def read_state():
        return cluster.client().read("sys/storage/raft/autopilot/state")["data"]

    wait_for("three nodes are healthy", lambda: sum(one["healthy"] for one in read_state()["servers"].values()) == 3)
    # Three voters would tolerate one failure.
    assert (read_state()["healthy"], read_state()["failure_tolerance"]) == (True, 0)
    report = run_standby(config)
    assert (report.problems, report.copy_time is None) == ([], False)
    leader.kill()
    report = run_standby(config)
    assert report.problems
    assert report.copy_time is None
