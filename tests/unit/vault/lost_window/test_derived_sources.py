# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The sources of a review follow from the outputs of the nodes, and a kit keeps them. Ansible is simulated."""

from dataclasses import asdict
from types import SimpleNamespace

import pytest
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.audit_sources import (
    KIT_VARIABLE,
    list_sources,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import PUBLIC_VARIABLES
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.sources import build_sources
from ansible_collections.custodes.security_dr.plugins.plugin_utils.logs import audit_sources as lookups
from ansible_collections.custodes.security_dr.plugins.plugin_utils.logs.audit_shipping import read_shipping
from ansible_collections.custodes.security_dr.plugins.plugin_utils.logs.audit_sources import advise_on_kit
from unit.vault.kit.test_current_kit import kit, variables  # noqa: F401
from unit.vault.kit.test_kit import CERTIFICATE, REQUEST, path, source, write  # noqa: F401

FILE = "/srv/audit/vault.json"
LOKI = {"type": "loki", "host": "loki.test", "port": 3100, "token_env": "TOKEN"}
OUTPUTS = {
    "fluent_bit_primary": LOKI,
    "fluent_bit_secondary": {"type": "opensearch", "host": "search.test", "port": 9200},
    "fluent_bit_secrets": {"TOKEN": "sesame-of-loki"},
    "log_pipeline_search": {"secondary": {"user": "reader", "password": "sesame-of-search"}},
    "vault_server_audit_file": FILE,
}


def derive(**nodes):
    task_vars = {"groups": {"vault": list(nodes)}, "hostvars": nodes, "playbook_dir": "/nonexistent"}
    shipping, problems = read_shipping(task_vars)
    return build_sources(list_sources(shipping)), problems


@pytest.mark.parametrize(
    ("hostname", "file", "counts"),
    [
        ("lost", FILE, True),
        ("lost.example.com", f"{FILE}.1", True),
        ("ip-10-0-0-1", "/var/lib/fluent-bit/storage/tail-0a.rotated.77.vault.json.1", True),
        ("lost-2", FILE, False),
        ("web", FILE, False),
        ("lost", "/var/log/app/vault.json", False),
    ],
)
def test_only_the_audit_file_of_a_node_counts(hostname, file, counts):
    reached = {**OUTPUTS, "__vault_lost_window_node": {"observation": {"hostname": "ip-10-0-0-1"}}}
    sources, problems = derive(lost=OUTPUTS, reached=reached)
    entry = SimpleNamespace(envelope={"hostname": hostname, "file": file})
    assert ([one.accepts(entry) for one in sources], problems) == ([counts, counts], [])


def test_the_sources_have_the_logins_and_the_labels_of_the_outputs():
    loki, search = (one.backend for one in derive(one=OUTPUTS)[0])
    assert (loki.token, loki.query) == ("sesame-of-loki", r'{job="fluent-bit", host=~`one|one\..*`}')
    assert (search.url, search.query, search.user) == ("https://search.test:9200", "logs", "reader")
    relabeled = derive(one={**OUTPUTS, "fluent_bit_primary": {**LOKI, "labels": {"host": "other"}}})[0][0]
    assert relabeled.backend.query == '{job="fluent-bit"}'


def test_a_second_site_adds_its_backend_and_one_without_a_search_is_reported():
    elsewhere = {**OUTPUTS, "fluent_bit_primary": {**LOKI, "host": "b.test"}}
    assert [one.backend.name for one in derive(a=OUTPUTS, b=elsewhere)[0]] == ["primary", "primary-2", "secondary"]
    sources, problems = derive(one={**OUTPUTS, "log_pipeline_search": {"secondary": False}})
    assert (len(sources), len(problems)) == (1, 1)
    assert derive(one={}) == ([], [])


def test_a_kit_keeps_the_backends_and_the_names_of_lost_nodes(kit, variables, tmp_path):  # noqa: F811
    (ca_file := tmp_path / "ca.pem").write_text(CERTIFICATE)
    node = variables["hostvars"]["vault-1"]
    variables["playbook_dir"] = str(tmp_path)
    variables["hostvars"]["vault-1"] = {**node, **OUTPUTS, "fluent_bit_primary": {**LOKI, "ca_file": str(ca_file)}}
    assert advise_on_kit(variables) != []
    assert kit.write("password", asdict(REQUEST))["changed"]
    assert not kit.write("password", asdict(REQUEST))["changed"]
    assert advise_on_kit(variables) == []
    assert "sesame" not in (kit.path / PUBLIC_VARIABLES).read_text()

    # A takeover has new hosts, and none of the operator's variables.
    ca_file.unlink()
    variables["groups"]["vault"] = ["new"]
    variables["hostvars"]["new"] = node
    kit.write("password", asdict(REQUEST))
    loki, search = list_sources(kit.read("password")["variables"][KIT_VARIABLE])
    assert (loki["token"], search["password"]) == ("sesame-of-loki", "sesame-of-search")
    assert loki["ca_cert"] == str(kit.path / "log-ca.pem")
    assert {"vault-1", "new"} <= set(search["match"]["hostname"])
    assert FILE in search["match"]["file"]


@pytest.mark.parametrize("given", [[], [{"name": "mine", "type": "audit_file", "url": "/audit"}]])
def test_the_variable_replaces_the_derived_sources_even_if_it_is_empty(given):
    known = {"vault_lost_window_sources": given, "vault_kit_url": "https://vault:8200"}
    assert lookups.list_sources(known, Templar(DataLoader(), known)) == given
