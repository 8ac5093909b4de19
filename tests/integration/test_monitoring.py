# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the time from a fault until its alert reaches the receiver.

Vault, the Alertmanagers, and two Prometheus servers that monitor each other are real. The metrics of Fluent Bit and
cert-manager are simulated. All faults except the last one start simultaneously, so that the test takes two minutes. The
test prints the time of each alert.
"""

from __future__ import annotations

import resource
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.config import (
    Secrets,
    build_alertmanager_config,
)
from lab.alertmanager import Alertmanager
from lab.exporter import Exporter
from lab.lab import Lab
from lab.processes import wait_for
from lab.prometheus import Prometheus
from lab.receiver import Receiver
from lab.vault import VaultCluster

ROOT = Path(__file__).resolve().parents[2]
RULES = ROOT / "roles" / "monitoring_rules" / "files" / "monitoring-health.rules.yml"
INTERVALS = {"scrape_interval": "10s", "scrape_timeout": "5s", "evaluation_interval": "10s"}
"""The same values that the monitoring_rules role configures."""
GOAL, TARGET_DOWN_GOAL = 120.0, 90.0
"""Maximum seconds from a fault until its alert arrives. TARGET_DOWN_GOAL applies to alerts on the `up` metric.
It is the 60 s that test_monitoring_rules calculates, plus a 30 s margin for a busy machine."""


class Site:
    """All servers on loopback, with the roles' default intervals and routes."""

    def __init__(self, directory: Path, lab: Lab, stack: ExitStack) -> None:
        self.began = time.monotonic()
        self.stopped_at: float | None = None
        self.overdue = False
        self.receiver = stack.enter_context(Receiver())
        url = f"{self.receiver.http}/alerts"
        routes = {
            "receivers": {"webhook": {"type": "webhook", "url": url}},
            "default": ["webhook"],
            "critical": ["webhook"],
            "watchdog": [],
        }
        config = build_alertmanager_config(routes, Secrets({}, str(directory)))
        self.alertmanagers = [Alertmanager(directory / f"alertmanager-{number}", url, config) for number in (1, 2)]
        self.primary, self.secondary = (Prometheus(directory / name, name) for name in ("primary", "secondary"))
        self.sealed = lab.cluster("monitored-sealed", nodes=1, awskms=False)
        self.killed = lab.cluster("monitored-killed", nodes=1, awskms=False)
        exporter = stack.enter_context(Exporter(self._metrics))
        addresses = [alertmanager.address for alertmanager in self.alertmanagers]
        targets = {
            "alertmanager": addresses,
            "loki": [exporter.address],
            "fluent-bit": [exporter.address],
            "cert-manager": [exporter.address],
            "vault": self._vault(self.sealed, self.killed),
        }
        for prometheus, peer in ((self.primary, self.secondary), (self.secondary, self.primary)):
            prometheus.configure({"prometheus": [f"127.0.0.1:{peer.port}"], **targets}, [RULES], addresses, **INTERVALS)
        self.blind = Prometheus(directory / "blind", "blind")
        self.blind.configure({"prometheus": [f"127.0.0.1:{self.blind.port}"], **targets}, [RULES], addresses)
        for server in (*self.alertmanagers, self.primary, self.secondary, self.blind):
            stack.callback(server.kill)
            server.start()
        for cluster in (self.sealed, self.killed):
            stack.callback(cluster.destroy)
            cluster.initialize(wait_voters=False)
            cluster.wait_active()

    @staticmethod
    def _vault(*clusters: VaultCluster) -> dict[str, Any]:
        return {
            "scheme": "https",
            "metrics_path": "/v1/sys/metrics",
            "params": {"format": ["prometheus"]},
            "tls_config": {"ca_file": str(clusters[0].ca_file)},
            "static_configs": [
                {"targets": [cluster.addresses[0].removeprefix("https://")], "labels": {"cluster": str(number)}}
                for number, cluster in enumerate(clusters)
            ],
        }

    def _metrics(self, _path: str) -> str:
        lines = 100 * (time.monotonic() - self.began)
        delivered = lines if self.stopped_at is None else 100 * (self.stopped_at - self.began)
        return (
            f'fluentbit_input_records_total{{name="tail.0"}} {lines}\n'
            f'fluentbit_output_proc_records_total{{name="primary"}} {delivered}\n'
            f'fluentbit_output_proc_records_total{{name="secondary"}} {lines}\n'
            'certmanager_certificate_renewal_timestamp_seconds{namespace="web",name="shop"} '
            f"{time.time() + (-3600 if self.overdue else 3600):.0f}\n"
        )

    def arrived(self) -> set[str]:
        """Return the names of the firing alerts that arrived."""
        bodies = [request.body for request in self.receiver.arrived("alerts")]
        return {
            alert["labels"]["alertname"] for body in bodies for alert in body["alerts"] if alert["status"] == "firing"
        }


