# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install the alerts in the Prometheus Operator. The decisions are in module_utils/monitoring/pods."""

from __future__ import annotations

import os
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleFilterError
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.filter.monitoring_rules import monitoring_rules
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError, CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import wrap_line
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.stack import Access
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.choice import OWN_LABEL, Wishes
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.deployment import (
    Deployment,
    Outcome,
    Request,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.objects import Objects
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.servers import Servers
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.coverage import TEXT_FILES
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubernetes_objects import Object
from ansible_collections.custodes.security_dr.plugins.module_utils.net.tls import create_tls_context
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Fix, Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import confirm
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.environment import read_option
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, to_plain
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.inventory import read_certificates
from ansible_collections.custodes.security_dr.plugins.plugin_utils.monitoring.settings import select_cluster, split_list
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.manifest_file import (
    format_manifest,
    write_file,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.prompts import ask
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import read_consent

SPEC: dict[str, dict[str, Any]] = {
    "step": {"type": "str", "required": True, "choices": ["present", "absent", "list_alertmanagers"]},
    "settings": {"type": "dict", "required": True},
}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False
    _settings: dict[str, Any]
    _variables: dict[str, Any]
    _servers: Servers
    _has_written = False
    _is_unanswered = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        args = to_plain(self.validate_argument_spec(argument_spec=SPEC)[1])
        self._settings, self._variables = args["settings"], task_vars or {}
        changes: list[str] = []
        try:
            options = select_cluster(self._settings["kubernetes"])
            self._servers = Servers(options)
            if args["step"] == "list_alertmanagers":
                return {"changed": False, "kubernetes": options, "urls": self._list_alertmanagers()}
            objects = Objects(self._servers, self._settings["object_labels"])
            changes = objects.changes
            is_pending = self._remove(objects) if args["step"] == "absent" else self._install(objects)
        except (CustodesError, AnsibleFilterError) as error:
            problem = str(error).replace(" Nothing was changed.", "")
            state = f"This run has {', '.join(changes)}." if changes else "Nothing was changed in the cluster."
            return {"failed": True, "changed": bool(changes), "msg": f"{problem} {state}"}
        return {"changed": bool(changes) or self._has_written or (is_pending and self._task.check_mode)}

    def _list_alertmanagers(self) -> list[str]:
        if not self._servers.alertmanagers:
            raise AlertingError(f"The Prometheus {self._servers.name} names no Alertmanager of the operator.")
        return [pod.url for pod in self._servers.alertmanagers]

    def _confirm(self, change: str) -> bool:
        if self._task.check_mode:
            return False
        consent = read_consent(self._settings["apply"], "monitoring_rules_kubernetes_apply", self._variables)
        if consent is not None:
            return consent
        offer = f"Apply {change} in {self._servers.kubectl.describe_place()}? With no, this only writes its files."
        answer = confirm(partial(ask, is_secret=False), offer)
        self._is_unanswered = answer is None
        return bool(answer)

    def _report_pending(self, text: str) -> None:
        """An operator who has declined applies the files in another way, such as from Git."""
        kind = OpenPoint if self._is_unanswered else Note
        advice = "Set monitoring_rules_kubernetes_apply to true, or to false if you change the cluster yourself."
        run_state.report(kind(text, Fix(advice if self._is_unanswered else "")))

    def _remove(self, objects: Objects) -> bool:
        names = objects.list_obsolete([])
        self._has_written = write_file(self._settings["manifest"], None, 0, check_mode=self._task.check_mode)
        if names and not self._confirm(f"the removal of {', '.join(names)}"):
            self._report_pending(f"These objects are still in the cluster: {', '.join(names)}.")
            return True
        objects.delete(names)
        return False

    def _install(self, objects: Objects) -> bool:
        settings = self._settings
        context = create_tls_context(pem=read_certificates(settings["ca_cert"], "monitoring_ca_cert"))
        addresses = split_list(settings["prometheus"]), split_list(settings["alertmanager"])
        changes = {"labels": settings["labels"], "overrides": settings["overrides"]}
        for_trial = partial(monitoring_rules, components=[], prometheus="", _for_trial=True, **changes)
        request = Request(
            Wishes(split_list(settings["components"]), settings["jobs"], settings["expected_targets"], for_trial),
            Access(*addresses, context, pods=self._servers),
            manifest=Path(settings["manifest"]),
            ignore=split_list(settings["ignore"]),
            vault_ca=read_certificates(controller_path(read_option(os.environ, "ca_cert") or ""), "VAULT_CACERT"),
            vault_server_name=read_option(os.environ, "tls_server_name") or "",
            customize=self._customize,
            write=self._write,
            confirm=partial(self._confirm, "the configuration of the alerts"),
            say=Display().display,
        )
        outcome = Deployment(self._servers, objects, request).run()
        self._show(outcome)
        return outcome.is_pending

    def _customize(
        self, source: Mapping[str, Any], plan: Mapping[str, Any], *, installed: str, has_heartbeat: bool
    ) -> list[Object]:
        settings = self._settings
        defaults = {"Watchdog": {"enabled": False}} if has_heartbeat else {}
        rules = monitoring_rules(
            source,
            set(plan["components"]) - set(TEXT_FILES),
            settings["name"] or f"{self._servers.kubectl.namespace}/{self._servers.name}",
            settings["jobs"],
            {**settings["labels"], **OWN_LABEL},
            overrides={**defaults, **settings["overrides"]},
            runbook_url=settings["runbook_url"],
            expected_targets=settings["expected_targets"],
            installed=installed,
            _plan=plan,
        )
        main, *others = rules["groups"]
        return [main, *(group for group in others if group["name"].replace("-", "_") in plan["components"])]

    def _write(self, path: Path, objects: list[Object], mode: int) -> None:
        self._has_written |= write_file(str(path), format_manifest(objects), mode, check_mode=self._task.check_mode)

    def _show(self, outcome: Outcome) -> None:
        headline = (
            "NOT APPLIED. The new rules would cover:" if outcome.is_pending else "Prometheus evaluates rules for:"
        )
        Display().display("\n".join([headline, *(line for text in outcome.lines for line in wrap_line(text, "  - "))]))
        if outcome.is_pending:
            state = "Check mode has not written" if self._task.check_mode else "The cluster lacks the objects in"
            self._report_pending(f"{state} {self._settings['manifest']}.")
        run_state.report(*outcome.remarks)
