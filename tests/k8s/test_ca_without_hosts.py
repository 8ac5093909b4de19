# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test a rotation, a recovery and the certificate drill without an inventory, with the roles in manifests/rbac.

cert-manager and trust-manager are SIMULATED. The TLS server and its client run in the test process. In the rotation
and the recovery, they use the files that the kubelet has mounted in a pod.
"""

from __future__ import annotations

import json
import re
import threading
from collections.abc import Iterator
from contextlib import ExitStack
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import pytest
import yaml
from integration.run_ansible import Ansible
from k8s.test_trust_store import read_role, read_roots, roots
from lab.alertmanager import Alertmanager
from lab.cert_manager import cert_manager
from lab.endpoint import TlsServer, connect, keep_connecting
from lab.kubernetes import Kubernetes, client_directory
from lab.playbook import ROOT, Playbook
from lab.trust_manager import bundle_resource, trust_manager
from pki.test_cert_manager import NEW, OLD, App, pem, read_documented_roles

CONTAINER = {"name": "main", "image": "lab/busybox", "imagePullPolicy": "Never", "command": ["sleep", "3600"]}
RELOAD = """set -e
kubectl replace --force -f pod.json
kubectl wait --for=condition=Ready --timeout=180s -f pod.json
kubectl exec -f pod.json -- cat /tls/tls.crt /tls/tls.key > next.pem && mv next.pem server.pem
kubectl exec -f pod.json -- cat /roots/ca.crt > next.pem && mv next.pem client.pem
"""


@pytest.fixture(scope="module")
def cluster(kubernetes: Kubernetes) -> Iterator[Kubernetes]:
    with cert_manager(kubernetes), pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(client_directory())
        yield kubernetes


@pytest.fixture
def server(tmp_path: Path) -> Iterator[TlsServer]:
    for name, data in {"old": OLD, "new": NEW, "client": OLD}.items():
        (tmp_path / f"{name}.pem").write_text(pem(data))
    running = TlsServer(tmp_path / "server.pem")
    yield running
    running.stop()


def load_secret(app: App, server: TlsServer) -> None:
    data, file = app.secret("web")["data"], server.file.with_name("loaded.pem")
    file.write_text(pem(data) + pem(data, "tls.key"))
    file.rename(server.file)


def prepare(app: App, server: TlsServer, role: str, playbook: str) -> Playbook:
    """Return a playbook for the guide's variables. The ConfigMap has the old root, and a pod mounts it."""
    cluster, directory = app.cluster, server.file.parent
    labels = {"trust": app.name}
    cluster.request("PATCH", f"/api/v1/namespaces/{app.name}", {"metadata": {"labels": labels}})
    configmap = {"name": "internal-ca", "namespace_selector": labels}
    token = cluster.create_account(app.name, "operator", [read_documented_roles()[0], read_role(role)])
    connection = {"host": cluster.url, "ca_cert": str(cluster.ca_file), "api_key": token}
    app.ansible.secrets.append(token)
    assert "msg" not in app.ansible.one(
        "_call", on_host="pki.configmap_tasks.publish_roots", roots=roots("old"), **configmap, **connection
    )
    load_secret(app, server)
    volumes = [
        {"name": "tls", "secret": {"secretName": "web-tls"}},
        {"name": "roots", "configMap": {"name": "internal-ca"}},
    ]
    mounts = [{"name": name, "mountPath": f"/{name}"} for name in ("tls", "roots")]
    spec = {
        "containers": [{**CONTAINER, "volumeMounts": mounts}],
        "volumes": volumes,
        "terminationGracePeriodSeconds": 0,
    }
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web", "namespace": app.name}, "spec": spec}
    (directory / "pod.json").write_text(json.dumps(pod))
    reload = {"name": "Recreate the pod", "ansible.builtin.shell": {"cmd": RELOAD, "chdir": str(directory)}}
    (directory / "reload.json").write_text(json.dumps([reload]))
    guide = (ROOT / "docs/guides/pki.md").read_text()
    variables = {
        **yaml.safe_load(re.findall(r"```yaml\n(# rotation.yml.*?)```", guide, re.DOTALL)[0]),
        **{f"ca_rotation_{name}": name for name in ("old", "new")},
        **{f"ca_rotation_{name}_file": str(directory / f"{name}.pem") for name in ("old", "new")},
        "ca_rotation_endpoints": [{"host": "localhost", "port": server.port}],
        "ca_rotation_cert_manager": app.certificates,
        "ca_rotation_configmaps": [configmap],
        "ca_rotation_configmap_delay": 1,
        "ca_rotation_kubernetes": connection,
        "ca_rotation_activate_tasks": str(directory / "activate.json"),
        "ca_rotation_reload_pods_tasks": str(directory / "reload.json"),
        "ca_rotation_wait": 180,
    }
    return Playbook(variables, directory / "run", None, playbook, cluster.environment)


