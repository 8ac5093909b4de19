# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Upgrade the configurations that released versions wrote.

The samples are the output of each version's logs.pipeline.configure(), with OPTIONS and the module's defaults.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from ansible.module_utils.basic import AnsibleModule
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import disk
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.installed import read_installed
from ansible_collections.custodes.security_dr.plugins.modules.internal import fluent_bit_config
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
    monkeypatch.setattr(fluent_bit_config, "ROOT", str(tmp_path))
    monkeypatch.setattr(disk, "problems", lambda *_arguments: [])
    monkeypatch.setattr("socket.getaddrinfo", lambda *_arguments, **_options: [])
    return Runner(capsys, "fluent_bit_config", **OPTIONS)


def install(directory, commit, name):
    (directory / name).write_text((RELEASED / commit / "fluent_bit" / f"{name}.txt").read_text())
    return directory / name


def settings(file):
    text = file.read_text()
    return re.findall(r" path:? +'?([^'\s]+)", text)[-1], re.findall(r"total_limit_size:? +'?(\d+)", text)


@pytest.mark.parametrize("name", FORMATS)
@pytest.mark.parametrize(("commit", "expected"), [("fec4a4d", EARLIER), ("38bdca7f", CURRENT), ("a6cb43ae", CURRENT)])
def test_an_upgrade_keeps_the_local_file_the_queues_and_the_positions(run, directory, name, commit, expected):
    file = install(directory, commit, name)
    positions = re.findall(r"/\S+\.db", file.read_text())
    assert "failed" not in run(**FORMATS[name])
    assert settings(file) == expected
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
    run(queue_max_bytes=3_000_000_000, local_file={"path": CURRENT[0]})
    assert settings(file) == CURRENT


def test_a_reinstallation_finds_the_files_that_were_kept(run, directory, tmp_path):
    (tmp_path / "var/log/fluent-bit-buffer").mkdir(parents=True)
    (tmp_path / "var/log/fluent-bit-buffer/all.log").touch()
    run()
    assert settings(directory / "custodes.yaml") == EARLIER


def test_the_role_gets_the_same_defaults(directory, capsys):
    install(directory, "fec4a4d", "custodes.conf")
    result = Runner(capsys, "fluent_bit_defaults_info")(config_directory=str(directory))
    assert (result["local_directory"], result["queue_max_bytes"]) == (EARLIER[0], 5_000_000_000)


def test_the_earlier_options_and_result_work(run, tmp_path, monkeypatch):
    warnings = []
    monkeypatch.setattr(AnsibleModule, "deprecate", lambda _module, message, **_options: warnings.append(message))
    primary = {**OPTIONS["primary"], "bound_bytes": "7000000000"}
    result = run(primary=primary, bound_bytes=4_000_000_000, buffer={"path": "/b"}, folder="/f", form="classic")
    assert result["judged"] is False
    assert settings(tmp_path / "f/custodes.conf") == ("/b", ["7000000000", "4000000000", "4000000000"])
    assert "primary.bound_bytes" in str(warnings)
