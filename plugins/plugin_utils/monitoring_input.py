# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the variables with which the playbooks reach the monitoring."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from ansible.template import Templar
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.filter.controller_kubeconfig import controller_kubeconfig
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import explain, read_regular
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text_files import (
    decode_certificates,
    select_certificates,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import MAX_BYTES
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.servers import (
    open_kubectl,
    parse_selection,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.statefulset import pin_context

Execute = Callable[[str, dict[str, Any]], Mapping[str, Any]]
"""Runs a module with these options on the host of the task, and returns its result."""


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


def read_certificates(path: str, variable: str) -> str:
    """Return the certificates of a file, or "" without a path. Raises ConfigError."""
    if not path:
        return ""
    try:
        certificates = select_certificates(decode_certificates(read_regular(path, MAX_BYTES)))
    except OSError as error:
        raise ConfigError(f"Cannot read {variable} {path} on the controller: {explain(error)}.") from error
    if not certificates:
        raise ConfigError(f"{variable} {path} has no certificate.")
    return certificates


def choose_forecast_host(templar: Templar, task_vars: Mapping[str, Any]) -> str:
    """Return the host that reads the forecast, or "" if the inventory has no monitoring. Raises CustodesError."""
    raise NotImplementedError


def read_forecast(execute: Execute, templar: Templar, task_vars: Mapping[str, Any], predicts: bool) -> dict[str, Any]:
    """Return the facts that a drill needs about the monitoring. Raises CustodesError."""
    raise NotImplementedError
