#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send one alert to Alertmanager, or resolve it."""

from __future__ import annotations

DOCUMENTATION = r"""
module: alertmanager_alert
short_description: Send an alert to Alertmanager, or resolve it
version_added: 1.0.0
description:
  - Use this module with M(custodes.security_dr.alert_receiver_info) to verify that an alert arrives at its receiver.
  - Alertmanager resolves the alert after O(duration), so that an interrupted drill does not leave the alert firing.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.alerts
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: none
options:
  url:
    description:
      - Address of one Alertmanager, with the path prefix if there is one.
    type: str
    required: true
  labels:
    description:
      - Labels of the alert, including C(alertname). Alertmanager identifies an alert by its labels.
    type: dict
    required: true
  annotations:
    description:
      - Annotations of the alert, such as C(summary).
    type: dict
    default: {}
  state:
    description:
      - V(firing) sends the alert. V(resolved) resolves the alert with the same labels.
    type: str
    choices: [firing, resolved]
    default: firing
  duration:
    description:
      - Seconds after which Alertmanager resolves the alert.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 600.0
"""

EXAMPLES = r"""
- name: Send a test alert to on-call
  custodes.security_dr.alertmanager_alert:
    url: https://alertmanager.example.com:9093
    labels: {alertname: DR_DRILL_TEST, severity: critical, drill: 20261127T221500Z}
    annotations: {summary: This is a drill.}
"""

RETURN = r"""
sent:
  description: Time when the alert was sent, in seconds since the Unix epoch.
  returned: always
  type: float
  sample: 1795817700.2
"""

import time
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import HTTP_SPEC, SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.api import Alertmanager
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Http


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "url": {"type": "str", "required": True},
            **HTTP_SPEC,
            "labels": {"type": "dict", "required": True},
            "annotations": {"type": "dict", "default": {}},
            "state": {"type": "str", "choices": ["firing", "resolved"], "default": "firing"},
            "duration": {"type": SECONDS, "default": 600.0},
        },
        vault=False,
    )
    module.run(lambda: _send(module))


def _send(module: SecurityDrModule) -> dict[str, Any]:
    options = module.params
    login = (options["url_username"] or "", options["url_password"] or "")
    http = Http(options["url"], options["ca_cert"] or "", *login, options["timeout"], "Alertmanager")
    alertmanager, now = Alertmanager(http, options["url"]), time.time()
    if module.check_mode:
        # Check that Alertmanager responds and accepts the credentials.
        alertmanager.list_active_alerts()
        return {"changed": True, "sent": now}
    end = now + options["duration"] if options["state"] == "firing" else now
    labels, annotations = (
        {key: str(value) for key, value in options[name].items()} for name in ("labels", "annotations")
    )
    alertmanager.post(labels, annotations, now - 1, end)
    return {"changed": True, "sent": now}


if __name__ == "__main__":
    main()
