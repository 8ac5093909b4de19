# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Security systems for a Prometheus to watch, and a way to cause the failure of each.

Vault, node_exporter and blackbox_exporter are real, and so is Fluent Bit if FLUENT_BIT_BIN names it. Grafana, the log
backends, the exporter of certificates, and the text files of the backup and of the scanner are simulated.
"""

from __future__ import annotations

import json
import socket
import threading
import time
from contextlib import ExitStack
from pathlib import Path

import yaml
from ansible_collections.custodes.security_dr.plugins.filter.monitoring_rules import monitoring_rules
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.config import (
    Secrets,
    build_alertmanager_config,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.routing import parse_config
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.stack import Access, Stack

from .debian import debian_program
from .exporter import Exporter
from .fluent_bit import fluent_bit_binary
from .processes import Server, free_port
from .receiver import CLOSE, Receiver

ROOT = Path(__file__).resolve().parents[2]


def find_promtool():
    return str(debian_program("prometheus", "promtool"))


def read_stack(*urls, **access):
    """Return the input of the assessment's core."""
    stack = Stack(Access(urls, **access))
    for server in (*stack.monitors, *stack.notifiers):
        server.config = parse_config(server.config_text)
    return stack


def build_our_rules(name, jobs=None, overrides=None):
    """Return the groups that the role installs for these systems."""
    files = [
        file
        for role in ("monitoring_rules", "vault_snapshot", "host_detection")
        for file in (ROOT / "roles" / role).glob("files/*.rules.yml")
    ]
    source = {"groups": [group for file in files for group in yaml.safe_load(file.read_text())["groups"]]}
    components = ["alertmanager", "grafana", "vault", "fluent_bit", "certificates"]
    return monitoring_rules(source, components, name, jobs, overrides=overrides)["groups"]


def build_our_routes(url, directory):
    """Return the role's configuration of Alertmanager with one webhook."""
    receivers = {"pager": {"type": "webhook", "url": url}}
    routes = {"receivers": receivers, "default": ["pager"], "critical": ["pager"], "watchdog": []}
    return build_alertmanager_config(routes, Secrets({}, str(directory)))


def write_rules(file, groups):
    file.write_text(json.dumps({"groups": groups}))
    return file


