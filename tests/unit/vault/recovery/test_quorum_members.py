# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the plan for nodes whose ID or address differs from the stored one. The nodes are simulated."""

from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import membership
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.identity import Identity
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.plan import (
    NOTHING,
    RECOVER,
    plan,
)
from unit.vault.recovery.test_quorum_preflight import EARLIER_PLAN, LOST, MIXED_PEERS, PEERS, node

ALL = (1, 2, 3)


def placed(number, state="standby", *, own_id=None, address=None, aliases=(), is_local=True, **data):
    """Return a node that knows its settings. By default, they are the stored ones."""
    place = {
        "node_id": f"vault-{number}" if own_id is None else own_id,
        "address": f"10.0.0.{number}:8201" if address is None else address,
        "aliases": list(aliases),
        "is_local": is_local,
    }
    return node(number, state, place=place, **data)


def moved(number, state="standby", **changes):
    return placed(number, state, **{"address": f"10.1.0.{number}:8201", **changes})


def stranger(number, **changes):
    """Return a node that neither its name, its ID nor an address links to a stored member."""
    found = moved(number, own_id=f"new-{number}", url=f"https://10.1.0.{number}:8200", **changes)
    return replace(found, name=f"host-{number}")


def list_places(decision):
    assert (decision.action, decision.problems) == (RECOVER, [])
    return [(peer["id"], peer["address"]) for peer in decision.peers]


@pytest.mark.parametrize("state", ["standby", "sealed"])
def test_new_addresses_are_repaired_without_a_lost_node(state):
    decision = plan([moved(number, state) for number in ALL], [], None)
    assert list_places(decision) == [(f"vault-{number}", f"10.1.0.{number}:8201") for number in ALL]
    assert (decision.lost, decision.to_reset, decision.to_rejoin) == ([], [], [])
    assert "vault-2 at 10.0.0.2:8201, but is now vault-2 at 10.1.0.2:8201" in decision.moves


def test_new_ids_are_matched_by_their_addresses():
    nodes = [replace(placed(one, own_id=f"new-{one}", url="https://lb"), name=f"host-{one}") for one in (3, 1, 2)]
    assert list_places(plan(nodes, [], None)) == [(f"new-{number}", f"10.0.0.{number}:8201") for number in ALL]


def test_new_ids_at_new_addresses_take_the_remaining_entries():
    places = list_places(plan([stranger(number) for number in ALL], [], None))
    assert places == [(f"new-{number}", f"10.1.0.{number}:8201") for number in ALL]


@pytest.mark.parametrize(
    "nodes",
    [
        [stranger(1), stranger(2)],
        [stranger(1), stranger(2), stranger(3, peers=PEERS[:2], index=1)],
        [stranger(number, peers=MIXED_PEERS) for number in range(1, 6)],
    ],
    ids=["a member has no host", "a host has another list", "some do not vote"],
)
def test_no_entry_is_guessed(nodes):
    assert "Cannot match the host host-1" in " ".join(plan(nodes, [], None).problems)


def test_nodes_that_have_swapped_their_addresses_are_repaired():
    everyone = [peer["address"] for peer in PEERS]
    nodes = [placed(one, address=everyone[one % 3], reachable_addresses=everyone) for one in ALL]
    assert list_places(plan(nodes, [], None)) == [(f"vault-{one}", everyone[one % 3]) for one in ALL]


@pytest.mark.parametrize(
    "nodes",
    [
        [placed(number) for number in ALL],
        [placed(1), placed(2), moved(3)],
        [placed(one, "sealed", address=f"vault-{one}:8201", aliases=[f"10.0.0.{one}:8201"]) for one in ALL],
    ],
    ids=["partition", "a majority is in place", "another spelling"],
)
def test_a_majority_in_its_stored_place_is_never_repaired(nodes):
    [problem] = plan(nodes, [], None).problems
    assert "the quorum is not lost" in problem


def test_a_cluster_with_a_leader_is_never_repaired_but_gets_the_advice():
    healthy = plan([moved(1, "active"), moved(2, "serving"), moved(3, "serving")], [], None)
    assert (healthy.action, "remove-peer" in healthy.follow_ups[0]) == (NOTHING, True)
    refusal, advice = plan([placed(1, "active"), placed(2, "serving"), moved(3)], [], None).problems
    assert "vault-1 is the leader" in refusal
    assert "vault-3 is stored as" in advice


@pytest.mark.parametrize(
    ("nodes", "why"),
    [
        ([moved(1, reachable_addresses=["10.0.0.2:8201"]), moved(2), moved(3)], "the original node may still run"),
        ([moved(1), moved(2), moved(3, address="10.1.0.2:8201")], "vault-2 and vault-3 have the same cluster_addr"),
        ([placed(one, own_id="same") for one in ALL], "have the same node_id same"),
        ([moved(1), moved(2), moved(3, address="")], "The cluster address of vault-3 is not known"),
        ([placed(one, address="") for one in ALL], "The cluster address of vault-1 is not known"),
        ([moved(1), moved(2), moved(3, is_local=False)], "10.1.0.3:8201, which is not an address of that host"),
        ([placed(one, is_local=False) for one in ALL], "10.0.0.1:8201, which is not an address of that host"),
        ([moved(1), moved(2), node(3, "dead")], "Unresponsive or empty nodes: vault-3"),
    ],
)
def test_the_repair_is_refused(nodes, why):
    assert why in " ".join(plan(nodes, [], None).problems)


def test_a_translated_address_is_accepted_if_it_leads_somewhere():
    nodes = [moved(one, is_local=False, reachable_addresses=[f"10.1.0.{one}:8201"]) for one in ALL]
    assert len(list_places(plan(nodes, [], None))) == 3


def test_a_survivor_keeps_its_present_address_even_if_a_lost_node_had_it():
    survivor = placed(1, address="10.0.0.2:8201", reachable_addresses=["10.0.0.2:8201"])
    decision = plan([survivor, node(2, "dead", url="https://gone"), node(3, "dead")], LOST, None)
    assert list_places(decision) == [("vault-1", "10.0.0.2:8201")]


def test_a_resumed_run_follows_a_corrected_address():
    decision = plan([moved(1), node(2, "dead"), node(3, "dead")], LOST, EARLIER_PLAN)
    assert list_places(decision) == [("vault-1", "10.1.0.1:8201")]


def test_the_host_recognizes_another_spelling_of_its_address():
    peers = [{"address": address} for address in ("localhost:8201", "localhost:8301", "127.0.0.2:8201", "[bad")]
    place = membership.describe_place(Identity("a", "", "", "127.0.0.1:8201"), peers)
    assert place == {"node_id": "a", "address": "127.0.0.1:8201", "aliases": ["localhost:8201"], "is_local": True}
