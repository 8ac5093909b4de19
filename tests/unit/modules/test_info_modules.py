# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the modules that only read the state of Vault.

An unreachable node or a missing secret is a result, not a failure.
"""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts import canaries
from unit.modules.runner import Runner, for_vault
from unit.vault_api.fake import OTHER, URL, Clock, FakeVault, down, errors, node, refused

Capture = pytest.CaptureFixture[str]
AUTOPILOT = {"healthy": True, "failure_tolerance": 1, "leader": "n1", "voters": ["n1", "n2"], "servers": {}}
LOGIN: dict[str, Any] = {"auth_method": "approle", "role_id": "r", "secret_id": "theSecretId"}
VALUE = "hunter2hunter2"


def allow_login(vault: FakeVault) -> None:
    vault.on("POST", "auth/approle/login", {"auth": {"client_token": "hvs.login"}})
    vault.on("POST", "auth/token/revoke-self", status=204)


class TestHealth:
    def test_reports_an_unreachable_node(self, vault: FakeVault, capsys: Capture) -> None:
        down(vault, URL)
        result = for_vault(capsys, "vault_health_info")()
        assert (result["changed"], result["reachable"], result["serving"]) == (False, False, False)
        assert "connection refused" in result["problem"]

    @pytest.mark.parametrize("code", [429, 501, 503])
    def test_works_without_a_token(self, vault: FakeVault, capsys: Capture, code: int) -> None:
        node(vault, URL, code)
        result = for_vault(capsys, "vault_health_info")()
        assert (result["http_status"], result["autopilot"], result["problem"]) == (code, None, None)

    def test_logs_in_and_revokes_the_token(self, vault: FakeVault, capsys: Capture) -> None:
        node(vault, URL, 200)
        allow_login(vault)
        vault.on("GET", "sys/storage/raft/autopilot/state", {"data": AUTOPILOT})
        result = for_vault(capsys, "vault_health_info", **LOGIN)()
        assert (result["autopilot"]["failure_tolerance"], result["problem"]) == (1, None)
        assert vault.seen[-1].path == "auth/token/revoke-self"

    def test_does_not_log_in_to_a_sealed_node(self, vault: FakeVault, capsys: Capture) -> None:
        node(vault, URL, 503)
        assert for_vault(capsys, "vault_health_info", **LOGIN)()["state"] == "sealed"
        assert {request.method for request in vault.seen} == {"GET"}

    def test_reports_health_even_if_the_login_is_refused(self, vault: FakeVault, capsys: Capture) -> None:
        node(vault, URL, 200)
        vault.on("POST", "auth/approle/login", errors("invalid role or secret ID"), 400)
        result = for_vault(capsys, "vault_health_info", **LOGIN)()
        assert (result["serving"], result["autopilot"]) == (True, None)
        assert "invalid role or secret ID" in result["problem"]

    @pytest.mark.parametrize("options", [{"url": "vault-1"}, {"ca_cert": "/no/ca.pem"}, {"auth_method": "approle"}])
    def test_fails_with_invalid_options(self, vault: FakeVault, capsys: Capture, options: dict[str, Any]) -> None:
        node(vault, URL, 200)
        assert for_vault(capsys, "vault_health_info", **options).fails()["error_type"] == "VaultConfigError"


class TestCluster:
    @pytest.fixture
    def run(self, vault: FakeVault, capsys: Capture) -> Runner:
        node(vault, URL, 429, leader=OTHER)
        node(vault, OTHER, 200)
        return for_vault(capsys, "vault_cluster_info", nodes=[URL, OTHER], wait_timeout=0)

    def test_reads_the_state_once_by_default(self, run: Runner) -> None:
        result = run()
        assert (result["changed"], result["leader_address"], result["waiting_for"]) == (False, OTHER, [])
        assert [health["http_status"] for health in result["nodes"]] == [429, 200]

    def test_reports_an_unreachable_node_without_the_wait_for_option(self, run: Runner, vault: FakeVault) -> None:
        down(vault, URL)
        assert [health["reachable"] for health in run()["nodes"]] == [False, True]

    def test_fails_if_the_wait_for_state_is_not_reached(self, run: Runner, vault: FakeVault) -> None:
        assert run(wait_for="serving")["waiting_for"] == []
        node(vault, URL, 503)
        result = run.fails(wait_for="serving")
        assert (result["error_type"], f"{URL} is sealed" in result["msg"]) == ("VaultUnreachableError", True)

    def test_waiting_for_redundant_requires_a_login_and_revokes_the_token(self, run: Runner, vault: FakeVault) -> None:
        assert "no token found" in run.fails(wait_for="redundant")["msg"]
        allow_login(vault)
        vault.on("GET", "sys/storage/raft/configuration", {"config": {"servers": []}})
        vault.on("GET", "sys/storage/raft/autopilot/state", {"data": AUTOPILOT})
        assert run(wait_for="redundant", **LOGIN)["autopilot"]["voters"] == ["n1", "n2"]
        assert vault.seen[-1].path == "auth/token/revoke-self"

    def test_sends_the_token_to_every_node(self, run: Runner, vault: FakeVault) -> None:
        vault.on("GET", "sys/storage/raft/configuration", {"config": {"servers": [{"node_id": "n1"}]}})
        vault.on("GET", "sys/storage/raft/autopilot/state", {"data": AUTOPILOT})
        assert len(run(token="hvs.t", wait_for="redundant")["peers"]) == 1
        assert vault.tokens_at(URL) == vault.tokens_at(OTHER) == {"hvs.t"}

    def test_uses_the_ambient_token_only_to_wait_for_redundant(
        self, run: Runner, vault: FakeVault, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setenv("VAULT_TOKEN", "hvs.operator")
        vault.on("GET", "sys/storage/raft/configuration", {"config": {"servers": []}})
        vault.on("GET", "sys/storage/raft/autopilot/state", {"data": AUTOPILOT})
        assert run(wait_for="serving")["autopilot"] is None
        assert "hvs.operator" not in vault.tokens_at(URL) | vault.tokens_at(OTHER)
        assert run(wait_for="redundant")["autopilot"]["healthy"]
        assert run(token="hvs.t")["autopilot"]["healthy"]

    def test_fails_without_nodes(self, run: Runner) -> None:
        option_sets: list[dict[str, Any]] = [{}, {"wait_for": "redundant", **LOGIN}]
        for options in option_sets:
            assert run.fails(nodes=[], **options)["error_type"] == "VaultConfigError"


class TestSecret:
    @pytest.fixture
    def run(self, vault: FakeVault, capsys: Capture, clock: Clock, monkeypatch: pytest.MonkeyPatch) -> Runner:
        for path in ("kv/a", "kv/b"):
            vault.on("GET", f"sys/internal/ui/mounts/{path}", {"data": {"path": "kv/", "options": {"version": "1"}}})
        vault.on("GET", "kv/a", {"data": {"password": VALUE}})
        run = for_vault(capsys, "vault_secret_info", path=["kv/a"], token="hvs.t")
        monkeypatch.setattr(canaries, "time", clock)
        return run

    def test_reads_a_secret_without_showing_its_value(self, run: Runner, clock: Clock) -> None:
        result = run()
        ((secret),) = result["secrets"]
        assert (result["changed"], result["readable"]) == (False, True)
        assert (secret["node"], secret["fields"], secret["kind"], secret["values"]) == (URL, ["password"], "kv1", None)
        assert VALUE not in run.output
        assert clock.slept == []

    def test_does_not_return_a_field_that_ansible_would_decode(self, run: Runner, vault: FakeVault) -> None:
        vault.on("GET", "kv/b", {"data": {"a": {"__ansible_type": "x"}}})
        assert run(path=["kv/b"])["readable"]
        assert "contains the text '__ansible'" in run.fails(path=["kv/b"], values=True, no_log=True)["msg"]

    def test_fails_without_a_path(self, run: Runner, vault: FakeVault) -> None:
        assert "the path option is empty" in run.fails(path=[])["msg"]
        assert vault.seen == []

    def test_returns_values_only_with_no_log(self, run: Runner, vault: FakeVault) -> None:
        assert "no_log: true" in run.fails(values=True)["msg"]
        assert vault.seen == []
        assert run(values=True, no_log=True)["secrets"][0]["values"] == {"password": VALUE}

    def test_reports_a_missing_secret(self, run: Runner, vault: FakeVault) -> None:
        vault.on("GET", "kv/b", errors(), 404)
        result = run(path=["kv/a", "kv/b"])
        assert result["readable"] is False
        assert [secret["readable"] for secret in result["secrets"]] == [True, False]

    def test_reads_the_secret_from_every_node(self, run: Runner, vault: FakeVault) -> None:
        vault.on("GET", "kv/a", errors("denied"), 403, at=OTHER)
        result = run(nodes=[URL, OTHER])
        assert [(secret["node"], secret["readable"]) for secret in result["secrets"]] == [(URL, True), (OTHER, False)]

    def test_waits_for_an_unavailable_server(self, run: Runner, vault: FakeVault, clock: Clock) -> None:
        vault.clear("GET", "kv/a").on("GET", "kv/a", raises=refused()).on("GET", "kv/a", errors("sealed"), 503)
        vault.on("GET", "kv/a", {"data": {"password": VALUE}})
        assert run(wait_timeout=5)["readable"] is True
        assert clock.slept == [0.25] * 2

    @pytest.mark.slow
    def test_fails_after_the_timeout(self, run: Runner, vault: FakeVault, clock: Clock) -> None:
        vault.clear("GET", "kv/a").on("GET", "kv/a", raises=refused())
        assert run.fails(wait_timeout=60)["error_type"] == "VaultUnreachableError"
        assert sum(clock.slept) == 60
        assert run.fails()["error_type"] == "VaultUnreachableError"
        assert sum(clock.slept) == 60

    def test_fails_early_if_vault_keeps_refusing(self, run: Runner, vault: FakeVault, clock: Clock) -> None:
        vault.on("GET", "kv/b", errors(), 404)
        assert run(path=["kv/b"], wait_timeout=60)["readable"] is False
        vault.clear("GET", "kv/a").on("GET", "kv/a", errors("invalid token"), 403)
        assert run.fails(wait_timeout=60)["error_type"] == "VaultAuthError"
        assert sum(clock.slept) == canaries.UNREADABLE_RETRY_SECONDS + 3

    @pytest.mark.slow
    def test_does_not_wait_long_for_a_node_that_cannot_decrypt(
        self, run: Runner, vault: FakeVault, clock: Clock
    ) -> None:
        vault.on(
            "GET", "sys/internal/ui/mounts", errors("decryption failed: cipher: message authentication failed"), 500
        )
        assert "decryption failed" in run.fails(nodes=[URL, OTHER], compare_nodes=True, wait_timeout=120)["msg"]
        assert sum(clock.slept) == pytest.approx(canaries.UNREADABLE_RETRY_SECONDS, abs=1)

    def test_retries_a_refused_login_only_once_to_avoid_a_user_lockout(
        self, run: Runner, vault: FakeVault, clock: Clock
    ) -> None:
        vault.on("POST", "auth/approle/login", errors("invalid role or secret ID"), 400)
        assert run.fails(wait_timeout=60, **LOGIN)["error_type"] == "VaultAuthError"
        assert len([request for request in vault.seen if request.path == "auth/approle/login"]) == 2

    def test_does_not_wait_with_invalid_options(self, run: Runner, clock: Clock) -> None:
        assert run.fails(url="vault-1", wait_timeout=60)["error_type"] == "VaultConfigError"
        assert clock.slept == []
