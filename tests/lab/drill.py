# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A site on loopback for playbooks/dr_drill.yml, with all services that the drill stops or uses.

The site has a snapshot of a stopped Vault server, an empty DR cluster, and a Vault server as the CA. Fluent Bit, or a
replacement if it is not installed, sends logs to two simulated Loki servers. Two Prometheus servers monitor each other
and send alerts to Alertmanager and a webhook. The site also has a TLS server. Host detection runs on this machine and
needs root.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

import requests
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import fluent_bit as fluent_bit_config
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.config import (
    Secrets,
    build_alertmanager_config,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.rules import select

from .alertmanager import Alertmanager
from .endpoint import TlsServer
from .fluent_bit import FluentBit, fluent_bit_binary
from .lab import Lab
from .loki import Loki
from .pki import write_private
from .playbook import ROOT, Playbook, take_snapshot
from .processes import Server, free_port
from .prometheus import Prometheus
from .seed import seed
from .vault import VaultCluster, VaultNode

DR_DRILL = "playbooks/dr_drill.yml"
RULES = ROOT / "roles" / "monitoring_rules" / "files" / "monitoring-health.rules.yml"
BUCKET = "drill-snapshots"
# Send a GET request, or a PUT request with a body. A drill runs this script often, and importing urllib would take most
# of its time.
_REQUEST_SCRIPT = r"""
import socket, sys
url, body = [*sys.argv[1:], ""][:2]
scheme, _, address, path = url.split("/", 3)
connection = socket.socket()
connection.settimeout(None if body else 3)
host, port = address.encode().split(b":")
connection.connect((host, int(port)))
if scheme == "https:":
    import ssl
    connection = ssl._create_unverified_context().wrap_socket(connection)
method = "PUT" if body else "GET"
connection.sendall(f"{method} /{path} HTTP/1.0\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
response = connection.makefile("rb").read()
sys.exit(None if response.split()[1].startswith(b"2") else response.decode())
"""
_RENEW_SCRIPT = """
import json, os, sys, hvac
config = json.load(open(sys.argv[1]))
client = hvac.Client(config["url"], config["token"], verify=config["ca_cert"], timeout=5)
made = client.secrets.pki.generate_certificate("web", "localhost", {"ip_sans": "127.0.0.1", "ttl": "1h"})["data"]
part = config["file"] + ".new"
with open(os.open(part, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
    file.write("\\n".join([made["private_key"], made["certificate"], *(made.get("ca_chain") or [])]) + "\\n")
os.replace(part, config["file"])
"""


class Shipper:
    """Replace Fluent Bit: follow a file and send each line to each Loki server, with retries."""

    def __init__(self, file: Path, servers: Mapping[str, Loki]) -> None:
        self._stop = threading.Event()
        for loki in servers.values():
            threading.Thread(target=self._ship, args=(file, loki), daemon=True).start()

    def _ship(self, file: Path, loki: Loki) -> None:
        with file.open() as log, requests.Session() as session:
            session.trust_env = False
            while not self._stop.wait(0.05):
                for line in log:
                    values = [[str(time.time_ns()), line.rstrip("\n")]]
                    body = {"streams": [{"stream": {"job": "fluent-bit"}, "values": values}]}
                    while not self._stop.is_set() and not self._accepted(session, loki, body):
                        self._stop.wait(0.5)

    @staticmethod
    def _accepted(session: requests.Session, loki: Loki, body: Any) -> bool:
        try:
            return session.post(f"{loki.url}/loki/api/v1/push", json=body, timeout=3).status_code == 204
        except requests.RequestException:
            return False

    def kill(self) -> None:
        self._stop.set()


def dr_host(cluster: VaultCluster, node: VaultNode) -> dict[str, Any]:
    """Return the inventory variables of a node of a DR cluster."""
    return {
        "vault_api_addr": node.address,
        "vault_recovery_stop_command": cluster.command(node, "stop"),
        "vault_recovery_start_command": cluster.command(node, "start"),
        "vault_recovery_lock_path": str(node.config_file.with_name("recovery.lock")),
        "dr_drill_vault_data_path": str(node.data),
    }


class DrillLab:
    """The site of the drill.

    Args:
        lab: provides Vault servers, KMS, S3 and the alert receiver.

    Attributes:
        parts: drill parts that can run on this machine.
        left_out: a sentence for each drill part or service that is skipped or replaced.
    """

    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.env: dict[str, str] = {}
        self.directory = lab.directory / "drill"
        self.directory.mkdir(mode=0o700)
        self.records = self.directory / "records"
        self._ends: list[Callable[[], None]] = []
        self._servers: dict[str, Sequence[Server]] = {}
        self.left_out: list[str] = []
        self.variables: dict[str, Any] = {
            "ansible_python_interpreter": sys.executable,
            "dr_drill_operator": "alice",
            "dr_drill_reason": "test of the collection",
            "dr_drill_environment": "lab",
            "dr_drill_records": str(self.records),
            "dr_drill_receiver": {"type": "webhook", "url": f"{lab.receiver.http}/control/alerts"},
            "dr_drill_rollback_after": 300,
        }
        self.hosts: dict[str, dict[str, Any]] = {"site": {}}
        for part in (self._vault, self._logs, self._certificates, self._alerting, self._host_detection):
            part()

    def stop(self) -> None:
        """Stop all servers that the lab does not stop."""
        while self._ends:
            self._ends.pop()()

    def prepare(self, *parts: str) -> None:
        """Remove all alerts, and run only the servers of these drill parts, because idle servers use CPU time."""
        for prometheus in self._servers["monitoring"]:
            # Prometheus would take a pause for an outage, and would raise alerts for its old samples.
            prometheus.kill()
            shutil.rmtree(prometheus.directory / prometheus.name, ignore_errors=True)
        # Alertmanager keeps its alerts only in memory.
        self.alertmanager.kill()
        self.alertmanager.start()
        for webhook in ("alerts", "emergency"):
            self.lab.receiver.forget(webhook)
        needed = [server for part in parts for server in self._servers.get(part, ())]
        for server in {server for servers in self._servers.values() for server in servers}.difference(needed):
            server.pause()
        for server in needed:
            server.resume()
            server.launch()
        for server in needed:
            server.wait_ready()

    def playbook(self, **overrides: Any) -> Playbook:
        """Return the playbook of a rehearsal, with its variables and inventory."""
        nodes = {"ansible_connection": "local", "ansible_become": False}
        names = [f"vault-dr-{number}" for number in range(1, 4)]
        groups = {
            "all": {"hosts": self.hosts, "vars": nodes},
            "vault_dr": {"hosts": {name: {} for name in names}},
        }
        inventory = self.directory / "inventory.json"
        inventory.write_text(json.dumps(groups, indent=2))
        return Playbook({**self.variables, **overrides}, self.directory / "work", inventory, DR_DRILL, self.env)

    def drill_playbook(self, **overrides: Any) -> Playbook:
        """Return the playbook of a real drill, confirmed and in its maintenance window."""
        times = {name: time.gmtime(time.time() + shift) for name, shift in (("begin", -3600), ("end", 3600))}
        window = {name: time.strftime("%Y-%m-%dT%H:%MZ", moment) for name, moment in times.items()}
        confirmation = {"dr_drill_mode": "drill", "dr_drill_confirm": "lab", "dr_drill_window": window}
        return self.playbook(**{**confirmation, **overrides})

    def _started(self, server: Server) -> None:
        self._ends.append(server.kill)
        server.start()

    def _fault(self, name: str, url: str, become: Callable[[str], None]) -> dict[str, Any]:
        """Return a fault with commands that stop and start a server of the lab, as systemctl does on a host."""
        self.lab.receiver.switches[name] = become
        script = self.directory / "request.py"
        script.write_text(_REQUEST_SCRIPT)
        request = [sys.executable, "-IS", str(script)]
        switch = [*request, f"{self.lab.receiver.http}/control/switch/{name}"]
        return {
            "host": "site",
            "become": False,
            "directory": str(self.directory / "faults"),
            "instances": [url.split("/")[2]],
            "commands": {
                "inject": [*switch, '{"state": "down"}'],
                "rollback": [*switch, '{"state": "up"}'],
                "check": [*request, url],
            },
        }

    def _vault(self) -> None:
        origin = self.lab.cluster("drill-prod", nodes=1)
        origin.initialize(wait_voters=False)
        origin.wait_active()
        self.seed = seed(origin)
        self.snapshot = take_snapshot(origin, self.directory / "snapshots")
        # On loopback, no firewall isolates the restored copy from this server.
        origin.stop()
        bucket = self.lab.moto.expire_versions(self.lab.moto.create_bucket(BUCKET, versioned=True))
        encryption = {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": self.lab.moto.key_id}
        for file in self.snapshot.parent.iterdir():
            self.lab.moto.s3().upload_file(str(file), bucket, file.name, ExtraArgs=encryption)
        dr = self.lab.cluster("drill-dr")
        self.dr = dr
        for number, node in enumerate(dr.nodes, start=1):
            self.hosts[f"vault-dr-{number}"] = dr_host(dr, node)
        self._servers["vault"] = dr.nodes
        self.variables |= {
            "dr_drill_vault_unreachable": [{"host": "127.0.0.1", "port": 1}],
            "vault_recovery_ca_cert": str(dr.ca_file),
            "vault_recovery_snapshot": "latest",
            "vault_recovery_store": {
                "type": "s3",
                "bucket": BUCKET,
                "endpoint_url": self.lab.moto.endpoint,
                "region": self.lab.moto.region,
                "access_key": self.lab.moto.environment["AWS_ACCESS_KEY_ID"],
                "secret_key": self.lab.moto.environment["AWS_SECRET_ACCESS_KEY"],
            },
            "vault_recovery_canaries": [self.seed.canary, self.seed.canary_v1],
            "vault_recovery_auth": {
                "auth_method": "approle",
                "role_id": self.seed.recovery.role_id,
                "secret_id": self.seed.recovery.secret_id,
            },
        }

    def _logs(self) -> None:
        log = self.directory / "app.log"
        log.touch()
        servers = {name: Loki(self.directory / f"loki-{name}") for name in ("primary", "secondary")}
        for loki in servers.values():
            self._started(loki)
        binary = fluent_bit_binary()
        if binary is None:
            shipper: Any = Shipper(log, servers)
            self._ends.append(shipper.kill)
            self.left_out.append("Fluent Bit is not installed. A replacement sends the log lines.")
        else:
            port = free_port()
            (self.directory / "storage").mkdir()
            outputs = {
                name: {"type": "loki", "host": "127.0.0.1", "tls": False, "port": loki.port}
                for name, loki in servers.items()
            }
            options = {
                "inputs": [{"type": "files", "path": str(log)}],
                "outputs": outputs,
                "local_file": {"path": str(self.directory / "local")},
                "queue_max_bytes": 50_000_000,
                "storage_path": str(self.directory / "storage"),
                "metrics_port": port,
            }
            config = fluent_bit_config.render(options, "yaml")
            self._started(FluentBit(binary, self.directory / "fluent-bit", config, port))
        self._servers["logs"] = list(servers.values())
        primary, self._secondary_loki = servers.values()
        backends = {name: {"name": name, "type": "loki", "url": loki.url} for name, loki in servers.items()}
        fault = self._fault("loki", f"{primary.url}/ready", primary.become)
        self.variables |= {
            "dr_drill_logs_fault": fault,
            "dr_drill_logs_outage": 1,
            "dr_drill_logs_hosts": ["site"],
            "dr_drill_logs_marker_file": str(log),
            "dr_drill_logs_primary": backends["primary"],
            "dr_drill_logs_secondary": backends["secondary"],
        }

    def _certificates(self) -> None:
        ca = self.ca = self.lab.cluster("drill-ca", nodes=1)
        ca.initialize(wait_voters=False)
        ca.wait_active()
        self._servers["certificates"] = ca.nodes
        client = ca.client()
        client.sys.enable_secrets_engine("pki", config={"max_lease_ttl": "8760h"})
        root = client.secrets.pki.generate_root("internal", "lab root", {"ttl": "8760h"})["data"]["certificate"]
        role = {"allow_localhost": True, "allow_ip_sans": True, "max_ttl": "72h", "key_type": "ec"}
        client.secrets.pki.create_or_update_role("web", role)
        node, file, renew_config = ca.nodes[0], self.directory / "web.pem", self.directory / "renew.json"
        token = {"url": node.address, "token": ca.root_token, "ca_cert": str(ca.ca_file)}
        write_private(renew_config, json.dumps({**token, "file": str(file)}).encode())
        script = self.directory / "renew.py"
        script.write_text(_RENEW_SCRIPT)
        (self.directory / "root.pem").write_text(root + "\n")
        renew = [sys.executable, str(script), str(renew_config)]
        subprocess.run(renew, check=True, timeout=60)
        self.tls = TlsServer(file)
        self._ends.append(self.tls.stop)

        def become(state: str) -> None:
            if state == "down":
                node.stop()
            else:
                node.start()
                ca.wait_active()

        self.variables |= {
            "dr_drill_certificates_fault": self._fault("ca", f"{node.address}/v1/sys/health", become),
            "dr_drill_certificates_endpoints": [{"host": "127.0.0.1", "port": self.tls.port}],
            "dr_drill_certificates_ca_cert": str(self.directory / "root.pem"),
            "dr_drill_certificates_renew": {"host": "site", "become": False, "command": renew},
        }

    def _alerting(self) -> None:
        url = f"{self.lab.receiver.http}/alerts"
        routes = {
            "receivers": {"webhook": {"type": "webhook", "url": url}},
            "default": ["webhook"],
            "critical": ["webhook"],
            "watchdog": [],
        }
        alertmanager = Alertmanager(
            self.directory / "am", url, build_alertmanager_config(routes, Secrets({}, str(self.directory)))
        )
        self._started(alertmanager)
        rules = self.directory / "rules.json"
        rules.write_text(json.dumps(select(yaml.safe_load(RULES.read_text()), ["alertmanager"], {}, "lab", {})))
        primary, secondary = (Prometheus(self.directory / name, name) for name in ("primary", "secondary"))
        for prometheus, peer in ((primary, secondary), (secondary, primary)):
            jobs = {"prometheus": [f"127.0.0.1:{peer.port}"], "alertmanager": [alertmanager.address]}
            timing = {"scrape_interval": "10s", "scrape_timeout": "5s", "evaluation_interval": "10s"}
            prometheus.configure(jobs, [rules], [alertmanager.address], **timing)
            self._started(prometheus)

        def become(state: str) -> None:
            if state == "down":
                primary.kill()
            else:
                primary.start()

        self.alertmanager = alertmanager
        self._servers["monitoring"] = [primary, secondary]
        self.variables |= {
            "dr_drill_alertmanagers": [alertmanager.url],
            "dr_drill_monitoring_fault": self._fault("prometheus", f"{primary.url}/-/ready", become),
        }

    def _host_detection(self) -> None:
        self.parts = ["vault", "logs", "certificates", "alerting", "host_detection", "monitoring"]
        if os.geteuid() != 0:
            self.parts.remove("host_detection")
            self.left_out.append("host_detection is skipped, because reading all processes needs root.")
        directory = self.directory / "detection"
        directory.mkdir(mode=0o700)
        agent, config = directory / "custodes.pyz", directory / "detect.json"
        agent.write_bytes(zipapp.build(sys.executable))
        # With its own log store, this part's fault can be active together with the fault of the logs part.
        loki = self._secondary_loki
        self._servers["host_detection"] = [loki]
        content = {
            "state_directory": str(directory / "state"),
            "log_directory": str(directory / "log"),
            "infrastructure": {"log_store": {"type": "loki", "url": loki.url}},
            "delivery": {
                "destinations": [{"name": "emergency", "type": "webhook", "url": f"{self.lab.receiver.http}/emergency"}]
            },
        }
        write_private(config, json.dumps(content).encode())
        fault = self._fault("log-store", f"{loki.url}/ready", loki.become)
        receiver = {"type": "webhook", "url": f"{self.lab.receiver.http}/control/emergency"}
        self.variables |= {
            "dr_drill_parts": self.parts,
            "dr_drill_host_detection_host": "site",
            "dr_drill_host_detection_fault": fault,
            "dr_drill_host_detection_receiver": receiver,
            "dr_drill_host_detection_directory": str(directory),
            "dr_drill_host_detection_command": [
                sys.executable,
                "-I",
                str(agent),
                "detect",
                "--run",
                "--config",
                str(config),
            ],
        }
