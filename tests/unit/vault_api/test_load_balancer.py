# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test simulated nodes that all advertise a load balancer as their api_addr."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultApiError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.download import (
    SNAPSHOT_API,
    take_snapshot,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.join import join_empty_nodes
from lab import archives
from unit.vault_api.fake import OTHER, URL, errors, node, refused

BALANCER = "https://vault:8200"
REDIRECT = {"status": 307, "at": BALANCER, "headers": {"Location": f"{BALANCER}/v1/{SNAPSHOT_API}"}}


def test_download_is_repeated_until_it_reaches_the_active_node(vault, tmp_path):
    node(vault, URL, 429, leader=BALANCER)
    node(vault, BALANCER, 429, leader=BALANCER)
    vault.on("GET", SNAPSHOT_API, **REDIRECT).on("GET", SNAPSHOT_API, **REDIRECT)
    vault.on("GET", SNAPSHOT_API, archives.archive(), at=BALANCER)
    assert take_snapshot(vault.client(token="t"), tmp_path, 1).path.exists()


def test_load_balancer_without_the_active_node_fails(vault):
    vault.on("GET", SNAPSHOT_API, **REDIRECT)
    with pytest.raises(VaultApiError, match="307"):
        vault.client(BALANCER, "t").request("GET", SNAPSHOT_API)


@pytest.mark.parametrize(
    ("answer", "expected"),
    [
        ({"body": errors("Vault is sealed"), "status": 503}, URL),
        ({"body": {"is_self": True, "leader_cluster_address": "https://old:8201"}}, URL),
        ({"body": {"is_self": True}}, BALANCER),
        ({"raises": refused()}, BALANCER),
    ],
    ids=["an empty node", "another cluster", "the leader", "unreachable for the controller"],
)
def test_join_uses_the_listed_address_if_another_server_answers(vault, answer, expected):
    node(vault, URL, 200, leader=BALANCER)
    vault.on("GET", "sys/leader", at=BALANCER, **answer)
    vault.on("GET", "sys/init", {"initialized": False}).on("POST", "sys/storage/raft/join", {"joined": True})
    assert join_empty_nodes(vault.client(), [vault.client(OTHER)], 0) == []
    assert vault.sent("POST", "sys/storage/raft/join")[0].json["leader_api_addr"] == expected
