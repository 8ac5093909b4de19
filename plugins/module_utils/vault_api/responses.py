# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the types in Vault's responses before any other code uses them. Source: Vault's API documentation."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from ..base.errors import VaultConfigError, VaultUnreachableError
from ..base.untrusted import DataError, check_types, load_json

MAX_RESPONSE_BYTES = 32 * 1024 * 1024
"""Size limit of every response except a snapshot. It is equal to Vault's default limit for a request."""

MAX_STATUS_BYTES = 1024 * 1024
"""Size limit of a status response. All nodes are queried simultaneously, and parsed JSON can be 30 times larger."""

_STATUS_PATH = re.compile(r"/?v1/sys/(health|seal-status|leader|storage/raft/(autopilot/state|configuration))(\?|$)")
_ENVELOPE = {"data": dict, "auth": {"client_token": str}, "warnings": [str], "lease_id": str, "lease_duration": int}
_STATUS = {
    **dict.fromkeys(("initialized", "sealed", "standby", "removed_from_cluster", "recovery_seal", "migration"), bool),
    **dict.fromkeys(("version", "cluster_name", "cluster_id", "type", "recovery_seal_type", "storage_type"), str),
    **dict.fromkeys(("t", "n", "progress"), int),
}
_SERVER = {**dict.fromkeys(("id", "address", "status", "node_type", "version"), str), "healthy": bool}
_AUTOPILOT = {
    "healthy": bool,
    "failure_tolerance": int,
    "leader": str,
    "voters": [str],
    "servers": {str: {**_SERVER, "last_index": int}},
}
_PEERS = {"config": {"servers": [{"node_id": str, "address": str, "voter": bool, "leader": bool}]}}
_MOUNTS = {"data": {str: {"type": str, "options": dict}}}

SCHEMAS: Mapping[str, Mapping[str, Any]] = {
    "sys/health": _STATUS,
    "sys/seal-status": _STATUS,
    "sys/unseal": _STATUS,
    "sys/init": {"initialized": bool, "root_token": str, "keys_base64": [str], "recovery_keys_base64": [str]},
    "sys/leader": {
        "ha_enabled": bool,
        "is_self": bool,
        "leader_address": str,
        "raft_committed_index": int,
        "raft_applied_index": int,
    },
    "sys/storage/raft/autopilot/state": {**_AUTOPILOT, "data": _AUTOPILOT},
    "sys/storage/raft/configuration": {**_PEERS, "data": _PEERS},
    "sys/mounts": _MOUNTS,
    "sys/auth": _MOUNTS,
    "sys/audit": _MOUNTS,
    "sys/policies/acl": {"data": {"keys": [str]}},
    "sys/internal/ui/mounts": {"data": {"auth": {str: {"accessor": str}}, "secret": {str: {"accessor": str}}}},
    # Any type is accepted, because the collection only compares this response with the response of another node.
    "sys/internal/ui/resultant-acl": {"data": object},
    "auth/token/lookup-self": {"data": {"policies": [str], "ttl": int}},
}
"""Types of the fields that the collection uses, by path. See `host.untrusted.check_types`."""


def get_size_limit(path: str) -> int:
    """Return the size limit in bytes of the response to a path that starts with ``/v1/``."""
    return MAX_STATUS_BYTES if _STATUS_PATH.match(path) else MAX_RESPONSE_BYTES


def check_leader_address(url: str, address: str) -> str:
    """Return the leader's address that the node at `url` reports. Raises VaultConfigError if it is not safe to use."""
    if url.lower().startswith("https:") and not address.lower().startswith("https://"):
        reason = "the connection is not encrypted"
    elif not re.fullmatch(r"(?i)https?://[^/\\?#]+/*", address):
        # With a path or a query, the node could direct requests to any endpoint of another service.
        reason = "it is not of the form https://HOST:PORT"
    else:
        return address
    raise VaultConfigError(
        f"The leader of {url} advertises the address {address}. The token was not sent there, because {reason}. Set "
        "api_addr in the leader's configuration to an https:// address."
    )


def parse_body(content: bytes, method: str, path: str, endpoint: str, *, exact: bool = False) -> dict[str, Any] | None:
    """Return the JSON object in the body of a response, or None if the body is not a valid JSON object.

    Args:
        path: path of the request, with or without ``/v1/``.
        endpoint: address of the server, for the error message.
        exact: see `load_json`.

    Raises:
        VaultUnreachableError: a field has a wrong type.
    """
    try:
        body: dict[str, Any] = load_json(content, dict, max_bytes=MAX_RESPONSE_BYTES, exact=exact)
    except DataError:
        return None
    path = path.lstrip("/").removeprefix("v1/")
    try:
        # Only a path below a mount has Vault's response format.
        check_types(body, {**_ENVELOPE, **SCHEMAS.get(path, {})} if "/" in path else dict)
    except DataError as error:
        raise invalid_response_error(method, path, endpoint, error) from error
    return body


def invalid_response_error(method: str, path: str, endpoint: str, error: DataError) -> VaultUnreachableError:
    """Return the error for a response that is too large or has a wrong type."""
    return VaultUnreachableError(
        f"{method} {path.removeprefix('/v1/')} at {endpoint} returned an invalid response: {error}. Check that the "
        "address points to a Vault server."
    )
