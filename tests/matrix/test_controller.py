# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One backup, recovery and drill with an unmodified Ansible, which must not report a deprecation."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab import Lab
from lab.drill import DrillLab
from lab.playbook import Playbook, make_origin
from matrix.host import check


@pytest.fixture
def lab() -> Iterator[Lab]:
    with Lab() as running:
        yield running


def test_recovery(lab: Lab, tmp_path: Path) -> None:
    origin = make_origin(lab, database=False)
    backups = f"{tmp_path}/backups/"
    variables = {
        "vault_snapshot_dest": backups,
        "vault_snapshot_ca_cert": str(origin.cluster.ca_file),
        "vault_snapshot_auth": {"token": origin.root_token},
    }
    check(Playbook(variables, tmp_path / "backup", origin.inventory, "playbooks/snapshot_vault.yml").run())
    origin.cluster.wipe_and_start()
    check(origin.playbook(tmp_path, login=origin.seed.recovery, vault_recovery_snapshot=backups).run(timeout=900))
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