def test_rotation_signs_only_after_trust_manager_has_published_the_new_root(
    cluster: Kubernetes, ansible: Ansible, server: TlsServer, tmp_path: Path
) -> None:
    app = App(cluster, ansible)
    cluster.create(app.secrets, "new-root", data=NEW)
    patch = json.dumps({"spec": {"ca": {"secretName": "new-root"}}})
    switch = ["kubectl", "-n", app.name, "patch", "issuer", app.name, "--type=merge", "-p", patch]
    (tmp_path / "activate.json").write_text(json.dumps([{"ansible.builtin.command": {"argv": switch}}]))
    with bundle_resource(cluster), ExitStack() as stack:
        with trust_manager(cluster):
            playbook = prepare(app, server, "-bundle", "playbooks/rotate_root_ca.yml")
        stack.enter_context(keep_connecting("rotation in Kubernetes", [(tmp_path / "client.pem", server.port)]))
        check = playbook.run("--check")
        assert (check.rc, read_roots(cluster, app.name, "internal-ca")) == (0, "old"), check.output
        stopped = playbook.run(ca_rotation_wait=1)
        assert f"ConfigMap {app.name}/internal-ca lacks new" in stopped.flat_output, stopped.output
        assert cluster.request("GET", app.issuer)["spec"]["ca"]["secretName"] == app.name
        stack.enter_context(trust_manager(cluster))
        rotated = playbook.run("-vvv", timeout=900)
        assert (rotated.rc, read_roots(cluster, app.name, "internal-ca")) == (0, "new old"), rotated.output
        retired = playbook.run(ca_rotation_retire="old")
        assert (retired.rc, read_roots(cluster, app.name, "internal-ca")) == (0, "new"), retired.output
        assert "Recreate the pod" not in retired.output
    assert (connect(tmp_path / "new.pem", server.port), app.revisions()) == ("new root", [2, 2])
    assert not any(secret in rotated.output for secret in ansible.secrets)
    cluster.request("DELETE", f"/api/v1/namespaces/{app.name}")


def test_recovery_keeps_the_lost_root_in_the_configmaps(
    cluster: Kubernetes, ansible: Ansible, server: TlsServer, tmp_path: Path
) -> None:
    app = App(cluster, ansible)
    playbook = prepare(app, server, "-configmaps", "playbooks/recover_ca.yml")
    app.switch()
    for variables in ({"ca_rotation_hosts": "all"}, {"ca_rotation_configmaps": []}):
        assert "No host in the inventory matches" in playbook.run(**variables).flat_output
    with keep_connecting("recovery in Kubernetes", [(tmp_path / "client.pem", server.port)]):
        result = playbook.run(timeout=900)
    assert (result.rc, read_roots(cluster, app.name, "internal-ca")) == (0, "new old"), result.output
    assert connect(tmp_path / "client.pem", server.port) == "new root"
    cluster.request("DELETE", f"/api/v1/namespaces/{app.name}")


