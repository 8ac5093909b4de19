# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a common variable without a value gets its default."""

from __future__ import annotations

import pytest
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.settings import AssessmentSettings
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.variables import Reader, read_set
from tools.checkout import ROOT

pytestmark = pytest.mark.parametrize("empty", [None, ""])


def load(name):
    return DataLoader().load_from_file(str(ROOT / name), trusted_as_template=True)


def test_an_action_ignores_it_but_keeps_a_value_that_turns_a_setting_off(empty):
    kept = {"vault_snapshot_recovery_role": "", "vault_snapshot_heartbeat": {}, "vault_protect_prove_again": False}
    given = {"vault_rpo": empty, "vault_protect_test_on_nodes": empty, **kept}
    assert read_set(given, given) == kept


def test_the_assessment_gets_its_defaults(empty):
    given = dict.fromkeys(("vault_recovery_rto", "vault_assess_region", "vault_assess_fail_on"), empty)
    settings = Reader("assess_vault", Templar(DataLoader(), given), given).read(AssessmentSettings)
    assert (settings.region, settings.fail_on, settings.rto) == ("", "never", 900)


@pytest.mark.parametrize(
    ("role", "name", "default"),
    [("vault_recovery", "rpo", 93600), ("vault_server", "unseal_keys", [])],
)
def test_a_role_gets_its_default(empty, role, name, default):
    templar = Templar(DataLoader(), {"vault_rpo": empty, "vault_key_shares": empty})
    assert templar.template(load(f"roles/{role}/defaults/main.yml")[f"{role}_{name}"]) == default
