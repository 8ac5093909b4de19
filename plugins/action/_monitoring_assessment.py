# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the assessment of the monitoring where promtool is, and show it on the controller."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    AlertingError,
    ConfigError,
    CustodesError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.page import write_report
from ansible_collections.custodes.security_dr.plugins.module_utils.base.programs import find_installed
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager_routing import parse_config
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment import report
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.outcomes import (
    LATE,
    NOBODY,
    PAGED,
    UNKNOWN,
    VERDICTS,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, to_plain
from ansible_collections.custodes.security_dr.plugins.plugin_utils.monitoring_input import (
    read_certificates,
    select_cluster,
    split_list,
)

COLORS = {PAGED: "green", LATE: "yellow", UNKNOWN: "yellow", NOBODY: "red"}
_MODULE = "custodes.security_dr._monitoring_assessment"


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        options = to_plain(self._task.args)
        settings = options["settings"]
        try:
            if options.get("step") == "choose_host":
                return {"changed": False, "host": _choose_host(settings)}
            if settings["fail_on"] not in ("never", NOBODY, UNKNOWN, LATE):
                raise ConfigError("Set monitoring_assess_fail_on to never, nobody, unknown or late.")
            assessment = self._assess(_build_request(settings), str(options.get("url_password") or ""), task_vars or {})
            return self._show(assessment, settings)
        except CustodesError as error:
            message = f"Cannot assess the monitoring. {error}"
            if settings.get("is_optional") and settings["fail_on"] == "never":
                Display().warning(f"{message} To repeat only this step, run assess_monitoring.")
                return {"changed": False}
            return {"failed": True, "msg": message, "error_type": type(error).__name__}

    def _assess(self, request: dict[str, Any], password: str, variables: dict[str, Any]) -> Mapping[str, Any]:
        options: dict[str, Any] = {"settings": request}
        if password:
            options["url_password"] = password
        for _attempt in range(2):
            result = to_plain(self._execute_module(_MODULE, options, task_vars=variables))
            if result.get("failed"):
                raise AlertingError(result.get("msg"))
            if "assessment" in result:
                return dict(result["assessment"])
            request["parsed"] = {key: parse_config(bytes.fromhex(key).decode()) for key in result["unparsed"]}
        raise AlertingError("A server's configuration has changed during the assessment. Run it again.")

    def _show(self, assessment: Mapping[str, Any], settings: Mapping[str, Any]) -> dict[str, Any]:
        for lines, verdict in report.format_table(assessment):
            Display().display("\n".join(lines) + "\n", color=COLORS.get(verdict))
        if not self._task.check_mode:
            files = write_report(Path(settings["directory"]), report.NAME, report.render_page(assessment), assessment)
            Display().display(f"Page: {files[0]}\nJSON: {files[1]}")
        limit = settings["fail_on"]
        if limit != "never" and VERDICTS.index(report.find_worst(assessment)) >= VERDICTS.index(limit):
            return {"failed": True, "msg": f"The assessment did not pass. Rows: {report.summarize(assessment)}."}
        return {"changed": False}


def _choose_host(settings: Mapping[str, Any]) -> str:
    if settings.get("kubernetes") or (settings["prometheus"] and find_installed(settings["promtool"])):
        return "localhost"
    if settings["hosts"]:
        return str(settings["hosts"][0])
    inventory = "pass an inventory with the group prometheus"
    if settings["prometheus"]:
        raise ConfigError(f"The controller has no {settings['promtool']}. Install it from Prometheus, or {inventory}.")
    raise ConfigError(
        f"Set monitoring_prometheus to an address such as https://mon-1:9090, "
        "or monitoring_kubernetes to a namespace, or "
        f"{inventory}."
    )


def _build_request(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Return the module's settings. Without an address, the host's own Prometheus is read as the role reads it."""
    addresses = split_list(settings["prometheus"])
    pods = select_cluster(settings["kubernetes"]) if settings.get("kubernetes") else None
    return {
        "kubernetes": pods,
        "prometheus": addresses if addresses or pods else [settings["host_url"]],
        "alertmanagers": split_list(settings["alertmanager"]),
        "username": str(settings["username"]),
        "ca_pem": read_certificates(settings["ca_cert"], "monitoring_ca_cert"),
        "ca_file": "" if addresses or pods or settings["ca_cert"] else settings["host_ca_cert"],
        "promtool": settings["promtool"],
        "skip": split_list(settings["skip"]),
        "ignore": split_list(settings.get("ignore", "")),
        "parsed": {},
    }
