# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A snapshot replaces the data of a cluster that was initialized with another number of key shares."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import pytest
from lab import Lab
from lab.playbook import Origin, take_snapshot
from lab.recovery import Recovery
from lab.seed import seed


@pytest.fixture(scope="module")
def source(lab: Lab) -> Origin:
    cluster = lab.cluster("three-shares", nodes=1, awskms=False)
    cluster.initialize(shares=5, threshold=3)
    seeded = seed(cluster, None)
    snapshot = take_snapshot(cluster, cluster.directory / "snapshots")
    origin = Origin(cluster, seeded, cluster.root_token, tuple(cluster.keys), 3, (), lab.inventory(cluster), snapshot)
    cluster.destroy()
    return origin


@pytest.fixture
def target(lab: Lab, source: Origin, request, tmp_path) -> Iterator[Origin]:
    nodes, threshold = request.param
    cluster = lab.cluster(tmp_path.name, nodes=nodes, awskms=False)
    cluster.initialize(shares=threshold, threshold=threshold, wait_voters=False)
    yield replace(source, cluster=cluster, inventory=lab.inventory(cluster))
    cluster.destroy()


def make_recovery(target: Origin, directory, **settings) -> Recovery:
    recovery = Recovery.of(target, directory, target_token=target.cluster.root_token, **settings)
    recovery.typed = {"risks": "yes"}
    return recovery


def assert_recovered(target: Origin) -> None:
    for node in target.cluster.nodes:
        read = target.cluster.client(node, target.root_token).read("secret/data/dr/canary")
        assert read["data"]["data"] == target.seed.value


@pytest.mark.parametrize("target", [(1, 1), (3, 1), (1, 4)], indirect=True, ids=str)
def test_the_nodes_restart_and_take_the_shares_of_the_snapshot(target, tmp_path):
    result = make_recovery(target, tmp_path).run()
    assert result.rc == 0, result.output
    assert_recovered(target)


@pytest.mark.parametrize("target", [(1, 1)], indirect=True, ids=str)
def test_without_ssh_the_operator_restarts_the_node_and_the_shares_are_not_blamed(target, tmp_path):
    recovery = make_recovery(target, tmp_path, hosts=False)
    stopped = recovery.run()
    assert (stopped.rc, stopped.code) == (2, None), stopped.output
    assert "Stop Vault on all nodes" in stopped.flat_output.replace("OpenBao", "Vault")
    assert "refused key share" not in stopped.flat_output
    target.cluster.stop()
    target.cluster.start()
    finished = recovery.run()
    assert (finished.rc, finished.action) == (0, "verify"), finished.output
    assert_recovered(target)
