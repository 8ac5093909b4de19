# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The check of targets and series, with a real Prometheus and a real Vault. node_exporter is simulated."""

from __future__ import annotations

import json
from contextlib import ExitStack

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Http
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Prometheus as Client
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.coverage import (
    describe_gaps,
)
from lab.exporter import Exporter
from lab.processes import wait_for
from lab.prometheus import Prometheus

NODE = "node_filesystem_avail_bytes 1\nhost_detection_last_run_timestamp_seconds 1\n"
FAST = {"scrape_interval": "1s", "scrape_timeout": "1s"}


def connect(server):
    return Client(Http(server.url), server.url)


@pytest.fixture(scope="module")
def estate(tmp_path_factory):
    """A Prometheus that has just started, and whose node_exporter job has another name."""
    with ExitStack() as stack:
        node = stack.enter_context(Exporter(lambda _path: NODE))
        empty = stack.enter_context(Exporter(lambda _path: ""))
        invalid = stack.enter_context(Exporter(lambda _path: "<html>"))
        server = Prometheus(tmp_path_factory.mktemp("coverage"))
        jobs = {"prometheus": [f"127.0.0.1:{server.port}"], "node_exporter": [node.address], "loki": [empty.address]}
        server.configure({**jobs, "broken": [invalid.address]}, **FAST)
        stack.callback(server.kill)
        server.start()
        yield connect(server)


def test_the_job_that_has_the_series_is_named(estate):
    (remark,) = describe_gaps(estate, ["prometheus"], {}, wait=90)
    assert "monitoring_rules_jobs: {node: [node_exporter]}" in remark.text


@pytest.mark.parametrize(
    ("component", "names", "expected"),
    [
        ("host_detection", {}, []),
        ("alertmanager", {}, ["these components: alertmanager"]),
        ("alertmanager", {"alertmanager": "broken"}, ["cannot scrape"]),
        ("host_detection", {"node": ["node_exporter", "second"]}, ["job second"]),
        ("loki", {}, ["loki"]),
        ("vault_canary", {}, ["vault_canary"]),
        ("certificates", {}, ["certificates"]),
    ],
)
def test_each_gap_of_an_enabled_component_is_one_remark(estate, component, names, expected):
    remarks = describe_gaps(estate, ["prometheus", component], {"node": "node_exporter", **names}, wait=90)
    assert len(remarks) == len(expected), remarks
    assert all(text in remark.text for text, remark in zip(expected, remarks, strict=True))


def test_a_refused_query_is_an_open_point(estate):
    def proxy(method, path):
        return (403, "forbidden") if "/query" in path else estate._http(method, path)

    (remark,) = describe_gaps(Client(proxy, "proxy"), ["prometheus"], {})
    assert ("403" in remark.text, remark.kind) == (True, "open_point")


def test_a_target_without_a_first_scrape_is_not_reported_as_missing(estate):
    def before_the_first_scrape(method, path):
        return (200, '{"data": {"result": []}}') if "/query" in path else estate._http(method, path)

    wait_for("the discovery", estate.list_targets)
    client = Client(before_the_first_scrape, "new")
    (remark,) = describe_gaps(client, ["prometheus", "loki", "vault_canary"], {}, wait=0)
    assert "not scraped" in remark.text


@pytest.mark.parametrize("dropped", [False, True])
def test_a_replica_label_is_reported_unless_it_is_dropped(tmp_path, dropped):
    server = Prometheus(tmp_path)
    server.configure({}, external_labels={"a": "b", "prometheus_replica": "one"})
    if dropped:
        server._config["alerting"]["alert_relabel_configs"] = [{"action": "labeldrop", "regex": "prometheus_replica"}]
    server.start()
    try:
        remarks = describe_gaps(connect(server), [], {})
    finally:
        server.kill()
    assert ["prometheus_replica" in remark.text for remark in remarks] == ([] if dropped else [True])


def test_only_the_vault_node_without_a_telemetry_block_is_reported(lab, tmp_path):
    cluster = lab.cluster("telemetry", nodes=3, awskms=False, start=False)
    addresses = [address.removeprefix("https://") for address in cluster.addresses]
    config = json.loads(cluster.nodes[2].config_file.read_text())
    del config["telemetry"]
    cluster.nodes[2].config_file.write_text(json.dumps(config))
    job = {
        "scheme": "https",
        "metrics_path": "/v1/sys/metrics",
        "params": {"format": ["prometheus"]},
        "tls_config": {"ca_file": str(cluster.ca_file)},
        "static_configs": [{"targets": addresses}],
    }
    server = Prometheus(tmp_path)
    server.configure({"vault": job}, scrape_interval="2s")
    with ExitStack() as stack:
        stack.callback(cluster.destroy)
        stack.callback(server.kill)
        cluster.start()
        server.start()
        cluster.initialize(wait_voters=False)
        wait_for("two scrapes", lambda: len(server.query("count by (instance) (vault_core_unsealed)")) == 2, 60)
        (remark,) = describe_gaps(connect(server), ["vault"], {}, wait=90)
    assert [address in remark.text for address in addresses] == [False, False, True]
