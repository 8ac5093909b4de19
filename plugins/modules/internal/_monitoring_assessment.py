#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Predict who is paged for each failure."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _monitoring_assessment
short_description: (Internal) Predict who is paged for each failure
description:
  - This module is private to the playbooks of the collection, and can change in any release.
  - It reads Prometheus and Alertmanager from a host that has C(promtool). Its action sets the options, and shows the
    result.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  action:
    support: full
    description: An action plugin with the same name runs on the controller.
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  step:
    description: Step of the playbook.
    type: str
    choices: [choose_host, assess, list_alertmanagers, forecast]
    default: assess
  settings:
    description: The request. The action adds the playbook's variables.
    type: dict
    required: true
  url_password:
    description: Password for basic authentication.
    type: str
"""

EXAMPLES = r"""
- name: Choose the host that runs promtool
  custodes.security_dr._monitoring_assessment:
    step: choose_host
    settings: {hosts: [mon-1]}
"""

RETURN = r"""
host:
  description: Host that runs the assessment.
  returned: after choosing it
  type: str
  sample: localhost
"""

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.programs import find_installed
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.routing import (
    HAS_YAML,
    parse_config,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.forecast import forecast
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.job import assess
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.stack import (
    Access,
    Server,
    Stack,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.servers import Servers
from ansible_collections.custodes.security_dr.plugins.module_utils.net.tls import (
    collect_certificates,
    create_tls_context,
)

SPEC: dict[str, dict[str, Any]] = {
    "step": {
        "type": "str",
        "choices": ["choose_host", "assess", "list_alertmanagers", "forecast"],
        "default": "assess",
    },
    "settings": {"type": "dict", "required": True},
    "url_password": {"type": "str", "no_log": True},
}


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(SPEC, vault=False)
    steps = {"list_alertmanagers": _list_alertmanagers, "forecast": _forecast}
    step = steps.get(module.params["step"], _assess)
    module.run(lambda: step(module.params["settings"], module.params["url_password"] or ""))


def _read_stack(settings: dict[str, Any], password: str) -> Stack:
    try:
        context = create_tls_context(settings["ca_file"], pem=settings["ca_pem"])
    except OSError as error:
        raise AlertingError(f"Cannot use the CA certificates: {error.strerror or error}.") from error
    pods = Servers(settings["kubernetes"]) if settings.get("kubernetes") else None
    login = settings["username"], password
    return Stack(Access(settings["prometheus"], settings["alertmanagers"], context, *login, pods))


def _list_alertmanagers(settings: dict[str, Any], password: str) -> dict[str, Any]:
    monitors = _read_stack(settings, password).monitors
    errors = [error for monitor in monitors for error in monitor.unread_notifiers]
    urls = sorted({notifier.url for monitor in monitors for notifier in monitor.notifiers})
    if errors or not urls:
        problem = errors[0] if errors else f"{monitors[0].url} has no Alertmanager."
        raise AlertingError(f"{problem} No alert was sent. Set monitoring_alertmanager to the addresses to test.")
    return {"changed": False, "urls": urls}


def _assess(settings: dict[str, Any], password: str) -> dict[str, Any]:
    promtool = find_installed(settings["promtool"])
    if not promtool:
        raise AlertingError(
            f"This host has no {settings['promtool']}. Set monitoring_rules_promtool to its path. "
            "The program is part of Prometheus' release archive."
        )
    stack = _read_stack(settings, password)
    if unparsed := _parse_configs(stack, settings["parsed"]):
        return {"changed": False, "unparsed": unparsed}
    return {"changed": False, "assessment": assess(stack, promtool, settings["skip"], settings.get("ignore", ()))}


def _forecast(settings: dict[str, Any], password: str) -> dict[str, Any]:
    stack = _read_stack(settings, password)
    if unparsed := _parse_configs(stack, settings["parsed"]):
        return {"changed": False, "unparsed": unparsed}
    promtool = find_installed(settings["promtool"]) or ""
    result = forecast(stack, settings["username"], promtool, predicts=settings["predicts"])
    ca_pem = collect_certificates(settings["ca_file"]) if settings["ca_file"] else settings["ca_pem"]
    return {"changed": False, "forecast": {**result, "ca_pem": ca_pem}}


def _parse_configs(stack: Stack, parsed: dict[str, Any]) -> list[str]:
    """Set the `config` of each server. Without PyYAML, return the texts, which the action parses for another call."""
    servers: list[Server] = [*stack.monitors, *stack.notifiers]
    # A result would escape plain text.
    keys = {server: server.config_text.encode().hex() for server in servers}
    if not HAS_YAML and not all(key in parsed for key in keys.values()):
        return list(keys.values())
    for server, key in keys.items():
        server.config = parsed[key] if key in parsed else parse_config(server.config_text)
    return []


if __name__ == "__main__":
    main()
