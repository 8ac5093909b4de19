# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the assessment of the monitoring where promtool is, and show it on the controller."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    CustodesError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment import report
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.settings import (
    AssessmentSettings,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Http
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import NEVER, Fix, Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, is_controller, to_plain
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.variables import Reader
from ansible_collections.custodes.security_dr.plugins.plugin_utils.monitoring.settings import (
    Execute,
    choose_host,
    read_place,
    read_settings,
    run_step,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.reports import conclude, list_inventories


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        options, variables = to_plain(self._task.args), task_vars or {}
        given = options.get("settings", {})
        is_listing = options.get("step") == "list_alertmanagers"
        reader = Reader("assess_monitoring", self._templar, variables)
        try:
            if options.get("step") == "choose_host":
                return {"changed": False, "host": choose_host(read_place(self._templar, variables), given["hosts"])}
            settings = read_settings(self._templar, variables)
            execute = partial(self._execute_module, task_vars=variables)
            if is_listing:
                return {"changed": False, **self._list_alertmanagers(execute, settings, variables)}
            assessment = run_step(execute, "assess", settings)["assessment"]
            return self._show(assessment, settings, variables)
        except CustodesError as error:
            message = f"Cannot {'find the Alertmanagers' if is_listing else 'assess the monitoring'}. {error}"
            if given.get("ends_deployment") and (reader.get("monitoring_assess_fail_on") or NEVER) == NEVER:
                # In check mode, the servers may not be installed yet.
                kind = Note if self._task.check_mode else OpenPoint
                run_state.report(kind(message, Fix("To repeat only this step, run assess_monitoring.")))
                return {"changed": False}
            return {"failed": True, "msg": message, "error_type": type(error).__name__}

    def _list_alertmanagers(
        self, execute: Execute, settings: AssessmentSettings, variables: dict[str, Any]
    ) -> dict[str, Any]:
        """Return the addresses for the delivery test, and the CA file on the host of this task."""
        ca_cert = controller_path(settings.ca_cert) if is_controller(variables) else settings.rules_ca_cert
        if settings.alertmanager:
            # The playbook shows the addresses. The client refuses one that contains a password.
            urls = [Http(url, server_name="Alertmanager").url for url in settings.alertmanager]
            return {"urls": urls, "ca_cert": ca_cert, "username": settings.username}
        # A discovered address gets no login.
        result = run_step(execute, "list_alertmanagers", settings)
        return {"urls": result["urls"], "ca_cert": ca_cert}

    def _show(
        self, assessment: Mapping[str, Any], settings: AssessmentSettings, variables: Mapping[str, Any]
    ) -> dict[str, Any]:
        access = _describe_access(settings)
        built = report.build_report(assessment, list_inventories(variables), access)
        stem = Path(settings.assess_directory, report.NAME)
        return conclude(built, assessment, stem, settings.assess_fail_on, check_mode=self._task.check_mode)


def _describe_access(settings: AssessmentSettings) -> dict[str, str]:
    """Return the variables with which another playbook reaches the same servers, without the password."""
    variables = {
        "monitoring_kubernetes": settings.kubernetes if isinstance(settings.kubernetes, str) else "",
        "monitoring_prometheus": ",".join(settings.prometheus),
        "monitoring_alertmanager": ",".join(settings.alertmanager),
        "monitoring_ca_cert": settings.ca_cert,
        "monitoring_username": settings.username,
    }
    return {name: value for name, value in variables.items() if value}
