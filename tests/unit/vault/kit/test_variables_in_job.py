# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which variables of a kit an inventory elsewhere gets. The job of ansible-runner is simulated."""

import pytest
from ansible.inventory.group import Group
from ansible.parsing.dataloader import DataLoader
from ansible_collections.custodes.security_dr.plugins.vars._kit import VarsModule
from unit.vault.kit.test_kit import plant


@pytest.mark.parametrize(
    ("artifacts", "marker", "loaded"),
    [("/runner/artifacts/7", "kit.json", {"a": 2}), ("", "kit.json", {}), ("/runner/artifacts/7", "other.json", {})],
    ids=["job in a kit", "no job", "no kit"],
)
def test_only_a_job_in_a_kit_gets_its_variables(tmp_path, monkeypatch, artifacts, marker, loaded):
    plant(
        tmp_path, {marker: '{"cluster_id": "1"}', "group_vars/all/kit.yml": "a: 1", "group_vars/all/local.yml": "a: 2"}
    )
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("AWX_ISOLATED_DATA_DIR", artifacts)
    assert VarsModule().get_vars(DataLoader(), "/runner/inventory", [Group("all")]) == loaded
