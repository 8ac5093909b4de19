# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create the least-privilege access for nightly snapshots: one policy, and one AppRole with that policy."""

from __future__ import annotations

import ipaddress
import json
import re
from collections.abc import Mapping, Sequence
from typing import Any, Optional

from ...base.errors import VaultApiError, VaultConfigError
from ...base.times import parse_time, parse_timestamp
from ...base.untrusted import DataError, check_types
from ..cli import format_command
from ..client import VaultClient
from ..listing import list_keys
from ..mounts.pki import find_mounts, list_permissions
from ..responses import invalid_response_error
from ..survey import Survey

SNAPSHOT_POLICY = """\
# Take a snapshot, and revoke the token.
path "sys/storage/raft/snapshot" { capabilities = ["read"] }
path "auth/token/revoke-self" { capabilities = ["update"] }
# Record the dependencies of the cluster in the manifest.
path "sys/config/state/sanitized" { capabilities = ["read"] }
path "sys/audit" { capabilities = ["read", "sudo"] }
path "sys/audit-hash/*" { capabilities = ["update"], allowed_parameters = { input = ["custodes-audit-marker"] } }
path "sys/mounts" { capabilities = ["read"] }
path "sys/auth" { capabilities = ["read"] }
path "sys/plugins/catalog" { capabilities = ["read"] }
path "sys/plugins/catalog/*" { capabilities = ["read", "sudo"] }
path "sys/quotas/rate-limit/*" { capabilities = ["read"] }
path "sys/leases/lookup" { capabilities = ["update"] }
path "sys/leases/lookup/*" { capabilities = ["list", "sudo"] }
# List the nodes, for protect_vault and its assessment.
path "sys/storage/raft/autopilot/state" { capabilities = ["read"] }
path "sys/storage/raft/configuration" { capabilities = ["read"] }
path "sys/ha-status" { capabilities = ["read"] }
"""

PKI_HEADING = "# Read when the issuers and CRLs of the PKI mounts expire.\n"
"""Start of the last part of the policy. Earlier releases did not write that part."""

TOKEN_TTL, TOKEN_MAX_TTL = 3600, 4 * 3600
"""Token TTLs in seconds. Vault checks the token only when a request starts, so a download can outlast the token.

Each run revokes its token.
"""

_FIELDS = {
    **dict.fromkeys(("policy", "role_id", "secret_id", "secret_id_accessor", "expiration_time"), str),
    **{name: [str] for name in ("token_policies", "token_bound_cidrs", "secret_id_bound_cidrs", "cidr_list")},
    "secret_id_ttl": int,
    "max_lease_ttl": int,
    "metadata": {"replaces": str, "holder": str},
}
"""Types of the fields that this file uses. These paths depend on the mount, so `responses.SCHEMAS` cannot list them."""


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


def plan_snapshot_policy(client: VaultClient, recovery_role: Optional[str]) -> str:
    """Return `snapshot_policy` with the rules for the PKI mounts that this token can see.

    The backup reports a mount that is missing here, so a failed search is not an error.
    """
    permissions = {"sys/namespaces/": "list", **list_permissions(find_mounts(Survey(client)))}
    rules = [
        f'path {json.dumps(path, ensure_ascii=False)} {{ capabilities = ["{capability}"] }}\n'
        for path, capability in permissions.items()
    ]
    return "".join([snapshot_policy(recovery_role), PKI_HEADING, *rules])


def _call(client: VaultClient, method: str, path: str, body: Any = None, required: str = "") -> dict[str, Any]:
    """Return the ``data`` of a response. Raises VaultError, also for a wrong type or a missing `required` field."""
    data: dict[str, Any] = client.request(method, path, json=body).get("data") or {}
    try:
        check_types(data, _FIELDS, "data")
        if parse_time(data.get("expiration_time")):
            parse_timestamp(data["expiration_time"])
    except DataError as error:
        raise invalid_response_error(method, path, client.connection.url, error) from error
    if required and not data.get(required):
        raise invalid_response_error(method, path, client.connection.url, DataError(f"it has no {required}"))
    return data


def read_data(client: VaultClient, path: str, body: Any = None, required: str = "") -> Optional[dict[str, Any]]:
    """Return the ``data`` of a path, or None if it does not exist. A lookup has a `body`. Raises VaultError."""
    try:
        return _call(client, "POST" if body else "GET", path, body, required)
    except VaultApiError as error:
        if error.status == 404:
            return None
        raise


def set_policy(client: VaultClient, name: str, text: str, write: bool) -> bool:
    """Set the text of an ACL policy. Return whether it changes, even if `write` is False. Raises VaultError."""
    current = read_data(client, f"sys/policies/acl/{name}")
    # protect_vault marks its policies in a first comment line, which must stay.
    current_text = (current or {}).get("policy") or ""
    mark = re.match(r"# Managed by .*\n", current_text)
    marked_text = mark[0] + text if mark else text
    if current_text == marked_text:
        return False
    if write:
        client.request("PUT", f"sys/policies/acl/{name}", json={"policy": marked_text})
    return True


