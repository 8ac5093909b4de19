# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess a real OpenBao cluster with a non-voter. The two sites are simulated: both nodes run on this machine."""

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import Regions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.job import assess
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.record import INITIAL
from lab.binaries import server
from lab.processes import wait_for


def test_a_non_voter_counts_until_it_stops(lab):
    if server().product == "Vault":
        pytest.skip("Vault Community has no permanent non-voters.")
    cluster = lab.cluster("followed", nodes=2, start=False)
    leader, follower = cluster.nodes
    config = json.loads(follower.config_file.read_text())
    config["storage"]["raft"]["retry_join_as_non_voter"] = True
    follower.config_file.write_text(json.dumps(config))
    cluster.start()
    cluster.initialize(wait_voters=False)
    sites = {"active": "a", "hosts": ["a"], "standby_hosts": ["b"], "record": INITIAL, "records": {}, "running": []}
    sites.update(addresses={"a": leader.address, "b": follower.address}, inspections={})

    def read_rows(given):
        connection = Connection(leader.address, str(cluster.ca_file), proxies={}, retries=0)
        result = assess(connection, {"token": cluster.root_token}, {}, sites=given, regions=Regions("site-a", "kms"))
        return {one["id"]: one for one in (*result["disasters"], *result["findings"])}

    wait_for("the second site counts", lambda: read_rows(sites)["site_lost"]["verdict"] == "survives")
    rows = read_rows(None)
    assert (rows["site_lost"]["verdict"], rows["site_lost"]["data_at_risk"]) == ("unknown", "some")
    assert (rows["node_lost"]["verdict"], rows["node_lost"]["data_at_risk"]) == ("fails", "all")
    assert "shared_host" not in rows

    follower.stop()
    sites.update(record={**INITIAL, "follows": True})
    wait_for("the second site is reported", lambda: read_rows(sites).get("standby_not_ready", {}).get("checked"))
    assert read_rows(sites)["site_lost"]["verdict"] == "unknown"
    cluster.stop()
