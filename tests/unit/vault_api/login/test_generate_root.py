# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test root token generation from key shares, and the detection of servers that do not allow it."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultApiError, VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.generate_root import (
    generate_root,
    is_allowed,
    refusal_reason,
)
from unit.vault_api.fake import URL, FakeVault, errors, refused
from unit.vault_api.shares import ENCODED, ROOT, SHARES, generating, holds_no_share


class TestGenerateRoot:
    def test_decodes_the_token_like_the_vault_cli(self, vault: FakeVault) -> None:
        generating(vault)
        assert generate_root(vault.client(), SHARES) == ROOT
        updates = vault.sent("PUT", "sys/generate-root/update")
        assert [request.json for request in updates] == [{"key": share, "nonce": "n-1"} for share in SHARES[:2]]
        assert vault.sent("DELETE", "sys/generate-root/attempt") == []

    def test_cancels_the_attempt_if_key_shares_are_missing(self, vault: FakeVault) -> None:
        generating(vault, required=5)
        with pytest.raises(VaultConfigError, match=r"5 key shares are required, but you supplied only 3") as caught:
            generate_root(vault.client(), SHARES)
        assert vault.seen[-1].method == "DELETE"
        assert holds_no_share(caught.value)

    def test_cancels_the_attempt_if_a_key_share_is_refused(self, vault: FakeVault) -> None:
        generating(vault)
        vault.clear("PUT", "sys/generate-root/update")
        vault.on("PUT", "sys/generate-root/update", errors("root generation aborted"), 400)
        with pytest.raises(VaultConfigError, match=r"refused key share 1 of 3 .root generation aborted") as caught:
            generate_root(vault.client(), SHARES)
        assert vault.seen[-1].method == "DELETE"
        assert holds_no_share(caught.value)

    def test_reports_the_first_error_if_the_cancellation_fails(self, vault: FakeVault) -> None:
        generating(vault, required=5)
        vault.clear("DELETE", "sys/generate-root/attempt")
        vault.on("DELETE", "sys/generate-root/attempt", raises=refused())
        with pytest.raises(VaultConfigError, match="key shares are required, but you supplied only"):
            generate_root(vault.client(), SHARES)

    def test_does_not_cancel_an_existing_attempt_by_default(self, vault: FakeVault) -> None:
        generating(vault, started=True)
        with pytest.raises(
            VaultApiError, match=r"another attempt is in progress .* \(1 of 2 key shares sent\).*cancel_existing"
        ):
            generate_root(vault.client(), SHARES)
        assert [request.method for request in vault.seen] == ["GET"]

    def test_cancels_an_existing_attempt_on_request(self, vault: FakeVault) -> None:
        generating(vault, started=True)
        assert generate_root(vault.client(), SHARES, cancel_existing=True) == ROOT
        assert [request.method for request in vault.seen] == ["GET", "DELETE", "PUT", "PUT", "PUT"]

    def test_reads_the_field_of_older_versions(self, vault: FakeVault) -> None:
        generating(vault)
        vault.clear("PUT", "sys/generate-root/update")
        vault.on("PUT", "sys/generate-root/update", {"complete": True, "encoded_root_token": ENCODED})
        assert generate_root(vault.client(), SHARES) == ROOT

    def test_refuses_a_token_of_the_wrong_length(self, vault: FakeVault) -> None:
        generating(vault)
        vault.clear("PUT", "sys/generate-root/update")
        vault.on("PUT", "sys/generate-root/update", {"complete": True, "encoded_token": ENCODED[:20]})
        with pytest.raises(VaultConfigError, match="same length as its one-time password"):
            generate_root(vault.client(), SHARES)

    @pytest.mark.parametrize(("status", "message"), [(403, "permission denied"), (405, "unsupported operation")])
    def test_error_suggests_solutions_if_the_server_refuses(self, vault: FakeVault, status: int, message: str) -> None:
        vault.on("GET", "sys/generate-root/attempt", errors(message), status)
        with pytest.raises(
            VaultConfigError, match=f"{message}.*vault_recovery_auth.*disable_unauthed_generate_root"
        ) as caught:
            generate_root(vault.client(), SHARES)
        assert [request.method for request in vault.seen] == ["GET"]
        assert holds_no_share(caught.value)


@pytest.mark.parametrize(("status", "allowed"), [(200, True), (403, False), (405, False), (503, None), (500, None)])
def test_queries_whether_a_node_allows_generate_root(vault: FakeVault, status: int, allowed: bool | None) -> None:
    vault.on("GET", "sys/generate-root/attempt", {}, status)
    assert is_allowed(vault.client()) is allowed


def make_node(product: str | None, version: str) -> dict[str, Any]:
    return {"url": URL, "product": product, "version": version}


VAULT_NODE, OPENBAO_NODE = make_node("Vault", "1.21.0"), make_node("OpenBao", "2.6.2")


@pytest.mark.parametrize(
    ("nodes", "allowed", "enabled", "message"),
    [
        ([VAULT_NODE], None, False, None),
        ([VAULT_NODE, OPENBAO_NODE], None, False, f"{URL} runs OpenBao 2.6.2, which by default refuses"),
        ([OPENBAO_NODE], None, True, None),
        ([OPENBAO_NODE], True, False, None),
        # The answer of a node takes precedence over the option.
        ([OPENBAO_NODE], False, True, f"{URL} runs OpenBao 2.6.2, which refuses"),
        ([VAULT_NODE], False, False, f"{URL} runs Vault 1.21.0, which refuses"),
    ],
)
def test_reports_servers_that_refuse(
    nodes: list[dict[str, Any]], allowed: bool | None, enabled: bool, message: str | None
) -> None:
    result = refusal_reason(nodes, allowed, enabled)
    assert (result is None) if message is None else (message in str(result))
