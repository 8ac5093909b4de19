# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Two names for one value differ."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.estate import Estate
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.job import conclude
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.conflicts import iter_conflicts, iter_unused
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.assessment_input import list_unread
from lab.stores import spec
from unit.vault.assessment.test_assessment import BUCKET, CLUSTER, NOW, STORE

OURS, OTHER = "s3://backups/prod", "s3://other/prod"
STORES = {"vault_store": OURS, "vault_recovery_store": OTHER}
OBJECTIVES = {"vault_rpo": "10s", "vault_recovery_rpo": 1800}


@pytest.mark.parametrize(
    ("playbook", "variables", "winner"),
    [
        ("assess_vault", STORES, "vault_store"),
        ("recover_vault", STORES, "vault_recovery_store"),
        ("assess_vault", OBJECTIVES, "vault_rpo"),
        ("recover_vault", OBJECTIVES, "vault_recovery_rpo"),
        (
            "deploy_vault",
            {"vault_key_shares": "ab" * 33, "vault_server_unseal_keys": "cd" * 33},
            "vault_server_unseal_keys",
        ),
    ],
)
def test_the_run_names_the_winner(playbook, variables, winner):
    [warning] = iter_conflicts(playbook, variables)
    assert f"{playbook} uses {winner}" in warning
    assert not [part for part in ("abab", "cdcd") if part in warning]


@pytest.mark.parametrize(
    "variables",
    [
        {"vault_store": f"{OURS}/", "vault_recovery_store": {**BUCKET, "access_key": "a", "secret_key": "b"}},
        {"vault_store": [OURS, OTHER], "vault_recovery_store": OURS, "vault_recovery_other_stores": [OTHER]},
        {"vault_rpo": "30m", "vault_recovery_rpo": 1800},
        {**STORES, "vault_store": ""},
        {**STORES, "vault_store": 7},
        {**STORES, "vault_kit_url": "https://vault:8200"},
    ],
)
def test_another_spelling_or_an_unused_variable_is_no_conflict(variables):
    assert list(iter_conflicts("recover_vault", variables)) == []


@pytest.mark.parametrize(
    ("variables", "surviving"),
    [
        ({"vault_store": OURS}, ["cluster_lost", "secret_deleted", "no_login", "credentials_stolen"]),
        (STORES, []),
        ({**STORES, "vault_recovery_store": f"{OURS}?endpoint_url=https://minio.example.com"}, []),
        ({**STORES, "vault_recovery_other_stores": OURS}, ["cluster_lost", "no_login", "credentials_stolen"]),
    ],
)
def test_no_verdict_promises_a_recovery_from_another_store(variables, surviving):
    unread = list_unread([spec(BUCKET)], {"hostvars": {"localhost": variables}})
    rows = conclude(Estate(CLUSTER, [STORE], NOW, unread=unread))["disasters"]
    assert [row["id"] for row in rows if row["verdict"] == "survives"] == ["node_lost", *surviving]


@pytest.mark.parametrize(
    ("playbook", "controller", "count"),
    [
        ("recover_vault", {}, 1),
        ("recover_vault", {"vault_recovery_snapshot": "previous"}, 0),
        ("recover_vault_secrets", {"vault_recovery_snapshot": "previous"}, 1),
        ("recover_vault_secrets", {"vault_recovery_snapshot": "previous", "vault_secrets_to": "file"}, 0),
        ("recover_vault_secrets", {"vault_recovery_snapshot": "latest"}, 0),
    ],
)
def test_a_choice_of_the_snapshot_that_has_no_effect_is_reported(playbook, controller, count):
    assert len(list(iter_unused(playbook, controller, ["vault_recovery_snapshot"]))) == count
