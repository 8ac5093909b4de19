# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the modules that initialize, unseal and operate Vault, in check mode and in repeated runs."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.operator import promote, revoke
from unit.modules.runner import Runner, for_vault
from unit.vault_api.fake import OTHER, SEAL, URL, Answer, FakeVault, RecordedRequest, errors, node, silent
from unit.vault_api.shares import ROOT, SHARES, generating, sealed

Capture = pytest.CaptureFixture[str]
INIT = {"keys_base64": ["keyOne", "keyTwo", "keyThree"], "root_token": "hvs.root"}
KEYS = ("keyOne", "keyTwo", "keyThree", "hvs.root")


@pytest.fixture
def fresh(vault: FakeVault) -> FakeVault:
    """Simulate a node that can be initialized once."""
    init_requests: list[RecordedRequest] = []

    def initialize(request: RecordedRequest) -> Answer:
        init_requests.append(request)
        return Answer(400, errors("Vault is already initialized")) if len(init_requests) > 1 else Answer(200, INIT)

    vault.on("GET", "sys/init", call=lambda _request: Answer(200, {"initialized": bool(init_requests)}))
    vault.on("PUT", "sys/init", call=initialize)
    return vault.on("GET", "sys/seal-status", {"type": "shamir"})


class TestOperatorInit:
    @pytest.fixture
    def run(self, fresh: FakeVault, capsys: Capture) -> Runner:
        return for_vault(capsys, "vault_operator_init", key_shares=3, key_threshold=2)

    def test_writes_the_keys_to_a_file(self, run: Runner, fresh: FakeVault, tmp_path: Path) -> None:
        file = tmp_path / "init.json"
        before, applied, _again, after = run.check_and_apply_twice(output_file=str(file))
        assert (before["initialized"], applied["initialized"], after["initialized"]) == (False, True, True)
        assert applied["output_file"] == str(file)
        assert json.loads(file.read_text())["unseal_keys_b64"] == INIT["keys_base64"]
        assert file.stat().st_mode & 0o777 == 0o600
        assert len(fresh.sent("PUT", "sys/init")) == 1
        assert not any(key in run.output for key in KEYS)

    def test_check_mode_creates_no_file(self, run: Runner, fresh: FakeVault, tmp_path: Path) -> None:
        run(check=True, output_file=str(tmp_path / "init.json"))
        assert list(tmp_path.iterdir()) == []
        assert fresh.sent("PUT", "sys/init") == []

    def test_returns_the_keys_to_a_task_that_sets_no_log(self, run: Runner) -> None:
        result = run(no_log=True)
        assert (result["output_file"], result["init"]["root_token"]) == (None, "hvs.root")

    def test_returns_encrypted_keys(self, run: Runner, fresh: FakeVault) -> None:
        result = run(pgp_keys=["a", "b", "c"], root_token_pgp_key="d")
        assert result["init"]["unseal_keys_b64"] == INIT["keys_base64"]
        assert fresh.seen[-1].json["pgp_keys"] == ["a", "b", "c"]

    @pytest.mark.parametrize("options", [{}, {"pgp_keys": ["a", "b", "c"]}, {"root_token_pgp_key": "d"}])
    @pytest.mark.parametrize("check", [True, False])
    def test_refuses_to_return_plaintext_keys_without_no_log(
        self, run: Runner, fresh: FakeVault, options: dict[str, Any], check: bool
    ) -> None:
        assert "the output and the log would contain" in run.fails(check=check, **options)["msg"]
        assert fresh.sent("PUT", "sys/init") == []

    @pytest.mark.parametrize("check", [True, False])
    def test_does_not_overwrite_existing_keys(self, run: Runner, fresh: FakeVault, tmp_path: Path, check: bool) -> None:
        file = tmp_path / "init.json"
        file.write_text("keys of another cluster")
        result = run.fails(check=check, output_file=str(file))
        assert (result["error_type"], "was not overwritten" in result["msg"]) == ("FileError", True)
        assert fresh.sent("PUT", "sys/init") == []
        assert file.read_text() == "keys of another cluster"

    def test_fails_without_a_retry_if_vault_does_not_answer(
        self, run: Runner, fresh: FakeVault, tmp_path: Path
    ) -> None:
        fresh.clear("PUT", "sys/init").on("PUT", "sys/init", raises=silent())
        result = run.fails(output_file=str(tmp_path / "init.json"), retries=3)
        assert result["error_type"] == "VaultUnreachableError"
        assert len(fresh.sent("PUT", "sys/init")) == 1


