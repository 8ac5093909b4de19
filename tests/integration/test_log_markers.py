# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Log and find markers, with two simulated Loki instances, a file, and fixed responses."""

from __future__ import annotations

import json
import re
import shutil
import sys
import threading
import time
import uuid
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.search import pattern
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.marker import new_marker
from integration.run_ansible import Ansible, Task, task
from lab.loki import Loki
from lab.pki import Authority
from lab.playbook import Playbook
from lab.processes import free_port, wait_for
from lab.receiver import Receiver


@pytest.fixture(scope="module")
def loki_servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Loki, Loki, str]]:
    directory = tmp_path_factory.mktemp("loki_servers")
    authority = Authority(directory / "pki")
    pair = Loki(directory / "one", authority=authority), Loki(directory / "two", authority=authority)
    for loki in pair:
        loki.start()
    yield (*pair, str(authority.ca_file))
    for loki in pair:
        loki.kill()


def push(loki: Loki, ca_file: str, line: str, job: str = "fluent-bit") -> None:
    body = {"streams": [{"stream": {"job": job}, "values": [[str(time.time_ns()), line]]}]}
    requests.post(f"{loki.url}/loki/api/v1/push", json=body, verify=ca_file, timeout=5).raise_for_status()


def count_queries(loki: Loki, ca_file: str) -> float:
    """Return the number of range queries that Loki has answered."""
    metrics = requests.get(f"{loki.url}/metrics", verify=ca_file, timeout=5).text
    count_pattern = r'^loki_request_duration_seconds_count\{[^}]*route="loki_api_v1_query_range"[^}]*\} (\S+)$'
    return sum(float(count) for count in re.findall(count_pattern, metrics, re.MULTILINE))


def backend(name: str, loki: Loki, ca_file: str) -> dict[str, Any]:
    return {"name": name, "type": "loki", "url": loki.url, "ca_cert": ca_file}


def make_playbook(tmp_path: Path, name: str) -> Playbook:
    inventory = tmp_path / "hosts.json"
    inventory.write_text(json.dumps({"all": {"hosts": {"one": {"ansible_connection": "local"}}}}))
    variables = {
        "ansible_python_interpreter": sys.executable,
        "ansible_become": False,
        "fluent_bit_config_directory": str(tmp_path / "etc"),
    }
    return Playbook(variables, tmp_path / "run", inventory, f"playbooks/{name}.yml")


def test_the_playbook_fails_for_the_backend_without_the_line(tmp_path: Path) -> None:
    """The backends are files. The host writes its marker directly to the first one."""
    backends = [{"name": name, "type": "file", "url": str(tmp_path / name)} for name in ("first", "second")]
    (tmp_path / "second").touch()
    result = make_playbook(tmp_path, "prove_log_pipeline").run(
        log_pipeline_backends=backends, log_pipeline_marker_file=str(tmp_path / "first"), log_pipeline_wait=0
    )
    assert result.rc != 0
    assert f"one: second did not return the line {(tmp_path / 'first').read_text().split()[-1]}" in result.flat_output


def test_the_proof_searches_the_backends_of_the_outputs(tmp_path, loki_servers):
    primary, secondary, ca_file = loki_servers
    outputs = {
        f"fluent_bit_{name}": {"type": "loki", "host": url.hostname, "port": url.port, "ca_file": "ca.pem"}
        for name, url in (("primary", urlsplit(primary.url)), ("secondary", urlsplit(secondary.url)))
    }
    inventory = tmp_path / "hosts.json"
    inventory.write_text(json.dumps({"all": {"hosts": {"one": {"ansible_connection": "local", **outputs}}}}))
    variables = {"ansible_python_interpreter": sys.executable, "ansible_become": False}
    playbook = Playbook(variables, tmp_path / "run", inventory, "playbooks/prove_log_pipeline.yml")
    shutil.copy(ca_file, playbook.cwd / "ca.pem")
    expected = [count_queries(loki, ca_file) + 1 for loki in (primary, secondary)]
    result = playbook.run("--check", log_pipeline_marker_file=str(tmp_path / "app.log"))
    assert result.rc == 0, result.output
    assert [count_queries(loki, ca_file) for loki in (primary, secondary)] == expected


