# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create the least-privilege access for nightly snapshots: one policy, and one AppRole with that policy."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any, Optional

from .client import VaultClient
from .errors import VaultApiError, VaultConfigError

SNAPSHOT_POLICY = """\
# Take a snapshot, and revoke the token.
path "sys/storage/raft/snapshot" { capabilities = ["read"] }
path "auth/token/revoke-self" { capabilities = ["update"] }
# Record the dependencies of the cluster in the manifest.
path "sys/config/state/sanitized" { capabilities = ["read"] }
path "sys/audit" { capabilities = ["read", "sudo"] }
path "sys/mounts" { capabilities = ["read"] }
path "sys/auth" { capabilities = ["read"] }
path "sys/plugins/catalog" { capabilities = ["read"] }
path "sys/plugins/catalog/*" { capabilities = ["read", "sudo"] }
path "sys/quotas/rate-limit/*" { capabilities = ["read"] }
path "sys/leases/lookup" { capabilities = ["update"] }
path "sys/leases/lookup/*" { capabilities = ["list", "sudo"] }
"""

TOKEN_TTL, TOKEN_MAX_TTL = 3600, 4 * 3600
"""Token TTLs in seconds. Vault checks the token only when a request starts, and each run revokes its token."""


def check_role_path(path: str) -> str:
    """Return the path of an AppRole without outer slashes. Raises VaultConfigError if it is invalid."""
    if not re.fullmatch(r"/?auth(/\w[\w.-]*)+/role/\w[\w.-]*/?", str(path)):
        raise VaultConfigError(f"{path!r} is not the path of an AppRole. Use the form auth/approle/role/NAME.")
    return path.strip("/")


def snapshot_policy(recovery_role: Optional[str] = None) -> str:
    """Return the ACL policy for the backup job.

    If `recovery_role` is set to an AppRole path, the policy also allows reading the metadata of that role's secret IDs.
    """
    if not recovery_role:
        return SNAPSHOT_POLICY
    role = check_role_path(recovery_role)
    return SNAPSHOT_POLICY + (
        f'path "{role}/secret-id" {{ capabilities = ["list"] }}\n'
        f'path "{role}/secret-id-accessor/lookup" {{ capabilities = ["update"] }}\n'
    )


def _read(client: VaultClient, path: str) -> Optional[dict[str, Any]]:
    """Return the ``data`` of a path, or None if it does not exist. Raises VaultError."""
    try:
        return dict(client.request("GET", path).get("data") or {})
    except VaultApiError as error:
        if error.status == 404:
            return None
        raise


def set_policy(client: VaultClient, name: str, text: str, write: bool) -> bool:
    """Set the text of an ACL policy. Return whether it changes, even if `write` is False. Raises VaultError."""
    current = _read(client, f"sys/policies/acl/{name}")
    if current is not None and current.get("policy") == text:
        return False
    if write:
        client.request("PUT", f"sys/policies/acl/{name}", json={"policy": text})
    return True


def enable(client: VaultClient, mount: str, write: bool) -> bool:
    """Enable AppRole at this mount if necessary. Return whether anything changed. Raises VaultError."""
    mounts = _read(client, "sys/auth") or {}
    if f"{mount.strip('/')}/" in mounts:
        return False
    if write:
        try:
            client.request("POST", f"sys/auth/{mount}", json={"type": "approle"})
        except VaultApiError:
            # Another host of the same play may have enabled it in the meantime.
            if f"{mount.strip('/')}/" not in (_read(client, "sys/auth") or {}):
                raise
    return True


def set_role(client: VaultClient, mount: str, name: str, desired: Mapping[str, Any], write: bool) -> bool:
    """Set these options of the AppRole and keep the others. Return whether anything changed. Raises VaultError."""
    current = _read(client, f"auth/{mount}/role/{name}")
    if current is not None and all(_is_same_value(current.get(option), value) for option, value in desired.items()):
        return False
    if write:
        client.request("POST", f"auth/{mount}/role/{name}", json=dict(desired))
    return True


def _is_same_value(current: Any, desired: Any) -> bool:
    return sorted(current or []) == sorted(desired) if isinstance(desired, list) else current == desired


def snapshot_role(policy: str, bound_cidrs: Sequence[str], secret_id_ttl: int) -> dict[str, Any]:
    """Return the options of an AppRole that takes snapshots.

    Args:
        policy: the only policy that the role's tokens get.
        bound_cidrs: networks from which logins and tokens are accepted, in the form that Vault returns. An empty list
            allows all networks.
        secret_id_ttl: lifetime of a secret ID in seconds. 0 means that it does not expire.
    """
    return {
        "token_policies": [policy],
        "token_no_default_policy": True,
        "token_ttl": TOKEN_TTL,
        "token_max_ttl": TOKEN_MAX_TTL,
        "token_bound_cidrs": list(bound_cidrs),
        "secret_id_bound_cidrs": list(bound_cidrs),
        "secret_id_ttl": secret_id_ttl,
        "secret_id_num_uses": 0,
    }


def role_id(client: VaultClient, mount: str, name: str) -> Optional[str]:
    """Return the role ID, or None if the role does not exist. Raises VaultError."""
    data = _read(client, f"auth/{mount}/role/{name}/role-id")
    return str(data["role_id"]) if data else None


def new_secret_id(client: VaultClient, mount: str, name: str) -> str:
    """Return a new secret ID of the role. Raises VaultError."""
    response = client.request("POST", f"auth/{mount}/role/{name}/secret-id")
    return str(response["data"]["secret_id"])
