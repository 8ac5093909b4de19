# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which token install_vault_certificates sends. The task and the cluster are simulated."""

from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import own_token
from ansible_collections.custodes.security_dr.plugins.plugin_utils.server import certificates


@pytest.mark.parametrize(
    ("address", "given", "sent"),
    [
        ("", "", ["shell"]),
        ("https://b:8200", "", ["shell"]),
        ("https://front", "", ["shell"]),
        ("https://staging", "", []),
        ("https://staging", "own", ["own"]),
    ],
)
def test_key_shares_take_the_place_of_the_token_of_another_cluster(monkeypatch, address, given, sent):
    monkeypatch.setenv("VAULT_TOKEN", "shell")
    monkeypatch.setenv("VAULT_ADDR", address)
    tokens = []
    monkeypatch.setattr(own_token, "read_cluster_id", lambda options: options["url"])
    of_host = {"vault_recovery_pki_token": given, "vault_client_addr": "https://front"}
    monkeypatch.setattr(certificates, "_get", lambda _task, name: of_host.get(name))
    monkeypatch.setattr(certificates, "_read_pki", lambda _task: None)
    monkeypatch.setattr(certificates, "_connect_to_leader", lambda _task: VaultClient(Connection("https://a:8200")))
    monkeypatch.setattr(certificates, "is_allowed", lambda _client: True)
    monkeypatch.setattr(certificates.own_pki, "check_permission", lambda client, _pki: tokens.append(client.token))
    variables = {"groups": {"vault": ["b"]}, "hostvars": {"b": {"vault_api_addr": "https://b:8200"}}}
    result = certificates.log_in(SimpleNamespace(variables=variables, check_mode=True))
    assert (tokens, result) == (sent, {} if sent else {"needs_key_shares": True})
