# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The marker takes an input that exists, and each input has a row. systemd and the listeners are simulated."""

from __future__ import annotations

import json
import socket

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.systemd import Systemd
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.units import Unit
from ansible_collections.custodes.security_dr.plugins.module_utils.logs import marker, tasks
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import formats, inputs
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config.outputs import LOCAL
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import (
    input_rows,
    marker_destination,
    tailed_files,
)
from unit.closed_port import CLOSED
from unit.modules.runner import Runner
from unit.notify.webserver import serving

SYSLOG = {"type": "syslog", "framing": "newline"}
WITH_TLS = {**SYSLOG, "cert_file": "/cert.pem", "key_file": "/key.pem"}


class Host:
    """A directory with logs, and the configuration of a simulated service."""

    def __init__(self, directory, capsys, monkeypatch):
        self.directory, self.monkeypatch = directory, monkeypatch
        self.unread = {}
        monkeypatch.setattr(tasks, "find_unread", lambda _inputs: self.unread)
        self.log_marker = Runner(capsys, "logs.tasks.write_marker")
        self.plan_marker = Runner(capsys, "logs.tasks.plan_marker")

    def files(self, *patterns, **options):
        return {"type": "files", "path": [f"{self.directory}/{pattern}" for pattern in patterns], **options}

    def create(self, *names):
        for name in names:
            (self.directory / name).parent.mkdir(parents=True, exist_ok=True)
            (self.directory / name).touch()

    def start(self, name, text):
        (self.directory / name).write_text(text)
        unit = Unit(properties={"ExecStart": f"argv[]=fluent-bit -c {self.directory / name} ; ignore_errors=no"})
        self.monkeypatch.setattr(Systemd, "find", lambda *_arguments: unit)

    def install(self, *specs):
        sections = [*marker_destination.build_planned(specs), inputs.INPUT]
        for section in sections:
            if section["name"] == "tail":
                section["path"] += f",{section['db'].removesuffix('.db')}.rotated.*"
        local = {"name": "file", "alias": LOCAL, "path": str(self.directory), "file": "copy"}
        pipeline = {"service": {}, "parsers": [], "filters": [], "inputs": sections, "outputs": [local]}
        self.start("custodes.yaml", formats.render_yaml(pipeline))

    def choose(self, *specs):
        return self.plan_marker(inputs=list(specs))["destination"].removeprefix(f"{self.directory}/")


@pytest.fixture
def host(tmp_path, capsys, monkeypatch):
    return Host(tmp_path, capsys, monkeypatch)


def test_the_order_of_the_destinations(host):
    host.create("app.log")
    specs = [WITH_TLS, host.files("app.log"), {**SYSLOG, "port": 5141}, host.files("*.txt"), {"type": "journal"}]
    chosen = [host.choose(*specs[:count]) for count in (2, 3, 4, 5)]
    assert chosen == ["app.log", "syslog port 5141", "custodes-marker.txt", "the journal"]
    assert [path.name for path in host.directory.iterdir()] == ["app.log"]


@pytest.mark.parametrize(
    ("pattern", "options", "expected"),
    [
        ("*/app-[0-9]?*.log", {}, "a/app-0xcustodes-marker.log"),
        ("*/*.log", {"exclude": "a/"}, "b/custodes-marker.log"),
        ("a/*.log", {"type": "containers"}, f"a/custodes-marker_custodes_marker-{'0' * 64}.log"),
        ("a/*_shop_*.log", {"type": "containers"}, f"a/custodes-marker_shop_marker-{'0' * 64}.log"),
    ],
)
def test_the_own_file_matches_the_input(host, pattern, options, expected):
    host.create("a/x", "b/x")
    host.install(host.files(pattern, **options))
    result = host.log_marker()
    line = (host.directory / expected).read_text()
    assert result["marker"] in line
    assert (" stdout F " in line) == ("type" in options)


def test_no_destination_refuses_a_plan_and_a_run_but_not_the_check_of_old_inputs(host):
    host.create("secret")
    (host.directory / "custodes-marker.log").symlink_to("secret")
    specs = [WITH_TLS, host.files("missing/*.log", "missing.log", "*.log", exclude="*.log.log")]
    assert "log_pipeline_marker_file" in host.plan_marker.fails(inputs=specs)["msg"]
    assert not host.plan_marker(inputs=specs, file=str(host.directory / "own"))["changed"]
    host.install(*specs)
    assert "no input can take" in host.log_marker.fails()["msg"]
    result = host.log_marker(check=True)
    assert (result["destination"], result["lossy_outputs"], len(result["inputs"])) == ("", [], 2)


def test_the_pipeline_of_a_team(host, monkeypatch):
    monkeypatch.setattr(marker, "write_to_journal", lambda _marker: 1.0)
    host.start("own.conf", f"[INPUT]\n Name tail\n Path {host.directory}/*.log\n")
    result = host.log_marker()
    assert (result["destination"], result["inputs"]) == (f"{host.directory}/custodes-marker.log", [])
    host.start("own.conf", "[INPUT]\n Name syslog\n Port 5140\n[INPUT]\n Name tail\n Path ${LOGS}/*.log\n")
    assert host.log_marker()["destination"] == "the journal"