def _is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Watched:
    """The systems. No job in `jobs` has the name that the collection's rules use: `JOB_NAMES` translates."""

    JOB_NAMES = {  # noqa: RUF012
        "grafana": "dashboards",
        "vault": "secrets",
        "vault-health": "checks",
        "fluent-bit": "shipping",
        "node": "machines",
        "x509-certificate-exporter": "files",
    }

    def __init__(self, directory, lab, stack):
        self._directory, self._stack = directory, stack
        self._started_at = time.time()
        self.failed_at = {}
        self._parts = {row: stack.enter_context(ExitStack()) for row in ("grafana_down", "shipper_stops")}
        self._backends = stack.enter_context(Receiver())
        self._vault = lab.cluster("watched", awskms=False)
        stack.callback(self._vault.destroy)
        self._vault.stop()
        self._vault.configure(telemetry={"prometheus_retention_time": "24h", "disable_hostname": True})
        self._vault.start()
        self._vault.initialize()
        grafana = self._parts["grafana_down"].enter_context(Exporter(lambda _path: "grafana_build_info 1\n"))
        self._machines = [self._start_node_exporter() for _number in range(2)]
        self._list_machines(self._machines)
        self.jobs = {
            "dashboards": [grafana.address],
            "secrets": {
                "scheme": "https",
                "metrics_path": "/v1/sys/metrics",
                "params": {"format": ["prometheus"]},
                "tls_config": {"ca_file": str(self._vault.ca_file)},
                "static_configs": [
                    {
                        "targets": [url.removeprefix("https://") for url in self._vault.addresses],
                        "labels": {"cluster": "prod"},
                    }
                ],
            },
            "checks": self._start_probes(),
            "shipping": {
                "metrics_path": "/api/v1/metrics/prometheus",
                "static_configs": [{"targets": [self._start_shipper()]}],
            },
            "machines": {"file_sd_configs": [{"files": [str(directory / "machines.json")]}]},
            "files": [stack.enter_context(Exporter(self._describe_certificate)).address],
        }
        stopped = threading.Event()
        stack.callback(stopped.set)
        threading.Thread(target=self._write_text_files, args=(stopped,), daemon=True).start()

    def fail(self, row):
        """Cause the failure of a row of the assessment. The sealed node is the one that goes down later."""
        if row == "vault_sealed":
            # Only the leader accepts the request.
            self._sealed = self._vault.leader()
            self._vault.client(self._sealed).sys.seal()
        elif row == "vault_down":
            self._sealed.kill()
        elif row == "target_vanishes":
            self._list_machines(self._machines[:1])
        elif row == "log_backend_down":
            self._backends.answer("primary", CLOSE)
        elif row in self._parts:
            self._parts[row].close()
        self.failed_at[row] = time.time()

    def _get_clock(self, row):
        return self.failed_at.get(row, time.time())

    def _start(self, name, command, port, stack=None):
        server = Server(name, list(map(str, command)), self._directory, ready=lambda: _is_listening(port))
        (stack or self._stack).callback(server.kill)
        server.start()
        return f"127.0.0.1:{port}"

    def _start_exporter(self, package, *options):
        port = free_port()
        command = [debian_program(package, package), f"--web.listen-address=127.0.0.1:{port}", *options]
        return self._start(f"{package}-{port}", command, port)

    def _start_node_exporter(self):
        textfile = ("--collector.textfile", f"--collector.textfile.directory={self._directory}")
        return self._start_exporter("prometheus-node-exporter", "--collector.disable-defaults", *textfile)

    def _start_probes(self):
        config = yaml.safe_load((ROOT / "docs/examples/blackbox.yml").read_text())
        config["modules"]["vault_health"]["http"]["tls_config"] = {"ca_file": str(self._vault.ca_file)}
        self._replace("blackbox.json", json.dumps(config))
        address = self._start_exporter("prometheus-blackbox-exporter", "--config.file=blackbox.json")
        urls = [f"{url}/v1/sys/health" for url in self._vault.addresses]
        return {
            "metrics_path": "/probe",
            "params": {"module": ["vault_health"]},
            "static_configs": [{"targets": urls, "labels": {"cluster": "prod"}}],
            "relabel_configs": [
                {"source_labels": ["__address__"], "target_label": "__param_target"},
                {"source_labels": ["__param_target"], "target_label": "instance"},
                {"target_label": "__address__", "replacement": address},
            ],
            # A test cannot wait for the expiry of Vault's certificate.
            "metric_relabel_configs": [{"source_labels": ["__name__"], "regex": "probe_ssl_.*", "action": "drop"}],
        }

    def _start_shipper(self):
        stack = self._parts["shipper_stops"]
        if not (program := fluent_bit_binary()):
            return stack.enter_context(Exporter(self._simulate_shipper)).address
        port = free_port()
        config = f"[SERVICE]\n flush 1\n http_server on\n http_listen 127.0.0.1\n http_port {port}\n"
        config += "[INPUT]\n name dummy\n rate 5\n"
        backend = (
            f" name http\n match *\n host 127.0.0.1\n port {self._backends.http.rpartition(':')[2]}\n format json\n"
        )
        for name in ("primary", "secondary"):
            config += f"[OUTPUT]\n{backend} alias {name}\n uri /{name}\n retry_limit no_limits\n"
        self._replace("fluent-bit.conf", config)
        return self._start("fluent-bit", [program, "-c", "fluent-bit.conf"], port, stack)

    def _simulate_shipper(self, _path):
        delivered = int(self._get_clock("log_backend_down") - self._started_at)
        lines = int(time.time() - self._started_at)
        return (
            f'fluentbit_input_records_total{{name="dummy.0"}} {5 * lines}\n'
            f'fluentbit_output_proc_records_total{{name="primary"}} {5 * delivered}\n'
            f'fluentbit_output_retries_total{{name="primary"}} {lines - delivered}\n'
            f'fluentbit_output_proc_records_total{{name="secondary"}} {5 * lines}\n'
            'fluentbit_output_retries_total{name="secondary"} 0\n'
        )

    def _describe_certificate(self, _path):
        """Return a certificate that enters the last quarter of its life 30 s after the last renewal."""
        expiry = self._get_clock("certificate_not_renewed") + 930
        return f"x509_cert_not_after {expiry}\nx509_cert_not_before {expiry - 3600}\n"

    def _write_text_files(self, stopped):
        while not stopped.is_set():
            self._replace(
                "jobs.prom",
                f'vault_snapshot_last_success_timestamp_seconds{{vault="prod"}} {self._get_clock("backups_stop")}\n'
                f"host_detection_last_run_timestamp_seconds {self._get_clock('scanner_stops')}\n",
            )
            stopped.wait(1)

    def _list_machines(self, addresses):
        self._replace("machines.json", json.dumps([{"targets": addresses, "labels": {"cluster": "prod"}}]))

    def _replace(self, name, text):
        draft = self._directory / f"{name}.new"
        draft.write_text(text)
        draft.replace(self._directory / name)
