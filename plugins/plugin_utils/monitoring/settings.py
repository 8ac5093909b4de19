# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the variables with which the playbooks reach the monitoring, and pass them to the host that reads it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from ansible.template import Templar
from ansible.utils.display import Display

from ...filter.controller_path import controller_path
from ...module_utils.base.errors import AlertingError, ConfigError
from ...module_utils.base.host.programs import find_installed
from ...module_utils.monitoring.alertmanager.routing import parse_config
from ...module_utils.monitoring.assessment.settings import AssessmentSettings, PlaceSettings
from ...module_utils.monitoring.pods.servers import open_kubectl, parse_selection
from ...module_utils.vault_api.pods.statefulset import pin_context
from ..ansible_core import is_controller, to_plain
from ..door.task import Task
from ..inputs.inventory import open_inventory, read_certificates
from ..inputs.paths import controller_kubeconfig
from ..inputs.variables import Reader
from . import tls
from .login import find_password, is_holder, list_holders

_PLAYBOOK = "assess_monitoring"


def select_cluster(value: object) -> dict[str, Any]:
    """Return the options of `Servers` for monitoring_kubernetes, and show the context. Raises CustodesError."""
    options = controller_kubeconfig(parse_selection(value))
    kubectl = pin_context(open_kubectl(options))
    Display().display(f"Reading the monitoring in {kubectl.describe_place()}.")
    options["context"] = kubectl.context
    return {name: value for name, value in options.items() if value}


def split_list(value: object) -> list[str]:
    """Return a list, or the items of a text with commas."""
    return list(map(str, value)) if isinstance(value, list) else str(value).replace(",", " ").split()


def read_place(templar: Templar, task_vars: Mapping[str, Any]) -> PlaceSettings:
    """Return the controller's settings that decide which host reads the monitoring. Raises ConfigError."""
    return Reader(_PLAYBOOK, templar, task_vars["hostvars"]["localhost"]).read(PlaceSettings)


def read_settings(templar: Templar, task_vars: Mapping[str, Any]) -> AssessmentSettings:
    """Return the settings of the task's host. Only the controller reads a Kubernetes cluster. Raises ConfigError."""
    settings = Reader(_PLAYBOOK, templar, task_vars).read(AssessmentSettings)
    return settings if is_controller(task_vars) else replace(settings, kubernetes="")


def choose_host(settings: PlaceSettings, hosts: Sequence[str]) -> str:
    """Return the host that runs promtool: localhost, or the first of the `hosts`. Raises ConfigError."""
    if settings.kubernetes or (settings.prometheus and find_installed(settings.rules_promtool)):
        return "localhost"
    if hosts:
        return hosts[0]
    inventory = "pass an inventory with the group prometheus"
    if settings.prometheus:
        raise ConfigError(
            f"The controller has no {settings.rules_promtool}. Install it from Prometheus, or {inventory}."
        )
    raise ConfigError(
        f"Set monitoring_prometheus to an address such as https://mon-1:9090, "
        "or monitoring_kubernetes to a namespace, or "
        f"{inventory}."
    )


def choose_forecast_host(templar: Templar, task_vars: Mapping[str, Any]) -> str:
    """Return the host that reads the forecast, or "" if the inventory has no monitoring. Raises CustodesError."""
    place = read_place(templar, task_vars)
    hosts = open_inventory(templar, task_vars).prometheus_hosts
    if hosts:
        return choose_host(place, hosts)
    # A forecast does not need promtool for the servers and their problems.
    return "localhost" if place.prometheus or place.kubernetes else ""


def read_forecast(task: Task, *, predicts: bool, assesses: bool) -> dict[str, Any]:
    """Return the fields of `Forecast` in assessment/forecast.py, and the CA certificates as ``ca_pem``.

    With `assesses`, the result also has the ``rows`` of the assessment, or the ``assessment_gap``.

    Call this in a task of the host that `choose_forecast_host` returns. Raises CustodesError.
    """
    settings = read_settings(task.templar, task.variables)
    options: dict[str, Any] = {"promtool": settings.rules_promtool, "predicts": predicts, "assesses": assesses}
    options.update(skip=settings.assess_skip, ignore=settings.kubernetes_ignore)
    result = read_stack(task, "monitoring.assessment.tasks.read_forecast", settings, **options)
    return dict(result["forecast"])


def read_stack(task: Task, function: str, settings: AssessmentSettings, **further: Any) -> dict[str, Any]:
    """Return the result of a function in assessment/tasks.py, which also gets `further`. Raises CustodesError."""
    location = {**build_location(settings), "generated_ca": tls.find_ca(variables=task.variables)}
    for name in ("prometheus", "alertmanagers"):
        location[name] = [tls.secure_url(url, task.variables) for url in location[name]]
    holders = list_holders([*location["prometheus"], *location["alertmanagers"]], task.variables)
    if not settings.prometheus and is_holder(task.variables):
        holders += location["prometheus"]
    arguments = {**location, "generated_password": find_password(variables=task.variables), "holders": holders}
    arguments.update(further)
    for _attempt in range(2):
        result: dict[str, Any] = to_plain(task.call(function, arguments))
        if result.get("failed"):
            raise AlertingError(result.get("msg"))
        if "unparsed" not in result:
            return result
        # The host has no PyYAML.
        arguments["parsed"] = {key: parse_config(bytes.fromhex(key).decode()) for key in result["unparsed"]}
    raise AlertingError("A server's configuration has changed during the assessment. Run it again.")


def build_location(settings: AssessmentSettings) -> dict[str, Any]:
    """Return the fields of `Location`. Without an address, the host's own Prometheus is read as the role reads it."""
    addresses = settings.prometheus
    pods = select_cluster(settings.kubernetes) if settings.kubernetes else {}
    return {
        "kubernetes": pods,
        "prometheus": addresses if addresses or pods else [settings.rules_url],
        "alertmanagers": settings.alertmanager,
        "username": settings.username,
        "password": settings.password,
        "ca_pem": read_certificates(controller_path(settings.ca_cert), "monitoring_ca_cert"),
        "ca_file": "" if addresses or pods or settings.ca_cert else settings.rules_ca_cert,
    }