def enable(client: VaultClient, mount: str, write: bool) -> bool:
    """Enable AppRole at this mount if necessary. Return whether anything changed. Raises VaultError."""
    mounts = read_data(client, "sys/auth") or {}
    if f"{mount.strip('/')}/" in mounts:
        return False
    if write:
        try:
            client.request("POST", f"sys/auth/{mount}", json={"type": "approle"})
        except VaultApiError:
            # Another host of the same play may have enabled it in the meantime.
            if f"{mount.strip('/')}/" not in (read_data(client, "sys/auth") or {}):
                raise
    return True


def set_role(client: VaultClient, mount: str, name: str, desired: Mapping[str, Any], write: bool) -> bool:
    """Set these options of the AppRole and keep the others. Return whether anything changed. Raises VaultError."""
    current = read_data(client, f"auth/{mount}/role/{name}")
    if current is not None and has_options(current, desired):
        return False
    if write:
        client.request("POST", f"auth/{mount}/role/{name}", json=dict(desired))
    return True


def has_options(current: Mapping[str, Any], desired: Mapping[str, Any]) -> bool:
    """Return whether an AppRole has these options."""
    return all(_is_same_value(current.get(option), value) for option, value in desired.items())


def _is_same_value(current: Any, desired: Any) -> bool:
    if not isinstance(desired, list):
        return bool(current == desired)
    return sorted(map(_strip_host_prefix, current or [])) == sorted(map(_strip_host_prefix, desired))


def _strip_host_prefix(value: str) -> str:
    """Remove the /32 or /128 from a single-address network, as Vault does in ``token_bound_cidrs``."""
    return value.removesuffix("/128" if ":" in value else "/32")


def parse_network(text: str, option: str = "bound_cidrs") -> str:
    """Return an address or a network in CIDR notation. Raises VaultConfigError."""
    try:
        return str(ipaddress.ip_network(text))
    except ValueError as error:
        raise VaultConfigError(
            f"Cannot use {option}: {error}. Nothing was changed. Use a network such as 192.0.2.0/24, or an address."
        ) from error


def check_secret_id_ttl(client: VaultClient, mount: str, ttl: int) -> None:
    """Check a secret ID lifetime in seconds. Vault silently shortens it to the maximum lease TTL of the mount.

    Raises:
        VaultConfigError: the lifetime is negative, or Vault would shorten it.
        VaultError: a request failed.
    """
    if ttl < 0:
        raise VaultConfigError(f"Cannot use secret_id_ttl {ttl}: it is negative. Nothing was changed. Use 0 or more.")
    if ttl == 0:
        return
    exists = f"{mount.strip('/')}/" in (read_data(client, "sys/auth") or {})
    # A mount that does not exist yet will get the server's limit. Read that limit from the token mount, which reports
    # it unless an operator has tuned that mount.
    tuning = read_data(client, f"sys/auth/{mount.strip('/') if exists else 'token'}/tune") or {}
    maximum = tuning.get("max_lease_ttl")
    if isinstance(maximum, int) and 0 < maximum < ttl:
        tune = format_command(f"auth tune -max-lease-ttl={ttl}s", mount.strip("/"))
        enable = format_command(f"auth enable -max-lease-ttl={ttl}s", "approle", flags={"path": mount.strip("/")})
        raise VaultConfigError(
            f"Cannot use secret_id_ttl {ttl}: Vault limits the secret IDs of auth/{mount} to {maximum} seconds, so "
            "backups would fail earlier than you expect. Nothing was changed. Use a shorter lifetime, or raise the "
            f"limit: {tune if exists else enable}"
        )


def snapshot_role(policy: str, bound_cidrs: Sequence[str], secret_id_ttl: int) -> dict[str, Any]:
    """Return the options of an AppRole that takes snapshots.

    Args:
        policy: the only policy that the role's tokens get.
        bound_cidrs: networks from which logins and tokens are accepted. An empty list allows all networks.
        secret_id_ttl: lifetime of a secret ID in seconds. 0 means that it does not expire.

    Raises:
        VaultConfigError: a network is invalid.
    """
    networks = [parse_network(text) for text in bound_cidrs]
    return {
        "token_policies": [policy],
        "token_no_default_policy": True,
        "token_ttl": TOKEN_TTL,
        "token_max_ttl": TOKEN_MAX_TTL,
        "token_bound_cidrs": networks,
        "secret_id_bound_cidrs": networks,
        "secret_id_ttl": secret_id_ttl,
        "secret_id_num_uses": 0,
    }


def role_id(client: VaultClient, mount: str, name: str) -> Optional[str]:
    """Return the role ID, or None if the role does not exist. Raises VaultError."""
    data = read_data(client, f"auth/{mount}/role/{name}/role-id", required="role_id")
    return str(data["role_id"]) if data else None


