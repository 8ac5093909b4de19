# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the conditions for each cluster state, and the wait for a state."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    VaultConfigError,
    VaultMissedRestoreError,
    VaultPermissionError,
    VaultUnreachableError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.cluster import (
    GOALS,
    KEY_RELOAD_TIMEOUT,
    ClusterState,
    read_cluster,
    unmet_conditions,
    wait_for,
    wait_for_peers,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import NodeHealth
from requests.exceptions import SSLError
from unit.vault_api.fake import OTHER, THIRD, URL, Answer, Clock, FakeVault, RecordedRequest, down, errors, node, redact

NODES = (URL, OTHER, THIRD)
ACTIVE = NodeHealth(URL, True, None, 200, "active", True, False, leader_address=URL, is_leader=True)
STANDBY = NodeHealth(OTHER, True, None, 429, "standby", True, False, leader_address=URL, is_leader=False)
SEALED = NodeHealth(THIRD, True, None, 503, "sealed", True, True)
FRESH = NodeHealth(THIRD, True, None, 501, "not initialized", False, True)
DEAD = NodeHealth(THIRD, False, "https://vault-3:8200: connection refused.")
PEER = {"node_id": "n", "address": "a", "voter": True, "leader": False}


def autopilot(
    healthy: bool = True, voters: int = 3, tolerance: int | None = 1, others: tuple[str, ...] = ()
) -> dict[str, Any]:
    types = {**{f"n{n}": "voter" for n in range(voters)}, **{f"o{n}": kind for n, kind in enumerate(others)}}
    return {
        "healthy": healthy,
        "failure_tolerance": tolerance,
        "voters": [f"n{n}" for n in range(voters)],
        "servers": [{"id": name, "node_type": kind} for name, kind in types.items()],
    }


def still_voting(voters, non_voters):
    state = autopilot(voters=voters, others=("non-voter",) * non_voters)
    return {**state, "voters": [server["id"] for server in state["servers"]]}


HEALTHY_CLUSTER = ClusterState([ACTIVE, STANDBY, replace(STANDBY, url=THIRD)], [PEER] * 3, autopilot())


@pytest.mark.parametrize("goal", GOALS)
def test_healthy_cluster_meets_every_goal(goal: str) -> None:
    assert unmet_conditions(HEALTHY_CLUSTER, goal) == []


def test_standby_with_a_known_leader_is_serving() -> None:
    assert unmet_conditions(ClusterState([STANDBY]), "serving") == []


@pytest.mark.parametrize("goal", GOALS)
def test_no_goal_is_met_with_an_unreachable_node(goal: str) -> None:
    assert unmet_conditions(replace(HEALTHY_CLUSTER, nodes=[ACTIVE, STANDBY, DEAD]), goal) == [DEAD.problem]


@pytest.mark.parametrize(
    ("goal", "change", "expected"),
    [
        ("unsealed", {"nodes": [ACTIVE, STANDBY, SEALED]}, f"{THIRD} is sealed"),
        ("unsealed", {"nodes": [ACTIVE, STANDBY, FRESH]}, f"{THIRD} is not initialized"),
        ("serving", {"nodes": [ACTIVE, STANDBY, SEALED]}, f"{THIRD} is sealed"),
        ("serving", {"nodes": [ACTIVE, replace(STANDBY, leader_address=None)]}, f"{OTHER} is standby, leader unknown"),
        (
            "serving",
            {"nodes": [ACTIVE, replace(ACTIVE, url=OTHER, leader_address=OTHER)]},
            "report different leaders",
        ),
        (
            "serving",
            {"nodes": [replace(STANDBY, url=URL), replace(STANDBY, url=THIRD)]},
            "no node is active",
        ),
        (
            "serving",
            {"nodes": [replace(ACTIVE, cluster_id="new"), STANDBY]},
            f"{OTHER} failed to load the restored keys and cannot decrypt its data: restart Vault on all nodes",
        ),
        (
            "serving",
            {"nodes": [replace(ACTIVE, cluster_id="new"), replace(STANDBY, cluster_id="old", leader_address=None)]},
            f"{OTHER} failed to load the restored keys and cannot decrypt its data: restart Vault on all nodes",
        ),
        ("redundant", {"nodes": [ACTIVE, STANDBY, SEALED]}, f"{THIRD} is sealed"),
        ("redundant", {"autopilot": None}, "the autopilot state cannot be read"),
        ("redundant", {"autopilot": autopilot(healthy=False)}, "healthy False, 3 of 3 voters"),
        ("redundant", {"autopilot": autopilot(voters=2)}, "2 of 3 voters"),
        # The third node gets its vote later.
        ("redundant", {"autopilot": autopilot(voters=2, others=("voter",))}, "2 of 3 voters"),
        (
            "redundant",
            {"autopilot": autopilot(voters=1, tolerance=0, others=("voter", "non-voter"))},
            "1 of 2 voters (and the permanent non-voters o1)",
        ),
        # Permanent non-voters that still vote.
        ("redundant", {"autopilot": still_voting(0, 3)}, "o0, o1, o2"),
        ("redundant", {"autopilot": still_voting(2, 1)}, "promote"),
        ("redundant", {"autopilot": autopilot(tolerance=0)}, "failure tolerance 0"),
        ("redundant", {"autopilot": autopilot(tolerance=None)}, "failure tolerance 0"),
    ],
)
def test_reports_the_missing_condition(goal: str, change: dict[str, Any], expected: str) -> None:
    (reason,) = unmet_conditions(replace(HEALTHY_CLUSTER, **change), goal)
    assert expected in reason


@pytest.mark.parametrize(
    ("goal", "change"),
    [
        ("reachable", {"nodes": [SEALED, FRESH], "peers": None, "autopilot": None}),
        ("unsealed", {"nodes": [replace(STANDBY, leader_address=None)], "peers": None}),
        ("serving", {"peers": None, "autopilot": None}),
        ("redundant", {"nodes": [*HEALTHY_CLUSTER.nodes, STANDBY], "autopilot": still_voting(3, 1)}),
        # A cluster of one or two nodes can never tolerate the loss of a node.
        ("redundant", {"nodes": [ACTIVE], "autopilot": autopilot(voters=1, tolerance=0)}),
        ("redundant", {"autopilot": autopilot(voters=2, tolerance=0, others=("non-voter",))}),
        ("redundant", {"autopilot": autopilot(voters=2, tolerance=0, others=("read-replica",))}),
    ],
)
def test_accepts_the_minimum_for_a_goal(goal: str, change: dict[str, Any]) -> None:
    assert unmet_conditions(replace(HEALTHY_CLUSTER, **change), goal) == []


@pytest.mark.parametrize(
    ("voters", "others", "unhealthy", "is_redundant"),
    [(3, (), "o0", True), (3, (), "n1", False), (2, ("voter",), "", False)],
)
def test_only_the_listed_site_decides_on_redundancy(voters, others, unhealthy, is_redundant):
    state = autopilot(not unhealthy, voters, others=("non-voter",) * 3 + others)
    state["servers"] = [{**server, "healthy": server["id"] != unhealthy} for server in state["servers"]]
    assert (unmet_conditions(replace(HEALTHY_CLUSTER, autopilot=state), "redundant") == []) is is_redundant


class TestRead:
    def test_returns_all_nodes_in_the_given_order(self, vault: FakeVault) -> None:
        node(vault, URL, 429, leader=OTHER)
        node(vault, OTHER, 200)
        down(vault, THIRD)
        state = read_cluster([vault.client(url) for url in NODES])
        assert [server.http_status for server in state.nodes] == [429, 200, None]
        assert state.leader_address == OTHER
        assert (state.peers, state.autopilot, state.waiting_for) == (None, None, [])

    @pytest.mark.parametrize("nodes", [(URL,), (URL, OTHER), (OTHER,)])
    def test_cluster_with_redacted_addresses_is_serving(self, vault: FakeVault, nodes: tuple[str, ...]) -> None:
        node(vault, URL, 200)
        redact(vault, URL, None)
        node(vault, OTHER, 429)
        redact(vault, OTHER, URL)
        state = read_cluster([vault.client(url) for url in nodes], "serving")
        assert (state.waiting_for, state.leader_address) == ([], URL)

    def test_reads_the_peers_from_the_leader_with_a_token(self, vault: FakeVault) -> None:
        node(vault, URL, 429, leader=OTHER)
        node(vault, OTHER, 200)
        vault.on("GET", "sys/storage/raft/configuration", {"data": {"config": {"servers": [PEER]}}}, at=OTHER)
        servers = {server["id"]: server for server in autopilot()["servers"]}
        vault.on("GET", "sys/storage/raft/autopilot/state", {"data": {**autopilot(), "servers": servers}}, at=OTHER)
        vault.on("GET", "sys/storage/raft/autopilot/state", errors(), 404, at=URL)
        state = read_cluster([vault.client(url, "hvs.t") for url in (URL, OTHER)])
        assert state.peers == [PEER]
        assert state.to_dict()["autopilot"]["failure_tolerance"] == 1

    def test_missing_permission_is_not_an_error(self, vault: FakeVault) -> None:
        node(vault, URL, 200)
        for path in ("configuration", "autopilot/state"):
            vault.on("GET", f"sys/storage/raft/{path}", errors("permission denied"), 403)
        state = read_cluster([vault.client(token="hvs.t")])
        assert (state.peers, state.autopilot) == (None, None)

    def test_nodes_are_returned_even_if_the_peers_cannot_be_read(self, vault: FakeVault) -> None:
        node(vault, URL, 200)
        vault.on("GET", "sys/storage/raft/configuration", errors("namespace is sealed"), 503)
        vault.on("GET", "sys/storage/raft/autopilot/state", errors("namespace is sealed"), 503)
        state = read_cluster([vault.client(token="hvs.t")]).check_config()
        assert (state.nodes[0].http_status, state.peers) == (200, None)

    def test_untrusted_certificate_does_not_hide_the_other_nodes(self, vault: FakeVault, clock: Clock) -> None:
        vault.on("GET", "sys/health", raises=SSLError("certificate verify failed: certificate has expired"), at=URL)
        node(vault, OTHER, 200)
        clients = [vault.client(url) for url in (URL, OTHER)]
        state = read_cluster(clients)
        assert [server.http_status for server in state.nodes] == [None, 200]
        assert state.to_dict()["config_errors"] == {URL: state.nodes[0].problem}
        with pytest.raises(VaultConfigError, match=f"{URL}.* has expired.* Other nodes: {OTHER} is active"):
            wait_for(clients, "serving", 10, 0.5, clock.sleep, clock.monotonic)
        assert clock.slept == []

    def test_fails_if_no_node_has_a_trusted_certificate(self, vault: FakeVault) -> None:
        vault.on("GET", "sys/health", raises=SSLError("certificate verify failed: self-signed certificate"))
        with pytest.raises(VaultConfigError, match=f"{URL}.*{OTHER}"):
            read_cluster([vault.client(url) for url in (URL, OTHER)])

    def test_fails_without_nodes(self) -> None:
        with pytest.raises(VaultConfigError, match="nodes"):
            read_cluster([])


class TestWait:
    def wait(self, vault: FakeVault, clock: Clock, goal: str, timeout: float, *urls: str) -> ClusterState:
        clients = [vault.client(url) for url in urls or (URL,)]
        interval = 5 if timeout >= 60 else 0.5
        return wait_for(clients, goal, timeout, interval, clock.sleep, clock.monotonic)

    def test_waits_until_the_goal_is_reached(self, vault: FakeVault, clock: Clock) -> None:
        node(vault, URL, 503)

        def unseal(request: RecordedRequest) -> Answer:
            node(vault, URL, 200)
            return Answer(503, {"initialized": True, "sealed": True})

        vault.clear("GET", "sys/health", URL)
        vault.on("GET", "sys/health", {"sealed": True}, 503, at=URL).on("GET", "sys/health", call=unseal, at=URL)
        assert self.wait(vault, clock, "serving", 10).waiting_for == []
        assert clock.slept == [0.5, 0.5]

    def test_does_not_wait_if_the_goal_is_reached(self, vault: FakeVault, clock: Clock) -> None:
        node(vault, URL, 200)
        self.wait(vault, clock, "serving", 0)
        assert clock.slept == []

    def test_error_names_the_leader_that_the_standbys_cannot_reach(self, vault: FakeVault, clock: Clock) -> None:
        node(vault, OTHER, 474, leader=URL)
        with pytest.raises(VaultUnreachableError, match=f"cannot reach their leader {URL}. Read the leader's log"):
            self.wait(vault, clock, "serving", 2, OTHER)

    def test_fails_after_the_timeout(self, vault: FakeVault, clock: Clock) -> None:
        node(vault, URL, 200)
        node(vault, OTHER, 503)
        with pytest.raises(VaultUnreachableError) as caught:
            self.wait(vault, clock, "serving", 2, URL, OTHER)
        assert f"not serving after 2 s: {OTHER} is sealed. " in str(caught.value)
        assert sum(clock.slept) == 2

    def test_fails_early_if_a_node_missed_a_restore(self, vault: FakeVault, clock: Clock) -> None:
        node(vault, URL, 200)
        node(vault, OTHER, 429, cluster_id="old")
        with pytest.raises(VaultMissedRestoreError, match=f"{OTHER} failed to load the restored keys"):
            self.wait(vault, clock, "serving", 60, URL, OTHER)
        assert sum(clock.slept) == KEY_RELOAD_TIMEOUT

    def test_fails_early_if_an_openbao_node_missed_a_restore(self, vault: FakeVault, clock: Clock) -> None:
        node(vault, URL, 200)
        vault.on("GET", "sys/health", errors(), 500, at=OTHER)
        with pytest.raises(VaultMissedRestoreError, match=f"sys/health at {OTHER} returned HTTP 500.*cannot decrypt"):
            self.wait(vault, clock, "serving", 60, URL, OTHER)
        assert sum(clock.slept) == KEY_RELOAD_TIMEOUT

    def test_http_500_without_an_active_node_is_not_a_missed_restore(self, vault: FakeVault, clock: Clock) -> None:
        node(vault, URL, 429, leader=OTHER)
        vault.on("GET", "sys/health", errors(), 500, at=OTHER)
        with pytest.raises(VaultUnreachableError) as caught:
            self.wait(vault, clock, "serving", 60, URL, OTHER)
        assert caught.type is VaultUnreachableError

    def test_node_without_a_path_to_the_leader_needs_a_restart_after_the_timeout(
        self, vault: FakeVault, clock: Clock
    ) -> None:
        node(vault, URL, 200)
        node(vault, OTHER, 474)
        with pytest.raises(VaultMissedRestoreError, match=f"{OTHER} is standby without a path to the active node"):
            self.wait(vault, clock, "serving", 60, URL, OTHER)
        assert sum(clock.slept) == 60

    @pytest.mark.parametrize("status", [501, 503, None])
    def test_waits_for_a_node_that_is_not_running_yet(self, vault: FakeVault, clock: Clock, status: int | None) -> None:
        node(vault, URL, 200)
        down(vault, OTHER) if status is None else node(vault, OTHER, status, cluster_id=None)
        with pytest.raises(VaultUnreachableError) as caught:
            self.wait(vault, clock, "serving", 60, URL, OTHER)
        assert not isinstance(caught.value, VaultMissedRestoreError)
        assert sum(clock.slept) == 60

    def test_timeout_zero_reads_the_state_once(self, vault: FakeVault, clock: Clock) -> None:
        node(vault, URL, 503)
        with pytest.raises(VaultUnreachableError):
            self.wait(vault, clock, "unsealed", 0)
        assert clock.slept == []
        assert len(vault.sent("GET", "sys/health")) == 1

    def test_sealed_node_is_not_a_missed_restore(self, vault: FakeVault, clock: Clock) -> None:
        node(vault, URL, 200)
        node(vault, OTHER, 503)
        with pytest.raises(VaultUnreachableError, match=r"after 60 s: .* is sealed") as caught:
            self.wait(vault, clock, "serving", 60, URL, OTHER)
        assert caught.type is VaultUnreachableError

    def test_does_not_wait_after_a_configuration_error(self, vault: FakeVault, clock: Clock) -> None:
        vault.on("GET", "sys/health", b"Client sent an HTTP request to an HTTPS server.\n", 400)
        with pytest.raises(VaultConfigError):
            self.wait(vault, clock, "reachable", 60, "http://vault-1:8200")
        assert clock.slept == []


class TestPeers:
    PATH = "sys/storage/raft/configuration"

    def configuration(self, count: int) -> dict[str, Any]:
        return {"data": {"config": {"servers": [PEER] * count}}}

    def test_waiting_for_zero_peers_sends_no_request(self, vault: FakeVault) -> None:
        wait_for_peers(vault.client(token="hvs.t"), 0, 0)
        assert vault.seen == []

    def test_waits_during_the_election(self, vault: FakeVault) -> None:
        vault.on("GET", self.PATH, errors("Vault is sealed"), 503)
        vault.on("GET", self.PATH, errors("local node not active but active cluster node not found"), 500)
        vault.on("GET", self.PATH, self.configuration(1)).on("GET", self.PATH, self.configuration(3))
        clock = Clock()
        wait_for_peers(vault.client(token="hvs.t"), 3, 60, sleep=clock.sleep, monotonic=clock.monotonic)
        assert len(vault.seen) == 4

    def test_error_has_the_current_number_of_peers(self, vault: FakeVault) -> None:
        vault.on("GET", self.PATH, self.configuration(2))
        clock = Clock()
        with pytest.raises(VaultUnreachableError, match="does not have 3 Raft peers after 5 s: it has 2"):
            wait_for_peers(vault.client(token="hvs.t"), 3, 5, sleep=clock.sleep, monotonic=clock.monotonic)

    def test_fails_immediately_without_permission(self, vault: FakeVault) -> None:
        vault.on("GET", self.PATH, errors("permission denied"), 403)
        with pytest.raises(VaultPermissionError):
            wait_for_peers(vault.client(token="hvs.t"), 3, 60)
