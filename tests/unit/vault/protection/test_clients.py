# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test what the kit records about the clients. The cluster is simulated."""

from pathlib import Path
from types import SimpleNamespace

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import clients
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.nodes import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes import shared_addresses
from unit.vault.protection.estate import CA, Estate

FRONT, OTHER, NODE = "https://vault.test:8200", "https://other.test", "https://a.nodes.test:8200"


def make_run(url, *, names="ab", api_addr="", kit=None, variables=None, **fields):
    hosts = [Host(name, {}, {"hostname": name, "server": {"api_addr": api_addr}}) for name in names]
    nodes = {name: SimpleNamespace(url=f"https://{name}.internal:8200") for name in names}
    cluster = SimpleNamespace(nodes=nodes, has_one_node=len(names) == 1, health=SimpleNamespace(cluster_id="prod"))
    admin = {"url": url, "ca_cert": "/shell.pem"}
    return Run(variables or {}, admin, print, print, print, print, hosts, kit=kit or {}, **fields), cluster


def record(url, **options):
    return clients.describe_clients(*make_run(url, **options))[clients.RECORDED]


@pytest.mark.parametrize(
    ("url", "options", "expected"),
    [
        (f"{FRONT}/ui/", {}, FRONT),
        (NODE, {}, ""),
        (NODE, {"names": "a"}, NODE),
        ("https://127.0.0.1:8200", {"names": "a"}, ""),
        (NODE, {"api_addr": FRONT}, FRONT),
        (NODE, {"kit": {clients.RECORDED: {"url": FRONT}}}, FRONT),
        (OTHER, {"kit": {clients.RECORDED: {"url": FRONT}}}, OTHER),
        (OTHER, {"kit": {"vault_client_addr": FRONT}}, FRONT),
        (OTHER, {"variables": {"vault_client_addr": "vault.test:8200"}}, FRONT),
    ],
)
def test_the_address_is_one_that_outlives_the_nodes(url, options, expected):
    assert record(url, **options) == {"url": expected, "client_ca_cert": "/shell.pem"}


def test_a_run_in_the_kit_does_not_take_its_own_connection_for_that_of_the_clients():
    recorded = {"url": FRONT, "client_ca_cert": "/kit/client-ca.pem"}
    assert record(OTHER, kit={clients.RECORDED: recorded}, is_in_kit=True) == recorded


def check(url, **options):
    remarks = []
    run, cluster = make_run(url, consent=Consent(report=remarks.append), **options)
    del run.admin["ca_cert"]
    clients.check_clients(run, cluster)
    return [remark.text for remark in remarks]


@pytest.mark.parametrize(("ids", "points"), [(["prod"], 0), (["staging"], 1), ([None], 1), (["prod", "copy"], 1)])
def test_a_chosen_address_must_lead_to_the_cluster(vault, monkeypatch, ids, points):
    monkeypatch.setattr(shared_addresses, "resolve_name", lambda _name: [])
    for cluster_id in ids:
        vault.on("GET", "sys/health", {"cluster_id": cluster_id}, at=FRONT)
    assert len(check(NODE, variables={"vault_client_addr": FRONT})) == points


@pytest.mark.parametrize(("variable", "points"), [("HTTPS_PROXY", 1), ("VAULT_PROXY_ADDR", 0)])
def test_an_address_that_works_only_through_the_shell_s_proxy_is_an_open_point(vault, monkeypatch, variable, points):
    monkeypatch.setenv(variable, "http://proxy.test:3128")
    vault.on("GET", "sys/health", raises=requests.ConnectionError("refused"))
    assert ["ignores HTTPS_PROXY" in text for text in check(FRONT)] == [True] * points


def test_the_kit_has_its_own_copy_of_the_ca_and_hides_the_commands(tmp_path, monkeypatch):
    estate = Estate(tmp_path, monkeypatch)
    store = {"url": "s3://backups/prod", "access_key": "a", "secret_key": "b"}
    estate.protect({"vault_store": store, "vault_client_ca_cert": str(CA), "vault_certificate_command": "sign sesame"})
    assert Path(estate.kit[clients.RECORDED]["client_ca_cert"]).parent == estate.kit_path
    assert estate.kit["vault_certificate_command"] == "sign sesame"
    assert "sesame" not in (estate.kit_path / "group_vars/all/cluster.yml").read_text()
