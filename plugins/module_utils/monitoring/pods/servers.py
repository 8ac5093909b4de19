# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the pods of a Prometheus resource and of its Alertmanagers, and reach them through port-forwards."""

from __future__ import annotations

import re
import socket
from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from ...base.errors import AlertingError, ConfigError, KubectlError
from ...base.text_files import trim_pasted
from ...net.kubectl import Kubectl, PortForward
from ...net.kubectl_objects import list_objects
from ...net.kubernetes_objects import Object, get_condition, get_field, name_object
from ...net.tunnel import Tunnel

GROUP = "monitoring.coreos.com"
_PORTS = {"prometheus": 9090, "alertmanager": 9093}
_NAME = r"[a-z0-9][-a-z0-9.]*"
_CLUSTER_ADDRESS = re.compile(r"[\d.]+|.*:.*|[^.]+|.*\.svc(\..*)?")


@dataclass(frozen=True)
class Pod:
    """A pod that the resource `owner` asks for. Its `address` is empty if it does not exist."""

    owner: Object
    namespace: str
    name: str
    address: str
    is_ready: bool

    @property
    def kind(self) -> str:
        """Return prometheus or alertmanager."""
        return str(self.owner["kind"]).lower()

    @property
    def url(self) -> str:
        """Return the address for `Servers.connect`. With TLS, it has the name that the certificate needs."""
        spec = self.owner["spec"]
        start = f"http://{self.name}"
        if get_field(spec, "web", "tlsConfig"):
            start = f"https://{self.name}.{self.kind}-operated.{self.namespace}.svc"
        return f"{start}:{_PORTS[self.kind]}/{spec.get('routePrefix', '').strip('/')}".rstrip("/")


def parse_selection(text: object) -> dict[str, str]:
    """Return the options of `Servers` for the value of monitoring_kubernetes. Raises ConfigError."""
    match = re.fullmatch(rf"({_NAME})(?:/({_NAME}))?", trim_pasted(str(text)))
    if not match:
        raise ConfigError("Set monitoring_kubernetes to the NAMESPACE of Prometheus, or to NAMESPACE/NAME.")
    return {"namespace": match[1], "prometheus": match[2] or ""}


def open_kubectl(options: Mapping[str, Any]) -> Kubectl:
    """Return kubectl for the namespace of Prometheus."""
    return Kubectl(options["namespace"], options.get("kubeconfig"), options.get("context"), role="monitoring")


class Servers:
    """The Prometheus `resource` and the pods. Raises AlertingError and KubectlError.

    Args:
        options: ``namespace``, and optionally ``prometheus``, ``kubeconfig`` and ``context``.
    """

    def __init__(self, options: Mapping[str, Any]) -> None:
        self.kubectl = open_kubectl(options)
        self.resource = _choose_prometheus(self.kubectl, options.get("prometheus"))
        self.name: str = self.resource["metadata"]["name"]
        self.prometheus = _list_pods(self.kubectl, self.resource)
        self.alertmanagers: list[Pod] = []
        for endpoint in get_field(self.resource, "spec", "alerting", "alertmanagers") or ():
            self.alertmanagers += [pod for pod in self._list_alertmanagers(endpoint) if pod not in self.alertmanagers]
        self._tunnels: dict[tuple[str, str, int], Tunnel] = {}

    def _list_alertmanagers(self, endpoint: Object) -> list[Pod]:
        kubectl = replace(self.kubectl, namespace=endpoint.get("namespace") or self.kubectl.namespace)
        service = kubectl.get("service", endpoint["name"], schema=dict)
        selector = get_field(service, "spec", "selector") or {}
        selected = selector.get("alertmanager") or selector.get("app.kubernetes.io/instance")
        resources = list_objects(kubectl, f"alertmanagers.{GROUP}")
        named = [one for one in resources if one["metadata"]["name"] == selected]
        return [pod for one in named or resources for pod in _list_pods(kubectl, one)]

    def read_namespace_labels(self, namespace: str) -> dict[str, str]:
        """Return the labels by which a resource can select a namespace."""
        return get_field(self.kubectl.get("namespace", namespace, schema=dict), "metadata", "labels") or {}

    def list_rejections(self) -> list[str]:
        """Return a step for each server that keeps its old configuration, because the operator cannot apply the new."""
        owners = {name_object(pod.owner): pod.owner for pod in self.prometheus + self.alertmanagers}
        conditions = {name: get_condition(owner, "Reconciled") for name, owner in owners.items()}
        # The condition's message can quote a secret.
        return [
            f"Repair {name}: the operator applies no change to it. 'kubectl describe' shows the reason."
            for name, condition in conditions.items()
            if condition.get("status") == "False"
        ]

    def list_ready_urls(self) -> list[str]:
        """Return the addresses of Prometheus. Raises AlertingError if no pod is ready."""
        urls = [pod.url for pod in self.prometheus if pod.is_ready]
        if not urls:
            raise AlertingError(
                f"The Prometheus {self.name} has no ready pod, so none of its alerts can fire. Run 'kubectl "
                f"--namespace {self.kubectl.namespace} describe prometheus {self.name}'."
            )
        return urls

    def connect(self, address: tuple[str, int], timeout: float) -> socket.socket:
        """Connect to a pod by its name or its address, or to a public name. Raises AlertingError and OSError."""
        host, port = address
        for pod in self.prometheus + self.alertmanagers:
            if host == pod.address or host.partition(".")[0] == pod.name:
                start = partial(PortForward, replace(self.kubectl, namespace=pod.namespace), pod.name, port)
                try:
                    return self._tunnels.setdefault((pod.namespace, pod.name, port), Tunnel(start)).connect(timeout)
                except KubectlError as error:
                    raise AlertingError(str(error)) from None
        # Outside of the cluster, another machine may have this address.
        if _CLUSTER_ADDRESS.fullmatch(host):
            raise AlertingError(f"{host} is not a pod of the Prometheus {self.name} or of its Alertmanagers.")
        return socket.create_connection(address, timeout)


def _choose_prometheus(kubectl: Kubectl, name: str | None) -> Object:
    found = {one["metadata"]["name"]: one for one in list_objects(kubectl, f"prometheuses.{GROUP}")}
    chosen = [resource for key, resource in found.items() if key == name or not name]
    if len(chosen) != 1:
        raise AlertingError(
            f"Cannot choose a Prometheus resource in {kubectl.describe_place()}, which has "
            f"{', '.join(found) or 'none'}. Run 'kubectl get prometheus --all-namespaces', and set "
            "monitoring_kubernetes to NAMESPACE/NAME."
        )
    return chosen[0]


def _list_pods(kubectl: Kubectl, owner: Object) -> list[Pod]:
    prefix = f"{owner['kind'].lower()}-{owner['metadata']['name']}"
    names = [f"{prefix}-{number}" for number in range(owner["spec"].get("replicas", 1))]
    existing = {one["metadata"]["name"]: one for one in list_objects(kubectl, "pods", *names)} if names else {}
    pods = []
    for name in names:
        address = get_field(existing, name, "status", "podIP") or ""
        is_ready = get_condition(existing.get(name), "Ready").get("status") == "True"
        pods.append(Pod(owner, kubectl.namespace, name, address, is_ready))
    return pods
