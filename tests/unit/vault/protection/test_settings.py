# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the declared settings with the roles, which describe them."""

from __future__ import annotations

from datetime import UTC, datetime

import pytest
import yaml
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.declaration import Basis, Kept
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.objective import derive_plan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.settings import (
    HostSettings,
    PodSettings,
    RestoreTestSettings,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.manifest_file import format_manifest
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import to_plain
from tools.checkout import ROOT

ROLES = {"vault_snapshot": [HostSettings, PodSettings], "vault_restore_test": [RestoreTestSettings]}


def list_settings(role):
    return {
        one.variable: one for group in ROLES[role] for one in group.list_settings() if one.variable.startswith(role)
    }


def load(role, name):
    file = ROOT / "roles" / role / name / "main.yml"
    return DataLoader().load_from_file(str(file), trusted_as_template=True) if file.exists() else {}


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize(
    "given",
    [{}, {"vault_store": "s3://b/prod"}, {"vault_rpo": "30m", "vault_snapshot_name": "eu", "vault_product": "openbao"}],
)
def test_the_defaults_of_a_role_are_the_declared_ones(role, given):
    defaults = load(role, "defaults")
    plan = vars(derive_plan(given.get("vault_rpo"), datetime.now(UTC)))
    templar = Templar(DataLoader(), {**load(role, "vars"), **defaults, **given, "__vault_snapshot_plan": plan})
    declared = {name: setting.get_default(Basis(given)) for name, setting in list_settings(role).items()}
    assert to_plain(templar.template(defaults)) == declared


@pytest.mark.parametrize("role", ROLES)
def test_the_argument_spec_has_each_setting_with_its_default_and_its_choices(role):
    options = yaml.safe_load((ROOT / "roles" / role / "meta/argument_specs.yml").read_text())
    options = options["argument_specs"]["main"]["options"]
    assert options.keys() - {"vault_rpo"} == list_settings(role).keys()
    for name, setting in list_settings(role).items():
        default = setting.get_default(Basis({}))
        assert options[name].get("default", default) == default, name
        assert list(map(setting.read, options[name].get("choices", []))) == options[name].get("choices", [])


def test_the_manual_names_each_setting_of_the_agents_that_does_not_persist():
    page = (ROOT / "docs/reference/backup-rules.md").read_text()
    settings = [*list_settings("vault_snapshot").values(), *list_settings("vault_restore_test").values()]
    assert [one.variable for one in settings if one.kept is Kept.NOWHERE and f"`{one.variable}`" not in page] == []


def test_numbers_from_a_file_of_variables_reach_the_manifest():
    """Ansible gives them types of its own, which PyYAML cannot write."""
    loaded = DataLoader().load("{runAsUser: 1000, cpu: 0.5, runAsNonRoot: true}")
    assert "runAsUser: 1000\ncpu: 0.5\nrunAsNonRoot: true\n" in format_manifest([to_plain(loaded)])
