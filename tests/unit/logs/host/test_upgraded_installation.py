# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Upgrade the configurations that released versions wrote.

The samples are the output of each version's logs.pipeline.configure(), with OPTIONS and its defaults.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs import pipeline_tasks
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import disk
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.installed import read_installed
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import ACCEPTED_OPTION
from unit.modules.runner import Runner

RELEASED = Path(__file__).parents[3] / "released"
OPTIONS = {
    "inputs": [{"type": "journal"}, {"type": "files", "path": "/var/log/app/*.log"}],
    "primary": {"type": "loki", "host": "a.example.com", "port": 3100},
    "secondary": {"type": "http", "host": "b.example.org", "port": 443},
    "binary": "/absent",
}
EARLIER = ("/var/log/fluent-bit-buffer", ["5000000000"] * 3)
CURRENT = ("/var/lib/fluent-bit/local", ["3000000000"] * 3)
FORMATS = {
    "custodes.yaml": {"format": "yaml"},
    "custodes.conf": {"format": "classic"},
    "manifest": {"manifest": "/etc/fluent-bit/manifest"},
}


@pytest.fixture
def directory(tmp_path):
    (tmp_path / "etc/fluent-bit").mkdir(parents=True)
    return tmp_path / "etc/fluent-bit"


@pytest.fixture
def run(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(pipeline_tasks, "ROOT", str(tmp_path))
    monkeypatch.setattr(disk, "problems", lambda *_arguments: [])
    monkeypatch.setattr("socket.getaddrinfo", lambda *_arguments, **_options: [])

    def configure(**options):
        function = "write_manifest" if "manifest" in options else "configure_host"
        return Runner(capsys, f"logs.pipeline_tasks.{function}", **OPTIONS)(**options)

    return configure


def install(directory, commit, name):
    (directory / name).write_text((RELEASED / commit / "fluent_bit" / f"{name}.txt").read_text())
    return directory / name


def settings(file):
    text = file.read_text()
    return re.findall(r" path:? +'?([^'\s]+)", text)[-1], re.findall(r"total_limit_size:? +'?(\d+)", text)


@pytest.mark.parametrize("name", FORMATS)
@pytest.mark.parametrize("commit", ["fec4a4d", "38bdca7f", "a6cb43ae"])
def test_an_upgrade_ends_like_a_new_host_and_keeps_the_positions(run, directory, name, commit):
    file = install(directory, commit, name)
    positions = re.findall(r"/\S+\.db", file.read_text())
    shrinks_queues_of_pods = name == "manifest" and settings(file) == EARLIER
    accepted = (
        {ACCEPTED_OPTION: [f"stored_lines_deleted:{name}" for name in ("primary", "secondary", "local")]}
        if shrinks_queues_of_pods
        else {}
    )
    assert "failed" not in run(**FORMATS[name], **accepted)
    assert settings(file) == CURRENT
    assert re.findall(r"/\S+\.db", file.read_text()) == positions
    assert run(**FORMATS[name])["changed"] is False


@pytest.mark.parametrize("name", ["custodes.yaml", "custodes.conf"])
def test_an_installed_pipeline_gives_its_inputs_and_backends(directory, name):
    installed = read_installed(str(install(directory, "a6cb43ae", name)), "/absent")
    assert [one["name"] for one in installed.inputs] == ["systemd", "tail", "dummy"]
    assert installed.storage_path == "/var/lib/fluent-bit/storage"
    assert installed.metrics_url == "http://127.0.0.1:2020/api/v2/metrics/prometheus"
    loki = {"uri": "/loki/api/v1/push", "labels": {"job": "fluent-bit"}}
    assert installed.describe_backends() == {
        "primary": {**OPTIONS["primary"], **loki, "tls": True, "ca_pem": ""},
        "secondary": {**OPTIONS["secondary"], "tls": True, "ca_pem": ""},
    }


def test_a_new_host_gets_the_current_defaults(run, directory):
    run()
    assert settings(directory / "custodes.yaml") == CURRENT


def test_an_explicit_setting_wins(run, directory):
    file = install(directory, "fec4a4d", "custodes.yaml")
    run(queue_max_bytes=5_000_000_000, local_file={"path": EARLIER[0]})
    assert settings(file) == EARLIER


def store(path, size):
    """Create a sparse file."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("wb") as file:
        file.truncate(size)


def test_a_note_names_the_directory_with_the_older_lines(run, directory, tmp_path):
    install(directory, "fec4a4d", "custodes.yaml")
    older = tmp_path / "var/log/fluent-bit-buffer/all.log"
    store(older, 1)
    assert EARLIER[0] in str(run()["remarks"])
    assert older.exists()
    assert EARLIER[0] not in str(run()["remarks"])


@pytest.mark.parametrize(
    ("name", "size", "is_risk"),
    [("tail.0", 3_000_000_001, True), ("tail.0", 3_000_000_000, False), (".rejected", 3_000_000_001, False)],
)
def test_a_queue_does_not_shrink_below_its_content(run, directory, tmp_path, name, size, is_risk):
    file = install(directory, "fec4a4d", "custodes.yaml")
    store(tmp_path / "var/lib/fluent-bit/storage" / name / "1.flb", size)
    result = run(dead_letter_max_bytes=10**9)
    assert ("stored_lines_deleted" in result.get("msg", "")) is is_risk
    assert settings(file) == (EARLIER if is_risk else CURRENT)


@pytest.mark.parametrize(
    ("archives", "size", "is_risk"), [(9, 10**8, False), (10, 10**8, True), (90, 1, False), (91, 1, True)]
)
def test_the_local_copy_does_not_shrink_below_its_content(run, tmp_path, archives, size, is_risk):
    large = {"dead_letter_max_bytes": 10**9, "queue_max_bytes": 5_000_000_000}
    run(**large)
    for number in range(archives):
        store(tmp_path / f"var/lib/fluent-bit/local/all.log.20270104_{number:06}.gz", size)
    assert run(**large)["changed"] is False
    assert ("stored_lines_deleted" in run(dead_letter_max_bytes=10**9).get("msg", "")) is is_risk


@pytest.mark.parametrize("config_format", ["yaml", "classic"])
@pytest.mark.parametrize(("limit", "is_risk"), [(3_000_000_000, True), (5_000_000_000, False), (6_000_000_000, False)])
def test_the_queues_of_pods_do_not_shrink_unasked(run, directory, config_format, limit, is_risk):
    options = {**FORMATS["manifest"], "format": config_format}
    assert run(**options, queue_max_bytes=5_000_000_000)["changed"]
    result = run(**options, queue_max_bytes=limit)
    assert ("stored_lines_deleted" in result.get("msg", "")) is is_risk
    assert (str(limit) in (directory / "manifest").read_text()) is not is_risk


def test_pods_do_not_keep_fewer_archives_unasked(run, directory):
    run(**FORMATS["manifest"])
    file = directory / "manifest"
    file.write_text(re.sub(r"(rotate_max_files:? +'?)10", r"\g<1>30", file.read_text()))
    assert "keeps 10 archives" in run(**FORMATS["manifest"])["msg"]
