# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test whether a recovery writes the data directories, and of which nodes. The nodes are simulated."""

from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.plan import plan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.planning.method import (
    LARGE_BYTES,
    choose_method,
)
from unit.vault.recovery.test_preflight import BASE_INPUTS, OTHER, SNAPSHOT, THIRD, URL, fresh_node, serving_node

URLS = [URL, OTHER, THIRD]
SMALL = {**SNAPSHOT, "state_size": LARGE_BYTES - 1, "size": 1000}
LARGE = {**SMALL, "state_size": LARGE_BYTES}


def make_members(url=None, **changes):
    usual = {"is_unserved": False, "is_non_voter": False, "doubt": "", "peers_file": ""}
    usual.update(upload_bytes=LARGE_BYTES, log_bytes=None)
    members = {one: {"id": f"n{number}", "address": f"n{number}:8201", **usual} for number, one in enumerate(URLS)}
    if url:
        members[url].update(changes)
    return members


def make_nodes(**last):
    facts = {"product": "Vault", "version": "1.21.4"}
    return [{**fresh_node(url), **facts, **(last if url == THIRD else {})} for url in URLS]


def make_inputs(**changes):
    usual = {"nodes": make_nodes(), "snapshot": SMALL, "members": make_members(), "controls": True, "movable": URLS}
    return replace(BASE_INPUTS, **{**usual, "writable_programs": ["Vault 1.21.4"], **changes})


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"method": "api"}, "vault_recovery_method is api"),
        ({"is_in_pods": True}, "the nodes are pods"),
        ({"controls": False}, "cannot stop and start every node"),
        (
            {"nodes": make_nodes(version="1.21.5")},
            "no restore test has proven a written data directory with Vault 1.21.5",
        ),
        ({"nodes": make_nodes(version="1.21.4+ent")}, "with Vault 1.21.4+ent"),
        ({"nodes": make_nodes(product=None, version=None)}, "with this server"),
        ({"movable": [OTHER, THIRD]}, f"configuration of {URL} is unknown"),
        ({"members": {}}, f"configuration of {URL} is unknown"),
        ({"members": make_members(URL, id="")}, "no node ID"),
        ({"members": make_members(URL, address="")}, "no literal cluster_addr"),
        ({"members": make_members(URL, doubt="has another path")}, "has another path"),
        ({"members": make_members(URL, upload_bytes=999)}, f"/var/tmp on the host of {URL} has no room"),
    ],
)
def test_each_reason_for_the_api_is_named(changes, reason):
    method = choose_method(make_inputs(**changes))
    assert method.nodes == []
    assert reason in method.describe()


@pytest.mark.parametrize(
    ("changes", "count"),
    [
        ({"snapshot": SMALL}, 1),
        ({}, 3),
        ({"snapshot": {"manifest": {"size": LARGE_BYTES}}}, 3),
        ({"members": make_members(THIRD, is_non_voter=True)}, 1),
        ({"writable_programs": [], "method": "write"}, 3),
        ({"snapshot": SMALL, "members": make_members(URL, log_bytes=LARGE_BYTES)}, 1),
        ({"snapshot": SMALL, "members": make_members(THIRD, log_bytes=LARGE_BYTES), "writable_programs": []}, 3),
        ({"members": make_members(THIRD, upload_bytes=0)}, 1),
        ({"movable": [URL, OTHER]}, 1),
    ],
)
def test_a_large_snapshot_goes_to_all_nodes_if_all_can_be_voters(changes, count):
    expected = [{"url": url, "id": f"n{number}", "address": f"n{number}:8201"} for number, url in enumerate(URLS)]
    assert choose_method(make_inputs(**{"snapshot": LARGE, **changes})).nodes == expected[:count]


def test_the_plan_for_empty_nodes_has_no_temporary_cluster():
    result = plan(make_inputs())
    assert (result.problems, result.method) == ([], f"write the data directory of {URL}")
    assert not [step for step in result.steps if "temporary" in step or "restart" in step]


@pytest.mark.parametrize(
    ("changes", "method"),
    [
        ({"confirm": "prod"}, "the server's API, because the cluster has data"),
        (
            {"has_init_file": True, "temporary_token_valid": True},
            "the server's API, because a previous run has initialized a temporary cluster",
        ),
        ({"restore": "done"}, ""),
    ],
)
def test_no_node_is_written_if_one_has_data(changes, method):
    result = plan(make_inputs(nodes=[*make_nodes()[:2], serving_node(THIRD)], **changes))
    assert (result.written_nodes, result.method) == ([], method)


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"id": "n0"}, f"{URL} and {THIRD} have the same node ID n0"),
        ({"peers_file": "/data/raft/peers.json"}, f"{THIRD} has the file /data/raft/peers.json"),
        ({"address": "n0:8201"}, f"{URL} and {THIRD} have the same cluster address n0:8201"),
        ({"address": "0.0.0.0:8201"}, f"{THIRD} has the cluster address 0.0.0.0:8201"),
        ({"address": "[::]:8201"}, f"{THIRD} has the cluster address [::]:8201"),
        ({"address": "127.0.0.1:8201"}, "127.0.0.1:8201, which no other host can reach"),
        ({"address": "[::1]:8201"}, "[::1]:8201, which no other host can reach"),
        ({"is_unserved": True}, "n2:8201, which is not the cluster port"),
        ({"log_bytes": 19 << 20}, "19 MiB free in its directory raft/"),
        ({"log_bytes": LARGE_BYTES, "is_non_voter": True}, "the server cannot install a snapshot"),
    ],
)
def test_nodes_that_cannot_form_one_cluster_are_refused(changes, expected):
    result = plan(make_inputs(members=make_members(THIRD, **changes)))
    [problem] = result.problems
    assert result.action is None
    assert expected in problem


def test_a_lone_node_may_have_an_address_that_no_peer_could_use():
    members = {URL: make_members(URL, address="127.0.0.1:1", is_unserved=True)[URL]}
    result = plan(make_inputs(nodes=make_nodes()[:1], members=members))
    assert result.problems == []
    assert "n0 at 127.0.0.1:1" in " ".join(result.steps)


@pytest.mark.parametrize(("free_mib", "is_refused"), [(19, True), (70, False)])
def test_the_disk_needs_room_for_what_the_server_reserves(free_mib, is_refused):
    inputs = make_inputs(snapshot={**SMALL, "state_size": 6_000_000}, free_bytes={"a": free_mib << 20})
    assert bool(plan(inputs).problems) is is_refused
