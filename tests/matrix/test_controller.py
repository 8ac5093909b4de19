# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One recovery and one drill with an unmodified Ansible, which must not report a deprecation."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab import Lab
from lab.drill import DrillLab
from lab.playbook import make_origin
from matrix.host import check


@pytest.fixture
def lab() -> Iterator[Lab]:
    with Lab() as running:
        yield running


def test_recovery(lab: Lab, tmp_path: Path) -> None:
    origin = make_origin(lab, database=False)
    origin.cluster.wipe_and_start()
    check(origin.playbook(tmp_path, login=origin.seed.recovery).run(timeout=900))
    secret = origin.cluster.client(token=origin.root_token).read(origin.seed.canary.replace("/", "/data/", 1))
    assert secret["data"]["data"] == origin.seed.value


def test_drill(lab: Lab) -> None:
    site = DrillLab(lab)
    try:
        check(site.drill_playbook().run(timeout=1500))
    finally:
        site.stop()
    (file,) = site.records.glob("drill-*.json")
    parts = json.loads(file.read_text())["parts"]
    assert {part["name"]: part["verdict"] for part in parts} == dict.fromkeys(site.parts, "passed")
