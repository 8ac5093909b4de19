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
    usual = {"has_wal": False, "is_non_voter": False, "peers_file": "", "upload_bytes": LARGE_BYTES}
    members = {one: {"id": f"n{number}", "address": f"n{number}:8201", **usual} for number, one in enumerate(URLS)}
    if url:
        members[url].update(changes)
    return members


def make_nodes(**last):
    facts = {"product": "Vault", "version": "1.21.4"}
    return [{**fresh_node(url), **facts, **(last if url == THIRD else {})} for url in URLS]


def make_inputs(**changes):
    usual = {"nodes": make_nodes(), "snapshot": SMALL, "members": make_members(), "controls": True, "movable": URLS}
    return replace(BASE_INPUTS, **{**usual, **changes})


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"method": "api"}, "vault_recovery_method is api"),
        ({"is_in_pods": True}, "the nodes are pods"),
        ({"controls": False}, "cannot stop and start every node"),
        ({"nodes": make_nodes(version="1.15.0")}, "not tested with Vault 1.15.0"),
        ({"nodes": make_nodes(version="1.21.4+ent")}, "not tested with Vault 1.21.4+ent"),
        ({"nodes": make_nodes(product=None, version=None)}, "not tested with this server"),
        ({"movable": [OTHER, THIRD]}, f"configuration of {URL} is unknown"),
        ({"members": {}}, f"configuration of {URL} is unknown"),
        ({"members": make_members(URL, id="")}, "no node ID"),
        ({"members": make_members(URL, address="")}, "no literal cluster_addr"),
        ({"members": make_members(URL, has_wal=True)}, "raft_wal"),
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
        ({"members": make_members(THIRD, address="n0:8201")}, 1),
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
    ],
)
def test_nodes_that_cannot_form_one_cluster_are_refused(changes, expected):
    result = plan(make_inputs(members=make_members(THIRD, **changes)))
    [problem] = result.problems
    assert result.action is None
    assert expected in problem
