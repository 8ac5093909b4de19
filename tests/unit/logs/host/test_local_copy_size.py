# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The size of the local copy: its configuration, the check of the disk, and the timer. Free space is simulated."""

from __future__ import annotations

import io
import json
import os
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent.dead_letters import DeadLetters
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import formats
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent
from unit.logs.host.test_disk_space import GB, simulate
from unit.logs.host.test_fluent_bit_install import host

__all__ = ["host"]

CONFIG = "/etc/fluent-bit/custodes.yaml"
DEFAULTS = {"local_file": {}, "queue_max_bytes": 3 * GB, "dead_letter_max_bytes": GB}


@pytest.fixture(autouse=True)
def large_disk(monkeypatch):
    simulate(monkeypatch, 1000 * GB)


def read_rotation(host):
    local = formats.parse_sections(host.files()[CONFIG], "outputs")[2]
    return int(local["rotate_max_files"]), local["rotate_gzip"]


@pytest.mark.parametrize(
    ("changed", "expected"),
    [
        ({}, (90, "on")),
        ({"queue_max_bytes": 5 * GB}, (150, "on")),
        ({"primary": {"type": "loki", "host": "10.0.0.1", "port": 1, "queue_max_bytes": 6 * GB}}, (180, "on")),
        ({"dead_letter_max_bytes": 0}, (10, "off")),
    ],
)
def test_the_archives_follow_the_queue_only_where_a_timer_limits_them(host, changed, expected):
    assert host.configure(**{**DEFAULTS, **changed})["remarks"] == []
    assert read_rotation(host) == expected


def test_a_pod_keeps_ten_plain_files(host):
    config_map = host.configure(**DEFAULTS, manifest="/etc/manifest", unit=None)["config_map"]
    assert "rotate_max_files: 10\n" in config_map
    assert "rotate_gzip: 'off'" in config_map


@pytest.mark.parametrize(("queue", "risks"), [(3 * GB, 0), (5 * GB, 1)])
def test_a_disk_that_just_fits_ten_plain_files_is_accepted(host, monkeypatch, queue, risks):
    needed = 3 * queue + 2 * GB + 11 * 102_000_000
    options = {**DEFAULTS, "queue_max_bytes": queue}
    simulate(monkeypatch, needed - 1)
    with pytest.raises(LogsError, match="may write"):
        host.configure(**options)
    simulate(monkeypatch, needed)
    host.consent = Consent(ask=Mock(return_value="yes"))
    host.configure(**options)
    assert host.consent.ask.call_count == risks
    assert read_rotation(host) == (90, "on")


def run_timer(host, dead_letter_max_bytes, sizes):
    """Create files, oldest first, and return the names that the timer leaves. The limit is 9000 bytes."""
    local = host.root / "local"
    local.mkdir(mode=0o700)
    spec = {"path": str(local), "max_bytes": 1000}
    host.configure(**{**DEFAULTS, "local_file": spec, "dead_letter_max_bytes": dead_letter_max_bytes})
    config = host.root / CONFIG.lstrip("/")
    config.write_text(config.read_text().replace("rotate_max_files: 500", "rotate_max_files: 90"))
    for age, (name, size) in enumerate(sizes.items()):
        (local / name).write_bytes(b"x" * size)
        os.utime(local / name, (age, age))
    settings = {"storage_path": str(host.root / "s"), "max_bytes": 1, "binary": "/b", "fluent_bit_config": str(config)}
    (host.root / "timer.json").write_text(json.dumps(settings))
    options = SimpleNamespace(config=str(host.root / "timer.json"), check_config=False, replay=None, run=True)
    assert DeadLetters.run(options, {}, io.StringIO()) == 0
    return {file.name for file in local.iterdir()}


@pytest.mark.parametrize(("dead_letter_max_bytes", "deleted"), [(GB, {"all.log.20270104_020000_0123abcd"}), (0, set())])
def test_the_timer_deletes_only_the_oldest_archives_above_the_limit(host, dead_letter_max_bytes, deleted):
    sizes = {
        "all.log.saved": 20_000,
        "all.log.20270104_020000_0123abcd": 1000,
        "all.log.20270104_010000_0123abcd.gz": 8000,
        # Fluent Bit is compressing this file.
        "all.log.20270104_030000_0123abcd": 1000,
        "all.log.20270104_030000_0123abcd.gz": 500,
        "all.log": 1000,
    }
    assert run_timer(host, dead_letter_max_bytes, sizes) == set(sizes) - deleted
