#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send a test alert to each receiver of a running Alertmanager."""

from __future__ import annotations

DOCUMENTATION = r"""
module: alertmanager_delivery_test
short_description: (Internal) Test the delivery to every receiver of a running Alertmanager
version_added: 1.0.0
description:
  - Sends the alert C(DeliveryTest) to one receiver at a time, and reports a result for each receiver and integration.
    B(The test pages people.) The module resolves its alerts at the end. If it is killed, they expire after 15 minutes.
  - The result V(accepted) means that the service accepted the notification, according to Alertmanager's counters. The
    result V(seen) means that the API in O(verify) also lists the alert.
  - The module fails unless every tested receiver has one of these two results. It never notifies a receiver that gets
    only the C(Watchdog) alert, because that would reset the dead man's switch.
  - The module uses the test routes that M(custodes.security_dr.alertmanager_config) writes. These routes have no time
    intervals. A note names each receiver that has a route with time intervals.
  - For a receiver without a test route, the module chooses labels that take the existing routes, which needs PyYAML.
    It sends no alert that could inhibit a real alert, or that would join the group of an alert that fires.
  - The module records a passed test as an expired silence that matches no alert. C(assess_monitoring) reads it.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.alerts
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - Lists the receivers that would get a test alert, and sends nothing.
  diff_mode:
    support: none
  idempotent:
    support: none
options:
  url:
    description:
      - Address of one Alertmanager instance, not of a load balancer. In a cluster, test each instance.
    type: str
    default: http://127.0.0.1:9093
  kubernetes:
    description:
      - Prometheus resource that sends alerts to this Alertmanager. If set, the module connects with
        C(kubectl port-forward), and the host in O(url) is the name of a pod.
    type: dict
    version_added: 1.3.0
    suboptions:
      namespace:
        description: Namespace of the Prometheus resource.
        type: str
        required: true
      prometheus:
        description: Name of the resource, if the namespace has several.
        type: str
      kubeconfig:
        description: Path of the kubeconfig. If not set, C(kubectl) uses its default.
        type: path
      context:
        description: Context in the kubeconfig. If not set, C(kubectl) uses the current context.
        type: str
  confirm:
    description:
      - Confirms that the test may page people. Without it, the module fails and sends nothing.
    type: bool
    default: false
  receivers:
    description:
      - Names of the receivers to test. Defaults to all receivers.
    type: list
    elements: str
    default: []
  skip:
    description:
      - Names of the receivers not to test.
    type: list
    elements: str
    default: []
  verify:
    description:
      - APIs in which to search for the test alert, as M(custodes.security_dr.alert_receiver_info) does.
    type: list
    elements: dict
    default: []
    suboptions:
      receiver:
        description: Name of the receiver.
        type: str
        required: true
      type:
        description: Type of the API. V(webhook) is any URL that returns the received notifications as text.
        type: str
        choices: [webhook, pagerduty, opsgenie, jsm]
        required: true
      url:
        description: Address of the API. Only V(pagerduty) and V(opsgenie) have a default.
        type: str
      token:
        description: Token that can read alerts. For V(jsm), C(EMAIL:TOKEN) or an OAuth access token.
        type: str
      ca_cert:
        description: CA certificates for the API. Defaults to the system trust store.
        type: path
  wait:
    description:
      - Seconds to wait until an API in O(verify) lists the alert.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 60.0
  peer_timeout:
    description:
      - Value of Alertmanager's C(--cluster.peer-timeout), in seconds. The results are valid only if the value is right.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 15.0
"""

EXAMPLES = r"""
- name: Test every receiver, and find the page in PagerDuty
  custodes.security_dr.alertmanager_delivery_test:
    confirm: true
    verify:
      - {receiver: pager, type: pagerduty, token: "{{ vaulted_pagerduty_token }}"}
"""

RETURN = r"""
receivers:
  description:
    - Result for each receiver that has an integration, and for each of its integration types.
    - The results are V(seen), V(accepted), V(not_seen), V(failed), V(inconclusive), V(suppressed), V(unreachable),
      V(heartbeat), V(skipped), and V(planned) in check mode.
  returned: when Alertmanager lists its receivers
  type: list
  elements: dict
  sample:
    - name: pager
      result: seen
      detail: The receiver's API lists the test alert.
      has_time_intervals: false
      marker: test5f0c1d2e3a4b6978
      integrations: [{type: pagerduty, count: 1, result: seen}]
summary:
  description: One line for each receiver.
  returned: when Alertmanager lists its receivers
  type: list
  elements: str
  sample: ["pager (pagerduty): seen. The receiver's API lists the test alert."]
"""

