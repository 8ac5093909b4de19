# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster with many kinds of mounts, and the core of prove_vault for it."""

from __future__ import annotations

import os
from contextlib import contextmanager, suppress
from itertools import count
from unittest import mock

import hvac
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.config import read_configuration
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import find_server
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.public_config import make_public
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.bench import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.run import prove
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions

from .binaries import binary
from .disasters import World
from .processes import wait_for
from .recovery_settings import make_settings
from .restored import node_options

ENGINES = ("transit", "pki", "ssh", "totp", "database", "aws", "ldap")
METHODS = ("approle", "userpass", "cert", "jwt", "kubernetes", "aws", "ldap", "radius")
VALUE = "a-value-that-no-page-shows"
_numbers = count()


def furnish(client):
    """Enable those of ENGINES and METHODS that the server has, and use the important ones. None is contacted."""
    for table, kinds in (("mounts", ENGINES), ("auth", METHODS)):
        for kind in kinds:
            with suppress(hvac.exceptions.InvalidRequest):
                client.write(f"sys/{table}/my-{kind}", type=kind)
    client.write("sys/mounts/my-kv", type="kv-v2")
    client.write("my-transit/keys/app")
    client.write("my-transit/keys/derived", derived=True)
    client.write("my-transit/keys/signer", type="ed25519")
    client.write("my-pki/root/generate/internal", common_name="root", key_type="ec", ttl="720h")
    client.write("my-pki/roles/web", allowed_domains="example.com", allow_subdomains=True)
    client.write("my-ssh/roles/otp", key_type="otp", default_user="me", cidr_list="192.0.2.0/24")
    client.write("auth/my-approle/role/app", token_policies="app")
    client.write("auth/my-userpass/users/me", password=VALUE)
    client.write("sys/policies/acl/app", policy='path "my-kv/*" { capabilities = ["read"] }')
    entity = client.write("identity/entity", name="me", policies=["app"])["data"]["id"]
    client.write("identity/group", name="team", member_entity_ids=[entity])
    for plugin in ("postgresql", "mssql"):
        with suppress(hvac.exceptions.VaultError):
            connection = {"connection_url": "postgresql://db.invalid/db", "verify_connection": False}
            client.write(f"my-database/config/{plugin}", plugin_name=f"{plugin}-database-plugin", **connection)
    wait_for("the KV mount accepts a secret", lambda: _write_secret(client))


def _write_secret(client):
    with suppress(hvac.exceptions.InvalidRequest):
        return client.write_data("my-kv/data/app/db", data={"data": {"password": VALUE}})
    return None


def list_dead(node, token):
    """Return the mounts that do not answer, by an ordinary request instead of the product's test."""
    tables = {"": "sys/mounts", "auth/": "sys/auth"}
    paths = [prefix + path for prefix, table in tables.items() for path in node.client(token).read(table)["data"]]
    return sorted(path for path in paths if "backend is nil" in node.request("GET", f"{path}config", token=token).text)


@contextmanager
def furnished_world(lab, program, directory, **options):
    """Yield a protected cluster of one node with a Shamir seal, which runs this program of the lab."""
    with mock.patch.dict(os.environ, VAULT_BIN=str(binary(program)), LAB_SERVER=""):
        world = World(lab, lab.moto, f"furnished-{next(_numbers)}", **{"nodes": 1, "awskms": False, **options})
    try:
        furnish(world.reset(directory).cluster.client())
        world.protected()
        yield world
    finally:
        world.stop()


def read_configs(cluster):
    """Return the configurations of the running nodes, as the playbook reads them."""
    servers = {node.name: find_server(0, node.port) for node in cluster.nodes}
    return {name: make_public(read_configuration(server), server) for name, server in servers.items()}


def run_proof(lab, cluster, store, directory, *, has_kms=True, login=None, recovery=None, **request):
    """Return the record, and its checks by ID."""
    options = node_options(lab, cluster, directory / "proof")
    options["read_only_paths"] = [str(cluster.ca_file)]
    if not has_kms:
        options["seal_credentials"] = {"access_key": "no-access", "secret_key": "no-access"}
    settings = make_settings(**{"directory": "", "store": store, "auth": login or {}, **(recovery or {})})
    record = prove(Request(settings, NodeOptions(**options), **request), os.environ)
    return record, {check["id"]: check for check in record["checks"]}