@pytest.mark.parametrize(("binary", "problem"), [("/none", "set fluent_bit_binary"), ("/bin/true", "Cannot search")])
def test_check_mode_fails_like_the_real_run(tmp_path, binary, problem):
    port = free_port()
    backends = [{"name": name, "type": "loki", "url": f"http://127.0.0.1:{port}"} for name in ("one", "two")]
    outputs = {
        f"fluent_bit_{name}": {"type": "http", "host": host, "port": port, "tls": False}
        for name, host in (("primary", "127.0.0.1"), ("secondary", "127.0.0.2"))
    }
    result = make_playbook(tmp_path, "deploy_log_pipeline").run(
        "--check", log_pipeline_backends=backends, log_pipeline_marker_file=str(tmp_path / "app.log"),
        fluent_bit_binary=binary, fluent_bit_metrics_port=port, fluent_bit_outage_hours=0.1,
        fluent_bit_queue_max_bytes=100_000_000, fluent_bit_dead_letter_max_bytes=0, **outputs,
    )  # fmt: skip
    assert result.rc != 0
    assert problem in result.flat_output, result.output
    assert "Cannot reach the primary output" in result.flat_output


def test_the_playbook_writes_a_manifest(tmp_path: Path) -> None:
    manifest = tmp_path / "map.yml"
    outputs = {
        f"fluent_bit_{name}": {"type": "http", "host": host, "port": 1, "tls": False}
        for name, host in (("primary", "127.0.0.2"), ("secondary", "127.0.0.3"))
    }
    playbook = make_playbook(tmp_path, "deploy_log_pipeline")
    result = playbook.run(fluent_bit_manifest=str(manifest), **outputs)
    assert result.rc == 0, result.output
    assert all(output["host"] in manifest.read_text() for output in outputs.values())


def test_delivery_check_is_skipped_when_the_pipeline_is_removed(tmp_path: Path) -> None:
    playbook = make_playbook(tmp_path, "deploy_log_pipeline")
    removed = playbook.run("--check", fluent_bit_state="absent")
    assert removed.rc == 0, removed.output
    assert "PLAY [Verify log delivery]" in removed.output
    assert "changed=0" in removed.output
    refused = playbook.run("--check", "-e", "fluent_bit_outage_hours=0.5")
    assert refused.rc != 0
    assert "Set fluent_bit_primary" in refused.flat_output
    backends = [{"name": name, "type": "loki", "url": "http://127.0.0.1:1"} for name in ("one", "two")]
    outputs = {
        f"fluent_bit_{name}": {"type": "http", "host": host, "port": 1, "tls": False}
        for name, host in (("primary", "127.0.0.1"), ("secondary", "127.0.0.2"))
    }
    # Values from -e are strings. An outage of half an hour needs a queue of 295 MB for one input.
    result = playbook.run(
        "--check", "-e", "fluent_bit_outage_hours=0.5", "-e", "fluent_bit_install=false",
        log_pipeline_backends=backends, fluent_bit_queue_max_bytes=170_000_000, **outputs,
        fluent_bit_inputs=[{"type": "journal"}],
    )  # fmt: skip
    assert "an outage of 1800 s at 100000 bytes per second needs 294672960" in result.flat_output


def test_the_module_waits_for_a_late_line(loki_servers: tuple[Loki, Loki, str], ansible: Ansible) -> None:
    primary, secondary, ca_file = loki_servers
    marker = f"drill-{uuid.uuid4()}"
    push(primary, ca_file, f"a line with {marker} in it")
    before = count_queries(secondary, ca_file)

    def push_after_the_first_query() -> None:
        wait_for("a query without a match", lambda: count_queries(secondary, ca_file) > before)
        push(secondary, ca_file, marker)

    push_thread = threading.Thread(target=push_after_the_first_query)
    push_thread.start()
    (result,) = ansible.run(
        [
            task(
                "_call",
                on_host="logs.tasks.find_marker",
                marker=marker,
                backends=[backend("one", primary, ca_file), backend("two", secondary, ca_file)],
            )
        ]
    )
    push_thread.join()
    assert {name: status["found"] for name, status in result["backends"].items()} == {"one": True, "two": True}
    assert count_queries(secondary, ca_file) >= before + 2


