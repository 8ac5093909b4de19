# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the initialization, the unseal, tokens and the step-down. Errors never contain a key share."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    VaultApiError,
    VaultConfigError,
    VaultUnreachableError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes import operator
from unit.vault_api.fake import OTHER, SEAL, URL, Clock, FakeVault, errors, refused, silent
from unit.vault_api.shares import SHARES, holds_no_share, sealed


class TestInitialize:
    def test_shamir(self, vault: FakeVault) -> None:
        vault.on("GET", "sys/seal-status", {"type": "shamir"})
        vault.on("PUT", "sys/init", {"keys": ["6f"], "keys_base64": ["b1", "b2", "b3"], "root_token": "hvs.root"})
        init = operator.initialize(vault.client(), 3, 2)
        assert vault.seen[-1].json == {"secret_shares": 3, "secret_threshold": 2}
        assert init == {
            "unseal_keys_b64": ["b1", "b2", "b3"],
            "unseal_shares": 3,
            "unseal_threshold": 2,
            "recovery_keys_b64": [],
            "recovery_keys_shares": 0,
            "recovery_keys_threshold": 0,
            "root_token": "hvs.root",
        }

    def test_auto_unseal(self, vault: FakeVault) -> None:
        vault.on("GET", "sys/seal-status", {"type": "awskms"})
        body = {"keys_base64": [], "recovery_keys_base64": ["r1"], "root_token": "hvs.root"}
        vault.on("PUT", "sys/init", body)
        init = operator.initialize(vault.client(), 1, 1)
        assert vault.seen[-1].json == {"recovery_shares": 1, "recovery_threshold": 1}
        assert (init["unseal_keys_b64"], init["recovery_keys_b64"]) == ([], ["r1"])
        assert (init["unseal_shares"], init["recovery_keys_shares"], init["recovery_keys_threshold"]) == (1, 1, 1)

    @pytest.mark.parametrize(("seal", "name"), [("shamir", "pgp_keys"), ("awskms", "recovery_pgp_keys")])
    def test_pgp_keys(self, vault: FakeVault, seal: str, name: str) -> None:
        vault.on("GET", "sys/seal-status", {"type": seal}).on("PUT", "sys/init", {"keys_base64": ["b"]})
        operator.initialize(vault.client(), 2, 2, ["one", "two"], "three")
        assert vault.seen[-1].json[name] == ["one", "two"]
        assert vault.seen[-1].json["root_token_pgp_key"] == "three"

    @pytest.mark.parametrize(("shares", "threshold"), [(3, 0), (3, 4), (3, 1), (0, 0), (1, 2), (-1, -1)])
    def test_refuses_an_invalid_threshold(self, vault: FakeVault, shares: int, threshold: int) -> None:
        with pytest.raises(VaultConfigError, match=f"The threshold {threshold} is not valid for {shares} key shares"):
            operator.initialize(vault.client(), shares, threshold)
        assert vault.seen == []

    def test_refuses_a_wrong_number_of_pgp_keys(self, vault: FakeVault) -> None:
        with pytest.raises(VaultConfigError, match="1 PGP keys for 2 key shares"):
            operator.initialize(vault.client(), 2, 2, ["one"])
        assert vault.seen == []

    def test_does_not_retry_the_initialization(self, vault: FakeVault) -> None:
        vault.on("GET", "sys/seal-status", {"type": "shamir"}).on("PUT", "sys/init", raises=silent())
        with pytest.raises(VaultUnreachableError, match=r"no response within .* No keys were received\."):
            operator.initialize(vault.client(retries=5), 1, 1)
        assert len(vault.sent("PUT", "sys/init")) == 1


class TestWaitInitialized:
    def test_waits_until_the_node_has_joined(self, vault: FakeVault, clock: Clock) -> None:
        vault.on("GET", "sys/init", {"initialized": False}).on("GET", "sys/init", {"initialized": True})
        operator.wait_initialized(vault.client(), 10, clock.sleep, clock.monotonic)
        assert clock.slept == [0.25]

    @pytest.mark.parametrize("timeout", [0, 1])
    def test_returns_after_the_timeout(self, vault: FakeVault, clock: Clock, timeout: float) -> None:
        vault.on("GET", "sys/init", {"initialized": False})
        operator.wait_initialized(vault.client(), timeout, clock.sleep, clock.monotonic)
        assert sum(clock.slept) == timeout