def new_secret_id(
    client: VaultClient,
    mount: str,
    name: str,
    networks: Sequence[str] = (),
    replaces: Optional[Mapping[str, Any]] = None,
    holder: str = "",
    *,
    is_on_node: bool = False,
) -> str:
    """Return a new secret ID of the role. Raises VaultError.

    Args:
        networks: networks from which this secret ID can log in. They do not restrict its tokens.
        replaces: result of `look_up_secret_id` for the previous secret ID. Vault stores its accessor with the new
            secret ID, so that `destroy_replaced` finds it even after an interrupted run.
        holder: names the agent that gets it, for `destroy_abandoned`.
        is_on_node: that agent runs on a node, so it needs no login once the node has left the cluster.
    """
    body: dict[str, Any] = {"cidr_list": list(networks)} if networks else {}
    labels = {"replaces": (replaces or {}).get("secret_id_accessor"), "holder": holder}
    labels["on_node"] = "true" if is_on_node else ""
    if metadata := {label: value for label, value in labels.items() if value}:
        body["metadata"] = json.dumps(metadata)
    return str(_call(client, "POST", f"auth/{mount}/role/{name}/secret-id", body or None, "secret_id")["secret_id"])


def look_up_secret_id(client: VaultClient, mount: str, name: str, secret_id: str) -> Optional[dict[str, Any]]:
    """Return the metadata of a secret ID, or None if the role does not have this secret ID. Raises VaultError."""
    return read_data(client, f"auth/{mount}/role/{name}/secret-id/lookup", {"secret_id": secret_id}) or None


def destroy_replaced(client: VaultClient, mount: str, name: str, metadata: Mapping[str, Any], write: bool) -> bool:
    """Destroy the predecessor of the secret ID with this metadata. Return whether it existed. Raises VaultError."""
    accessor = (metadata.get("metadata") or {}).get("replaces")
    path, body = f"auth/{mount}/role/{name}/secret-id-accessor", {"secret_id_accessor": accessor}
    if not accessor or not read_data(client, f"{path}/lookup", body):
        return False
    if write:
        client.request("POST", f"{path}/destroy", json=body)
    return True


def destroy_secret_id(client: VaultClient, mount: str, name: str, secret_id: str) -> None:
    """Destroy a secret ID that nobody has received. Raises VaultError."""
    client.request("POST", f"auth/{mount}/role/{name}/secret-id/destroy", json={"secret_id": secret_id})


def destroy_abandoned(client: VaultClient, mount: str, name: str, metadata: Mapping[str, Any]) -> None:
    """Destroy the other secret IDs of this one's holder, which a killed run or a reinstalled host has lost.

    Raises VaultError.
    """
    holder = get_holder(metadata)
    issued = list_secret_ids(client, mount, name) if holder else {}
    issued.pop(metadata.get("secret_id_accessor", ""), None)
    abandoned = [accessor for accessor, other in issued.items() if get_holder(other) == holder]
    path = f"auth/{mount}/role/{name}/secret-id-accessor/destroy"
    for accessor in abandoned:
        client.request("POST", path, json={"secret_id_accessor": accessor})


def list_secret_ids(client: VaultClient, mount: str, name: str) -> dict[str, dict[str, Any]]:
    """Return the metadata of each secret ID of the role, by its accessor. Raises VaultError."""
    path, issued = f"auth/{mount}/role/{name}/secret-id", {}
    for accessor in list_keys(client, path):
        if metadata := read_data(client, f"{path}-accessor/lookup", {"secret_id_accessor": accessor}):
            issued[accessor] = metadata
    return issued


def get_holder(metadata: Mapping[str, Any]) -> str:
    """Return the `holder` of `new_secret_id`, or ""."""
    return str((metadata.get("metadata") or {}).get("holder") or "")


def needs_replacement(
    metadata: Optional[Mapping[str, Any]], ttl: int, now: float, networks: Sequence[str] = ()
) -> bool:
    """Return whether a secret ID is unknown, has another lifetime or other networks, or is past half of its lifetime.

    Args:
        metadata: result of `look_up_secret_id`.
        ttl: desired lifetime in seconds. 0 means no expiry. A change to the role does not affect existing secret IDs.
        now: Unix time.
        networks: desired networks of the secret ID itself.
    """
    if metadata is None or metadata.get("secret_id_ttl") != ttl:
        return True
    if not _is_same_value(metadata.get("cidr_list"), list(networks)):
        return True
    return is_half_expired(metadata, now)


def is_half_expired(metadata: Mapping[str, Any], now: float) -> bool:
    """Return whether a secret ID is past half of its lifetime at this Unix time."""
    ttl: int = metadata.get("secret_id_ttl") or 0
    return ttl > 0 and parse_time(metadata.get("expiration_time")) - now < ttl / 2