def test_reports_missing_lines_and_backend_outages(loki_servers: tuple[Loki, Loki, str], ansible: Ansible) -> None:
    primary, _secondary, ca_file = loki_servers
    down = {"name": "down", "type": "loki", "url": "https://127.0.0.1:1", "ca_cert": ca_file}
    marker = f"drill-{uuid.uuid4()}"
    failed, optional = ansible.run(
        [
            task(
                "_call",
                on_host="logs.tasks.find_marker",
                marker=marker,
                wait=0,
                backends=[backend("one", primary, ca_file), down],
            ),
            task("_call", on_host="logs.tasks.find_marker", marker=marker, wait=0, required=False, backends=[down]),
        ]
    )
    assert (
        f"one, down did not return the line {marker} within 0 seconds. one responded but did not return the line. "
        "down " in (failed["msg"])
    )
    assert "Connection refused" in optional["backends"]["down"]["problem"]
    assert optional["summary"].startswith("down not found after ")


def test_a_logged_query_does_not_match(loki_servers: tuple[Loki, Loki, str], ansible: Ansible) -> None:
    """Loki logs its queries, and its own log is shipped to it."""
    primary, _secondary, ca_file = loki_servers
    marker = f"drill-{uuid.uuid4()}"
    logged = f'level=info msg=query query="{{job=\\"fluent-bit\\"}} |~ `{pattern(marker)}`"'
    push(primary, ca_file, logged)
    backend_options = backend("one", primary, ca_file)
    (first,) = ansible.run(
        [
            task(
                "_call",
                on_host="logs.tasks.find_marker",
                marker=marker,
                wait=0,
                required=False,
                backends=[backend_options],
            )
        ]
    )
    push(primary, ca_file, marker, job="other")
    (second,) = ansible.run(
        [
            task(
                "_call",
                on_host="logs.tasks.find_marker",
                marker=marker,
                wait=0,
                required=False,
                backends=[backend_options],
            )
        ]
    )
    backend_options["query"] = '{job="other"}'
    (third,) = ansible.run(
        [task("_call", on_host="logs.tasks.find_marker", marker=marker, wait=10, backends=[backend_options])]
    )
    assert [run["backends"]["one"]["found"] for run in (first, second, third)] == [False, False, True]


def test_a_line_that_mentions_the_marker_is_not_the_line(
    loki_servers: tuple[Loki, Loki, str], ansible: Ansible
) -> None:
    primary, _secondary, ca_file = loki_servers
    marker = new_marker()
    search = task(
        "_call",
        on_host="logs.tasks.find_marker",
        marker=marker,
        wait=0,
        required=False,
        backends=[backend("one", primary, ca_file)],
    )
    push(primary, ca_file, json.dumps({"MESSAGE": f"ok: [localhost] => (item=web-1: {marker})"}))
    (before,) = ansible.run([search])
    push(primary, ca_file, json.dumps({"MESSAGE": f"custodes: log delivery check {marker}"}))
    (after,) = ansible.run([search])
    assert "mention the marker" in before["backends"]["one"]["problem"]
    assert after["backends"]["one"]["found"]


def test_reports_an_unknown_certificate_authority_and_a_wrong_address(
    loki_servers: tuple[Loki, Loki, str], ansible: Ansible
) -> None:
    primary, _secondary, ca_file = loki_servers
    marker, token = f"drill-{uuid.uuid4()}", "t0ken-of-the-test"
    unknown = {**backend("one", primary, ca_file), "token": token}
    del unknown["ca_cert"]
    wrong_url = {**backend("one", primary, ca_file), "url": f"{primary.url}/elsewhere", "token": token}
    search = {**backend("one", primary, ca_file), "type": "elasticsearch", "token": token}
    runs = ansible.run(
        [
            task("_call", on_host="logs.tasks.find_marker", marker=marker, wait=0, backends=[backend_options])
            for backend_options in (unknown, wrong_url, search)
        ]
    )
    messages = [run["msg"] for run in runs]
    assert "certificate verify failed" in messages[0]
    assert "returned HTTP 404. Check the url option." in messages[1]
    assert "returned HTTP 404. Check the url option." in messages[2]