@pytest.mark.parametrize("framing", ["newline", "octet_counting"])
def test_a_syslog_message_has_the_framing_of_the_input(host, framing):
    with socket.create_server(("127.0.0.1", 0)) as server:
        host.install({**SYSLOG, "framing": framing, "port": server.getsockname()[1]})
        sent = host.log_marker()["marker"]
        with server.accept()[0] as connection:
            frame = connection.recv(1000).decode()
    message = frame[frame.index("<14>1 ") :].rstrip()
    assert message.endswith(sent)
    assert frame == (f"{message}\n" if framing == "newline" else f"{len(message)} {message}")


def test_a_listener_that_does_not_take_the_line_is_an_error(host):
    with serving(b"HTTP/1.1 400 X\r\nContent-Length: 0\r\n\r\n") as server:
        host.install({"type": "opentelemetry", "port": server.port})
        assert "HTTP status 400" in host.log_marker.fails()["msg"]
    assert server.requests[0].startswith(b"POST /v1/logs ")
    host.install({**SYSLOG, "port": int(CLOSED.rpartition(":")[2])})
    assert "systemctl status" in host.log_marker.fails()["msg"]


@pytest.mark.parametrize(
    ("existing", "patterns", "count", "problem", "is_wrong"),
    [
        (["a.log", "debug.log", "dir.log/x", ".hidden.log"], ["*.log", "a.*"], 1, "", False),
        (["a.log"], ["*.log", "*.txt"], 1, "No file matches /*.txt.", False),
        (["debug.log", "a/a.log"], ["*.log"], 0, "is excluded", False),
        (["custodes-marker.log", "a/a.log"], ["*.log"], 0, "files match /*/*.log.", True),
        (["a/b/a.log"], ["*.log"], 0, "files match /*/*/*.log.", True),
        (["a/debug.log", "a/b/c/a.log"], ["*.log"], 0, "No file matches /*.log.", False),
        (["a/a.log"], ["*.log", "a/*.log"], 1, "No file matches /*.log.", False),
    ],
)
def test_a_row_counts_the_files(host, existing, patterns, count, problem, is_wrong):
    host.create(*existing)
    host.install(host.files(*patterns, exclude="debug.log"))
    (row,) = host.log_marker(check=True)["inputs"]
    assert (row["files"], row["is_wrong"], bool(row["problem"])) == (count, is_wrong, bool(problem))
    assert problem in row["problem"].replace(str(host.directory), "")


def test_a_huge_directory_is_no_evidence(host, monkeypatch):
    monkeypatch.setattr(tailed_files, "MAX_ENTRIES", 2)
    host.create("a/a.log", "b", "c")
    host.install(host.files("*.log"))
    (row,) = host.log_marker(check=True)["inputs"]
    assert "directory entries" in row["problem"]
    assert not row["is_wrong"]


def test_a_row_has_the_newest_line_of_its_own_input(host, monkeypatch):
    first, second = f"{host.directory}/a.log", f"{host.directory}/b.txt"
    records = [
        ("syslog", 1, {"log": "x" * 2000}),
        ("files", 3, {"file": first}),
        ("files", 2, {"file": first}),
        ("files", 4, {"file": second}),
        ("v1_logs", 5, {}),
        ("files", 6, {"file": first, "log": marker.format_message(marker.new_marker())}),
    ]
    lines = [f"{tag}: [{time}.000000000, {json.dumps(record)}]\n" for tag, time, record in records]
    (host.directory / "copy").write_text("".join(lines))
    monkeypatch.setattr(input_rows, "RECENT_BYTES", 2000)
    host.install({"type": "journal"}, host.files("*.log"), host.files("*.txt"), SYSLOG, {"type": "opentelemetry"})
    rows = host.log_marker(file=first)["inputs"]
    assert [(row["name"], row["files"], row["newest"]) for row in rows] == [
        ("journal", None, None),
        (f"files {host.directory}/*.log", 0, 3),
        (f"files {host.directory}/*.txt", 0, 4),
        ("syslog port 5140", None, None),
        ("opentelemetry port 4318", None, 5),
    ]


@pytest.mark.parametrize(("options", "alias"), [({}, "files.1"), ({"content": "vault_audit"}, "vault_audit.1")])
def test_an_unread_file_makes_the_row_of_its_input_wrong(host, options, alias):
    host.create("a.log", "audit.json")
    host.install(host.files("*.log"), host.files("audit.json", **options))
    host.unread = {"files.0": [], alias: [f"{host.directory}/audit.json"]}
    healthy, wrong = host.log_marker()["inputs"]
    assert (healthy["is_wrong"], wrong["is_wrong"]) == (False, True)
    assert "audit.json" in wrong["problem"]
