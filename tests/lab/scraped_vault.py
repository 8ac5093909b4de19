# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real cluster with the usual ways to scrape it. The load balancer and Consul's catalog are simulated."""

from __future__ import annotations

import json
from urllib.parse import urlsplit

from .balancer import balance_connections
from .processes import free_port

SCRAPES = ("open", "needless token", "token", "probes", "probed balancer", "scraped balancer", "catalog")


class _ServingNode:
    """The node to which a load balancer with health checks sends a connection."""

    def __init__(self, cluster):
        self._cluster = cluster

    @property
    def address(self):
        return self._cluster.leader().address


class ScrapedVault:
    """Each node has a listener with open metrics, and one in `closed_ports` that needs a token for them."""

    def __init__(self, lab, stack, name, retention, nodes=3):
        self.cluster = cluster = lab.cluster(name, nodes=nodes, awskms=False, start=False)
        stack.callback(cluster.destroy)
        cluster.configure(
            cluster_name=None, telemetry={"prometheus_retention_time": retention, "disable_hostname": True}
        )
        self.closed_ports = [free_port() for _node in cluster.nodes]
        for node, port in zip(cluster.nodes, self.closed_ports):
            config = json.loads(node.config_file.read_text())
            closed = {name: value for name, value in config["listener"]["tcp"].items() if name.startswith("tls_")}
            closed |= {"address": f"127.0.0.1:{port}", "cluster_address": f"127.0.0.1:{free_port()}"}
            node.config_file.write_text(json.dumps({**config, "listener": [config["listener"], {"tcp": closed}]}))
        cluster.start()
        cluster.initialize()
        self._balancer = f"127.0.0.1:{stack.enter_context(balance_connections([_ServingNode(cluster)]))}"
        self._catalog = cluster.directory / "catalog.json"
        self._register(cluster.nodes)

    def fail(self, failure):
        """Seal the leader, because a standby refuses that. Restart or stop a standby. Return its addresses."""
        victim = self.cluster.wait_active()
        if failure == "seal":
            self.cluster.client(victim).sys.seal()
        else:
            victim = next(node for node in self.cluster.nodes if node is not victim)
            victim.kill()
        if failure == "restart":
            victim.start()
        self._register([node for node in self.cluster.nodes if node is not victim])
        ports = victim.port, self.closed_ports[self.cluster.nodes.index(victim)]
        return {f"127.0.0.1:{port}" for port in ports}

    def unseal(self):
        self.cluster.unseal_all()
        self.cluster.wait_ready_all()
        self._register(self.cluster.nodes)

    def build_job(self, scrape, blackbox):
        """Return the scrape job for one of SCRAPES."""
        targets = [urlsplit(url).netloc for url in self.cluster.addresses]
        if scrape == "token":
            targets = [f"127.0.0.1:{port}" for port in self.closed_ports]
        elif "balancer" in scrape:
            targets = [self._balancer]
        if "probe" in scrape:
            return {
                "metrics_path": "/probe",
                "params": {"module": ["http_2xx"]},
                "static_configs": [{"targets": targets}],
                "relabel_configs": [
                    {"source_labels": ["__address__"], "target_label": "instance"},
                    {
                        "source_labels": ["__address__"],
                        "target_label": "__param_target",
                        "replacement": "https://$1/v1/sys/health?standbyok=true",
                    },
                    {"target_label": "__address__", "replacement": blackbox},
                ],
            }
        job = {
            "scheme": "https",
            "metrics_path": "/v1/sys/metrics",
            "params": {"format": ["prometheus"]},
            "tls_config": {"ca_file": str(self.cluster.ca_file)},
        }
        if "token" in scrape:
            job["authorization"] = {"credentials_file": str(self.cluster.root_token_file)}
        if scrape == "catalog":
            return {**job, "file_sd_configs": [{"files": [str(self._catalog)]}]}
        return {**job, "static_configs": [{"targets": targets}]}

    def _register(self, nodes):
        entry = {"targets": [f"127.0.0.1:{node.port}" for node in nodes]}
        draft = self._catalog.with_suffix(".new")
        draft.write_text(json.dumps([entry]))
        draft.replace(self._catalog)
