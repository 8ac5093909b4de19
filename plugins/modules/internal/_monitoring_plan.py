#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan the installation of the rules on a Prometheus."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _monitoring_plan
short_description: (Internal) Plan the installation of the rules on a Prometheus
description:
  - Finds the jobs, the components, the directory for the rules, and the way to reload. Changes nothing.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.alerts
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  url:
    description: Address of Prometheus.
    type: str
    required: true
  directory:
    description: Directory for the rule files.
    type: path
    default: auto
  components:
    description: Components that the operator has chosen.
    type: list
    elements: str
    default: [auto]
  planned_components:
    description: Components that the same run deploys later.
    type: list
    elements: str
    default: []
  job_names:
    description: Your job names, by the job names in the rules.
    type: dict
    default: {}
  written_jobs:
    description: Names of the scrape jobs that the role writes.
    type: list
    elements: str
    default: []
  expected_targets:
    description: Minimum number of targets, by the job names in the rules.
    type: dict
    default: {}
  rules:
    description: Declarations of the rules. The module evaluates each new alert on the live data.
    type: dict
    required: true
  service:
    description: Name of the systemd service.
    type: str
    default: prometheus
  install:
    description: Whether the role installs Prometheus and replaces its configuration.
    type: bool
    default: false
  alertmanagers:
    description: C(HOST:PORT) of the Alertmanagers, with O(install).
    type: list
    elements: str
    default: []
  own_routes:
    description: Whether the collection writes the routes of Alertmanager.
    type: bool
    default: false
  state:
    description: State of the rules.
    type: str
    choices: [present, absent]
    default: present
"""

EXAMPLES = r"""
- name: Plan the installation of the rules on a Prometheus
  custodes.security_dr._monitoring_plan:
    url: http://127.0.0.1:9090
    rules: {groups: []}
"""

RETURN = r"""
plan:
  description: The plan as JSON in Base64, because Ansible would mask a password that is also part of a path or a job.
  returned: success
  type: str
  sample: e30=
"""

import base64
import json
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.module import HTTP_SPEC, SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Http, Prometheus
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.plan import make_plan
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.process import read_service

SPEC = {
    **HTTP_SPEC,
    "url": {"type": "str", "required": True},
    "directory": {"type": "path", "default": "auto"},
    "components": {"type": "list", "elements": "str", "default": ["auto"]},
    "planned_components": {"type": "list", "elements": "str", "default": []},
    "job_names": {"type": "dict", "default": {}},
    "written_jobs": {"type": "list", "elements": "str", "default": []},
    "expected_targets": {"type": "dict", "default": {}},
    "rules": {"type": "dict", "required": True},
    "service": {"type": "str", "default": "prometheus"},
    "install": {"type": "bool", "default": False},
    "alertmanagers": {"type": "list", "elements": "str", "default": []},
    "own_routes": {"type": "bool", "default": False},
    "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
}


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(SPEC, vault=False)
    module.run(lambda: _run(module))


def _run(module: SecurityDrModule) -> dict[str, Any]:
    options = {**module.params, "check_mode": module.check_mode}
    login = (options["url_username"] or "", options["url_password"] or "")
    http = Http(options["url"], options["ca_cert"] or "", *login, options["timeout"])
    service = read_service(options["service"], module.run_program)
    plan = make_plan(Prometheus(http, http.url), options, service.pid, module.report)
    return {"changed": False, "plan": base64.b64encode(json.dumps(plan).encode()).decode()}


if __name__ == "__main__":
    main()
