#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the firing alerts in Alertmanager."""

from __future__ import annotations

DOCUMENTATION = r"""
module: alertmanager_alert_info
short_description: List the firing alerts in Alertmanager
version_added: 1.0.0
description:
  - Returns the firing alerts that are neither silenced nor inhibited. If O(wait) is set, the module repeats the query
    until an alert that matches O(labels) fires.
  - A response of more than 16 MiB counts as a failure of that instance.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes.info
  - custodes.security_dr.alerts
options:
  urls:
    description:
      - Alertmanager URLs. Unreachable instances are ignored as long as at least one instance responds.
    type: list
    elements: str
    required: true
  labels:
    description:
      - Labels that an alert must match.
    type: dict
    default: {}
  ignore:
    description:
      - Values of C(alertname) to ignore.
    type: list
    elements: str
    default: [Watchdog]
  wait:
    description:
      - Seconds to wait for a matching alert. V(0) queries each Alertmanager once.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 0.0
  absent:
    description:
      - Whether to wait until no matching alert is firing, instead of waiting for a matching alert.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: List critical alerts
  custodes.security_dr.alertmanager_alert_info:
    urls: ["https://alertmanager-1.example.com:9093", "https://alertmanager-2.example.com:9093"]
    labels: {severity: critical}
  register: firing
"""

RETURN = r"""
alerts:
  description: The alerts, without duplicates.
  returned: always
  type: list
  elements: dict
  sample: [{labels: {alertname: VaultDown, severity: critical}, annotations: {}, startsAt: "2026-11-27T09:00:00.000Z"}]
seconds:
  description: Seconds that the module waited.
  returned: always
  type: float
  sample: 38.2
"""

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import HTTP_SPEC, SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.api import (
    MAX_ALERT_LIST_BYTES,
    Alertmanager,
    filter_by_labels,
    wait_for,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Http


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "urls": {"type": "list", "elements": "str", "required": True},
            **HTTP_SPEC,
            "labels": {"type": "dict", "default": {}},
            "ignore": {"type": "list", "elements": "str", "default": ["Watchdog"]},
            "wait": {"type": SECONDS, "default": 0.0},
            "absent": {"type": "bool", "default": False},
        },
        vault=False,
    )
    module.run(lambda: _list_alerts(module))


def _list_alerts(module: SecurityDrModule) -> dict[str, Any]:
    options = module.params
    if not options["urls"]:
        raise AlertingError("The urls option is empty. Specify at least one Alertmanager URL.")
    login = (options["url_username"] or "", options["url_password"] or "")
    settings = (options["ca_cert"] or "", *login, options["timeout"], "Alertmanager")
    alertmanagers = [Alertmanager(Http(url, *settings, max_bytes=MAX_ALERT_LIST_BYTES), url) for url in options["urls"]]
    labels = {key: str(value) for key, value in options["labels"].items()}

    def poll() -> list[Any]:
        alerts, problems = {}, []
        for alertmanager in alertmanagers:
            try:
                for alert in filter_by_labels(alertmanager.list_active_alerts(), labels):
                    alerts[tuple(sorted(alert["labels"].items()))] = alert
            except AlertingError as error:
                problems.append(str(error))
        if len(problems) == len(alertmanagers):
            raise AlertingError(" ".join(problems))
        return [alert for alert in alerts.values() if alert["labels"].get("alertname") not in options["ignore"]]

    last: list[Any] = []

    def condition_met() -> bool:
        last[:] = poll()
        return bool(last) is not bool(options["absent"])

    _found, seconds, problem = wait_for(condition_met, options["wait"])
    if problem:
        raise AlertingError(problem)
    return {"changed": False, "alerts": last, "seconds": round(seconds, 3)}


if __name__ == "__main__":
    main()