@pytest.fixture(scope="module")
def site(lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with ExitStack() as stack:
        yield Site(tmp_path_factory.mktemp("monitoring"), lab, stack)


def seconds_until(site: Site, wanted: set[str], start_time: float) -> dict[str, float]:
    """Return the seconds until each alert arrived. Alerts that did not arrive within GOAL are missing."""
    arrived: dict[str, float] = {}
    while wanted - arrived.keys() and time.monotonic() < start_time + GOAL:
        for name in (site.arrived() & wanted) - arrived.keys():
            arrived[name] = time.monotonic() - start_time
        time.sleep(0.2)
    return arrived


def test_every_alert_arrives_in_time(site: Site, capsys: pytest.CaptureFixture[str]) -> None:
    def healthy() -> bool:
        return all(
            prometheus.firing() <= {"Watchdog", "VaultNoFailureTolerance"}
            and len(prometheus.query("up == 1")) == len(prometheus.query("up")) > 0
            for prometheus in (site.primary, site.secondary)
        )

    wait_for("all targets are up on both Prometheus servers", healthy, 90)
    # Collect samples for rate(). Neither a healthy site nor a short pause may fire an alert meanwhile.
    # In 20 s, the server misses a rule evaluation and up to two scrapes of its peer. From 25 s on, a third scrape can
    # time out, and then PrometheusDown is right to fire.
    site.primary.pause()
    time.sleep(20)
    site.primary.resume()
    time.sleep(40)
    # VaultNoFailureTolerance may fire, because each of the two Vault clusters has only one node.
    assert site.arrived() <= {"VaultNoFailureTolerance"}
    start_time = site.stopped_at = time.monotonic()
    site.overdue = True
    # Every write fails, as on a full disk.
    resource.prlimit(site.blind.pid or -1, resource.RLIMIT_FSIZE, (0, 0))
    site.killed.nodes[0].kill()
    site.sealed.client(token=site.sealed.root_token).sys.seal()
    site.alertmanagers[0].kill()
    other_alerts = {"LogPipelineDown", "CertificateRenewalFailing", "PrometheusNotIngesting"}
    arrived = seconds_until(site, {"VaultDown", "VaultSealed", "AlertmanagerDown", *other_alerts}, start_time)
    evaluated = {rule["name"]: rule.get("state") for rule in site.blind.rules()[0]["rules"]}
    assert (evaluated["Watchdog"], evaluated["PrometheusNotIngesting"]) == ("inactive", "firing")
    start_time = time.monotonic()
    site.primary.kill()
    arrived.update(seconds_until(site, {"PrometheusDown"}, start_time))
    with capsys.disabled():
        rounded = {name: round(seconds) for name, seconds in arrived.items()}
        sys.stdout.write(f"\nseconds from the fault to the receiver: {rounded}\n")
    target_down_alerts = {"PrometheusDown", "AlertmanagerDown", "VaultDown", "VaultSealed"}
    assert set(arrived) == target_down_alerts | other_alerts
    assert {name: arrived[name] for name in target_down_alerts if arrived[name] > TARGET_DOWN_GOAL} == {}
