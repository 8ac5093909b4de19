# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The searches and the indices that follow from Fluent Bit's outputs."""

from __future__ import annotations

from functools import partial

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.access import Access
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import operator_path
from ansible_collections.custodes.security_dr.plugins.plugin_utils.logs.searches import find_shared_search

LOKI = {"type": "loki", "host": "loki", "port": 3100, "token_env": "TOKEN"}
SEARCH = {"type": "opensearch", "host": "search", "port": "9200", "user": "shipper", "token_env": "TOKEN"}
VARIABLES = {"fluent_bit_primary": LOKI, "fluent_bit_secondary": SEARCH, "fluent_bit_secrets": {"TOKEN": "s3cret\n"}}


@pytest.fixture
def access(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    resolve = partial(operator_path, variables={"playbook_dir": str(tmp_path / "playbooks")})
    (tmp_path / "ca.pem").touch()

    def create(from_controller=True, **variables):
        return Access({**VARIABLES, **variables}.get, resolve, from_controller)

    return create


@pytest.mark.parametrize(
    ("output", "expected"),
    [
        (LOKI, {"type": "loki", "url": "https://loki:3100", "query": '{job="fluent-bit"}', "token": "s3cret"}),
        ({**LOKI, "uri": "a/loki/api/v1/push", "tenant": 7}, {"url": "https://loki:3100/a", "tenant": "7"}),
        ({**LOKI, "host": "::1", "tls": "no", "ca_file": "unused"}, {"url": "http://[::1]:3100"}),
        ({**LOKI, "labels": {"job": "hosts"}}, {"query": '{job="hosts"}'}),
        ({**LOKI, "labels": {"job": "$unit"}}, {"query": '{job=~".+"}'}),
        ({"preset": "grafana_cloud", "host": "g", "user": 1, "token_env": "TOKEN"}, {"url": "https://g:443"}),
        (SEARCH, {"type": "opensearch", "query": "logs", "user": "shipper", "password": "s3cret"}),
        ({**SEARCH, "type": "es", "uri": "/a/_bulk"}, {"type": "elasticsearch", "url": "https://search:9200/a"}),
        ({**SEARCH, "index": "logs-${HOSTNAME}"}, {"query": "logs-*"}),
    ],
)
def test_the_search_follows_from_the_output(access, output, expected):
    assert access(fluent_bit_primary=output).list_searches()[0].items() >= expected.items()


def test_a_login_for_reading_replaces_the_whole_login_of_the_output(access):
    given = {"primary": {"user": "reader", "password": "other"}}
    search = access(log_pipeline_search=given, fluent_bit_secrets=None).find_search("primary")
    assert (search["user"], search["password"], search.get("token")) == ("reader", "other", None)


def test_another_api_does_not_get_the_login_of_the_output(access):
    given = {"type": "http", "url": "https://query/{marker}"}
    backends = access(fluent_bit_primary={**LOKI, "type": "http"}, log_pipeline_search={"primary": given})
    assert backends.find_search("primary") == {"name": "primary", **given}


def test_listed_backends_win_and_only_the_controller_resolves_their_paths(access, tmp_path):
    listed = [{"name": "one", "ca_cert": "ca.pem"}, {"name": "two"}]
    assert access(from_controller=False, log_pipeline_backends=listed).list_searches() == listed
    assert access(log_pipeline_backends=listed).list_searches()[0]["ca_cert"] == str(tmp_path / "ca.pem")


@pytest.mark.parametrize(
    ("variables", "advice"),
    [
        ({"fluent_bit_secondary": {}}, "fluent_bit_secondary"),
        ({"fluent_bit_primary": {**LOKI, "type": "http"}}, "type and url"),
        ({"fluent_bit_primary": {**LOKI, "uri": "/ingest"}}, "type and url"),
        ({"fluent_bit_primary": {**LOKI, "type": "es"}}, "user and password"),
        ({"fluent_bit_primary": {**LOKI, "token_env": "s3cret"}}, "fluent_bit_secrets"),
        ({"fluent_bit_primary": {**LOKI, "ca_file": "/only/on/hosts.pem"}}, "ca_cert"),
        ({"fluent_bit_primary": {**LOKI, "ca_file": "ca.pem"}, "from_controller": False}, "ca_cert"),
        ({"log_pipeline_search": {"primary": {"token:s3cret": None}}}, "unknown option"),
        ({"log_pipeline_search": {"loki": {}}}, "primary, secondary"),
    ],
)
def test_a_search_that_does_not_follow_names_the_missing_setting(access, variables, advice):
    with pytest.raises(LogsError, match=advice) as error:
        access(**variables).list_searches()
    assert "s3cret" not in str(error.value)


def test_an_index_takes_its_server_from_the_output(access, tmp_path):
    items = [{"output": "secondary", "token": "admin"}, {"url": "https://other"}]
    output = {**SEARCH, "index": "web", "ca_file": "ca.pem"}
    assert access(fluent_bit_secondary=output, fluent_bit_indices=items).list_indices() == [
        {"url": "https://search:9200", "index": "web", "token": "admin", "ca_cert": str(tmp_path / "ca.pem")},
        {"url": "https://other"},
    ]


@pytest.mark.parametrize("item", [{}, {"output": "primary"}, {"output": "third"}])
def test_an_index_without_a_search_server_is_refused(access, item):
    with pytest.raises(LogsError, match="fluent_bit_indices"):
        access(fluent_bit_indices=[item]).list_indices()


def test_the_addresses_need_no_secret(access):
    addresses = access(fluent_bit_secrets=None).list_addresses()
    assert [address["url"] for address in addresses] == ["https://loki:3100", "https://search:9200"]


@pytest.mark.parametrize("hosts", ["ac", "ad", ""])
def test_the_drill_gets_only_a_backend_that_all_its_hosts_share(hosts):
    variables = {"hostvars": {"a": VARIABLES, "b": VARIABLES, "c": {**VARIABLES, "fluent_bit_primary": SEARCH}}}
    assert find_shared_search("primary", ["a", "b"], {}, variables)["url"] == "https://loki:3100"
    with pytest.raises(LogsError):
        find_shared_search("primary", list(hosts), {}, variables)
