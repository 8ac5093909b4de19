# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate root tokens from key shares. Messages and exceptions never contain a key.

Source: Vault's API documentation of sys/generate-root.
"""

from __future__ import annotations

import base64
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Optional

from ...base.errors import Code, VaultApiError, VaultConfigError, VaultError, VaultPermissionError
from ..client import VaultClient
from ..nodes.operator import format_errors
from ..products import refuses_generate_root

ATTEMPT = "sys/generate-root/attempt"

REMEDY = (
    "Set vault_recovery_auth to log in instead, or enable root token generation on every node and restart Vault. "
    "To enable it, set disable_unauthed_generate_root_endpoints = false in OpenBao's listener, or "
    'enable_unauthenticated_access = ["generate-root"] in Vault 2.'
)

TARGET_REMEDY = (
    "Set vault_recovery_target_token to a token for the cluster being replaced. The token needs permission to "
    "take snapshots, to force a restore, and to read the Raft configuration."
)


def is_allowed(client: VaultClient) -> Optional[bool]:
    """Return whether the node can generate root tokens from key shares. None if it is sealed or has no leader.

    Raises:
        VaultError: the node cannot be queried.
    """
    status, _body = client.status(ATTEMPT)
    if status == 200:
        return True
    return False if status in (403, 405) else None


def refusal_reason(
    nodes: Sequence[Mapping[str, Any]], allowed: Optional[bool], enabled: bool, remedy: str = REMEDY
) -> Optional[str]:
    """Return the reason why a root token cannot be generated from key shares. None if no reason is known.

    Args:
        nodes: health of the nodes, as returned by `NodeHealth.to_dict`.
        allowed: result of `is_allowed`.
        enabled: the operator confirmed that the node configuration allows root token generation.
        remedy: advice for the operator.
    """
    if allowed or (enabled and allowed is None):
        return None
    for node in nodes:
        if allowed is False or refuses_generate_root(node["product"], node["version"]):
            return (
                f"{node['url']} runs {node['product'] or 'Vault'} {node['version'] or ''}, which "
                f"{'refuses' if allowed is False else 'by default refuses'} to generate a root token from key shares, "
                f"but the recovery needs that token. {remedy}"
                + ("" if allowed is False else " Then set vault_recovery_generate_root_enabled to true.")
            )
    return None


def generate_root(client: VaultClient, key_shares: Sequence[str], cancel_existing: bool = False) -> str:
    """Return a new root token, generated from a quorum of unseal or recovery key shares. The caller must revoke it.

    Args:
        cancel_existing: cancel a root token generation that is in progress. Another operator may have started it.

    Raises:
        VaultConfigError: there are too few key shares, they are invalid, or the server refuses the request.
        VaultApiError: another attempt is in progress, or the request failed.
    """
    try:
        attempt = client.request("GET", ATTEMPT)
    except (VaultPermissionError, VaultApiError) as error:
        if getattr(error, "status", 403) not in (403, 405):
            raise
        raise VaultConfigError(f"Cannot generate a root token from key shares: {error} {REMEDY}") from error
    if attempt.get("started"):
        if not cancel_existing:
            raise VaultApiError(
                f"Cannot generate a root token: another attempt is in progress at {client.connection.url} "
                f"({attempt.get('progress')} of {attempt.get('required')} key shares sent). Check with the other "
                "operators, or cancel the attempt with the cancel_existing option (vault_login_cancel in the "
                "recover_vault_login playbook).",
                400,
            )
        client.request("DELETE", ATTEMPT)
    attempt = client.request("PUT", ATTEMPT, json={})
    try:
        response: dict[str, Any] = {}
        for number, share in enumerate(key_shares, 1):
            try:
                response = client.request(
                    "PUT", "sys/generate-root/update", json={"key": share, "nonce": attempt.get("nonce")}
                )
            except VaultApiError as error:
                if not error.errors:
                    raise VaultConfigError(
                        f"Cannot generate a root token: {error} If a proxy lost the last response, the token exists. "
                        "Look up the accessors in auth/token/accessors, and revoke the root token that was just issued."
                    ) from None
                raise VaultConfigError(
                    f"{client.connection.url} refused key share {number} of {len(key_shares)} "
                    f"({format_errors(error)}). Check that you supplied this cluster's recovery key shares "
                    "(auto-unseal) or unseal key shares (Shamir)."
                ).with_code(Code.KEY_SHARE_REFUSED) from None
            if response.get("complete"):
                break
        if not response.get("complete"):
            raise VaultConfigError(
                f"Cannot generate a root token: {attempt.get('required')} key shares are required, but you supplied "
                f"only {len(key_shares)}."
            )
    except VaultError:
        # Cancel the failed attempt, or it would block the next one.
        with suppress(VaultError):
            client.request("DELETE", ATTEMPT)
        raise
    encoded = response.get("encoded_token") or response.get("encoded_root_token") or ""
    return _decode(str(encoded), str(attempt.get("otp") or ""))


def _decode(encoded: str, otp: str) -> str:
    """Decode the root token.

    Vault XORs the token with the one-time password and encodes it as unpadded base64 (vault/generate_root.go).
    """
    try:
        raw = base64.b64decode(encoded + "=" * (-len(encoded) % 4))
        if len(raw) != len(otp):
            raise VaultConfigError("Vault's encoded root token is not the same length as its one-time password.")
        return bytes(token_byte ^ otp_byte for token_byte, otp_byte in zip(raw, otp.encode())).decode()
    except ValueError:
        raise VaultConfigError("Cannot decode the root token: Vault's response is invalid.") from None
