# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The declarations agree with the code that reads the variables."""

import re

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import settings as of_hosts
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment import (
    settings as of_monitoring,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.synonyms import list_orders
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment import settings as of_vault
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.settings import RunSettings
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.variables import load_registry
from tools.checkout import ROOT, find_plugins
from tools.read_variables import list_names

REGISTRY = load_registry()
GROUPS = {
    "assess_vault": of_vault.AssessmentSettings,
    "assess_hosts": of_hosts.AssessmentSettings,
    "assess_monitoring": of_monitoring.AssessmentSettings,
    "protect_vault": RunSettings,
}
NOT_VARIABLES = {
    "inventory groups": "vault_site_b vault_dr dr_drill_controller",
    "options and fields": "vault_audit vault_pki vault_transit vault_version vault_region vault_name vault_token",
    "a setting of the agent": "fluent_bit_config",
    "the option with the pipe for key shares": "custodes_options_pipe",
    "a key in the metadata of a secret": "custodes_restore_unfinished",
    "metrics of Vault": "vault_core_active vault_core_unsealed vault_autopilot_failure_tolerance",
    "a module of blackbox_exporter": "vault_health",
    "rows of an assessment": "vault_sealed vault_down",
    "settings of its Vault part": "vault_connection vault_objective",
    "options of a drill": "vault_unreachable vault_hosts host_detection_host host_detection_receiver",
    "settings of a drill's parts": "host_detection_command host_detection_directory host_detection_objective",
    "settings of its monitoring part": "monitoring_labels monitoring_objective",
    "tables of nftables, and labels": "custodes_fence custodes_clients custodes_rule custodes_unparsed",
    "faults of a drill": "host_detection_fault monitoring_fault vault_servers",
}


@pytest.mark.slow
def test_the_code_reads_no_undeclared_variable():
    known = REGISTRY.list_names() | set(REGISTRY.roles) | set(" ".join(NOT_VARIABLES.values()).split())
    of_python = {file.stem for file in ROOT.glob("plugins/*/*.py")}
    of_python.update(find_plugins("modules"))
    of_python.update(re.findall(r"`(\w+)", (ROOT / "docs/reference/metrics.md").read_text()))
    undeclared = {}
    for file, names in list_names().items():
        if unknown := names - known - (of_python if file.suffix == ".py" else set()):
            undeclared[str(file.relative_to(ROOT))] = unknown
    assert undeclared == {}


@pytest.mark.parametrize("file", sorted(ROOT.glob("playbooks/*_*.yml")), ids=lambda file: file.stem)
def test_each_playbook_checks_its_own_declared_variables_first(file):
    first_task = yaml.safe_load(file.read_text())[0]["tasks"][0]
    assert first_task["custodes.security_dr._call"]["playbook"] == file.stem
    assert first_task["register"] == "__custodes_start"
    read = {name for names in list_orders(file.stem).values() for name in names}
    read.update(GROUPS[file.stem].list_variables() if file.stem in GROUPS else ())
    assert read <= set(REGISTRY.list_read_by(file.stem)) <= REGISTRY.list_settings()
