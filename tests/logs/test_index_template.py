# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Fluent Bit ships to real search servers, with and without the index template."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.logs import marker
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import search as backends
from integration.run_ansible import Ansible, task
from lab.local_pipeline import LocalPipeline, send
from lab.playbook import Playbook
from lab.processes import free_port, wait_for
from lab.search import SearchServer

pytestmark = pytest.mark.usefixtures("fluent_bit_path")


@pytest.fixture(scope="module", params=["opensearch", "elasticsearch"])
def server(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[SearchServer]:
    node = SearchServer(tmp_path_factory.mktemp(request.param), request.param)
    node.start()
    yield node
    node.kill()


def output(server: SearchServer, index: str, kind: str = "opensearch") -> dict[str, Any]:
    return {"type": kind, "host": "127.0.0.1", "port": server.port, "tls": False, "index": index}


def send_otlp(port: int, *records: dict[str, Any]) -> None:
    body = {"resourceLogs": [{"scopeLogs": [{"logRecords": records}]}]}
    requests.post(f"http://127.0.0.1:{port}/v1/logs", json=body, timeout=30).raise_for_status()


def test_without_the_template_a_date_blocks_the_index(server: SearchServer, ansible: Ansible, tmp_path: Path) -> None:
    """The lines wait in the queue, and arrive when the operator follows the module's advice."""
    with LocalPipeline(tmp_path, primary=output(server, "bare")) as pipeline:
        pipeline.append("2026-11-28")
        wait_for("the first line", lambda: server.count("bare") == 1)
        pipeline.append("not a date")
        wait_for("a retry", lambda: pipeline.fluent_bit.count("fluentbit_output_retries_total", "primary") > 0)
        pipeline.fluent_bit.stop()
    assert server.count("bare") == 1
    refused, created = ansible.run(
        [
            task("_call", on_host="logs.backends.tasks.ensure_index", url=server.url, index=name)
            for name in ("bare", "bare-2")
        ]
    )
    assert "maps log as date" in refused["msg"]
    assert created["changed"]
    with LocalPipeline(tmp_path, primary=output(server, "bare-2")):
        wait_for("the queued line", lambda: any(line["log"] == "not a date" for line in server.documents("bare-2")))


@pytest.mark.parametrize(("kind", "stream"), [("opensearch", False), ("es", False), ("opensearch", True), ("es", True)])
def test_every_line_of_every_input_is_accepted_and_found(
    server: SearchServer, ansible: Ansible, tmp_path: Path, kind: str, stream: bool
) -> None:
    if stream and server.product == "elasticsearch":
        pytest.skip("The lab's Elasticsearch has no data streams.")
    index, syslog, otlp = f"{kind}-{stream}".lower(), free_port(), free_port()
    assert ansible.run(
        [task("_call", on_host="logs.backends.tasks.ensure_index", url=server.url, index=index, data_stream=stream)]
    )[0]["changed"]
    container = tmp_path / f"pod_namespace_app-{'0' * 64}.log"
    container.touch()
    inputs = [
        {"type": "files", "path": str(tmp_path / "app.log")},
        {"type": "containers", "path": str(container)},
        {"type": "syslog", "port": syslog, "framing": "newline"},
        {"type": "opentelemetry", "port": otlp},
    ]
    markers = [marker.new_marker() for _source in inputs]
    text = [f"custodes: log delivery check {value}" for value in markers]
    with LocalPipeline(tmp_path, inputs=inputs, primary=output(server, index, kind)) as pipeline:
        pipeline.append("2026-11-28")
        wait_for("the first line", lambda: server.count(index) == 1)
        pipeline.append("not a date", "42", '{"log": {"a": 1}}', "x" * 100_000)
        with pipeline.log.open("ab") as log:
            log.write(b"binary \xff\xfe\x01 \xed\xa0\x80 \xc3\n")
        marker.append_to_file(markers[0], str(pipeline.log))
        marker.append_to_file(markers[1], str(container), "cri")
        send(syslog, f"<14>1 - 2026-11-28 app 1 - - 1\n<14>1 - host app x - - {text[2]}\n".encode())
        attributes = [{"key": f"key{number}", "value": {"intValue": "1"}} for number in range(1500)]
        nested = {"kvlistValue": {"values": [{"key": "_id", "value": {"stringValue": "a"}}]}}
        send_otlp(otlp, {"body": nested, "attributes": attributes}, {"body": {"stringValue": text[3]}})
        wait_for("all lines", lambda: server.count(index) == 12)
    backend = backends.Backend("x", server.product, server.url, index)
    # No line is newer than this time, so only a query can find the line.
    assert all(backends.contains_marker(backend, value, 4e9) for value in markers)


@pytest.mark.parametrize("kind", ["opensearch", "es"])
def test_an_index_with_a_date_stores_every_line(server: SearchServer, tmp_path: Path, kind: str) -> None:
    index, name = f"daily-{kind}-%Y.%m.%d", marker.new_marker()
    with LocalPipeline(tmp_path, primary=output(server, index, kind)) as pipeline:
        pipeline.append(*(f"line {number}" for number in range(7)))
        marker.append_to_file(name, str(pipeline.log))
        wait_for("all lines", lambda: server.count(f"daily-{kind}-20*.*.*") == 8)
    assert backends.contains_marker(backends.Backend("x", server.product, server.url, index), name, 4e9)


def test_the_role_sets_up_the_indices_of_all_hosts(server: SearchServer, tmp_path: Path) -> None:
    hosts = {
        name: {"fluent_bit_indices": [{"url": server.url, "index": index, "user": "a", "password": "s3cret-value"}]}
        for name, index in (("one", "web"), ("two", "web"), ("three", "db"))
    }
    inventory = tmp_path / "hosts.json"
    inventory.write_text(json.dumps({"all": {"hosts": {"none": {}, **hosts}}}))
    play = tmp_path / "play.json"
    play.write_text(json.dumps([{"hosts": "all", "gather_facts": False, "roles": ["custodes.security_dr.fluent_bit"]}]))
    variables = {
        "ansible_python_interpreter": sys.executable, "ansible_connection": "local",
        "fluent_bit_manifest": str(tmp_path / "map.yaml"), "fluent_bit_primary": output(server, "web"),
        "fluent_bit_secondary": {**output(server, "db"), "host": "127.0.0.2"},
    }  # fmt: skip
    playbook = Playbook(variables, tmp_path / "run", inventory, str(play))
    result = playbook.run("-vvv")
    assert result.rc == 0, result.output
    assert "s3cret" not in result.output
    assert result.output.count("write the index template custodes-web") == 1
    assert {index["mappings"]["dynamic"] for index in server.request("GET", "/web,db").values()} == {"false"}
    misspelled = playbook.run("-vvv", fluent_bit_indices=[{"url": server.url, "retension": "7d", "token": "s3cret-x"}])
    assert misspelled.rc != 0
    assert "Cannot set up the indices" in misspelled.output
    assert "s3cret" not in misspelled.output
