# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create a new credential from key shares, for a restored cluster that accepts no existing credential."""

from __future__ import annotations

import re
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from ....base.errors import RecoveryError, VaultApiError, VaultConfigError, VaultError
from ....vault_api.client import VaultClient
from ....vault_api.listing import list_keys
from ....vault_api.login import approle
from ....vault_api.login.generate_root import generate_root
from ....vault_api.nodes.operator import is_token_valid, revoke

LIFETIME = "1h"


def create_login(
    client: VaultClient, key_shares: Sequence[str], role: str | None, policies: Sequence[str], cancel_existing: bool
) -> dict[str, Any]:
    """Return the authentication options of a new credential. The root token that creates it is revoked.

    Args:
        client: a client without a token.
        key_shares: unseal or recovery key shares that were valid when the snapshot was taken.
        role: path of an AppRole that gets a new secret ID. None creates a token that expires after LIFETIME.
        policies: policies of that token.
        cancel_existing: cancel another attempt to generate a root token.

    Raises:
        VaultError: a request failed, or the role or a policy does not exist.
        RecoveryError: the root token could not be revoked.
    """
    role = role and approle.check_role_path(role)
    client.token = generate_root(client, key_shares, cancel_existing)
    try:
        return _create_secret_id(client, role) if role else _create_token(client, policies)
    finally:
        _revoke_root_token(client)


def _create_secret_id(client: VaultClient, path: str) -> dict[str, Any]:
    mount, _separator, name = path.removeprefix("auth/").rpartition("/role/")
    role_id = approle.role_id(client, mount, name)
    if role_id is None:
        raise VaultConfigError(
            f"Cannot create a secret ID: {path} does not exist. Create a token with policies instead."
        )
    # The role ID goes into a variables file, where Ansible could evaluate it as a template. The header #jinja2
    # replaces the braces with other delimiters.
    if "{" in role_id or "#jinja2" in role_id:
        raise VaultConfigError(
            f"Cannot use {path}: its role ID contains a brace or '#jinja2'. Create a token with policies instead."
        )
    # Unlock the role. Logins with a secret ID that is newer than the snapshot fail, and may have locked the role out.
    # Ignore an error from the unlock request, because old versions have no lockout.
    accessor = (client.request("GET", "sys/auth").get("data") or {}).get(f"{mount}/", {}).get("accessor")
    if accessor:
        with suppress(VaultApiError, VaultConfigError):
            client.request("POST", f"sys/locked-users/{accessor}/unlock/{role_id}")
    secret_id = _check_generated(client, "secret ID", approle.new_secret_id(client, mount, name))
    return {"auth_method": "approle", "mount_point": mount, "role_id": role_id, "secret_id": secret_id}


def _create_token(client: VaultClient, policies: Sequence[str]) -> dict[str, Any]:
    known = list_keys(client, "sys/policies/acl")
    # If no policies are given, the token would inherit the root policy.
    if not policies or set(policies) - set(known):
        raise VaultConfigError(f"Cannot create a token with the policies {list(policies)}. Use: {', '.join(known)}.")
    body = {"policies": list(policies), "ttl": LIFETIME, "explicit_max_ttl": LIFETIME, "display_name": "recovery"}
    token = client.hvac.adapter.get_login_token(client.request("POST", "auth/token/create-orphan", json=body))
    return {"token": _check_generated(client, "token", token)}


def _check_generated(client: VaultClient, label: str, value: str) -> str:
    """Return a value that Vault generated. It goes into a variables file, so it must not be a template."""
    if not re.fullmatch(r"[\w.+/=:-]+", value, re.ASCII):
        raise VaultConfigError(
            f"Cannot create a login: {client.connection.url} returned a {label} with characters that Vault does not "
            "use. The value was not stored. Check that the address points to your Vault server."
        )
    return value


def _revoke_root_token(client: VaultClient) -> None:
    try:
        revoke(client)
        problem = "it is still valid." if is_token_valid(client) else ""
    except VaultError as error:
        problem = str(error)
    if problem:
        raise RecoveryError(
            f"Cannot revoke the temporary root token: {problem} The token was not stored. Find it with "
            "'vault list auth/token/accessors', and revoke it by its accessor."
        )
