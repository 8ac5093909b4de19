#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check whether an alert arrived at its receiver."""

from __future__ import annotations

DOCUMENTATION = r"""
module: alert_receiver_info
short_description: Check whether an alert arrived at PagerDuty, Opsgenie, Jira Service Management or a webhook
version_added: 1.0.0
description:
  - The module queries the receiver's API until the API returns an alert that contains O(marker). Only then does the
    alert count as delivered.
  - The module searches the first 100 open alerts. A note says if it may have missed the alert.
  - A webhook receiver must provide a URL that returns the received alerts.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes.info
  - custodes.security_dr.alerts
options:
  type:
    description:
      - Type of the receiver.
    type: str
    choices: [webhook, pagerduty, opsgenie, jsm]
    required: true
  url:
    description:
      - For V(webhook), the full URL that returns the received alerts.
      - For the other types, the API URL, such as C(https://api.eu.opsgenie.com). For V(jsm), use
        C(https://api.atlassian.com/jsm/ops/api/CLOUD-ID). Optional for V(pagerduty) and V(opsgenie).
    type: str
  token:
    description:
      - API key with read permission. For V(webhook), a bearer token.
      - For V(jsm), C(EMAIL:TOKEN) with an Atlassian API token and the address of its account, or an OAuth access token.
    type: str
  marker:
    description:
      - Text that identifies the alert, such as the value of a label. No other alert may contain this text.
    type: str
    required: true
  since:
    description:
      - Time when the alert was sent, in seconds since the Unix epoch. The default is ten minutes ago.
    type: float
  acknowledged:
    description:
      - Whether the alert must also be acknowledged by an operator. V(webhook) does not report acknowledgements.
    type: bool
    default: false
  wait:
    description:
      - Seconds to wait for the alert. V(0) queries the receiver once.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 120.0
"""

EXAMPLES = r"""
- name: Check that the alert arrived at PagerDuty
  custodes.security_dr.alert_receiver_info:
    type: pagerduty
    token: "{{ pagerduty_read_key }}"
    marker: drill-20261127T221500Z
"""

RETURN = r"""
remarks:
  description: The notes, each with C(kind), C(text), C(advice) and C(command).
  returned: if there is a note
  type: list
  elements: dict
  sample: [{kind: note, text: The module searched only the first 100 open alerts., advice: "", command: ""}]
  version_added: 2.0.0
arrived:
  description: Whether the alert arrived. If O(acknowledged) is set, the alert must also be acknowledged.
  returned: always
  type: bool
  sample: true
seconds:
  description: Seconds until the alert arrived, or until the module gave up.
  returned: always
  type: float
  sample: 10.8
arrived_at:
  description: Time when the module first found the alert at the receiver, in seconds since the Unix epoch. Null if the
    alert was not found.
  returned: always
  type: float
  sample: 1795817711.0
alert_id:
  description: Alert ID assigned by the receiver.
  returned: always
  type: str
  sample: Q1A2B3
problem:
  description: Error message if the receiver could not be queried or the alert was not acknowledged. Empty otherwise.
  returned: always
  type: str
  sample: ""
"""

import time
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import hide_url
from ansible_collections.custodes.security_dr.plugins.module_utils.module import HTTP_SPEC, SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.api import (
    API,
    OPSGENIE_ENDS,
    PAGE_SIZE,
    Receiver,
    build_auth_headers,
    wait_for,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Http
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "type": {"type": "str", "choices": ["webhook", "pagerduty", "opsgenie", "jsm"], "required": True},
            "url": {"type": "str"},
            "token": {"type": "str", "no_log": True},
            **HTTP_SPEC,
            "marker": {"type": "str", "required": True},
            "since": {"type": "float"},
            "acknowledged": {"type": "bool", "default": False},
            "wait": {"type": SECONDS, "default": 120.0},
        },
        vault=False,
    )
    module.run(lambda: _wait_for_alert(module))


def _wait_for_alert(module: SecurityDrModule) -> dict[str, Any]:
    options = module.params
    kind, url = options["type"], options["url"] or API.get(options["type"], "")
    if not url:
        raise AlertingError(
            f"The {kind} receiver type has no default URL. Set the url option to the receiver's API address."
        )
    if kind == "webhook" and options["acknowledged"]:
        raise AlertingError("The webhook type does not report acknowledgements. Remove the acknowledged option.")
    if kind == "opsgenie":
        module.report(Note(OPSGENIE_ENDS))
    login = (options["url_username"] or "", options["url_password"] or "")
    auth_headers = build_auth_headers(kind, options["token"] or "")
    http = Http(url, options["ca_cert"] or "", *login, options["timeout"], f"The {kind}", auth_headers)
    receiver = Receiver(kind, http, hide_url(url))
    since = time.time() - 600 if options["since"] is None else options["since"]
    arrived: dict[str, Any] = {}

    def poll() -> bool:
        found = receiver.find_alert(options["marker"], since)
        if found and not arrived:
            arrived.update(found, at=time.time())
        return bool(found and (found["acknowledged"] or not options["acknowledged"]))

    delivered, seconds, problem = wait_for(poll, options["wait"])
    # This is not a problem in the result, because a drill tests the API with a marker that does not exist yet.
    if not arrived and receiver.is_incomplete:
        module.report(
            Note(
                f"The module searched only the first {PAGE_SIZE} open alerts of {hide_url(url)}, so it may have "
                "missed the alert. Close the alerts that you no longer need."
            )
        )
    if not delivered and arrived and not problem:
        problem = "The alert arrived, but no operator acknowledged it."
    return {
        "changed": False,
        "arrived": bool(delivered),
        "seconds": round(seconds, 3),
        "arrived_at": arrived.get("at"),
        "alert_id": arrived.get("id", ""),
        "problem": problem,
    }


if __name__ == "__main__":
    main()
