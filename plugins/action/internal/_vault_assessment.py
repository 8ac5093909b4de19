# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess a cluster in Ansible's own process, because a module cannot use the SSH connections of the nodes."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.module_utils.basic import missing_required_lib
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import AUTH_SPEC, CONNECTION_SPEC
from ansible_collections.custodes.security_dr.plugins.module_utils.net.addresses import normalize_address
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment import report
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.job import (
    ASSESSMENT_SPEC,
    assess_options,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.settings import AssessmentSettings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import HVAC_IMPORT_ERROR
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door.in_process import mask_result, validate_options
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import controller_connection
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.ssh_hosts import allow_ssh
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.variables import Reader
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.agent_results import (
    collect_free_bytes,
    collect_hosts,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.assessment_input import (
    Finder,
    describe_sites,
    list_unread,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.reports import conclude, list_inventories
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import hide, list_login_secrets

_INSPECTION = "__assess_agent"


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        if HVAC_IMPORT_ERROR is not None:
            return {"failed": True, "msg": missing_required_lib("hvac")}
        allow_ssh(task_vars, to_any_address=True)
        self._variables = task_vars or {}
        self._reader = Reader("assess_vault", self._templar, self._variables)
        self._given: dict[str, Any] = {}
        try:
            settings = self._reader.read(AssessmentSettings)
            assessment = self._mask(self._assess(settings))["assessment"]
            built = report.build_report(assessment)
            stem = Path(settings.directory, report.NAME)
            return conclude(built, assessment, stem, settings.fail_on, check_mode=self._task.check_mode)
        except (AnsibleError, CustodesError, OSError, ValueError) as error:
            problem = hide(str(error), self._reader.seen, [])
            return self._mask({"failed": True, "msg": f"Cannot assess the cluster. {problem}"})

    def _mask(self, result: dict[str, Any]) -> dict[str, Any]:
        return mask_result(result, self._given, list_login_secrets(self._given))

    def _assess(self, settings: AssessmentSettings) -> dict[str, Any]:
        variables = self._variables
        finder = Finder(self._reader, self._templar, variables)
        vault = finder.find_cluster()
        self._given.update(controller_connection(vault))
        directory = None if self._task.check_mode else Path(controller_path(settings.directory))
        backup = finder.find_backup(vault, directory)
        rpo = self._reader.get("vault_rpo")
        others = {
            "stores": [*backup.stores, *finder.read_stores("vault_escrow_stores")],
            "rpo": backup.rpo if rpo in (None, "") else str(rpo),
            "cluster_region": settings.region,
            "seal_region": settings.seal_region,
            "inventory": list_inventories(variables),
            "sites": describe_sites(variables, "__assess_inspection"),
        }
        self._given.update({name: value for name, value in others.items() if value})
        options = validate_options("the assessment", {**CONNECTION_SPEC, **AUTH_SPEC, **ASSESSMENT_SPEC}, self._given)
        if options["url"]:
            options["url"] = normalize_address(options["url"])
        hosts, free_bytes = collect_hosts(variables, _INSPECTION), collect_free_bytes(variables, _INSPECTION)
        unread = list_unread(backup.stores, variables)
        return assess_options(options, os.environ, hosts, free_bytes, settings.rto, unread)
