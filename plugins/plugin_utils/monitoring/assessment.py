# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the assessment of the monitoring where promtool is, and show it on the controller."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from ansible.errors import AnsibleError

from ...filter.controller_path import controller_path
from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import AlertingError, CustodesError
from ...module_utils.base.text import join_names
from ...module_utils.monitoring.assessment import report
from ...module_utils.monitoring.assessment.outcomes import ADD_TARGETS
from ...module_utils.monitoring.assessment.settings import AssessmentSettings
from ...module_utils.monitoring.assessment.unscraped import VaultNode
from ...module_utils.monitoring.login.files import USERNAME
from ...module_utils.monitoring.prometheus.api import Http
from ...module_utils.report.model import NEVER, Fix, Note, OpenPoint
from ...module_utils.vault_api.sites.record import GROUPS
from .. import run_state
from ..ansible_core import Result, is_controller
from ..door.task import Task
from ..inputs.inventory import open_inventory
from ..inputs.variables import Reader
from ..terminal.reports import conclude, list_inventories
from . import tls
from .login import list_holders, locate_servers
from .settings import build_location, choose_host, read_place, read_settings, read_stack

_CANNOT_ASSESS = "Cannot assess the monitoring."


@on_controller
def choose_assessor(task: Task, hosts: Sequence[str]) -> Result:
    """Return the ``host`` that runs promtool: localhost, or the first of the `hosts`."""
    try:
        return {"host": choose_host(read_place(task.templar, task.variables), hosts)}
    except CustodesError as error:
        raise AlertingError(f"{_CANNOT_ASSESS} {error}") from error


@on_controller
def probe_login(task: Task) -> Result:
    """Return whether the job ``needs_login``, as seen from this task's host. The job itself reports each error."""
    try:
        return _probe_login(task)
    except (CustodesError, AnsibleError):
        return {}


def _probe_login(task: Task) -> Result:
    own = locate_servers(task)
    if own is None:
        return {}
    settings = read_settings(task.templar, task.variables)
    has_generated_login = settings.username == USERNAME and settings.password
    if settings.kubernetes or has_generated_login:
        return {}
    arguments = {**build_location(settings), "own_alertmanager": own.get("alertmanager", "")}
    if "prometheus" not in own:
        arguments["prometheus"] = settings.prometheus
    result = task.call("monitoring.assessment.tasks.probe_login", arguments)
    # With the facts, Ansible remembers the host's Python.
    return {"needs_login": bool(result.get("needs_login")), "ansible_facts": result.get("ansible_facts", {})}


@on_controller
def assess(task: Task, ends_deployment: bool = False) -> Result:
    """Show and save the report. After a deployment, an assessment that cannot run is only an open point."""
    try:
        return _assess(task, ends_deployment=ends_deployment)
    except CustodesError as error:
        message = f"{_CANNOT_ASSESS} {error}"
        fail_on = Reader("assess_monitoring", task.templar, task.variables).get("monitoring_assess_fail_on")
        if not ends_deployment or (fail_on or NEVER) != NEVER:
            raise AlertingError(message) from error
    # In check mode, the servers may not be installed yet.
    kind = Note if task.check_mode else OpenPoint
    run_state.report(kind(message, Fix("To repeat only this step, run assess_monitoring.")))
    return {}


def _assess(task: Task, *, ends_deployment: bool) -> Result:
    settings = read_settings(task.templar, task.variables)
    options: dict[str, Any] = {
        "promtool": settings.rules_promtool,
        "skip": settings.assess_skip,
        "ignore": settings.kubernetes_ignore,
    }
    options["nodes"] = list(map(asdict, _list_vault_nodes(task)))
    assessment = read_stack(task, "monitoring.assessment.tasks.assess", settings, **options)["assessment"]
    if unscraped := assessment["unscraped"]:
        # In check mode, a deployment has not added its targets.
        kind = Note if task.check_mode and ends_deployment else OpenPoint
        run_state.report(kind(f"No Prometheus scrapes or probes Vault on {join_names(unscraped)}.", Fix(ADD_TARGETS)))
    inventory, access = list_inventories(task.variables), _describe_access(settings)
    built = report.build_report(assessment, inventory, access, ends_deployment=ends_deployment)
    stem = Path(settings.assess_directory, report.NAME)
    return conclude(built, assessment, stem, settings.assess_fail_on, check_mode=task.check_mode)


def _list_vault_nodes(task: Task) -> list[VaultNode]:
    inventory = open_inventory(task.templar, task.variables)
    urls = dict.fromkeys((host for group in GROUPS.values() for host in inventory.groups.get(group, ())), "")
    # vault_api_addr may need facts, which this playbook does not gather.
    with suppress(AnsibleError):
        urls = dict(inventory.vault_nodes)
    nodes = []
    for host, url in urls.items():
        # Several nodes advertise the same address if it is that of a load balancer.
        own = urlsplit(url if list(urls.values()).count(url) == 1 else "")
        aliases = filter(None, [host, inventory.get_address(host), own.hostname])
        nodes.append(VaultNode(host, list(aliases), own.port or 8200))
    return nodes


@on_controller
def list_alertmanagers(task: Task) -> Result:
    """Return the addresses for the delivery test, the ``holders`` of the generated login, and their CAs."""
    try:
        settings = read_settings(task.templar, task.variables)
        ca_cert = controller_path(settings.ca_cert) if is_controller(task.variables) else settings.rules_ca_cert
        ca_pem = tls.find_ca("alertmanager", variables=task.variables)
        if settings.alertmanager:
            # The playbook shows the addresses. The client refuses one that contains a password.
            urls = [Http(url, server_name="Alertmanager").url for url in settings.alertmanager]
            urls = [tls.secure_url(url, task.variables) for url in urls]
            holders = list_holders(urls, task.variables)
            return {
                "urls": urls,
                "ca_cert": ca_cert,
                "ca_pem": ca_pem,
                "holders": holders,
                "username": settings.username,
            }
        # A discovered address does not get the operator's login.
        result = read_stack(task, "monitoring.assessment.tasks.list_alertmanagers", settings)
    except CustodesError as error:
        raise AlertingError(f"Cannot find the Alertmanagers. {error}") from error
    return {"urls": result["urls"], "ca_cert": ca_cert, "ca_pem": ca_pem, "holders": result["holders"]}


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
