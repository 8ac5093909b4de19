# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The proof on several nodes, with a simulated kubectl and files as backends. tests/k8s has one real node."""

import json
import shlex
from fnmatch import fnmatch

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.search import Backend
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import inputs
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.pods import chart, marker_pods, services
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubectl import Kubectl

DAEMON_SET = {
    "metadata": {
        "name": "fluent-bit",
        "generation": 1,
        "annotations": {"deprecated.daemonset.template.generation": "1"},
    },
    "spec": {
        "selector": {"matchLabels": {"app": "shipper"}},
        "template": {"metadata": {"annotations": {chart.REVISION: "1"}}, "spec": {}},
    },
    "status": {"observedGeneration": 1},
}
READY = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}


class Cluster:
    """The name of a node is its fault."""

    def __init__(self, directory, nodes):
        self.files = [directory / "primary", directory / "secondary"]
        self.nodes, self.markers = nodes, []

    def prove(self):
        return marker_pods.prove(self, [Backend(file.name, "file", str(file)) for file in self.files], "", 0)

    def run(self, verb, kind, *arguments, stdin="", **_options):
        items = []
        if kind == "nodes":
            states = {"windows": "windows,True", "down": "linux,Unknown"}
            return " ".join(f"{node},{states.get(node, 'linux,True')}" for node in self.nodes)
        if verb == "create":
            for pod in json.loads(stdin)["items"]:
                self.start(pod)
        elif verb == "delete":
            self.markers = []
        elif kind == "daemonsets":
            items = [DAEMON_SET]
        elif "--selector=app=shipper" in arguments:
            covered = [node for node in self.nodes if node != "uncovered"]
            items = [{"metadata": {"labels": {}}, "spec": {"nodeName": node}, "status": READY} for node in covered]
        elif kind == "pods":
            items = self.markers
        return json.dumps({"items": items})

    def start(self, pod):
        node = pod["spec"]["nodeName"]
        if node == "evicting":
            return
        self.markers.append({**pod, "status": READY})
        line = shlex.split(pod["spec"]["containers"][0]["command"][-1])[1]
        for file in self.files:
            with file.open("a") as backend:
                # The backends also receive the audit log of the API server.
                print(json.dumps({"requestObject": pod}), file=backend)
                if node != f"without-{file.name}":
                    print(line, file=backend)


def test_each_node_is_proven(tmp_path):
    assert "2 in total" in Cluster(tmp_path, ["one", "two"]).prove()


@pytest.mark.parametrize("node", ["windows", "down", "uncovered", "evicting", "without-primary", "without-secondary"])
def test_one_node_fails_the_proof(tmp_path, node):
    cluster = Cluster(tmp_path, ["one", node, "two"])
    with pytest.raises(LogsError, match=f"1 of 3 .* {node}: "):
        cluster.prove()
    assert not cluster.markers


@pytest.mark.parametrize(
    ("host", "resolves", "is_forwarded"),
    [
        ("loki.logs.svc", True, True),
        ("loki.logs.svc.cluster.local", True, True),
        ("loki.logs.svc.example.com", True, False),
        ("loki.logs", False, True),
        ("loki", False, True),
        ("example.com", True, False),
        ("loki.example.com", False, False),
    ],
)
def test_only_a_service_gets_a_port_forward(host, resolves, is_forwarded):
    backend = Backend("primary", "loki", f"https://{host}:3100")
    routed = services.route(Kubectl("logging"), backend, lambda _host: ["192.0.2.1"] if resolves else [])
    assert bool(routed.connect) == is_forwarded


def build_options(source=None, **primary):
    output = {"type": "loki", "host": "loki", "port": 1, "token_env": "TOKEN"}
    return {
        "inputs": [source or {"type": "containers"}],
        "outputs": {"primary": {**output, **primary}, "secondary": output},
        "local_file": {"path": "/local"},
        "queue_max_bytes": 10**9,
        "outage_seconds": 60,
        "bytes_per_second": 1,
        "metrics_port": 2020,
    }


@pytest.mark.parametrize(
    ("options", "namespace", "secrets", "reason"),
    [
        (build_options(), "logging/fluent-bit", {}, "namespace"),
        (build_options({"type": "journal"}), "logging", {}, "containers"),
        (build_options(ca_file="missing.pem"), "logging", {}, "missing.pem"),
        (build_options(), "logging", {"TOKEN": "a${b}"}, "TOKEN"),
    ],
)
def test_unusable_settings_are_refused(options, namespace, secrets, reason):
    with pytest.raises(LogsError, match=reason):
        chart.check(options, namespace, secrets)


def test_a_path_without_a_volume_gets_a_note():
    [note] = chart.note_unmounted(build_options({"type": "files", "path": "/var/log/a.log,/srv/b.log"}))
    assert "/srv/b.log" in note.text


def test_the_values_change_with_the_configuration_but_not_with_a_secret():
    first = chart.render_values(build_options(), "yaml", "first", {"TOKEN": "secret"})
    assert chart.render_values(build_options(), "yaml", "first", {}) == first
    assert chart.render_values(build_options(), "yaml", "second", {}) != first


@pytest.mark.parametrize(("container", "is_excluded"), [("marker", False), ("fluent-bit", True)])
def test_the_name_of_a_namespace_excludes_no_pod(container, is_excluded):
    patterns = inputs.build_inputs(build_options())[0]["exclude_path"].split(",")
    path = f"/var/log/containers/pod_fluent-bit-system_{container}-0.log"
    assert any(fnmatch(path, pattern) for pattern in patterns) == is_excluded
