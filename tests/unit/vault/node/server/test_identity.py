# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a server's place in its cluster is read from its settings."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.identity import read_identity
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import ServerProcess
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.configuration import Configuration


@pytest.mark.parametrize(
    ("text", "environment", "expected"),
    [
        ('cluster_addr = "https://Vault-1.example.com:8201"', {}, "Vault-1.example.com:8201"),
        ('cluster_addr = "http://127.0.0.1:8201/"', {}, "127.0.0.1:8201"),
        ('cluster_addr = "https://[0:0::1]:8201"', {}, "[0:0::1]:8201"),
        ('cluster_addr = "https://a"', {}, "a"),
        ('cluster_addr = "https://a:1"', {"VAULT_CLUSTER_ADDR": "https://b:2"}, "b:2"),
        ('cluster_addr = "https://a:1"', {"BAO_CLUSTER_ADDR": "https://b:2"}, "b:2"),
        ('cluster_addr = "https://a:1"', {"VAULT_CLUSTER_ADDR": ""}, "a:1"),
        ('storage "raft" { cluster_addr = "https://c:3" }', {}, "c:3"),
        ('cluster_addr = "https://a:1" storage "raft" { cluster_addr = "https://c:3" }', {}, "a:1"),
        ('cluster_addr = "https://{{ GetPrivateIP }}:8201"', {}, ""),
        ('api_addr = "https://a:8200"', {}, ""),
    ],
)
def test_cluster_address_is_the_one_that_raft_stores(text, environment, expected):
    stopped = ServerProcess(0, 0, [], [], environment, "/")
    assert read_identity(stopped, Configuration.parse(text)).cluster_address == expected
