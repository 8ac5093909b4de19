# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Search a backend whose name exists only inside a Kubernetes cluster. TLS still verifies that name."""

from __future__ import annotations

import re
import socket
from dataclasses import replace
from urllib.parse import urlsplit

from ...base.errors import KubectlError, LogsError
from ...net.addresses import resolve_name
from ...net.kubectl import Kubectl, PortForward
from ...net.kubectl_objects import list_objects
from ...net.kubernetes_objects import get_field
from ...net.tunnel import Tunnel
from ..backends.search import Backend
from ..host.preflight import Resolve

_LABEL = r"[a-z0-9][a-z0-9-]*"
_SERVICE = re.compile(rf"(?P<name>{_LABEL})(\.(?P<namespace>{_LABEL})(?P<suffix>\.svc(\..*)?)?)?")


def route(kubectl: Kubectl, backend: Backend, resolve: Resolve = resolve_name) -> Backend:
    """Return the backend, with a port-forward if its host is the name of a Service."""
    url = urlsplit(backend.url)
    host = url.hostname or ""
    match = _SERVICE.fullmatch(host)
    if not match:
        return backend
    is_only_a_service = match["suffix"] in (".svc", ".svc.cluster.local", ".svc.cluster.local.")
    if not is_only_a_service and resolve(host):
        return backend
    kubectl = replace(kubectl, namespace=match["namespace"] or kubectl.namespace)
    port = url.port or (443 if url.scheme == "https" else 80)
    tunnel = Tunnel(lambda: PortForward(kubectl, *_find_pod(kubectl, match["name"], port)))

    def connect(_address: tuple[str, int], timeout: float) -> socket.socket:
        try:
            return tunnel.connect(timeout)
        except KubectlError as error:
            raise LogsError(f"Cannot reach {host} through a port-forward. {error}") from None

    return backend._replace(connect=connect)


def _find_pod(kubectl: Kubectl, name: str, port: int) -> tuple[str, int]:
    """Return a ready pod, and the port to which the Service leads."""
    service = kubectl.get("service", name, schema=dict)
    names = [one.get("name", "") for one in get_field(service, "spec", "ports") or () if one["port"] == port]
    for group in list_objects(kubectl, "endpointslices", f"--selector=kubernetes.io/service-name={name}"):
        targets = [one["port"] for one in group.get("ports") or () if one.get("name", "") in names]
        for endpoint in group.get("endpoints") or ():
            pod = get_field(endpoint, "targetRef", "name")
            if targets and pod and get_field(endpoint, "conditions", "ready"):
                return pod, targets[0]
    problem = f"has no ready pod for the port {port}" if service else "does not exist"
    raise KubectlError(f"The Service {kubectl.namespace}/{name} {problem}.")
