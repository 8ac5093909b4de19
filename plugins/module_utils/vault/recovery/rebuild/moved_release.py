# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fit the kit's Helm release to another namespace, beside the objects of the original.

A rehearsal installs only the server, with internal Services, and points retry_join to them. A takeover installs the
whole chart, and adopts the lost release's cluster-wide objects.
"""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from copy import deepcopy
from dataclasses import dataclass
from typing import Any

from ....net.kubernetes_objects import get_field, name_object

Object = dict[str, Any]

_SERVER_KINDS = (
    *("StatefulSet", "Service", "ConfigMap", "Secret", "PersistentVolumeClaim", "ServiceAccount", "Role"),
    *("RoleBinding", "NetworkPolicy", "CiliumNetworkPolicy", "Certificate", "Issuer", "ExternalSecret"),
    *("SecretStore", "SealedSecret", "SecretProviderClass"),
)
"""Other kinds can reach beyond their namespace: an Ingress has production's host name, the CSI provider has its
socket, and the chart's snapshot agent has its bucket."""
_CLUSTER_KINDS = ("ClusterRole", "ClusterRoleBinding", "MutatingWebhookConfiguration")
"""The cluster-wide objects of the charts of Vault and OpenBao."""


@dataclass(frozen=True, repr=False)
class MovedRelease:
    """The objects of a release from the namespace `source`, as Helm renders them for the namespace `target`."""

    objects: Sequence[Object]
    statefulset: str
    source: str
    target: str

    @property
    def has_server(self) -> bool:
        """Whether the StatefulSet follows the release to the new namespace."""
        return f"StatefulSet/{self.statefulset}" in map(name_object, filter(self._is_copied, self.objects))

    def list_cluster_wide(self) -> list[str]:
        """Return the objects that outlive a namespace, as KIND/NAME."""
        return [name_object(one) for one in self.objects if one.get("kind") in _CLUSTER_KINDS]

    def list_omitted(self) -> list[str]:
        """Return the objects that a rehearsal does not install, as KIND/NAME."""
        return [name_object(one) for one in self.objects if not self._is_copied(one)]

    def format_copy(self) -> str:
        """Return the manifest of a rehearsal."""
        manifest = ""
        for one in filter(self._is_copied, self.objects):
            copy = _make_internal(one) if one["kind"] == "Service" else one
            manifest += f"---\n{json.dumps(copy, ensure_ascii=False, default=str)}\n"
        # With production's seal, an empty pod would join production at the address in retry_join or auto_join.
        address = rf"//{re.escape(self.statefulset)}(?:-\d+\.[\w-]+|-active|-standby|-internal|)\."
        source = rf'({address}|\bnamespace=[\\"]*){re.escape(self.source)}(?=\.svc|[^\w.-])'
        return re.sub(source, rf"\g<1>{self.target}", manifest)

    def _is_copied(self, resource: Object) -> bool:
        namespace = get_field(resource, "metadata", "namespace") or self.target
        return resource.get("kind") in _SERVER_KINDS and namespace == self.target


def _make_internal(service: Object) -> Object:
    """Return a Service that claims no IP address, node port or DNS name of production."""
    copy = deepcopy(service)
    spec, metadata = copy["spec"], copy["metadata"]
    kept = ["selector", "ports", "publishNotReadyAddresses"]
    if spec.get("clusterIP") == "None":
        kept.append("clusterIP")
    if spec.get("type") == "ExternalName":
        kept += ["type", "externalName"]
    for port in spec.get("ports") or ():
        port.pop("nodePort", None)
    copy["spec"] = {name: spec[name] for name in kept if name in spec}
    annotations = metadata.get("annotations") or {}
    metadata["annotations"] = {name: value for name, value in annotations.items() if "external-dns" not in name}
    return copy
