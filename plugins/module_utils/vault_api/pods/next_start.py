# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the objects that a new pod of a StatefulSet would wait for. A running pod does not notice their deletion."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from ...base.errors import KubectlError
from ...net.kubectl import Kubectl
from ...net.kubernetes_objects import get_field

_KINDS = {
    **dict.fromkeys(("secret", "secretRef", "secretKeyRef"), "secret"),
    **dict.fromkeys(("configMap", "configMapRef", "configMapKeyRef"), "configmap"),
}
"""The fields of a PodSpec that refer to an object."""
_TEMPORARY = {"emptyDir", "ephemeral", "secret", "configMap", "projected", "downwardAPI"}


class PodStart(NamedTuple):
    """The `missing` objects, such as secret/tls, and whether a volume outlasts the pod. The default is no finding."""

    missing: tuple[str, ...] = ()
    has_disk: bool = True


def inspect_start(kubectl: Kubectl, name: str) -> PodStart:
    """Return what this user may see of the next start."""
    spec = None
    with suppress(KubectlError):
        spec = get_field(kubectl.get(f"statefulset/{name}", schema=dict), "spec")
    if not spec:
        return PodStart()
    pod, missing = get_field(spec, "template", "spec"), []
    for needed in dict.fromkeys(_iter_needed(pod)):
        with suppress(KubectlError):
            if not kubectl.run("get", "--ignore-not-found", "--output=name", "--", needed).strip():
                missing.append(needed)
    volumes = [volume for volume in get_field(pod, "volumes") or () if _TEMPORARY.isdisjoint(volume)]
    return PodStart(tuple(missing), bool(spec.get("volumeClaimTemplates") or volumes))


def _iter_needed(node: Any) -> Iterator[str]:
    if isinstance(node, list):
        for item in node:
            yield from _iter_needed(item)
    elif isinstance(node, Mapping):
        for field, value in node.items():
            if field not in _KINDS or not isinstance(value, Mapping):
                yield from _iter_needed(value)
            elif not value.get("optional"):
                yield f"{_KINDS[field]}/{value.get('secretName') or value.get('name')}"
