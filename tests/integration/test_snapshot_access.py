# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the lifetime and the network bounds of the backup's secret ID with a real server."""

from __future__ import annotations

import time
from typing import Any

import hvac
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.own_addresses import list_source_networks
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import approle
from lab.lab import Lab
from lab.vault import VaultCluster
from unit.vault_api.granting import Granter

DAY = 86400


@pytest.fixture(scope="module")
def node(lab: Lab) -> VaultCluster:
    cluster = lab.cluster("access", nodes=1, awskms=False)
    cluster.initialize(wait_voters=False)
    return cluster


@pytest.fixture
def access(node: VaultCluster, request: pytest.FixtureRequest) -> Granter:
    """Return the access with an AppRole mount that does not exist yet."""
    connection = {"url": node.nodes[0].address, "ca_cert": str(node.ca_file)}
    return Granter(connection, node.root_token, role="backup", approle_mount=request.node.name)


def log_in(node: VaultCluster, access: Granter, result: dict[str, Any]) -> None:
    node.client().auth.approle.login(
        result["role_id"], result["secret_id"], use_token=False, mount_point=access.options["approle_mount"]
    )


@pytest.mark.both_products
def test_replaces_a_secret_id_only_if_necessary(node: VaultCluster, access: Granter) -> None:
    def run(current: str, ttl: int, **options: Any) -> dict[str, Any]:
        return access(new_secret_id=True, current_secret_id=current, secret_id_ttl=ttl, **options)

    assert run("unknown", DAY, check=True)["changed"]
    permanent = run("unknown", 0)
    assert permanent["secret_id_expires_at"] is None
    assert not run(permanent["secret_id"], 0)["changed"]
    expiring = run(permanent["secret_id"], DAY)
    log_in(node, access, expiring)
    assert run(expiring["secret_id"], DAY)["changed"], "the replaced secret ID is destroyed"
    kept = run(expiring["secret_id"], DAY)
    assert (kept["changed"], kept["secret_id"]) == (False, None)
    assert kept["secret_id_expires_at"] == expiring["secret_id_expires_at"]
    assert kept["secret_id_expires_at"] is not None
    path = f"auth/{access.options['approle_mount']}/role/backup/secret-id/lookup"
    metadata = node.client().write_data(path, data={"secret_id": expiring["secret_id"]})["data"]
    assert approle.needs_replacement(metadata, DAY, time.time() + 0.6 * DAY)
    assert run(expiring["secret_id"], 0)["secret_id"], "the secret ID would expire although the role has no TTL"


@pytest.mark.both_products
def test_rejects_a_lifetime_that_the_server_would_shorten(node: VaultCluster, access: Granter) -> None:
    mount = access.options["approle_mount"]
    assert f"to {32 * DAY} seconds" in access.fails(secret_id_ttl=90 * DAY)["msg"]
    assert f"{mount}/" not in node.client().sys.list_auth_methods()
    access()
    assert "vault auth tune" in access.fails(secret_id_ttl=90 * DAY)["msg"]
    node.client().write(f"auth/{mount}/role/control", secret_id_ttl=90 * DAY)
    assert node.client().write(f"auth/{mount}/role/control/secret-id")["data"]["secret_id_ttl"] == 32 * DAY
    node.client().sys.tune_auth_method(mount, max_lease_ttl=90 * DAY)
    assert access(secret_id_ttl=90 * DAY)["changed"]


@pytest.mark.both_products
def test_bounds_are_enforced_idempotent_and_removable(node: VaultCluster, access: Granter) -> None:
    login = access(new_secret_id=True)
    access.check_and_apply_twice(bound_cidrs=["192.0.2.1/32", "192.0.2.2", "198.51.100.0/24", "2001:DB8::1/128"])
    with pytest.raises(hvac.exceptions.InvalidRequest, match="CIDR"):
        log_in(node, access, login)
    for networks in (["127.0.0.0/8"], ["0.0.0.0/0", "::/0"], []):
        access.check_and_apply_twice(bound_cidrs=networks)
        log_in(node, access, login)
    assert "Nothing was changed" in access.fails(bound_cidrs=["vault-1"])["msg"]


@pytest.mark.both_products
def test_a_secret_id_works_from_the_subnets_of_a_named_node(node: VaultCluster, access: Granter) -> None:
    networks = list_source_networks("https://localhost:8200")
    assert "127.0.0.1" in networks
    access.options.update(new_secret_id=True, secret_id_cidrs=[*networks, "198.51.100.0/24"])
    login = access()
    log_in(node, access, login)
    assert not access(current_secret_id=login["secret_id"])["changed"]


@pytest.mark.both_products
def test_destroys_a_replaced_secret_id_once_its_successor_is_in_use(node: VaultCluster, access: Granter) -> None:
    access.options.update(new_secret_id=True, secret_id_cidrs=["127.0.0.1"])
    other_host, old = access(), access(secret_id_cidrs=[])
    foreign = access(current_secret_id=old["secret_id"], secret_id_cidrs=["192.0.2.1"])
    with pytest.raises(hvac.exceptions.InvalidRequest, match="CIDR"):
        log_in(node, access, foreign)
    new = access(current_secret_id=old["secret_id"])
    assert access(current_secret_id=new["secret_id"], check=True)["changed"]
    log_in(node, access, old)
    assert [access(current_secret_id=new["secret_id"])["changed"] for _run in range(2)] == [True, False]
    log_in(node, access, new)
    log_in(node, access, other_host)
    with pytest.raises(hvac.exceptions.InvalidRequest, match="invalid"):
        log_in(node, access, old)