import time
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import hide_url
from ansible_collections.custodes.security_dr.plugins.module_utils.module import HTTP_SPEC, SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.api import (
    API,
    RECEIVERS,
    Receiver,
    build_auth_headers,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.delivery import (
    PASSED,
    DeliveryTest,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.servers import Servers
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Http
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note


def main() -> None:
    """Entry point."""
    api = {
        "receiver": {"type": "str", "required": True},
        "type": {"type": "str", "choices": list(RECEIVERS), "required": True},
        "url": {"type": "str"},
        "token": {"type": "str", "no_log": True},
        "ca_cert": {"type": "path"},
    }
    pods = {
        "namespace": {"type": "str", "required": True},
        "prometheus": {"type": "str"},
        "kubeconfig": {"type": "path"},
        "context": {"type": "str"},
    }
    module = SecurityDrModule(
        {
            "url": {"type": "str", "default": "http://127.0.0.1:9093"},
            **HTTP_SPEC,
            "kubernetes": {"type": "dict", "options": pods},
            "confirm": {"type": "bool", "default": False},
            "receivers": {"type": "list", "elements": "str", "default": []},
            "skip": {"type": "list", "elements": "str", "default": []},
            "verify": {"type": "list", "elements": "dict", "default": [], "options": api},
            "wait": {"type": SECONDS, "default": 60.0},
            "peer_timeout": {"type": SECONDS, "default": 15.0},
        },
        vault=False,
    )
    module.run(lambda: _test(module))


def _connect(api: dict[str, Any], timeout: float) -> Receiver:
    kind, url = api["type"], api["url"] or API.get(api["type"], "")
    name, headers = f"The API of {api['receiver']}", build_auth_headers(kind, api["token"] or "")
    receiver = Receiver(kind, Http(url, api["ca_cert"] or "", "", "", timeout, name, headers), hide_url(url))
    # Detect a wrong address or token before the test pages anyone.
    receiver.find_alert("DeliveryTest", time.time())
    return receiver


def _report(plan: list[dict[str, Any]]) -> dict[str, Any]:
    lines = []
    for item in plan:
        kinds = [
            part["type"] + ("" if part["result"] == item["result"] else f" {part['result']}")
            for part in item["integrations"]
        ]
        note = " The test bypasses its time intervals: real alerts may be muted." if item["has_time_intervals"] else ""
        lines.append(f"{item['name']} ({', '.join(kinds)}): {item['result']}. {item['detail']}{note}")
    return {"receivers": plan, "summary": lines}


def _fail(module: SecurityDrModule, message: str, plan: list[dict[str, Any]], changed: bool = False) -> None:
    module.fail_json(message, error_type=AlertingError.__name__, changed=changed, **_report(plan))


def _test(module: SecurityDrModule) -> dict[str, Any]:
    options = module.params
    login = (options["url_username"] or "", options["url_password"] or "")
    connect = Servers(options["kubernetes"]).connect if options["kubernetes"] else None
    http = Http(options["url"], options["ca_cert"] or "", *login, options["timeout"], "Alertmanager", connect=connect)
    test = DeliveryTest(http, options["url"], options["peer_timeout"])
    plan = test.plan(options["receivers"], options["skip"])
    if unknown := {api["receiver"] for api in options["verify"]} - {item["name"] for item in plan}:
        raise AlertingError(f"'verify' refers to the unknown receiver {min(unknown)}. No alert was sent.")
    apis = {api["receiver"]: _connect(api, options["timeout"]) for api in options["verify"]}
    planned = [item["name"] for item in plan if item["result"] == "planned"]
    if not planned:
        reasons = " ".join(_report(plan)["summary"])
        _fail(module, f"Cannot test any receiver of {options['url']}. {reasons}", plan)
    if timed := [item["name"] for item in plan if item["has_time_intervals"] and item["name"] in planned]:
        module.report(
            Note(f"The test bypasses the time intervals of {', '.join(timed)}. Real alerts may be muted now.")
        )
    if module.check_mode:
        return {"changed": True, **_report(plan)}
    if not options["confirm"]:
        message = f"The test notifies these receivers: {', '.join(planned)}. No alert was sent. Set 'confirm: true'."
        _fail(module, message, plan)
    test.run(plan, apis, options["wait"])
    passed = (*PASSED, "heartbeat", "skipped")
    if problems := [f"{item['name']} ({item['result']})" for item in plan if item["result"] not in passed]:
        _fail(module, f"Cannot confirm the delivery to {', '.join(problems)}. See the summary.", plan, changed=True)
    return {"changed": True, **_report(plan)}


if __name__ == "__main__":
    main()