class TestUnseal:
    def test_sends_only_the_required_key_shares(self, vault: FakeVault) -> None:
        sealed(vault)
        status = operator.unseal(vault.client(), SHARES)
        assert (status["sealed"], "nonce" in status) == (False, False)
        assert [request.json["key"] for request in vault.sent("PUT", "sys/unseal")] == SHARES[:2]

    def test_does_not_start_a_second_round_while_the_node_joins(self, vault: FakeVault) -> None:
        vault.on("GET", "sys/seal-status", {**SEAL, "sealed": True, "t": 2, "progress": 0})
        vault.on("PUT", "sys/unseal", {**SEAL, "sealed": True, "t": 2, "progress": 1})
        vault.on("PUT", "sys/unseal", {**SEAL, "sealed": True, "t": 2, "progress": 0})
        assert operator.unseal(vault.client(), SHARES)["sealed"] is True
        assert [request.json["key"] for request in vault.sent("PUT", "sys/unseal")] == SHARES[:2]

    def test_returns_the_progress_if_key_shares_are_missing(self, vault: FakeVault) -> None:
        sealed(vault, 5)
        status = operator.unseal(vault.client(), SHARES)
        assert (status["sealed"], status["progress"], status["t"]) == (True, 3, 5)

    def test_sends_no_key_share_to_an_unsealed_node(self, vault: FakeVault) -> None:
        sealed(vault, sealed=False)
        assert operator.unseal(vault.client(), SHARES)["sealed"] is False
        assert vault.sent("PUT", "sys/unseal") == []

    def test_sends_no_key_share_to_an_uninitialized_node(self, vault: FakeVault) -> None:
        sealed(vault, initialized=False)
        with pytest.raises(VaultApiError, match="not initialized, so it cannot be unsealed") as caught:
            operator.unseal(vault.client(), SHARES)
        assert caught.value.status == 501
        assert vault.sent("PUT", "sys/unseal") == []

    @pytest.mark.parametrize(("progress", "reset", "times"), [(1, True, 1), (1, False, 0), (0, True, 0)])
    def test_reset_discards_earlier_key_shares(self, vault: FakeVault, progress: int, reset: bool, times: int) -> None:
        sealed(vault, 3, progress=progress)
        operator.unseal(vault.client(), SHARES, reset=reset)
        bodies = [request.json for request in vault.sent("PUT", "sys/unseal")]
        assert bodies.count({"reset": True}) == times
        assert {"reset": True} not in bodies[1:]

    def test_sends_the_migrate_option(self, vault: FakeVault) -> None:
        sealed(vault, 1)
        operator.unseal(vault.client(), SHARES, migrate=True)
        assert vault.seen[1].json == {"key": SHARES[0], "migrate": True}

    def test_error_identifies_the_refused_key_share_by_position(self, vault: FakeVault) -> None:
        sealed(vault, 3)
        vault.clear("PUT", "sys/unseal").on("PUT", "sys/unseal", {**SEAL, "sealed": True, "progress": 1})
        vault.on("PUT", "sys/unseal", errors("invalid key:\ncipher: message authentication failed"), 400)
        with pytest.raises(VaultConfigError, match=r"refused key share 2 of 3 .invalid key: cipher") as caught:
            operator.unseal(vault.client(), SHARES)
        assert holds_no_share(caught.value)

    def test_does_not_retry_a_key_share(self, vault: FakeVault) -> None:
        sealed(vault)
        vault.clear("PUT", "sys/unseal").on("PUT", "sys/unseal", raises=silent())
        with pytest.raises(VaultUnreachableError) as caught:
            operator.unseal(vault.client(retries=5), SHARES)
        assert len(vault.sent("PUT", "sys/unseal")) == 1
        assert holds_no_share(caught.value)


@pytest.mark.parametrize(
    ("status", "message", "valid"), [(200, "", True), (403, "invalid token", False), (403, "denied", False)]
)
def test_checks_and_revokes_a_token(vault: FakeVault, status: int, message: str, valid: bool) -> None:
    vault.on("GET", "auth/token/lookup-self", errors(message), status)
    vault.on("POST", "auth/token/revoke-self", errors(message), status)
    client = vault.client(token="hvs.t")
    assert operator.is_token_valid(client) is valid
    assert operator.revoke(client) is valid


def test_unreachable_server_does_not_make_a_token_invalid(vault: FakeVault) -> None:
    vault.on("GET", "auth/token/lookup-self", raises=refused()).on("POST", "auth/token/revoke-self", raises=refused())
    for operation in (operator.is_token_valid, operator.revoke):
        with pytest.raises(VaultUnreachableError):
            operation(vault.client(token="hvs.t"))


class TestStepDown:
    def test_waits_for_the_new_leader(self, vault: FakeVault) -> None:
        clock = Clock()
        vault.on("PUT", "sys/step-down", status=204)
        vault.on("GET", "sys/leader", {"is_self": True, "leader_address": URL})
        vault.on("GET", "sys/leader", {"is_self": False, "leader_address": ""})
        vault.on("GET", "sys/leader", {"is_self": False, "leader_address": OTHER})
        assert operator.step_down(vault.client(token="t"), 30, clock.sleep, clock.monotonic) == OTHER
        assert len(vault.sent("PUT", "sys/step-down")) == 1
        assert len(clock.slept) == 1

    def test_waits_for_another_node_if_all_advertise_a_load_balancer(self, vault: FakeVault) -> None:
        clock = Clock()
        vault.on("PUT", "sys/step-down", status=204)
        for is_self, node in ((True, "one"), (False, "one"), (False, "two")):
            vault.on("GET", "sys/leader", {"is_self": is_self, "leader_address": OTHER, "leader_cluster_address": node})
        operator.step_down(vault.client(token="t"), 30, clock.sleep, clock.monotonic)
        assert len(vault.sent("GET", "sys/leader")) == 3

    def test_fails_if_no_node_becomes_the_leader(self, vault: FakeVault) -> None:
        clock = Clock()
        vault.on("PUT", "sys/step-down", status=204)
        vault.on("GET", "sys/leader", {"is_self": False, "leader_address": ""})
        with pytest.raises(VaultUnreachableError, match="there is no new leader after 30 s"):
            operator.step_down(vault.client(token="t"), 30, clock.sleep, clock.monotonic)
        assert sum(clock.slept) >= 30
