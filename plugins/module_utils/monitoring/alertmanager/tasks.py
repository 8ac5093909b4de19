# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send test alerts through a running Alertmanager. They page people."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Annotated, Any

from ...base.door.marks import FilePath, Flat, Seconds, Secret, on_host
from ...base.door.tasks import HostTask
from ...base.durations import WHOLE_SECONDS
from ...base.errors import AlertingError
from ...base.hiding.redaction import hide_url
from ...net.tls import create_tls_context
from ...report.model import Note
from ..endpoint import Endpoint
from ..pods.servers import Servers
from ..prometheus.api import Http
from .api import API, RECEIVERS, Receiver, build_auth_headers
from .delivery import PASSED, DeliveryTest
from .routing import can_page


@dataclass(frozen=True)
class ReceiverApi:
    """An item of ``alert_delivery_verify``: the API in which to search for a receiver's test alert."""

    receiver: str
    type: Annotated[str, {"choices": list(RECEIVERS)}]
    url: str | None = None
    token: Secret[str] | None = None
    ca_cert: FilePath | None = None


@dataclass(frozen=True)
class Operator:
    """The Prometheus resource that sends alerts to an Alertmanager in Kubernetes."""

    namespace: str
    prometheus: str | None = None
    kubeconfig: FilePath | None = None
    context: str | None = None


@on_host
def follow_alert(
    task: HostTask,
    endpoint: Flat[Endpoint],
    labels: Mapping[str, Any],
    annotations: Mapping[str, str],
    objective: Annotated[int, {"type": WHOLE_SECONDS}],
) -> dict[str, Any]:
    """Send an alert, and wait until its ``receivers`` accept it. Send nothing if it would meet an ``obstacle``."""
    http = endpoint.open(server_name="Alertmanager")
    test = DeliveryTest(http, http.url)
    texts = {name: str(value) for name, value in labels.items()}
    if obstacle := test.find_obstacle(texts, objective):
        return {"obstacle": obstacle, "receivers": []}
    receivers = test.follow(texts, annotations, objective, task.check_mode)
    return {"changed": True, "obstacle": "", "receivers": receivers, "only_notifies": not test.would_page(texts)}


@on_host
def verify_delivery(
    task: HostTask,
    endpoint: Flat[Endpoint],
    kubernetes: Operator | None = None,
    receivers: Sequence[str] = (),
    skip: Sequence[str] = (),
    verify: Sequence[ReceiverApi] = (),
    wait: Seconds = 60.0,
    peer_timeout: Seconds = 15.0,
    ca_pem: str = "",
) -> dict[str, Any]:
    """Send an alert to each receiver, and fail unless each accepts it. Check mode only lists the receivers.

    Args:
        endpoint: one instance, not a load balancer. With `kubernetes`, its host is the name of a pod.
        receivers: the receivers to test, or none for all.
        wait: the time until an API in `verify` must list the alert.
        peer_timeout: Alertmanager's --cluster.peer-timeout. The results are valid only if the value is right.
        ca_pem: the CA of a server to which the roles have given TLS.
    """
    connect = Servers(asdict(kubernetes)).connect if kubernetes else None
    context = create_tls_context(pem=ca_pem) if ca_pem else None
    http = endpoint.open(server_name="Alertmanager", connect=connect, context=context)
    test = DeliveryTest(http, http.url, peer_timeout)
    plan = test.plan(receivers, skip)
    if unknown := {api.receiver for api in verify} - {item["name"] for item in plan}:
        raise AlertingError(f"'verify' refers to the unknown receiver {min(unknown)}. No alert was sent.")
    apis = {api.receiver: _connect(api, endpoint.timeout) for api in verify}
    planned = [item["name"] for item in plan if item["result"] == "planned"]
    if not planned:
        reasons = " ".join(_summarize(plan)["summary"])
        raise _describe_failure(f"Cannot test any receiver of {endpoint.url}. {reasons}", plan, changed=False)
    if timed := [item["name"] for item in plan if item["has_time_intervals"] and item["name"] in planned]:
        task.report(Note(f"The test bypasses the time intervals of {', '.join(timed)}. Real alerts may be muted now."))
    if task.check_mode:
        return {"changed": True, **_summarize(plan)}
    test.run(plan, apis, wait)
    passed = (*PASSED, "heartbeat", "skipped")
    if problems := [f"{item['name']} ({item['result']})" for item in plan if item["result"] not in passed]:
        message = f"Cannot confirm the delivery to {', '.join(problems)}. See the summary."
        raise _describe_failure(message, plan, changed=True)
    return {"changed": True, **_summarize(plan)}


def _connect(api: ReceiverApi, timeout: float) -> Receiver:
    url = api.url or API.get(api.type, "")
    headers = build_auth_headers(api.type, api.token or "")
    http = Http(url, api.ca_cert or "", "", "", timeout, f"The API of {api.receiver}", headers)
    receiver = Receiver(api.type, http, hide_url(url))
    # Detect a wrong address or token before the test pages anyone.
    receiver.find_alert("DeliveryTest", time.time())
    return receiver


def _summarize(plan: list[dict[str, Any]]) -> dict[str, Any]:
    lines = []
    for item in plan:
        kinds = [
            part["type"] + ("" if part["result"] == item["result"] else f" {part['result']}")
            for part in item["integrations"]
        ]
        note = " The test bypasses its time intervals: real alerts may be muted." if item["has_time_intervals"] else ""
        if item["result"] in PASSED and not can_page(item["name"], [part["type"] for part in item["integrations"]]):
            note += " Notified, not paged: a mail or a chat wakes nobody."
        lines.append(f"{item['name']} ({', '.join(kinds)}): {item['result']}. {item['detail']}{note}")
    return {"receivers": plan, "summary": lines}


def _describe_failure(message: str, plan: list[dict[str, Any]], *, changed: bool) -> AlertingError:
    error = AlertingError(message)
    error.fields = {"changed": changed, **_summarize(plan)}
    return error
