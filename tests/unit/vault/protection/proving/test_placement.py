# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test where the restore test of a cluster with auto-unseal runs."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.nodes import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.observation import Cluster
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.proving.placement import (
    Place,
    choose_placement,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.bubblewrap import NO_BUBBLEWRAP
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import NodeHealth

SERVER = {"is_in_container": False, "seals": {"awskms": {}}}
FACTS = {"server": SERVER, "configs": {"restore-test": {}}, "sandbox_obstacle": "", "shared_directories": []}
FACTS["units"] = {"restore-test": {}}
DIRECTORY = {"type": "filesystem", "path": "/mnt/backups"}


def place(names="abc", facts=(), store=None, seal="awskms", testers=(), **settings):
    """The first node is the leader. `facts` changes those of the second one."""
    hosts = [Host(name, {}, {**FACTS, **dict(facts if name == "b" else ())}) for name in names]
    nodes = {name: NodeHealth(name, reachable=True, http_status=200 if name == "a" else 429) for name in names}
    cluster = Cluster(NodeHealth("a", reachable=True, seal={"type": seal}), nodes, len(names), SERVER, [], [])
    run = Run(settings, {}, None, None, None, None, hosts, hosts, [Host(name, {}, FACTS) for name in testers])
    return choose_placement(run, cluster, StoreSpec(store or {"type": "s3"}), dict.fromkeys(testers, ""))


@pytest.mark.parametrize(
    ("case", "hosts", "provers"),
    [
        ({}, "abc", "bc"),
        ({"names": "a"}, "a", "a"),
        ({"names": "a", "store": DIRECTORY}, "a", "a"),
        ({"testers": "t"}, "t", "t"),
        ({"facts": {"sandbox_obstacle": NO_BUBBLEWRAP}}, "abc", "bc"),
        ({"facts": {"shared_directories": [DIRECTORY["path"]]}, "store": DIRECTORY}, "b", "b"),
    ],
)
def test_the_leader_proves_a_snapshot_only_in_a_cluster_of_one(case, hosts, provers):
    placement = place(**case)
    assert (list(placement.hosts), list(placement.provers)) == (list(hosts), list(provers))


@pytest.mark.parametrize(
    ("facts", "reason"),
    [
        ({"sandbox_obstacle": "it has no namespaces"}, "namespaces"),
        ({"server": {**SERVER, "is_in_container": True}}, "container"),
        ({"server": {}}, "vault_recovery_service"),
        ({"configs": {"restore-test": {"node": {}}}}, "other settings"),
    ],
)
def test_a_node_that_cannot_run_the_test_is_named_and_the_others_go_on(facts, reason):
    placement = place(facts=facts)
    assert placement.provers == ["c"]
    assert [note for note in placement.notes if " on b: " in note and reason in note]


@pytest.mark.parametrize(
    ("case", "reason"),
    [
        ({"vault_protect_test_on_nodes": "false"}, "vault_protect_test_on_nodes"),
        ({"seal": "pkcs11"}, "pkcs11"),
        ({"store": {"type": "s3", "age_recipients": ["age1"]}}, "age key"),
        ({"store": DIRECTORY}, "no standby"),
    ],
)
def test_without_a_place_the_reason_is_given(case, reason):
    placement = place(**case)
    assert (placement.place, reason in placement.reason) == (Place.NOWHERE, True)


@pytest.mark.parametrize(
    ("obstacle", "testers", "expected"),
    [
        ("", {}, Place.CONTROLLER),
        ("", {"t": "it lacks the directory"}, Place.CONTROLLER),
        ("no KMS", {"t": ""}, Place.TESTERS),
        ("no KMS", {}, Place.NOWHERE),
    ],
)
def test_pods_are_proven_on_a_tester_or_on_the_controller(obstacle, testers, expected):
    health = NodeHealth("a", reachable=True, seal={"type": "awskms"})
    cluster = Cluster(health, {}, 3, SERVER, [], [], pod_obstacle=obstacle)
    run = Run({}, {"kubernetes": "vault"}, None, None, None, None, testers=[Host(name, {}, FACTS) for name in testers])
    placement = choose_placement(run, cluster, StoreSpec({"type": "s3"}), testers)
    assert (placement.place, "no KMS" in placement.reason) == (expected, expected is Place.NOWHERE)
