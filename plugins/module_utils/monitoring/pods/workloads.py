# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find Vault, its backups and Fluent Bit in all namespaces. The functions raise KubectlError."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace

from ...base.untrusted import DataError, load_json
from ...net.kubectl import Kubectl
from ...net.kubectl_objects import list_objects
from ...net.kubernetes_objects import Object, get_field
from ...vault_api.pods.statefulset import SERVER_CONTAINERS, SNAPSHOT_CRONJOB, list_pod_names, read_api
from ..prometheus.api import Target

VAULT, SHIPPER, BACKUP = "vault", "fluent-bit", "vault_snapshot"
"""The kinds of workloads, as the discovery names them."""

_NIGHTLY_LIMIT = 26 * 3600
_CONTAINERS = (
    "--output=jsonpath={range .items[*]}{.metadata.namespace} {.metadata.name} "
    '{.spec.template.spec.containers[*].name}{"\\n"}{end}'
)


@dataclass
class Workload:
    """A StatefulSet of Vault, a DaemonSet of Fluent Bit, or a CronJob of protect_vault.

    Attributes:
        pods: the names of Vault's pods.
        selector, scheme, port: where to scrape it. The port is a name, and empty if the container has none.
        max_age: the seconds after which a backup is stale.
        job: the job that has been seen to scrape its pods, or "".
        has_state: whether kube-state-metrics has been seen to report it.
        server_name: the name to verify in its certificate.
    """

    kind: str
    namespace: str
    name: str
    pods: list[str] = field(default_factory=list)
    selector: Object = field(default_factory=dict)
    scheme: str = "http"
    port: str = ""
    max_age: int = 0
    job: str = ""
    has_state: bool = False
    server_name: str = "127.0.0.1"

    def __str__(self) -> str:
        """Return NAMESPACE/NAME."""
        return f"{self.namespace}/{self.name}"

    def is_among(self, names: Collection[str]) -> bool:
        """Return whether the list has its namespace or NAMESPACE/NAME."""
        return self.namespace in names or str(self) in names

    def owns(self, target: Target) -> bool:
        """Return whether a target is one of its pods."""
        return get_owner(target) == (self.namespace, self.name)


def get_owner(target: Target) -> tuple[str, str]:
    """Return the namespace and the name of the StatefulSet or DaemonSet after which a target's pod is named."""
    return target.labels.get("namespace", ""), target.labels.get("pod", "").rpartition("-")[0]


@dataclass(frozen=True, repr=False)
class Found:
    """A workload that exists now, with the number of its ready pods. Vault's `config` may have secrets."""

    workload: Workload
    ready: int = 0
    config: str = ""
    api_port: int = 0


def find_workloads(kubectl: Kubectl) -> list[Found]:
    """Return the workloads of the cluster."""
    return [*_iter_vaults(kubectl), *_iter_shippers(kubectl), *_iter_backups(kubectl)]


def _iter_vaults(kubectl: Kubectl) -> Iterator[Found]:
    # The charts let users change every label, but not the name of the container.
    for line in kubectl.run("get", "statefulsets", "--all-namespaces", _CONTAINERS, timeout=120).splitlines():
        namespace, name, *containers = line.split()
        if set(containers).isdisjoint(SERVER_CONTAINERS):
            continue
        local = replace(kubectl, namespace=namespace)
        spec = get_field(resource := local.get("statefulset", name, schema=dict), "spec") or {}
        if not spec.get("replicas"):
            continue
        pod = spec["template"]["spec"]
        container = _get_server(pod)
        scheme, number = read_api(container)
        ports = {one["containerPort"]: one.get("name", "") for one in container.get("ports", ())}
        vault = Workload(VAULT, namespace, name, list_pod_names(name, spec), spec["selector"], scheme)
        vault.port = ports.get(number, "")
        files = _read_config(local, pod)
        config = files.popitem()[1] if len(files) == 1 else ""
        yield Found(vault, get_field(resource, "status", "readyReplicas") or 0, config, number)


def _get_server(pod: Object) -> Object:
    containers: list[Object] = pod["containers"]
    return next(one for one in containers if one["name"] in SERVER_CONTAINERS)


def _iter_shippers(kubectl: Kubectl) -> Iterator[Found]:
    selector = "--selector=app.kubernetes.io/name=fluent-bit"
    for resource in list_objects(kubectl, "daemonsets", "--all-namespaces", selector):
        metadata, spec = resource["metadata"], resource["spec"]
        shipper = Workload(SHIPPER, metadata["namespace"], metadata["name"], selector=spec["selector"])
        ports = [port.get("name") for one in spec["template"]["spec"]["containers"] for port in one.get("ports", ())]
        shipper.port = next((name for name in ("metrics", "http") if name in ports), "")
        yield Found(shipper, get_field(resource, "status", "numberReady") or 0)


def _iter_backups(kubectl: Kubectl) -> Iterator[Found]:
    selector = f"--field-selector=metadata.name={SNAPSHOT_CRONJOB}"
    for resource in list_objects(kubectl, "cronjobs", "--all-namespaces", selector):
        namespace = resource["metadata"]["namespace"]
        pod = resource["spec"]["jobTemplate"]["spec"]["template"]["spec"]
        config = _read_config(replace(kubectl, namespace=namespace), pod).get("snapshot.json", "{}")
        max_age = _NIGHTLY_LIMIT
        with suppress(DataError):
            max_age = int(load_json(config, {"rpo": float}).get("rpo") or max_age)
        yield Found(Workload(BACKUP, namespace, resource["metadata"]["name"], max_age=max_age))


def _read_config(kubectl: Kubectl, pod: Object) -> dict[str, str]:
    """Return the files of the ConfigMap in the volume ``config``."""
    for volume in pod.get("volumes", ()):
        if volume["name"] == "config" and "configMap" in volume:
            return get_field(kubectl.get("configmap", volume["configMap"]["name"], schema=dict), "data") or {}
    return {}
