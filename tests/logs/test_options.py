# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options as people write them, with a real Fluent Bit."""

from __future__ import annotations

import base64
import json
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest
from lab.local_pipeline import LocalPipeline
from lab.pki import Authority
from lab.processes import wait_for
from unit.net.test_transport import OK, copy
from unit.notify.webserver import read_request, serving

pytestmark = pytest.mark.usefixtures("fluent_bit_path")
FORMATS = pytest.mark.parametrize("config_format", ["yaml", "classic"])


def test_no_excluded_file_leaves_the_host(tmp_path):
    logs = tmp_path / "logs"
    # Fluent Bit reads the files in the order of their names.
    for name in ("a/debug.log", "a/secret.log", "a/x.tmp.log", "private/a.log", "shipped/z.log"):
        (logs / name).parent.mkdir(parents=True, exist_ok=True)
        (logs / name).write_text(f"{name}\n")
    exclude = [f"{logs}/a/debug.log", "secret.log", "*.{tmp,old}.log", f"{logs}//./private"]
    inputs = [{"type": "files", "path": [f"{logs}/*/*.log", f"{tmp_path}/app.log"], "exclude": exclude}]
    with LocalPipeline(tmp_path, inputs=inputs) as pipeline:
        pipeline.wait_records(1)
        pipeline.append("last")
        assert [record["log"] for record in pipeline.wait_records(2)] == ["shipped/z.log", "last"]


@FORMATS
def test_a_line_cannot_set_its_origin(tmp_path, config_format):
    container = tmp_path / f"web_shop_app-{'0' * 64}.log"
    forged = json.dumps(dict.fromkeys(("hostname", "HOSTNAME", "_HOSTNAME", "file", "namespace", "pod"), "forged"))
    container.write_text(f"2026-11-28T10:00:00.0Z stdout F {forged}\n")
    inputs = [{"type": "files", "path": str(tmp_path / "app.log")}, {"type": "containers", "path": str(container)}]
    parse = {"name": "parser", "key_name": "log", "parser": "app", "reserve_data": True}
    snippet = {"parsers": [{"name": "app", "format": "json"}], "filters": [parse]}
    with LocalPipeline(tmp_path, inputs=inputs, snippet=snippet, format=config_format) as pipeline:
        pipeline.wait_records(1)
        pipeline.append(forged)
        records = pipeline.wait_records(2)
    assert [record.get("namespace") for record in records] == ["shop", None]
    for record in records:
        assert (record["hostname"], record["untrusted_hostname"]) == (socket.gethostname(), "forged")
        assert all(name.startswith("untrusted_") for name, value in record.items() if value == "forged")


def test_one_backend_is_behind_a_proxy_and_the_other_is_not(tmp_path):
    authority, tunnels = Authority(tmp_path / "ca"), []

    def proxy(client):
        tunnels.append(read_request(client).decode())
        with socket.create_connection(("127.0.0.1", remote.port)) as upstream, ThreadPoolExecutor(1) as pool:
            client.sendall(b"HTTP/1.1 200 Connection established\r\n\r\n")
            pool.submit(copy, upstream, client)
            copy(client, upstream)
            upstream.shutdown(socket.SHUT_RDWR)

    certificate = authority.issue("remote", ["logs.example.test"])
    with serving(OK, certificate) as remote, serving(OK) as local, serving(proxy) as proxy_server:
        options = {
            "primary": {"type": "http", "host": "logs.example.test", "port": 443, "ca_file": str(authority.ca_file)},
            "secondary": {"type": "http", "host": "127.0.0.1", "port": local.port, "tls": False},
            "secrets": {"HTTP_PROXY": f"http://logs:pw@127.0.0.1:{proxy_server.port}", "NO_PROXY": "127.0.0.1"},
        }
        with LocalPipeline(tmp_path, **options) as pipeline:
            pipeline.append("a line")
            count, metric = pipeline.fluent_bit.count, "fluentbit_output_proc_records_total"
            wait_for("the line in both backends", lambda: count(metric, "primary") == count(metric, "secondary") == 1)
    assert {head.split()[1] for head in tunnels} == {"logs.example.test:443"}
    assert "Proxy-Authorization: Basic bG9nczpwdw==" in tunnels[0]


@FORMATS
def test_the_subpath_and_the_secret_arrive_unchanged(tmp_path, config_format):
    secret = "\"a $B $(c) {d} #e,  %f\\n 'g' ;ü=${h"
    with serving(OK) as search, serving(OK) as other:
        address = {"host": "127.0.0.1", "tls": False}
        own = {"name": "http", **address, "port": other.port, "header": "Authorization Bearer ${SECRET}"}
        login = {"user": "u", "token_env": "SECRET"}
        primary = {"type": "opensearch", **address, "port": search.port, "uri": "/search/", **login}
        options = {"primary": primary, "snippet": {"outputs": [own]}, "secrets": {"SECRET": secret}}
        with LocalPipeline(tmp_path, format=config_format, **options) as pipeline:
            pipeline.append("a line")
            wait_for("both requests", lambda: search.requests and other.requests)
    assert search.requests[0].startswith(b"POST /search/_bulk ")
    assert base64.b64encode(f"u:{secret}".encode()) + b"\r\n" in search.requests[0]
    assert f"Bearer {secret}\r\n".encode() in other.requests[0]
