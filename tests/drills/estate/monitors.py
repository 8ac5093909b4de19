# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Set up two Prometheus servers that scrape each other, and a cluster of two Alertmanagers."""

from __future__ import annotations

import json

from lab.processes import wait_for

from .layout import (
    ALERTMANAGER_CONFIG,
    ALERTMANAGER_PORT,
    INFRASTRUCTURE_CA,
    MONITORS,
    PROMETHEUS_CONFIG,
    PROMETHEUS_PORT,
)
from .receivers import get_pager_url

PACKAGES = ("prometheus", "prometheus-alertmanager")
REPOSITORY = "/srv/monitoring-debs"

_GOSSIP_PORT = 9094
_PROMETHEUS = """\
global:
  scrape_interval: 5s
  scrape_timeout: 4s
  evaluation_interval: 5s
alerting:
  alertmanagers:
    - static_configs:
        - targets: {alertmanagers}
scrape_configs:
  - job_name: prometheus
    static_configs:
      - targets: {servers}
  - job_name: alertmanager
    static_configs:
      - targets: {alertmanagers}
"""
_ALERTMANAGER = """\
route:
  receiver: pager
  group_by: ['...']
  group_wait: 2s
  group_interval: 10s
receivers:
  - name: nobody
  - name: pager
    webhook_configs:
      - url: {pager}/alerts
        http_config:
          tls_config:
            ca_file: {ca}
"""
_DELETE_DATA = "rm -rf /var/lib/prometheus/metrics2/* /var/lib/prometheus/alertmanager/*"


def set_up(machines):
    servers = _list_targets(machines, PROMETHEUS_PORT)
    alertmanagers = _list_targets(machines, ALERTMANAGER_PORT)
    prometheus = _PROMETHEUS.format(servers=json.dumps(servers), alertmanagers=json.dumps(alertmanagers))
    alertmanager = _ALERTMANAGER.format(pager=get_pager_url(machines), ca=INFRASTRUCTURE_CA)
    for host in MONITORS:
        machines.install_packages(host, *PACKAGES, repository=REPOSITORY)
        machines.write(host, PROMETHEUS_CONFIG, prometheus)
        machines.write(host, ALERTMANAGER_CONFIG, alertmanager)
        machines.write(host, "/etc/default/prometheus-alertmanager", _render_cluster_arguments(machines, host))
    reset(machines)


def reset(machines):
    """Restart all servers without their data, because an alert on a rate outlasts its cause by minutes."""
    for host in MONITORS:
        machines.hosts.run(host, "systemctl", "stop", *PACKAGES)
        machines.shell(host, _DELETE_DATA)
    for host in MONITORS:
        machines.hosts.run(host, "systemctl", "start", *PACKAGES)
    wait_for("each Prometheus scrapes all targets", lambda: all(_scrapes_all(machines, host) for host in MONITORS), 120)
    wait_for("the Alertmanagers are a cluster", lambda: all(_has_peers(machines, host) for host in MONITORS), 120)
    # Without data, PrometheusNotIngesting is pending until the first scrape.
    wait_for("no alert is pending or firing", lambda: not list_alerts(machines), 120)


def list_alerts(machines):
    """Return the names of the alerts that are pending or firing in any Prometheus."""
    names = set()
    for host in MONITORS:
        answer = _get(machines, host, PROMETHEUS_PORT, "/api/v1/alerts")
        names.update(alert["labels"]["alertname"] for alert in answer["data"]["alerts"])
    return names - {"Watchdog"}


def _list_targets(machines, port):
    return [f"{machines.address(host)}:{port}" for host in MONITORS]


def _render_cluster_arguments(machines, host):
    arguments = [f"--cluster.listen-address={machines.address(host)}:{_GOSSIP_PORT}", "--cluster.peer-timeout=3s"]
    arguments += [f"--cluster.peer={peer}" for peer in _list_targets(machines, _GOSSIP_PORT)]
    return f'ARGS="{" ".join(arguments)}"\n'


def _scrapes_all(machines, host):
    answer = _get(machines, host, PROMETHEUS_PORT, "/api/v1/targets")
    if not answer:
        return False
    states = {target["health"] for target in answer["data"]["activeTargets"]}
    return states == {"up"}


def _has_peers(machines, host):
    answer = _get(machines, host, ALERTMANAGER_PORT, "/api/v2/status")
    if not answer:
        return False
    cluster = answer["cluster"]
    return cluster["status"] == "ready" and len(cluster["peers"]) == len(MONITORS)


def _get(machines, host, port, path):
    """Return the response of a server on this host, or None if the server is not ready."""
    text = machines.shell(host, 'curl --silent --fail --max-time 10 "$1" || true', f"http://127.0.0.1:{port}{path}")
    return json.loads(text) if text else None