class TestUnseal:
    def test_sends_shares_until_the_node_is_unsealed(self, vault: FakeVault, capsys: Capture) -> None:
        sealed(vault)
        run = for_vault(capsys, "vault_unseal", key_shares=SHARES)
        vault.on("GET", "sys/init", {"initialized": True})
        before, applied, _again, _after = run.check_and_apply_twice()
        assert (before["sealed"], applied["sealed"], applied["progress"], applied["threshold"]) == (True, False, 0, 2)
        assert len(vault.sent("PUT", "sys/unseal")) == 2
        assert not any(share in run.output for share in SHARES)

    def test_ignores_the_login_of_the_action_group(self, vault: FakeVault, capsys: Capture) -> None:
        sealed(vault)
        vault.on("GET", "sys/init", {"initialized": True})
        run = for_vault(capsys, "vault_unseal", key_shares=SHARES, auth_method="userpass", password="open-sesame")
        assert run().get("sealed") is False
        assert "open-sesame" not in run.output

    def test_reports_progress_as_a_change(self, vault: FakeVault, capsys: Capture) -> None:
        sealed(vault, 5)
        vault.on("GET", "sys/init", {"initialized": True})
        result = for_vault(capsys, "vault_unseal", key_shares=SHARES)()
        assert (result["changed"], result["sealed"], result["progress"], result["shares"]) == (True, True, 3, 5)

    def test_hides_refused_key_shares(self, vault: FakeVault, capsys: Capture) -> None:
        sealed(vault)
        vault.on("GET", "sys/init", {"initialized": True})
        vault.clear("PUT", "sys/unseal").on("PUT", "sys/unseal", errors("invalid key"), 400)
        run = for_vault(capsys, "vault_unseal", key_shares=SHARES)
        assert "refused key share 1 of 3 (invalid key)" in run.fails()["msg"]
        assert not any(share in run.output for share in SHARES)

    def test_fails_if_the_node_has_not_joined_a_cluster(self, vault: FakeVault, capsys: Capture) -> None:
        sealed(vault, initialized=False)
        vault.on("GET", "sys/init", {"initialized": False})
        assert "not initialized" in for_vault(capsys, "vault_unseal", key_shares=SHARES).fails()["msg"]


class TestGenerateRoot:
    @pytest.fixture
    def run(self, vault: FakeVault, capsys: Capture) -> Runner:
        node(vault, URL, 200)
        generating(vault)
        return for_vault(capsys, "vault_generate_root", key_shares=SHARES, wait_timeout=0)

    def test_requires_no_log(self, run: Runner, vault: FakeVault) -> None:
        for check in (True, False):
            assert "no_log: true" in run.fails(check=check)["msg"]
        assert vault.seen == []

    def test_check_mode_generates_no_token(self, run: Runner, vault: FakeVault) -> None:
        result = run(check=True, no_log=True)
        assert (result["changed"], "token" in result) == (True, False)
        assert {request.method for request in vault.seen} == {"GET"}

    def test_generates_a_token_on_every_run(self, run: Runner) -> None:
        result = run(no_log=True)
        assert (result["changed"], result["token"]) == (True, ROOT)
        assert not any(share in run.output for share in SHARES)

    def test_sends_no_key_share_to_a_leader_that_is_not_listed(self, run: Runner, vault: FakeVault) -> None:
        assert run(no_log=True, nodes=[URL])["token"] == ROOT
        vault.seen.clear()
        node(vault, URL, 429, leader=OTHER)
        node(vault, OTHER, 200)
        assert "is the leader of its cluster" in run.fails(no_log=True, nodes=[URL])["msg"]
        assert {request.method for request in vault.seen} == {"GET"}

    def test_fails_without_a_leader(self, run: Runner, vault: FakeVault) -> None:
        node(vault, URL, 503)
        result = run.fails(no_log=True)
        assert (result["error_type"], "is sealed" in result["msg"]) == ("VaultUnreachableError", True)

    def test_cancels_an_existing_attempt_only_on_request(self, vault: FakeVault, capsys: Capture) -> None:
        node(vault, URL, 200)
        generating(vault, started=True)
        run = for_vault(capsys, "vault_generate_root", key_shares=SHARES, wait_timeout=0)
        assert "another attempt is in progress" in run.fails(no_log=True)["msg"]
        assert run(no_log=True, cancel_existing=True)["token"] == ROOT