def test_rejects_responses_that_do_not_prove_a_delivery(ansible: Ansible) -> None:
    marker = f"drill-{uuid.uuid4()}"

    def make_task(**changed: Any) -> Task:
        backend_options = {
            "name": "own",
            "type": "http",
            "url": f"{receiver.http}/own?q={{marker}}",
            "token": "t0ken-x",
            **changed,
        }
        return task("_call", on_host="logs.tasks.find_marker", marker=marker, wait=0, backends=[backend_options])

    class Echo(BaseHTTPRequestHandler):
        """Repeats the query in the response, as many APIs do."""

        def do_GET(self) -> None:
            self.send_response(200)
            self.end_headers()
            self.wfile.write(self.path.encode())

        def log_message(self, *_arguments: object) -> None:
            pass

    echo = ThreadingHTTPServer(("127.0.0.1", 0), Echo)
    threading.Thread(target=echo.serve_forever, args=(0.05,), daemon=True).start()
    with Receiver() as receiver:
        runs = ansible.run([make_task(url=f"http://127.0.0.1:{echo.server_port}/?q={{marker}}")])
        for response in (302, 401, 429, 503, "close"):
            receiver.answer("own", response)
            runs += ansible.run([make_task()])
    echo.shutdown()
    echo.server_close()
    for run, message in zip(
        runs,
        (
            "echoes the query in its response, so a match does not prove that the line exists",
            "returned HTTP 302. Check the url option.",
            "returned HTTP 401. Check its credentials.",
            "returned HTTP 429. It is reachable, but temporarily unavailable.",
            "returned HTTP 503. It is reachable, but temporarily unavailable.",
            "is not responding: Remote end closed connection without response",
        ),
    ):
        assert run["failed"]
        assert message in run["msg"]


def test_a_line_is_appended_to_a_file(tmp_path: Path, ansible: Ansible) -> None:
    file = tmp_path / "app.log"
    start_time = time.time()
    check_run, sent, rerun, refused = ansible.run(
        [
            task("_call", on_host="logs.tasks.write_marker", check=True, file=str(file)),
            task("_call", on_host="logs.tasks.write_marker", file=str(file)),
            task("_call", on_host="logs.tasks.write_marker", file=str(file), format="cri"),
            task("_call", on_host="logs.tasks.write_marker", file=str(tmp_path / "none" / "app.log")),
        ]
    )
    assert check_run["changed"]
    assert "marker" not in check_run
    first, second = file.read_text().splitlines()
    assert first.endswith(f" {sent['marker']}")
    assert second.endswith(f" {rerun['marker']}")
    assert start_time <= sent["time"] <= time.time()
    assert "Specify a regular file in an existing directory" in refused["msg"]
    backend_options = {"name": "file", "type": "file", "url": str(file)}
    (result,) = ansible.run(
        [
            task(
                "_call",
                on_host="logs.tasks.find_marker",
                marker=sent["marker"],
                since=sent["time"],
                backends=[backend_options],
            )
        ]
    )
    assert result["summary"].startswith("file after ")


def test_finds_the_marker_in_a_file_in_an_index_and_with_a_custom_query(tmp_path: Path, ansible: Ansible) -> None:
    marker = f"drill-{uuid.uuid4()}"
    (tmp_path / "all.log").write_text(f"one\n{json.dumps({'log': marker})}\n")
    with Receiver() as receiver:
        receiver.answer("logs/_search", body={"hits": {"hits": [{"_source": {"log": marker}}]}})
        receiver.answer("query", body={"matches": [{"message": marker}]})
        (result,) = ansible.run(
            [
                task(
                    "_call",
                    on_host="logs.tasks.find_marker",
                    marker=marker,
                    wait=0,
                    backends=[
                        {"name": "file", "type": "file", "url": str(tmp_path / "all.log")},
                        {
                            "name": "search",
                            "type": "opensearch",
                            "url": receiver.http,
                            "query": "logs",
                            "token": "t0ken-x",
                        },
                        {"name": "own", "type": "http", "url": f"{receiver.http}/query", "query": '{"q": "{marker}"}'},
                    ],
                )
            ]
        )
        assert all(status["found"] for status in result["backends"].values()), result
        (request,) = receiver.arrived("logs/_search")
        assert marker not in json.dumps(request.body)
        assert receiver.arrived("query")[0].body == {"q": marker}
