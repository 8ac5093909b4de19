# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fill a new Vault with realistic data: secrets, policies, logins and dynamic database credentials."""

from __future__ import annotations

import base64
import os
import secrets
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import hvac
import requests

from .postgres import Postgres
from .processes import LabError, wait_for
from .vault import VaultCluster

if TYPE_CHECKING:
    from .lab import Lab

_RECOVERY_POLICY = """
path "secret/data/dr/*" { capabilities = ["read"] }
path "kv1/dr/*" { capabilities = ["read"] }
path "database/creds/readonly" { capabilities = ["read"] }
path "sys/mounts" { capabilities = ["read"] }
path "sys/auth" { capabilities = ["read"] }
path "database/config/*" { capabilities = ["list", "read"] }
path "database/reset/*" { capabilities = ["update"] }
path "database/static-roles/" { capabilities = ["list"] }
path "sys/audit" { capabilities = ["read", "sudo"] }
path "sys/audit-hash/*" { capabilities = ["update"] }
path "sys/namespaces/*" { capabilities = ["list", "read"] }
path "sys/leases/revoke" { capabilities = ["update"] }
path "sys/leases/lookup" { capabilities = ["update"] }
path "sys/storage/raft/configuration" { capabilities = ["read"] }
path "sys/storage/raft/autopilot/state" { capabilities = ["read"] }
"""
_SNAPSHOT_POLICY = 'path "sys/storage/raft/snapshot" { capabilities = ["read"] }\n'
_CREATE_ROLE = (
    "CREATE ROLE \"{{name}}\" WITH LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}';"
    ' GRANT SELECT ON ALL TABLES IN SCHEMA public TO "{{name}}";'
)


@dataclass(frozen=True)
class AppRole:
    """A login of the auth method `approle/`."""

    role_id: str
    secret_id: str


@dataclass(frozen=True)
class Seed:
    """The data that a test verifies after a recovery.

    Attributes:
        dynamic_canaries: paths that issue credentials; empty if the server has no database engine.
    """

    recovery: AppRole
    snapshot: AppRole
    value: dict[str, str]
    user: str = "operator"
    password: str = field(default_factory=secrets.token_urlsafe)
    canary: str = "secret/dr/canary"
    canary_v1: str = "kv1/dr/canary"
    dynamic_canaries: tuple[str, ...] = ()


def seed(cluster: VaultCluster, lab: Lab | None = None) -> Seed:
    """Fill an initialized cluster. If the server has the database engine, connect it to the PostgreSQL of the lab."""
    client = cluster.client()
    seeded_value = {"value": os.urandom(8).hex()}
    client.sys.enable_secrets_engine("kv", path="secret", options={"version": "2"})
    client.sys.enable_secrets_engine("kv", path="kv1", options={"version": "1"})
    _write_v2(client, "dr/canary", seeded_value)
    for name in ("app/api", "app/database", "team/pager"):
        _write_v2(client, name, {"token": os.urandom(16).hex()})
    client.secrets.kv.v1.create_or_update_secret("dr/canary", secret=seeded_value, mount_point="kv1")
    dynamic: tuple[str, ...] = ()
    if lab is not None and has_database(cluster):
        enable_database(client, lab.postgres)
        dynamic = ("database/creds/readonly",)
    client.sys.enable_auth_method("approle")
    return Seed(
        recovery=create_approle(client, "recovery", "recovery-verify", _RECOVERY_POLICY),
        snapshot=create_approle(client, "snapshot", "snapshot", _SNAPSHOT_POLICY),
        value=seeded_value,
        dynamic_canaries=dynamic,
    )


def enable_userpass(cluster: VaultCluster, seeded: Seed) -> None:
    """Create the user of the seed. `seed` does not, because the server then hashes a password at each unseal."""
    client = cluster.client()
    client.sys.enable_auth_method("userpass")
    client.auth.userpass.create_or_update_user(seeded.user, seeded.password, policies="recovery-verify")


def has_database(cluster: VaultCluster) -> bool:
    """Return whether the server has the database engine. The lab builds Vault without it."""
    response = cluster.leader().request("LIST", "sys/plugins/catalog/database", token=cluster.root_token)
    return response.ok and "postgresql-database-plugin" in response.json()["data"]["keys"]


def fill(cluster: VaultCluster, mib: int, value_kib: int = 512, *, threads: int = 8) -> None:
    """Write `mib` MiB of random data to `kv1/fill/…`, in values of `value_kib` KiB (Vault accepts up to 1024)."""
    leader, local = cluster.leader(), threading.local()

    def write(number: int) -> None:
        if not hasattr(local, "session"):
            local.session = requests.Session()
            local.session.trust_env = False
        response = local.session.put(
            f"{leader.address}/v1/kv1/fill/{number}",
            json={"value": base64.b64encode(os.urandom(value_kib * 768)).decode()},
            headers={"X-Vault-Token": cluster.root_token},
            verify=str(cluster.ca_file),
            timeout=60,
        )
        if not response.ok:
            raise LabError(f"Cannot write kv1/fill/{number}: {response.status_code} {response.text[:300]}")

    with ThreadPoolExecutor(max_workers=threads) as pool:
        for _unused in pool.map(write, range(mib * 1024 // value_kib)):
            pass


def _write_v2(client: hvac.Client, path: str, secret: dict[str, str]) -> None:
    # Vault upgrades a new version 2 mount in the background, and returns 400 for writes until then.
    def try_write() -> bool:
        try:
            client.secrets.kv.v2.create_or_update_secret(path, secret=secret)
        except hvac.exceptions.InvalidRequest as error:
            if "Upgrading" not in str(error):
                raise
            return False
        return True

    wait_for("secret/ is upgraded to version 2", try_write)


def create_approle(client: hvac.Client, name: str, policy: str, rules: str) -> AppRole:
    """Create a policy and an AppRole with it, and return its login."""
    client.sys.create_or_update_policy(policy, rules)
    client.auth.approle.create_or_update_approle(name, token_policies=[policy], token_ttl="1h")
    return AppRole(
        role_id=client.auth.approle.read_role_id(name)["data"]["role_id"],
        secret_id=client.auth.approle.generate_secret_id(name)["data"]["secret_id"],
    )


def enable_database(client: hvac.Client, postgres: Postgres) -> None:
    """Connect the database engine to PostgreSQL, with the role `readonly`."""
    client.sys.enable_secrets_engine("database")
    client.secrets.database.configure(
        "postgres",
        plugin_name="postgresql-database-plugin",
        allowed_roles=["readonly"],
        connection_url=postgres.connection_url,
        username=postgres.user,
        password=postgres.password,
    )
    client.secrets.database.create_role(
        "readonly", db_name="postgres", creation_statements=[_CREATE_ROLE], default_ttl="1h", max_ttl="24h"
    )
