# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Names that are close to ours, names that only look so, and values that -e has cut."""

import pytest
from ansible.parsing.splitter import parse_kv
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.cut_values import check_cut_values
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.near_misses import find_near_misses
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import Request
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.variables import load_registry

REGISTRY = load_registry()
SNAPSHOT = "vault_recovery_snapshot"


@pytest.mark.parametrize(
    ("playbook", "typed", "meant"),
    [
        ("recover_vault", "vault_recover_snapshot", SNAPSHOT),
        ("recover_vault", "vault_snapshot", SNAPSHOT),
        ("recover_vault", "recovery_snapshot", SNAPSHOT),
        ("recover_vault", "vault_restore_snapshot", SNAPSHOT),
        ("recover_vault", "vault_snapshot_recovery", SNAPSHOT),
        ("recover_vault", "vault-recovery-snapshot", SNAPSHOT),
        ("recover_vault", "vault_recovery_snapshot_name", SNAPSHOT),
        ("recover_vault", "vault_recovery_time", SNAPSHOT),
        ("recover_vault", "vault_store_creds", "vault_store_credentials"),
        ("recover_vault", "vault_rto", "vault_recovery_rto"),
        ("recover_vault", "vault_keyshares", "vault_key_shares"),
        ("recover_vault_secrets", "vault_snapshot", "vault_secrets_snapshot"),
        ("recover_vault_secrets", "vault_secret_path", "vault_secrets_paths"),
        ("protect_vault", "vault_rop", "vault_rpo"),
        ("protect_vault", "vault_RPO", "vault_rpo"),
        ("protect_vault", "vault_protect_rpo", "vault_rpo"),
        ("protect_vault", "vault_kit_dir", "vault_kit_directory"),
        ("protect_vault", "vualt_stores", "vault_store"),
        ("assess_vault", "vault_fail_on", "vault_assess_fail_on"),
        ("assess_monitoring", "monitoring_promethues", "monitoring_prometheus"),
        ("assess_monitoring", "monitoring_prometheus_url", "monitoring_prometheus"),
        ("assess_hosts", "host_detection_assess_fail_on", "host_detection_fail_on"),
        ("assess_hosts", "vault_rop", "vault_rpo"),
    ],
)
def test_a_near_miss_names_the_variable(playbook, typed, meant):
    assert find_near_misses([typed, meant], playbook, REGISTRY) == {typed: meant}


@pytest.mark.parametrize("playbook", REGISTRY.playbooks)
def test_our_names_and_those_of_teams_and_other_roles_stay_quiet(playbook):
    of_teams = ["db_password", "password", "token", "addr", "recovery_keys", "monitoring_password", "rpm", "repo"]
    of_roles = ["data_path", "version", "storage", "namespace", "ca_cert", "cluster_addr", "seal", "log_file"]
    names = [f"vault_{name}" for name in of_teams + of_roles]
    assert find_near_misses([*names, *REGISTRY.list_names()], playbook, REGISTRY) == {}


@pytest.mark.parametrize("time", ["2027-01-02 16:39:00 UTC", "2027-01-02 17:39 +01:00", "2027-01-02T16:39:00 UTC"])
def test_the_error_for_a_cut_time_has_a_form_that_works(time):
    with pytest.raises(ConfigError) as error:
        check_cut_values(parse_kv(f"{SNAPSHOT}={time}"), [SNAPSHOT])
    offered = parse_kv(str(error.value).split("-e ")[1].split()[0])
    assert Request.parse(offered[SNAPSHOT]).until == 1798907940


def test_another_cut_value_is_a_warning_that_does_not_show_it():
    [warning] = check_cut_values(parse_kv("vault_kit_password=correct horse"), ["vault_kit_password"])
    assert "horse" not in warning
    assert check_cut_values(parse_kv("vault_kit_password='correct horse'"), ["vault_kit_password"]) == []