def test_drill_stops_the_ca_and_lets_cert_manager_renew(
    cluster: Kubernetes, ansible: Ansible, server: TlsServer, tmp_path: Path
) -> None:
    app = App(cluster, ansible, "Authority")
    deployments = f"/apis/apps/v1/namespaces/{app.name}/deployments"
    pod = {"containers": [CONTAINER], "terminationGracePeriodSeconds": 0}
    template = {"metadata": {"labels": {"app": "ca"}}, "spec": pod}
    cluster.create(deployments, "ca", spec={"selector": {"matchLabels": {"app": "ca"}}, "template": template})
    cluster.kubectl("-n", app.name, "rollout", "status", "deployment/ca")
    alertmanager, stopped = Alertmanager(tmp_path / "alertmanager", "http://127.0.0.1:1"), threading.Event()
    now, hour = datetime.now(timezone.utc), timedelta(hours=1)
    connection = {"host": cluster.url, "ca_cert": str(cluster.ca_file), "api_key": app.token}
    renew = {"certificate": app.certificates[1], "kubernetes": connection, "wait": 2}
    workload = {"workload": "deployment/ca", "namespace": app.name}
    fault = {"host": "localhost", "become": False, "directory": str(tmp_path / "faults"), "kubernetes": workload}
    variables = {
        "dr_drill_parts": ["certificates"],
        **{f"dr_drill_{name}": "lab" for name in ("operator", "environment", "confirm")},
        "dr_drill_window": {"begin": f"{now - hour:%Y-%m-%dT%H:%MZ}", "end": f"{now + hour:%Y-%m-%dT%H:%MZ}"},
        "dr_drill_alertmanagers": [alertmanager.url],
        "dr_drill_records": str(tmp_path / "records"),
        "dr_drill_reports": False,
        "dr_drill_certificates_fault": fault,
        "dr_drill_certificates_endpoints": [{"host": "localhost", "port": server.port}],
        "dr_drill_certificates_ca_cert": str(tmp_path / "both.pem"),
        "dr_drill_certificates_renew": renew,
        # The simulated issuer backdates certificates by one day.
        "dr_drill_certificates_backdate": 90000,
    }
    (tmp_path / "both.pem").write_text(pem(OLD) + pem(NEW))
    env = cluster.environment
    playbook = Playbook(variables, tmp_path / "run", None, "playbooks/dr_drill.yml", env)

    def reload() -> None:
        while not stopped.wait(0.5):
            load_secret(app, server)

    load_secret(app, server)
    thread = threading.Thread(target=reload, daemon=True)
    with ExitStack() as stack:
        stack.callback(alertmanager.kill)
        alertmanager.start()
        thread.start()
        stack.callback(thread.join)
        stack.callback(stopped.set)
        rehearsal = playbook.run()
        assert (rehearsal.rc, app.revisions()) == (0, [1, 1]), rehearsal.output
        missing = {**renew, "certificate": {"namespace": app.name, "name": "missing"}}
        refused = playbook.run(dr_drill_mode="drill", dr_drill_certificates_renew=missing)
        assert "The Certificate does not exist" in refused.flat_output, refused.output
        assert cluster.request("GET", f"{deployments}/ca")["metadata"]["generation"] == 1
        independent = playbook.run(dr_drill_mode="drill", dr_drill_certificates_renew={**renew, "wait": 180})
        assert "while the CA was stopped" in independent.flat_output, independent.output
        app.switch(OLD, deployment=f"{deployments}/ca")
        result = playbook.run("-vvv", dr_drill_mode="drill")
    assert result.rc == 0, result.output
    assert app.token not in result.output
    record: Any = json.loads(max((tmp_path / "records").glob("*Z*.json")).read_text())
    assert "renewal without the CA failed: The issuance did not finish" in str(record["parts"][0]["evidence"])
    assert cluster.request("GET", f"{deployments}/ca")["status"]["readyReplicas"] == 1
    cluster.request("DELETE", f"/api/v1/namespaces/{app.name}")
