# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build, apply and delete our objects in the namespace of Prometheus. The methods raise KubectlError."""

from __future__ import annotations

from collections.abc import Sequence

from ...base.errors import AlertingError
from ...net.kubectl_objects import list_objects, send_objects
from ...net.kubernetes_objects import Object, get_field, name_object
from ..prometheus.matchers import Labels
from .scraping import CA_NAME
from .selectors import choose_labels
from .servers import GROUP, Servers

RULES = "monitoring-health"
_OWNER = "custodes/part-of"
_SELECTORS = {"PrometheusRule": "rule", "PodMonitor": "podMonitor"}


class Objects:
    """Our objects, which get the operator's `labels`.

    Attributes:
        installed: the objects before this run, by KIND/NAME.
        changes: what this run has done to them.
    """

    def __init__(self, servers: Servers, labels: Labels) -> None:
        self._servers, self._kubectl, self._labels = servers, servers.kubectl, labels
        self._namespace_labels = servers.read_namespace_labels(self._kubectl.namespace)
        found = list_objects(self._kubectl, f"prometheusrules.{GROUP}/{RULES}", f"configmap/{CA_NAME}")
        found += list_objects(self._kubectl, f"podmonitors.{GROUP}", f"--selector={_OWNER}={RULES}")
        self.installed = {name_object(one): one for one in found}
        self.changes: list[str] = []

    def build(self, kind: str, name: str, **content: Object) -> Object:
        """Return an object that Prometheus selects. Raises AlertingError if it cannot."""
        labels = {**self._labels, _OWNER: RULES}
        if kind in _SELECTORS:
            self._check_scope(kind, name)
            labels = choose_labels(self._servers.resource, _SELECTORS[kind], self._namespace_labels, labels)
        metadata = {"name": name, "namespace": self._kubectl.namespace, "labels": labels}
        version = f"{GROUP}/v1" if kind in _SELECTORS else "v1"
        return {"apiVersion": version, "kind": kind, "metadata": metadata, **content}

    def _check_scope(self, kind: str, name: str) -> None:
        spec, namespace = self._servers.resource["spec"], self._kubectl.namespace
        if spec.get("shards", 1) > 1:
            raise AlertingError(
                "Prometheus has shards, and each would report the targets of the others as missing. Use a Prometheus "
                "without shards, or write the rules for Thanos Ruler with monitoring_rules_kubernetes_manifest alone."
            )
        plural = f"{kind.lower()}s"
        exclusions = spec.get("excludedFromEnforcement", ())
        excluded = [(one["resource"], one["namespace"], one.get("name") or name) for one in exclusions]
        if spec.get("enforcedNamespaceLabel") and (plural, namespace, name) not in excluded:
            raise AlertingError(
                f"With enforcedNamespaceLabel, the {kind} would see only its own namespace. Add the podmonitors and "
                f"the prometheusrules of the namespace {namespace} to excludedFromEnforcement, and also the "
                "ServiceMonitor of kube-state-metrics."
            )

    def select_changed(self, wanted: Sequence[Object]) -> list[Object]:
        """Return the objects that the cluster does not have in this form."""
        return [one for one in wanted if not _is_current(self.installed.get(name_object(one), {}), one)]

    def list_obsolete(self, wanted: Sequence[Object]) -> list[str]:
        """Return the other installed objects, with the rules first."""
        return sorted(self.installed.keys() - map(name_object, wanted), reverse=True)

    def apply(self, objects: Sequence[Object]) -> None:
        """Apply the objects. Server-side apply would keep the rule groups that another tool has written."""
        for one in objects:
            send_objects(self._kubectl, [one], "apply")
            self.changes.append(f"applied {name_object(one)}")

    def delete(self, names: Sequence[str]) -> None:
        """Delete installed objects."""
        for name in names:
            kind, _slash, _rest = name.partition("/")
            resource = name.replace("/", f".{GROUP}/") if kind in _SELECTORS else name
            self._kubectl.run("delete", resource, "--ignore-not-found", "--wait=false")
            self.changes.append(f"deleted {name}")


def _is_current(installed: Object, wanted: Object) -> bool:
    for key in ("labels", "annotations"):
        if wanted["metadata"].get(key, {}).items() - (get_field(installed, "metadata", key) or {}).items():
            return False
    return all(installed.get(key) == wanted.get(key) for key in ("spec", "data"))
