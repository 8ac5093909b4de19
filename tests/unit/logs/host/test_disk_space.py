# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The preflight check of the disk. The file systems' figures are simulated, and the files are real."""

from __future__ import annotations

import os
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import fluent_bit
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import default_inputs, disk, preflight
from tools.checkout import role_defaults

GB = 10**9
ROLE = Path(__file__).resolve().parents[4] / "roles/fluent_bit"
SECTIONS: dict[str, Any] = {
    "service": {"storage.path": "/storage", "storage.rejected.path": ".rejected", "storage.rejected.limit": "1G"},
    "outputs": [
        {"name": "loki", "alias": "primary", "storage.total_limit_size": str(GB)},
        {"name": "s3", "storage.total_limit_size": "1G", "store_dir": "/storage/s3", "store_dir_limit_size": "1000M"},
        {"name": "file", "path": "/local", "file": "all.log", "rotate_max_size": "98M", "rotate_max_files": 9},
    ],
}
"""Five limits of 1 GB each."""


def simulate(monkeypatch: pytest.MonkeyPatch, free: int, inodes: int = 10**6, total_inodes: int = 10**6) -> None:
    status = SimpleNamespace(f_frsize=1, f_blocks=20 * GB, f_bavail=free, f_files=total_inodes, f_favail=inodes)
    monkeypatch.setattr(os, "statvfs", lambda _path: status)


def test_all_limits_and_the_reserve_must_fit_the_free_space(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    simulate(monkeypatch, 6 * GB)
    assert disk.problems(SECTIONS, str(tmp_path)) == []
    simulate(monkeypatch, 6 * GB - 1)
    (problem,) = disk.problems(SECTIONS, str(tmp_path))
    assert f"may write {5 * GB} bytes ({GB} for the dead letters, {GB} for the primary queue" in problem


@pytest.mark.parametrize(
    ("name", "is_ours"),
    [("storage/tail.0/1.flb", True), ("storage/s3/x/y", True), ("local/all.log.1", True), ("local/syslog", False)],
)
def test_only_our_own_files_count_as_available(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str, is_ours: bool
) -> None:
    (tmp_path / name).parent.mkdir(parents=True)
    (tmp_path / name).write_bytes(os.urandom(65536))
    simulate(monkeypatch, 6 * GB - 60_000)
    assert (disk.problems(SECTIONS, str(tmp_path)) == []) is is_ours


def test_each_file_system_is_checked_for_its_own_files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "local").symlink_to("/proc/sys/fs")
    simulate(monkeypatch, 5 * GB)
    assert disk.problems(SECTIONS, str(tmp_path)) == []
    simulate(monkeypatch, 0)
    assert len(disk.problems(SECTIONS, str(tmp_path))) == 2


def test_too_few_inodes_are_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    simulate(monkeypatch, 10 * GB, inodes=5000)
    (problem,) = disk.problems(SECTIONS, str(tmp_path))
    assert "has inodes for 5000" in problem
    simulate(monkeypatch, 10 * GB, inodes=0, total_inodes=0)
    assert disk.problems(SECTIONS, str(tmp_path)) == []


@pytest.mark.parametrize(("free", "fits"), [(13 * GB, True), (8 * GB, False)])
def test_the_defaults_fit_a_disk_of_20_gb(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, free: int, fits: bool
) -> None:
    variables = role_defaults("fluent_bit")
    node = default_inputs.Observation(product="vault")
    defaults = {name.removeprefix("fluent_bit_"): value for name, value in variables.items()}
    options = {
        "inputs": default_inputs.choose({}, [node]).inputs,
        **{name: defaults[name] for name in ("queue_max_bytes", "dead_letter_max_bytes", "bytes_per_second")},
        "outage_seconds": defaults["outage_hours"] * 3600,
        "outputs": {name: {"type": "loki", "host": name, "port": 1} for name in ("primary", "secondary")},
        "local_file": {"path": "/local", "max_bytes": defaults["local_max_bytes"]},
    }
    assert len(list(disk.list_claims(fluent_bit.build_sections(options)))) == 5
    simulate(monkeypatch, free)
    assert (preflight.problems(options, {}, lambda _host: [], str(tmp_path)) == []) is fits
