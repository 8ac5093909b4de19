# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create the canary's secret, and a login for each of its hosts. Source: Vault's API documentation."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Any, NamedTuple, Optional

from ...base.errors import VaultConfigError
from ...vault_api.client import VaultClient
from ...vault_api.login import approle
from ...vault_api.login.snapshot_access import Grant
from ...vault_api.mounts.audit import CANARY
from ...vault_api.mounts.new_kv import write_when_ready

AUTH_MOUNT = CANARY
"""It is not the auth method of protect_vault, because the removal of the backups disables that one."""
CREDENTIAL = "canary-own-secret-id"

_VALUES = {"value": "ok"}


class Paths(NamedTuple):
    """The paths of the canary's steps. An empty one disables its step."""

    read: str
    write: str
    certificate: str
    credential: str


class _Secret(NamedTuple):
    """The API paths of a KV secret. Version 1 has no metadata."""

    data: str
    metadata: str


def get_role(host: str) -> str:
    """Return the name of a host's AppRole. Each host has its own, because their steps can differ."""
    return re.sub(r"[^a-z0-9_-]", "-", host.lower())


def _get_policy_name(host: str) -> str:
    return f"{CANARY}-{get_role(host)}"


def grant(client: VaultClient, host: str, paths: Paths, secret_id: Optional[str], *, write: bool) -> Grant:
    """Bring the objects to their desired state. `secret_id` is the one that the host has. Raises VaultError."""
    mounts = dict(approle.read_data(client, "sys/mounts") or {})
    needs_mount = f"{CANARY}/" not in mounts and any(
        path.startswith(f"{CANARY}/") for path in (paths.read, paths.write)
    )
    if needs_mount:
        mounts[f"{CANARY}/"] = {"type": "kv", "options": {"version": "2"}}
    policy, read = _format_policy(paths, mounts), _locate(paths.read, mounts)
    if needs_mount and write:
        client.request("POST", f"sys/mounts/{CANARY}", json=mounts[f"{CANARY}/"])
    needs_secret = needs_mount or approle.read_data(client, read.data) is None
    if needs_secret and write:
        write_when_ready(client, read.data, {"data": _VALUES} if read.metadata else _VALUES)
    role, name = get_role(host), _get_policy_name(host)
    options = {"token_policies": [name], "token_no_default_policy": True, "token_type": "batch", "token_ttl": 120}
    changed = needs_secret | approle.set_policy(client, name, policy, write)
    changed |= approle.enable(client, AUTH_MOUNT, write)
    changed |= approle.set_role(client, AUTH_MOUNT, role, options, write)
    role_id = approle.role_id(client, AUTH_MOUNT, role)
    if role_id and secret_id and approle.look_up_secret_id(client, AUTH_MOUNT, role, secret_id):
        return Grant(changed, role_id)
    return Grant(True, role_id, _replace_secret_ids(client, role) if write else None)


def _replace_secret_ids(client: VaultClient, role: str) -> str:
    """The host has none of the others. A killed run or an earlier installation has left them."""
    secret_id = approle.new_secret_id(client, AUTH_MOUNT, role, holder=role)
    metadata = approle.look_up_secret_id(client, AUTH_MOUNT, role, secret_id) or {}
    approle.destroy_abandoned(client, AUTH_MOUNT, role, metadata)
    return secret_id


def revoke(client: VaultClient, host: str) -> None:
    """Delete a host's login. Raises VaultError."""
    client.request("DELETE", f"auth/{AUTH_MOUNT}/role/{get_role(host)}")
    client.request("DELETE", f"sys/policies/acl/{_get_policy_name(host)}")


def _locate(path: str, mounts: Mapping[str, Any]) -> _Secret:
    if CANARY not in path.split("/"):
        raise VaultConfigError(f"One segment of {path} must be {CANARY}, which keeps the canary from other secrets.")
    prefix = next((one for one in mounts if path.startswith(one) and mounts[one]["type"] in ("kv", "generic")), "")
    if not prefix:
        raise VaultConfigError(f"{path} is not in a KV secrets engine.")
    if (mounts[prefix].get("options") or {}).get("version") != "2":
        return _Secret(path, "")
    name = path.removeprefix(prefix)
    return _Secret(f"{prefix}data/{name}", f"{prefix}metadata/{name}")


def _format_policy(paths: Paths, mounts: Mapping[str, Any]) -> str:
    rules = {_locate(paths.read, mounts).data: '["read"]'}
    if paths.write:
        rules.update(dict.fromkeys(filter(None, _locate(paths.write, mounts)), '["create", "read", "update"]'))
    if paths.certificate:
        rules["/roles/".join(paths.certificate.rsplit("/issue/", 1))] = '["read"]'
        rules[paths.certificate] = '["update"]'
    if paths.credential:
        rules[paths.credential] = '["read"]'
        # Without the parameters, a lease_id in the request body could revoke any lease.
        rules[f"sys/leases/revoke/{paths.credential}/*"] = '["update"], allowed_parameters = { sync = [] }'
    return "".join(f"path {json.dumps(path)} {{ capabilities = {allowed} }}\n" for path, allowed in rules.items())
