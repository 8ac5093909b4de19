# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify that secrets can be read: KV version 1 and 2, and paths that issue a lease."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Optional
from urllib.parse import unquote

from ...base.errors import Code, VaultApiError, VaultError, VaultPermissionError, VaultProxyError
from ...base.untrusted import DataError, check_types, sanitize
from ..client import VaultClient
from ..failures import NO_BACKEND


@dataclass(frozen=True)
class SecretCheck:
    """Result of the verification of a secret.

    Attributes:
        path: path of the secret, as the operator set it.
        readable: whether the secret has values.
        problem: reason why it is not readable, otherwise None.
        fields: names of the first 256 fields, sorted.
        values: the secret itself, None by default.
        kind: ``kv1``, ``kv2`` or ``dynamic``.
        lease_id: lease ID of a dynamic secret.
        lease_duration: lease duration of a dynamic secret in seconds.
        lease_revoked: whether the lease was revoked.
        version: version of a KV version 2 secret.
        code: code of the error that the server returned.
    """

    path: str
    readable: bool
    problem: Optional[str] = None
    fields: list[str] = field(default_factory=list)
    values: Optional[Mapping[str, Any]] = field(default=None, repr=False)
    kind: Optional[str] = None
    lease_id: Optional[str] = None
    lease_duration: Optional[int] = None
    lease_revoked: Optional[bool] = None
    version: Optional[int] = None
    code: Optional[Code] = None


def check_secret(client: VaultClient, path: str, values: bool = False) -> SecretCheck:
    """Read a path as an application does. If the read creates a lease, revoke the lease.

    Args:
        path: path as for ``vault kv get`` or ``vault read``: ``secret/app/db``, ``database/creds/readonly``.
            It may also be the path or the URL of the API.
        values: also return the values.

    Returns:
        The result. If the secret is missing or permission is denied, `problem` contains the reason.

    Raises:
        VaultError: the server is unavailable (unreachable or sealed), or the token is not valid.
    """
    url = re.match(r"(?i)https?://[^?#]*?/v1/([^?#]+)", path)
    path = (unquote(url[1]) if url else path).strip("/")
    try:
        mount = _find_mount(client, path)
        # A mount can be named v1 too.
        if mount is None and not url and path.startswith("v1/"):
            path = path[len("v1/") :]
            mount = _find_mount(client, path)
        check_types(mount or {}, {"path": str, "options": dict})
        kv2 = mount is not None and (mount.get("options") or {}).get("version") == "2"
        read_path = path
        if kv2 and mount is not None:
            prefix = str(mount.get("path") or "")
            relative_path = path[len(prefix) :]
            read_path = path if relative_path.startswith("data/") else f"{prefix}data/{relative_path}"
        response = client.request("GET", read_path)
        check_types(response, {"data": {"data": dict, "metadata": {"version": int}} if kv2 else dict})
    except DataError as error:
        return SecretCheck(
            path, False, problem=f"The response for {path} at {client.connection.url} is invalid: {error}."
        )
    except (VaultPermissionError, VaultProxyError) as error:
        return SecretCheck(path, False, problem=str(error), code=error.cause)
    except VaultApiError as error:
        if error.status == 307:
            # The secret is not the problem: the standby has no connection to the leader yet, as happens after startup.
            raise
        if error.status == 404 and NO_BACKEND not in str(error):
            return SecretCheck(path, False, problem=f"The secret {path} does not exist at {client.connection.url}.")
        return SecretCheck(path, False, problem=str(error), code=error.cause)
    data = response.get("data") or {}
    version = None
    if kv2:
        version = (data.get("metadata") or {}).get("version")
        data = data.get("data") or {}
    lease = response.get("lease_id") or None
    revoked = _revoke(client, lease) if lease else None
    return SecretCheck(
        path,
        readable=bool(data),
        problem=None
        if data
        else f"The secret {path} at {client.connection.url} has no fields: it is deleted or empty.",
        fields=sanitize(sorted(data), [str]),
        values=data if values else None,
        kind="kv2" if kv2 else ("dynamic" if lease else "kv1"),
        lease_id=sanitize(lease, str) if lease else None,
        lease_duration=sanitize(response.get("lease_duration"), int) if lease else None,
        lease_revoked=revoked,
        version=version,
    )


def _find_mount(client: VaultClient, path: str) -> Optional[dict[str, Any]]:
    """Return the mount of a path, as ``vault kv`` does. None if it is not reported."""
    try:
        return client.request("GET", f"sys/internal/ui/mounts/{path}").get("data")
    except (VaultPermissionError, VaultProxyError):
        # Vault also denies permission if the mount does not exist. Reading the secret then reports the real error.
        return None


def _revoke(client: VaultClient, lease_id: str) -> bool:
    try:
        client.request("POST", "sys/leases/revoke", json={"lease_id": lease_id, "sync": True})
    except VaultError:
        return False
    return True