class TestTokenRevoke:
    def test_revokes_the_token_once(self, vault: FakeVault, capsys: Capture) -> None:
        revocations: list[RecordedRequest] = []

        def respond(request: RecordedRequest) -> Answer:
            if request.method == "POST" and not revocations:
                revocations.append(request)
                return Answer(204)
            return Answer(403, errors("invalid token")) if revocations else Answer(200, {})

        vault.on("GET", "auth/token/lookup-self", call=respond).on("POST", "auth/token/revoke-self", call=respond)
        assert [revoke(vault.client(token="hvs.theToken")) for _ in range(2)] == [True, False]
        assert vault.tokens_at(URL) == {"hvs.theToken"}


class TestStepDown:
    def test_the_leader_steps_down_once(self, vault: FakeVault, capsys: Capture) -> None:
        node(vault, URL, 200)

        def hand_over(_request: RecordedRequest) -> Answer:
            node(vault, URL, 429, leader=OTHER)
            return Answer(204)

        vault.on("PUT", "sys/step-down", call=hand_over)
        run = for_vault(capsys, "vault.node.api_tasks.step_down", token="hvs.theToken")
        run.check_and_apply_twice()
        assert len(vault.sent("PUT", "sys/step-down")) == 1

    def test_fails_without_permission(self, vault: FakeVault, capsys: Capture) -> None:
        node(vault, URL, 200)
        vault.on("PUT", "sys/step-down", errors("permission denied"), 403)
        result = for_vault(capsys, "vault.node.api_tasks.step_down", token="hvs.theToken").fails()
        assert (result["error_type"], "sys/step-down" in result["msg"]) == ("VaultPermissionError", True)


class TestPromote:
    PATH = "sys/storage/raft/promote"
    STATE = "sys/storage/raft/autopilot/state"

    def simulate(self, vault, types):
        def state(_request):
            servers = {name: {"node_type": kind} for name, kind in types.items()}
            return Answer(200, {"data": {"healthy": True, "servers": servers}})

        def remove_from_list(request):
            if types[request.json["server_id"]] == "voter":
                return Answer(500, errors("1 error occurred:\n\t* server is not a non-voter\n\n"))
            types[request.json["server_id"]] = "voter"
            return Answer(204)

        node(vault, URL, 200)
        vault.clear("GET", self.STATE).on("GET", self.STATE, call=state).on("POST", self.PATH, call=remove_from_list)

    def test_promotes_only_the_named_non_voters_once(self, vault):
        types = {"a": "voter", "b": "non-voter", "c": "non-voter"}
        self.simulate(vault, types)
        client = vault.client(token="hvs.theToken")
        assert [promote(client, ["a", "b"], 30) for _ in range(2)] == [["b"], []]
        assert [request.json for request in vault.sent("POST", self.PATH)] == [{"server_id": "b"}]

    def test_repeats_a_promotion_that_the_server_has_accepted_and_lost(self, vault):
        types, clock = {"b": "non-voter"}, [0.0]
        self.simulate(vault, types)

        def lose_first_promotion(seconds):
            clock[0] += seconds
            if len(vault.sent("POST", self.PATH)) == 1:
                types["b"] = "non-voter"

        client = vault.client(token="hvs.theToken")
        assert promote(client, ["b"], 30, sleep=lose_first_promotion, monotonic=lambda: clock[0]) == ["b"]
        assert len(vault.sent("POST", self.PATH)) == 2

    def test_promotes_without_the_autopilot_state(self, vault):
        types = {"a": "voter", "b": "non-voter"}
        self.simulate(vault, types)
        vault.clear("GET", self.STATE).on("GET", self.STATE, errors("permission denied"), 403)
        assert promote(vault.client(token="hvs.theToken"), ["a", "b"], 0) == ["b"]

    def test_fails_for_a_node_that_autopilot_does_not_list(self, vault):
        self.simulate(vault, {"a": "voter"})
        with pytest.raises(VaultError, match="typo"):
            promote(vault.client(token="hvs.theToken"), ["typo"], 0)


