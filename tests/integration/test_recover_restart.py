# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a node can restart alone, or join, after a restore on running nodes."""

from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import host_steps
from lab.playbook import make_origin
from lab.processes import wait_for
from lab.recovery import Recovery


@pytest.fixture
def start(lab, tmp_path, request):
    """Return a function that starts a source cluster. The cluster stops when the test ends."""

    def start_origin(**options):
        origin = make_origin(lab, tmp_path.name, database=False, **options)
        request.addfinalizer(origin.cluster.stop)
        return origin

    return start_origin


def read_index(node):
    return node.request("GET", "sys/leader").json().get("raft_applied_index", 0)


def assert_gets_a_new_write(origin, node):
    """A standby forwards reads, so only its Raft index shows that it has the write."""
    cluster = origin.cluster
    if not cluster.auto_unseal:
        cluster.unseal_all(origin.keys)

    def write():
        return cluster.wait_active().request("PUT", "kv1/later", token=origin.root_token, json={"a": "b"}).ok

    wait_for("a write", write)
    index = read_index(cluster.wait_active())
    wait_for(f"{node.name} has the write", lambda: read_index(node) >= index)


def assert_standby_restarts_alone(origin):
    leader = origin.cluster.wait_active()
    standby = next(node for node in origin.cluster.nodes if node is not leader)
    standby.stop()
    origin.cluster.start()
    assert_gets_a_new_write(origin, standby)


def replace_data(origin, directory, **settings):
    cluster = origin.cluster
    return Recovery.of(origin, directory, confirm=cluster.name, target_token=cluster.root_token, **settings)


@pytest.mark.both_products
def test_node_joins_a_recovered_single_node(start, tmp_path):
    origin = start(nodes=2)
    origin.cluster.wipe_and_start()
    new = origin.cluster.nodes[1]
    new.stop()
    recovery = Recovery.of(origin, tmp_path, method="api")
    hosts = recovery.settings.hosts[:1]
    recovery.settings = replace(recovery.settings, hosts=hosts, production=hosts)
    finished = recovery.run()
    assert finished.rc == 0, finished.output
    origin.cluster.start()
    assert_gets_a_new_write(origin, new)


@pytest.mark.both_products
@pytest.mark.parametrize(
    ("awskms", "is_own"), [(True, False), (False, False), (False, True)], ids=["auto", "shamir", "shamir-own"]
)
def test_standby_restarts_alone_after_a_restore_in_place(start, tmp_path, awskms, is_own):
    origin = start(awskms=awskms, wait_voters=is_own)
    if not is_own:
        origin.cluster.wipe_and_start()
        origin.cluster.initialize()
    finished = replace_data(origin, tmp_path, redundancy_timeout=120).run()
    assert (finished.rc, finished.record["redundant"]) == (0, True), finished.output
    assert_standby_restarts_alone(origin)


@pytest.mark.both_products
def test_shamir_standby_restarts_alone_after_a_recovery_through_the_api(start, tmp_path):
    origin = start(awskms=False)
    origin.cluster.wipe_and_start()
    finished = Recovery.of(origin, tmp_path, hosts=False, redundancy_timeout=120).run()
    assert (finished.rc, finished.record["redundant"]) == (0, True), finished.output
    assert_standby_restarts_alone(origin)


@pytest.mark.parametrize("hosts", [False, True], ids=["only the API", "a command that stops nothing"])
def test_missing_restart_is_an_open_point_if_the_run_has_tried_it(start, tmp_path, monkeypatch, hosts):
    monkeypatch.setattr(host_steps, "STOP_SECONDS", 0)
    origin = start(awskms=False, wait_voters=True)
    recovery = replace_data(origin, tmp_path, hosts=hosts, redundancy_timeout=120)
    recovery.set_commands(stop="true")
    finished = recovery.run()
    assert (finished.rc, finished.record["redundant"]) == (2 if hosts else 0, None), finished.output
    assert any("on all nodes" in action for action in finished.record["required_actions"])
