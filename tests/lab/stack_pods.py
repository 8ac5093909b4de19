# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The real Prometheus Operator, Prometheus, Alertmanager and kube-state-metrics in pods, from a simulated chart.

Debian's Prometheus has no service discovery for Kubernetes, so only Alertmanager is not built from its Go module.
"""

from __future__ import annotations

import json
import time
from pathlib import Path
from urllib.parse import quote

from .binaries import GO, Built, binary
from .debian import debian_program
from .kubernetes_node import run
from .processes import LabError, wait_for

CHART = Path(__file__).with_name("stack-chart")
OPERATOR_MODULE = "github.com/prometheus-operator/prometheus-operator"
OPERATOR, RELOADER, STATE_METRICS, PROMETHEUS = (
    Built(name, name, "prometheus-operator", package, takes, "remove_all_sd,enable_kubernetes_sd")
    for name, package, takes in (
        ("prometheus-operator", f"{OPERATOR_MODULE}/cmd/operator", "5 minutes"),
        ("prometheus-config-reloader", f"{OPERATOR_MODULE}/cmd/prometheus-config-reloader", "1 minute"),
        ("kube-state-metrics", "k8s.io/kube-state-metrics/v2", "1 minute"),
        ("prometheus-3", "github.com/prometheus/prometheus/cmd/prometheus", "3 minutes"),
    )
)


def prepare(kubernetes):
    """Create the images and the custom resource definitions."""
    node = kubernetes.node
    for program in (OPERATOR, RELOADER, STATE_METRICS):
        node.import_programs(f"lab/{program.name}:built", {program.name: binary(program)}, program.name)
    node.import_programs("lab/prometheus:v3.13.1", {"prometheus": binary(PROMETHEUS)}, "prometheus")
    program = debian_program("prometheus-alertmanager", "prometheus-alertmanager")
    templates = {"/usr/share/prometheus": program.parents[1] / "share/prometheus"}
    node.import_programs("lab/alertmanager:debian", {"alertmanager": program, **templates}, "alertmanager")
    module = run(str(binary(GO)), "-C", str(OPERATOR.module), "mod", "download", "-json", OPERATOR_MODULE)
    definitions = f"--filename={json.loads(module)['Dir']}/example/prometheus-operator-crd"
    kubernetes.kubectl("apply", "--server-side", "--force-conflicts", definitions)
    kubernetes.kubectl("wait", "--for=condition=Established", "--timeout=5m", definitions)


class StackPods:
    """The release `stack`, which sends every alert except Watchdog to the webhook `pager`."""

    def __init__(self, kubernetes, namespace, pager):
        self._kubernetes, self.namespace = kubernetes, namespace
        receivers = [{"name": "null"}, {"name": "pager", "webhook_configs": [{"url": pager}]}]
        self._values = {"alertmanager": {"config": {"route": {"receiver": "pager"}, "receivers": receivers}}}

    def deploy(self, *files, replicas):
        """Install or upgrade the release with these values, and wait until the last replica scrapes all of it."""
        options = ["--namespace", self.namespace, "--values=-", *(f"--values={file}" for file in files)]
        self._kubernetes.helm("upgrade", "--install", "stack", str(CHART), *options, stdin=json.dumps(self._values))
        # Each server has a reloader.
        expression = f'count(up{{namespace="{self.namespace}"}} == 1) == {4 * replicas + 1}'
        wait_for("the stack scrapes itself", lambda: self.query(expression, replicas - 1), 600)

    def query(self, expression, replica=0):
        """Return the labels of each series, or None if Prometheus does not answer."""
        pod, url = f"prometheus-stack-{replica}", f"http://127.0.0.1:9090/api/v1/query?query={quote(expression)}"
        # This slows the callers that poll, because each attempt starts kubectl.
        time.sleep(2)
        try:
            text = self._kubernetes.kubectl("--namespace", self.namespace, "exec", pod, "--", "wget", "-qO-", url)
        except LabError:
            return None
        return [series["metric"] for series in json.loads(text)["data"]["result"]]
