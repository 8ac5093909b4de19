# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the comparison of nodes after a restore, with simulated responses."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts.consistency import (
    avoid_standby_reads,
    find_stale_nodes,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts.secrets import SecretCheck
from unit.vault_api.fake import OTHER, URL, FakeVault, node

CURRENT = {"token_status": 403, "mount": "kv_1", "policy": "read", "value": "new"}


@pytest.mark.parametrize(
    ("standby", "expected"),
    [
        ({}, []),
        ({"token_status": 200}, [f"{URL} still accepts a token from before the restore."]),
        ({"mount": "kv_0"}, [f"{URL} and {OTHER} return different mounts."]),
        ({"policy": "deny", "value": "old"}, [f"{URL} and {OTHER} return different policies and secrets."]),
    ],
)
def test_standby_is_compared_with_the_leader(vault: FakeVault, standby: dict[str, Any], expected: list[str]) -> None:
    secrets = []
    for url, status, state in ((URL, 429, CURRENT | standby), (OTHER, 200, CURRENT)):
        node(vault, url, status, OTHER)
        mounts = {"secret": {"kv/": {"accessor": state["mount"]}}}
        vault.on("GET", "auth/token/lookup-self", {"errors": []}, state["token_status"], at=url)
        vault.on("GET", "sys/internal/ui/mounts", {"data": mounts}, at=url)
        vault.on("GET", "sys/internal/ui/resultant-acl", {"data": state["policy"]}, at=url)
        secrets.append([SecretCheck("kv/a", True, values={"a": state["value"]}, kind="kv2")])
    assert list(find_stale_nodes([vault.client(url, "new") for url in (URL, OTHER)], secrets, "old")) == expected


@pytest.mark.parametrize(("version", "expected"), [("2.6.2", OTHER), ("1.14.10", URL)])
def test_client_switches_to_the_leader_only_if_standbys_serve_reads(
    vault: FakeVault, version: str, expected: str
) -> None:
    node(vault, OTHER)
    vault.on("GET", "sys/health", {"version": version}, 429, at=URL)
    vault.on("GET", "sys/leader", {"leader_address": OTHER}, at=URL)
    assert avoid_standby_reads(vault.client()).connection.url == expected


@pytest.mark.parametrize(
    ("health", "status"),
    [({"performance_standby": True}, 473), ({"enterprise": True}, 200), ({"version": "1.15.6+ent"}, 200)],
)
def test_client_avoids_simulated_performance_standbys(vault: FakeVault, health: dict[str, Any], status: int) -> None:
    node(vault, OTHER)
    vault.on("GET", "sys/health", health, status, at=URL)
    vault.on("GET", "sys/leader", {"leader_address": OTHER}, at=URL)
    assert avoid_standby_reads(vault.client()).connection.url == OTHER