class TestAuditFile:
    def test_enables_the_device_once(self, vault: FakeVault, capsys: Capture) -> None:
        devices: dict[str, Any] = {}

        def enable(request: RecordedRequest) -> Answer:
            devices["file/"] = request.json
            return Answer(204)

        vault.on("GET", "sys/audit", call=lambda _request: Answer(200, {"data": dict(devices)}))
        vault.on("PUT", "sys/audit/file", call=enable)
        run = for_vault(
            capsys, "vault.node.api_tasks.enable_audit_file", token="hvs.theToken", file_path="/var/log/vault/audit.log"
        )
        assert {result["file_path"] for result in run.check_and_apply_twice()} == {"/var/log/vault/audit.log"}
        assert devices["file/"] == {"type": "file", "options": {"file_path": "/var/log/vault/audit.log"}}

    def test_adds_no_second_device_for_the_same_file(self, vault: FakeVault, capsys: Capture) -> None:
        vault.on("GET", "sys/audit", {"data": {"main/": {"type": "file", "options": {"file_path": "/audit.log"}}}})
        assert not for_vault(
            capsys, "vault.node.api_tasks.enable_audit_file", token="hvs.theToken", file_path="/audit.log"
        )()["changed"]

    @pytest.mark.parametrize(
        ("device", "expected"),
        [
            ({"type": "file", "options": {"file_path": "/elsewhere"}}, "writes to /elsewhere"),
            ({"type": "socket", "options": {}}, "has the type socket"),
        ],
    )
    def test_does_not_replace_another_device(
        self, vault: FakeVault, capsys: Capture, device: dict[str, Any], expected: str
    ) -> None:
        vault.on("GET", "sys/audit", {"data": {"file/": device}})
        result = for_vault(
            capsys, "vault.node.api_tasks.enable_audit_file", token="hvs.theToken", file_path="/var/log/vault/audit.log"
        ).fails()
        assert expected in result["msg"]
        assert {request.method for request in vault.seen} == {"GET"}


def test_reads_the_address_from_the_environment(
    vault: FakeVault, capsys: Capture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("VAULT_ADDR", URL)
    vault.on("GET", "sys/seal-status", SEAL)
    assert Runner(capsys, "vault_unseal", key_shares=SHARES)()["changed"] is False
    vault.on("GET", "sys/seal-status", SEAL, at="https://vault-2:8200")
    for_vault(capsys, "vault_unseal", key_shares=SHARES, url="https://vault-2:8200")()
    assert [request.node for request in vault.seen] == [URL, "https://vault-2:8200"]


def test_fails_without_an_address(vault: FakeVault, capsys: Capture) -> None:
    result = Runner(capsys, "vault_unseal", key_shares=SHARES).fails()
    assert (result["error_type"], "VAULT_ADDR" in result["msg"]) == ("VaultConfigError", True)
