#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the alerts that would have no series."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _monitoring_preview
short_description: (Internal) List the alerts that would have no series
description:
  - Fails if Prometheus would not load the rules. Changes nothing.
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
  groups:
    description: Rule groups to install.
    type: list
    elements: dict
    required: true
  directory:
    description: Directory for the rule files.
    type: path
    required: true
  components:
    description: Components to check.
    type: list
    elements: str
    required: true
  job_names:
    description: Your job names, by the job names in the rules.
    type: dict
    required: true
  written_jobs:
    description: Names of the scrape jobs that the role writes.
    type: list
    elements: str
    required: true
  install:
    description: Whether the role installs Prometheus and replaces its configuration.
    type: bool
    required: true
"""

EXAMPLES = r"""
- name: List the alerts that would have no series
  custodes.security_dr._monitoring_preview:
    url: http://127.0.0.1:9090
    groups: [{name: own, rules: [{alert: Down, expr: up == 0}]}]
    directory: /etc/prometheus/rules
    components: [prometheus]
    job_names: {}
    written_jobs: []
    install: false
"""

RETURN = r"""
alerts:
  description: Names of the alerts without series.
  returned: success
  type: list
  sample: [VaultSealed]
"""

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.module import HTTP_SPEC, SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.preview import preview
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus import Http, Prometheus

SPEC = {
    **HTTP_SPEC,
    "url": {"type": "str", "required": True},
    "groups": {"type": "list", "elements": "dict", "required": True},
    "directory": {"type": "path", "required": True},
    "components": {"type": "list", "elements": "str", "required": True},
    "job_names": {"type": "dict", "required": True},
    "written_jobs": {"type": "list", "elements": "str", "required": True},
    "install": {"type": "bool", "required": True},
}


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(SPEC, vault=False)
    module.run(lambda: _run(module))


def _run(module: SecurityDrModule) -> dict[str, Any]:
    options = module.params
    login = (options["url_username"] or "", options["url_password"] or "")
    http = Http(options["url"], options["ca_cert"] or "", *login, options["timeout"])
    return {"changed": False, "alerts": preview(Prometheus(http, http.url), options, module.warn)}


if __name__ == "__main__":
    main()
