#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send an alert, and wait until its receivers accept it."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _alert_acceptance
short_description: (Internal) Send an alert, and wait until its receivers accept it
description:
  - Reads Alertmanager's counters. Check mode checks the routes and the silences, and sends nothing.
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
    support: none
options:
  url:
    description: Address of one Alertmanager.
    type: str
    required: true
  labels:
    description: Labels of the alert.
    type: dict
    required: true
  annotations:
    description: Annotations of the alert.
    type: dict
    required: true
  objective:
    description: Time limit for the receivers, from the objective of the drill.
    type: raw
    required: true
"""

EXAMPLES = r"""
- name: Send an alert, and wait until its receivers accept it
  custodes.security_dr._alert_acceptance:
    url: http://127.0.0.1:9093
    labels: {alertname: DR_DRILL_TEST}
    annotations: {summary: This is a drill.}
    objective: 120
"""

RETURN = r"""
obstacle:
  description: Reason why the alert was not sent, or an empty string.
  returned: success
  type: str
  sample: ""
receivers:
  description: Names of the receivers.
  returned: success
  type: list
  sample: [chat]
"""

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import WHOLE_SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import HTTP_SPEC, SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.delivery import DeliveryTest
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Http

SPEC = {
    **HTTP_SPEC,
    "url": {"type": "str", "required": True},
    "labels": {"type": "dict", "required": True},
    "annotations": {"type": "dict", "required": True},
    "objective": {"type": WHOLE_SECONDS, "required": True},
}


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(SPEC, vault=False)
    module.run(lambda: _run(module))


def _run(module: SecurityDrModule) -> dict[str, Any]:
    options = module.params
    login = (options["url_username"] or "", options["url_password"] or "")
    http = Http(options["url"], options["ca_cert"] or "", *login, options["timeout"], "Alertmanager")
    test = DeliveryTest(http, http.url)
    labels = {name: str(value) for name, value in options["labels"].items()}
    if obstacle := test.find_obstacle(labels, options["objective"]):
        return {"changed": False, "obstacle": obstacle, "receivers": []}
    receivers = test.follow(labels, options["annotations"], options["objective"], module.check_mode)
    return {"changed": True, "obstacle": "", "receivers": receivers}


if __name__ == "__main__":
    main()
