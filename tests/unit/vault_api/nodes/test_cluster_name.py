# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the name of a cluster whose leader reports the name from before a restore. The nodes are simulated."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.cluster_name import read_cluster_name
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import read_health
from unit.vault_api.fake import OTHER, URL, down, errors, node

THIRD = "https://vault-3:8200"
STALE, RESTORED = "vault-cluster-0000aaaa", "vault-cluster-1111bbbb"
MEMBERS = {"nodes": [{"api_address": url} for url in (URL, OTHER, THIRD)]}


@pytest.mark.parametrize(
    ("own_name", "others", "members", "expected"),
    [
        (STALE, {}, (MEMBERS, 200), RESTORED),
        ("configured", {}, (MEMBERS, 200), "configured"),
        (STALE, {"cluster_id": "another"}, (MEMBERS, 200), STALE),
        (STALE, {}, (errors("permission denied"), 403), STALE),
        (STALE, {}, ({"nodes": "invalid"}, 200), STALE),
    ],
)
def test_other_nodes_outvote_a_generated_name(vault, own_name, others, members, expected):
    node(vault, URL, cluster_name=own_name)
    for url in (OTHER, THIRD):
        node(vault, url, 429, cluster_name=RESTORED, **others)
    vault.on("GET", "sys/ha-status", *members)
    assert read_cluster_name(vault.client(URL, "hvs.t"), read_health(vault.client())) == expected
    assert vault.tokens_at(OTHER) == set()


def test_node_that_is_down_is_skipped(vault):
    node(vault, URL, cluster_name=RESTORED)
    node(vault, OTHER, 429, cluster_name=STALE)
    down(vault, THIRD)
    vault.on("GET", "sys/ha-status", MEMBERS)
    assert read_cluster_name(vault.client(), read_health(vault.client())) == RESTORED
