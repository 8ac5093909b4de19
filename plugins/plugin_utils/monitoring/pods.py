# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install the alerts in the Prometheus Operator. The decisions are in module_utils/monitoring/pods."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, Literal

from ansible.errors import AnsibleFilterError
from ansible.utils.display import Display

from ...filter.controller_path import controller_path
from ...filter.monitoring_rules import monitoring_rules
from ...module_utils.base.door.marks import Flat, on_controller
from ...module_utils.base.errors import AlertingError, CustodesError
from ...module_utils.base.text import wrap_line
from ...module_utils.monitoring.assessment.stack import Access
from ...module_utils.monitoring.pods.choice import OWN_LABEL, Wishes
from ...module_utils.monitoring.pods.deployment import Deployment, Outcome, Request
from ...module_utils.monitoring.pods.objects import Objects
from ...module_utils.monitoring.pods.servers import Servers
from ...module_utils.monitoring.prometheus.coverage import TEXT_FILES
from ...module_utils.net.kubernetes_objects import Object
from ...module_utils.net.tls import create_tls_context
from ...module_utils.report.model import Fix, Note, OpenPoint
from ...module_utils.report.risks import confirm
from ...module_utils.vault_api.environment import read_option
from .. import run_state
from ..ansible_core import Result
from ..door.task import Task
from ..inputs.inventory import read_certificates
from ..inputs.variables import read_consent
from ..protection.manifest_file import format_manifest, write_file
from ..terminal.prompts import ask
from .settings import select_cluster, split_list


@dataclass(frozen=True)
class Settings:
    """The variables of the role monitoring_rules. Each field of the type Any takes a list, or a text with commas."""

    ignore: Any
    prometheus: Any
    alertmanager: Any
    components: Any
    ca_cert: str
    manifest: str
    apply: bool
    name: str
    runbook_url: str
    jobs: dict[str, Any]
    labels: dict[str, Any]
    overrides: dict[str, Any]
    expected_targets: dict[str, Any]
    object_labels: dict[str, Any]


@on_controller
def list_alertmanagers(kubernetes: Any) -> Result:
    """Return the ``urls`` of the pods, and the options that reach them. `kubernetes` is monitoring_kubernetes."""
    options = select_cluster(kubernetes)
    servers = Servers(options)
    if not servers.alertmanagers:
        raise AlertingError(f"The Prometheus {servers.name} names no Alertmanager of the operator.")
    return {"kubernetes": options, "urls": [pod.url for pod in servers.alertmanagers]}


@on_controller
def ensure_alerts(task: Task, kubernetes: Any, state: Literal["present", "absent"], settings: Flat[Settings]) -> Result:
    """Write or remove the manifest. Change the cluster too, if the operator agrees."""
    changes: list[str] = []
    try:
        servers = Servers(select_cluster(kubernetes))
        objects = Objects(servers, settings.object_labels)
        changes = objects.changes
        installer = _Installer(task, settings, servers)
        is_pending = installer.remove(objects) if state == "absent" else installer.install(objects)
    except (CustodesError, AnsibleFilterError) as error:
        problem = str(error).replace(" Nothing was changed.", "")
        done = f"This run has {', '.join(changes)}." if changes else "Nothing was changed in the cluster."
        return {"failed": True, "changed": bool(changes), "msg": f"{problem} {done}"}
    return {"changed": bool(changes) or installer.has_written or (is_pending and task.check_mode)}


class _Installer:
    """The files and the questions of one run. `install` and `remove` return whether a change is pending."""

    def __init__(self, task: Task, settings: Settings, servers: Servers) -> None:
        self._task = task
        self._settings = settings
        self._servers = servers
        self._is_unanswered = False
        self.has_written = False

    def _confirm(self, change: str) -> bool:
        if self._task.check_mode:
            return False
        consent = read_consent(self._settings.apply, "monitoring_rules_kubernetes_apply", self._task.variables)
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

    def remove(self, objects: Objects) -> bool:
        names = objects.list_obsolete([])
        self.has_written = write_file(self._settings.manifest, None, 0, check_mode=self._task.check_mode)
        if names and not self._confirm(f"the removal of {', '.join(names)}"):
            self._report_pending(f"These objects are still in the cluster: {', '.join(names)}.")
            return True
        objects.delete(names)
        return False

    def install(self, objects: Objects) -> bool:
        settings = self._settings
        context = create_tls_context(pem=read_certificates(settings.ca_cert, "monitoring_ca_cert"))
        addresses = split_list(settings.prometheus), split_list(settings.alertmanager)
        changes: dict[str, Any] = {"labels": settings.labels, "overrides": settings.overrides}
        for_trial = partial(monitoring_rules, components=[], prometheus="", _for_trial=True, **changes)
        request = Request(
            Wishes(split_list(settings.components), settings.jobs, settings.expected_targets, for_trial),
            Access(*addresses, context, pods=self._servers),
            manifest=Path(settings.manifest),
            ignore=split_list(settings.ignore),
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

    def _customize(self, source: Mapping[str, Any], plan: Mapping[str, Any], *, has_heartbeat: bool) -> list[Object]:
        settings = self._settings
        defaults = {"Watchdog": {"enabled": False}} if has_heartbeat else {}
        rules = monitoring_rules(
            source,
            set(plan["components"]) - set(TEXT_FILES),
            settings.name or f"{self._servers.kubectl.namespace}/{self._servers.name}",
            settings.jobs,
            {**settings.labels, **OWN_LABEL},
            overrides={**defaults, **settings.overrides},
            runbook_url=settings.runbook_url,
            expected_targets=settings.expected_targets,
            _plan=plan,
        )
        main, *others = rules["groups"]
        return [main, *(group for group in others if group["name"].replace("-", "_") in plan["components"])]

    def _write(self, path: Path, objects: list[Object], mode: int) -> None:
        self.has_written |= write_file(str(path), format_manifest(objects), mode, check_mode=self._task.check_mode)

    def _show(self, outcome: Outcome) -> None:
        headline = (
            "NOT APPLIED. The new rules would cover:" if outcome.is_pending else "Prometheus evaluates rules for:"
        )
        Display().display("\n".join([headline, *(line for text in outcome.lines for line in wrap_line(text, "  - "))]))
        if outcome.is_pending:
            state = "Check mode has not written" if self._task.check_mode else "The cluster lacks the objects in"
            self._report_pending(f"{state} {self._settings.manifest}.")
        run_state.report(*outcome.remarks)
