# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the PodMonitor of a workload, and find out which job really scrapes its pods."""

from __future__ import annotations

import re

from ...net.kubernetes_objects import Object
from ..alerts.budget import SCRAPE_INTERVAL, SCRAPE_TIMEOUT
from ..assessment.stack import Monitor
from ..prometheus.api import Target
from .workloads import SHIPPER, VAULT, Found, Workload

CA_NAME, CA_KEY = "custodes-vault-ca", "ca.crt"
_PATHS: dict[str, Object] = {
    VAULT: {"path": "/v1/sys/metrics", "params": {"format": ["prometheus"]}},
    SHIPPER: {"path": "/api/v2/metrics/prometheus"},
}
_MAX_INTERVALS = {VAULT: 30, SHIPPER: SCRAPE_INTERVAL}
"""The longest scrape interval in seconds with which the alerts arrive within two minutes."""


def name_monitor(workload: Workload) -> str:
    """Return the name of the PodMonitor. A namespace has no dot, so it is unique."""
    return f"custodes.{workload.namespace}.{workload.name}"


def list_own_targets(monitor: Monitor, workload: Workload) -> list[Target]:
    """Return the targets of the PodMonitor."""
    return [one for one in monitor.targets.values() if one.job.endswith(f"/{name_monitor(workload)}")]


def find_job(monitor: Monitor, found: Found) -> str:
    """Return a job that gets the metrics of each pod often enough, or "". Ours is the first choice."""
    workload = found.workload
    known = monitor.list_targets(workload.kind)
    working = {one for one in known if not one.error and one.interval <= _MAX_INTERVALS[workload.kind]}
    own = working.intersection(list_own_targets(monitor, workload))
    if own and len(own) >= found.ready:
        return own.pop().job
    # The rules select a whole job, so each of its targets must work.
    unfit = {one.job for one in monitor.targets.values() if one not in working}
    for job in sorted({one.job for one in working} - unfit):
        count = sum(one.job == job and workload.owns(one) for one in working)
        if count >= max(len(workload.pods), found.ready, 1):
            return job
    return ""


def build_spec(workload: Workload, monitor: Monitor, *, has_ca: bool, shares_namespace: bool) -> Object:
    """Return the PodMonitor's specification. A new pod has the `instance` of the one that it replaces."""
    steps = [_name_instance(workload, monitor), {"action": "labeldrop", "regex": "container|endpoint"}]
    if workload.kind == SHIPPER:
        steps.append(_copy("node_name", "node", "$1"))
    elif shares_namespace:
        steps.append({"action": "replace", "targetLabel": "cluster", "replacement": workload.name})
    endpoint = {"port": workload.port, "scheme": workload.scheme, "relabelings": steps, **_PATHS[workload.kind]}
    endpoint.update(interval=f"{SCRAPE_INTERVAL}s", scrapeTimeout=f"{SCRAPE_TIMEOUT}s")
    if workload.scheme == "https":
        trust = {"ca": {"configMap": {"name": CA_NAME, "key": CA_KEY}}} if has_ca else {}
        endpoint["tlsConfig"] = {"serverName": workload.server_name, **trust}
    return {
        "namespaceSelector": {"matchNames": [workload.namespace]},
        "selector": workload.selector,
        "podMetricsEndpoints": [endpoint],
    }


def _name_instance(workload: Workload, monitor: Monitor) -> Object:
    if workload.kind == VAULT:
        return _copy("name", "instance", f"{workload.namespace}/$1")
    # The alerts for the queues' disk join Fluent Bit and node_exporter on the host in this label.
    has_addresses = any(re.match(r"[\d.]+:", one.instance) for one in monitor.list_targets("node"))
    return _copy("host_ip" if has_addresses else "node_name", "instance", "$1")


def _copy(field: str, label: str, replacement: str) -> Object:
    source = f"__meta_kubernetes_pod_{field}"
    return {"action": "replace", "sourceLabels": [source], "targetLabel": label, "replacement": replacement}
