# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check mode finds the problems of a real run. The backends are simulated."""

from __future__ import annotations

import os

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs import marker
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import dry_run
from unit.closed_port import CLOSED
from unit.modules.runner import Runner
from unit.notify.webserver import serving


def answer(status, body=""):
    return f"HTTP/1.1 {status} X\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()


def test_only_the_port_of_another_program_is_taken():
    with serving(answer(200)) as server:
        sections = {"service": {"http_listen": "127.0.0.1", "http_port": server.port}, "inputs": []}
        dry_run.check_ports(sections, [str(os.getpid())])
        with pytest.raises(LogsError, match=str(server.port)):
            dry_run.check_ports(sections, ["0"])


def test_an_unreachable_output_is_named():
    with serving(answer(401)) as server:
        ports = {"primary": server.port, "secondary": CLOSED.rpartition(":")[2]}
        outputs = [{"alias": alias, "host": "127.0.0.1", "port": port, "tls": "off"} for alias, port in ports.items()]
        (open_point,) = dry_run.iter_unreachable({"outputs": outputs}, {}, {})
    assert "secondary" in open_point.text


def test_a_search_must_work_but_its_index_may_be_missing(capsys):
    no_index = answer(404, '{"error": {"reason": "no such index [logs]"}}')
    with serving(no_index) as empty, serving(answer(401)) as locked, serving(answer(404)) as wrong:
        backends = [
            {"name": name, "type": "opensearch", "url": f"http://127.0.0.1:{server.port}/search/", "query": "logs"}
            for name, server in (("empty", empty), ("locked", locked), ("wrong", wrong))
        ]
        message = Runner(capsys, "logs.tasks.find_marker").fails(backends=backends)["msg"]
    assert [one["name"] for one in backends if one["name"] in message] == ["locked", "wrong"]
    assert empty.requests[0].startswith(b"POST /search/logs/_search ")


@pytest.mark.parametrize("name", ["missing/app.log", "link", None])
def test_a_marker_needs_a_destination(capsys, tmp_path, monkeypatch, name):
    monkeypatch.setattr(marker, "JOURNAL", str(tmp_path / "journal"))
    (tmp_path / "link").symlink_to("app.log")
    options = {"file": str(tmp_path / name)} if name else {}
    assert str(tmp_path) in Runner(capsys, "logs.tasks.write_marker", **options).fails(check=True)["msg"]
