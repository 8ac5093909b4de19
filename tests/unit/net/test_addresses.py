# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A pasted address gives the same result as the plain one."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Http
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.addresses import spelled_as
from unit.vault.recovery.test_settings import read

NODE = "https://vault-1:8200"
PAGES = ["/ui", "/ui/", "/ui/vault/secrets?namespace=a", "/ui/vault/auth?with=token#x", "/v1", "/v1/", "/v1/sys/health"]
FORMS = [*(NODE + page for page in PAGES), f" {NODE}\r\n", f'"{NODE}"', "HTTPS://vault-1:8200", "vault-1:8200/ui"]

FORMS += [f"{NODE}\xa0", f"{NODE}\u200b", f"\ufeff{NODE}", f"' {NODE} '", f"\u201c{NODE}\u201d", "' vault-1:8200'"]


@pytest.mark.parametrize(
    ("address", "cause"),
    [
        ("vault-1.example.com", "no https:// or http://"),
        ("https:/vault-1:8200", "no https:// or http://"),
        ("tcp://vault-1:8200", "no https:// or http://"),
        ("https://vault-1:82000", "no valid host and port"),
        ("https://vault\u200b-1:8200", "a space or an invisible character"),
        ("https:// vault-1:8200", "a space or an invisible character"),
    ],
)
def test_invalid_address_is_refused_with_its_cause_and_variable(address, cause):
    with pytest.raises(VaultConfigError, match=f"it has {cause}.*vault_api_addr"):
        Connection(address)


@pytest.mark.parametrize("address", FORMS)
def test_vault_address(address):
    assert Connection(address).url == NODE
    assert spelled_as([address], [NODE]) == [NODE]
    settings = read({"groups": {"vault": ["a"]}, "hostvars": {"a": {"vault_api_addr": address}}}, nodes=[address])
    settings.check()
    assert settings.nodes == [settings.hosts[0].url] == [NODE]


@pytest.mark.parametrize("base", ["https://gw/vault", "https://gw/api/v1/vault", "https://gw/gui", "https://ui"])
@pytest.mark.parametrize("page", ["", *PAGES])
def test_prefix_of_a_proxy_stays(base, page):
    assert Connection(base + page).url == base


@pytest.mark.parametrize(
    "address", ["vault-1", "https://user:hunter2@v/ui", "https://user:1/ui#hunter2@v", f"{NODE}/?token=hunter2"]
)
def test_ambiguous_address_and_credentials_are_refused(address):
    with pytest.raises(VaultConfigError) as caught:
        Connection(address)
    assert "hunter2" not in str(caught.value)


@pytest.mark.parametrize("nodes", [f"[::1]:8200, {NODE}/ui", f'["https://[::1]:8200", "{NODE}"]'])
def test_nodes_as_one_string(nodes):
    assert read(nodes=nodes).nodes == ["https://[::1]:8200", NODE]


@pytest.mark.parametrize(
    ("server", "base", "page"),
    [
        ("Prometheus", "http://p:9090", "/query"),
        ("Prometheus", "https://gw/prom", "/graph?g0.expr=up"),
        ("Prometheus", "https://gw", "/alerts?search="),
        ("Prometheus", "https://gw/query", ""),
        ("Prometheus", "http://p:9090", "/api/v1/"),
        ("Alertmanager", "http://a:9093", "/#/alerts?receiver=x"),
        ("Alertmanager", "https://gw/alerts", "/api/v2"),
        ("The receiver", "https://gw/api/v2", ""),
    ],
)
def test_monitoring_address(server, base, page):
    assert Http(base + page, server_name=server).url == base
