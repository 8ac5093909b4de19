# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe the namespace of a cluster in Kubernetes for the kit: its Helm release, its CronJob, and their needs."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import reduce
from typing import Any

from ....base.errors import KubectlError
from ....net import helm
from ....net.kubernetes_objects import get_field, name_object
from ....report.model import Note, OpenPoint, Remark
from ....settings.declaration import Options
from ....vault_api.pods.statefulset import open_statefulset
from ...kit.namespace import CHART, SECRET, VALUES, SavedNamespace
from ...stores.credentials import CREDENTIALS
from ...stores.spec import StoreSpec
from ..destinations.storage import name_secret
from ..pods.manifest import NAME
from ..pods.release import check_rendering, choose_revision
from .saved_agent import list_own_keys

_BY_NAME = {
    "serviceAccountName": "ServiceAccount",
    "claimName": "PersistentVolumeClaim",
    "secretName": "Secret",
    "storageClassName": "StorageClass",
    "priorityClassName": "PriorityClass",
    "runtimeClassName": "RuntimeClass",
    "secretProviderClass": "SecretProviderClass",
}
_BY_REFERENCE = {
    **dict.fromkeys(("secret", "secretRef", "secretKeyRef", "imagePullSecrets", "nodePublishSecretRef"), "Secret"),
    **dict.fromkeys(("configMap", "configMapRef", "configMapKeyRef"), "ConfigMap"),
}
_IN_EVERY_NAMESPACE = ("ServiceAccount/default", "ConfigMap/kube-root-ca.crt")


def capture(
    kit: Options, manifest: str, secret: Options, earlier: SavedNamespace | None, parse: helm.Parse, version: str
) -> tuple[Options, list[Remark]]:
    """Return the options `kit` with the namespace, and remarks. Raises CustodesError.

    Args:
        manifest, secret: those of the CronJob.
        version: that of the running server, or "" if it is not known.
    """
    pods, cronjob = open_statefulset(kit["variables"]["vault_recovery_kubernetes"]), parse(manifest)
    live = pods.kubectl.get(f"statefulset/{pods.name}", schema=dict) or {}
    # The user's own Secret may have keys that the kit does not know.
    included = [*cronjob, secret] if secret["metadata"]["name"] == NAME else cronjob
    saved = SavedNamespace(
        namespace=pods.kubectl.namespace,
        statefulset=pods.name,
        context=pods.kubectl.context or "",
        urls=list(pods.urls.values()),
        release=get_field(live, "metadata", "annotations", "meta.helm.sh/release-name") or "",
        chart=get_field(live, "spec", "template", "metadata", "labels", "helm.sh/chart") or "",
        obstacle="The StatefulSet has no Helm release in its namespace.",
        needs=list_needs([live], []),
        cronjob=cronjob,
        cronjob_needs=list_needs(cronjob, included),
        kit={name: value for name, value in kit.items() if name != "variables"},
        version=version or (earlier.version if earlier else ""),
    )
    private = {SECRET: withhold_key(secret, kit["variables"])}
    remarks: list[Remark] = []
    try:
        if saved.release and (revisions := helm.read_revisions(pods.kubectl, saved.release)):
            release, differences = choose_revision(pods.kubectl, revisions, parse)
            saved = _add_release(saved, release, list_needs([live], parse(release["manifest"])))
            if not saved.obstacle:
                differences += check_rendering(pods.kubectl, saved.release, release, parse)
            saved = replace(saved, warnings=differences)
            private.update({CHART: release["chart"], VALUES: release.get("config") or {}})
    except KubectlError as error:
        saved = replace(saved, obstacle=f"Its Helm release is not saved: {error}")
        if earlier and earlier.release == saved.release and not earlier.obstacle:
            saved = replace(saved, obstacle="", chart=earlier.chart, needs=earlier.needs, urls=earlier.urls)
            saved = replace(saved, warnings=earlier.warnings, version=earlier.version)
            remarks.append(OpenPoint(f"The kit keeps the Helm release of an earlier run: {error}"))
    remarks += map(Note, saved.warnings)
    if saved.obstacle:
        remarks.append(Note(f"The kit cannot install the server. Its page says what to deploy first. {saved.obstacle}"))
    if needs := ", ".join(sorted({*saved.needs, *saved.cronjob_needs})):
        text = f"The kit does not hold these objects, so keep them outside of Kubernetes and Vault: {needs}."
        remarks.append(Note(text))
    return {**kit, "namespace": saved, "private_files": private}, remarks


def _add_release(saved: SavedNamespace, release: Mapping[str, Any], needs: list[str]) -> SavedNamespace:
    metadata, obstacle = release["chart"]["metadata"], ""
    if subcharts := ", ".join(helm.list_subcharts(release)):
        obstacle = (
            f"{metadata['name']} is an umbrella chart, and a release lacks its subcharts ({subcharts}). "
            f"In the kit, 'ansible-vault view {VALUES}' shows the values."
        )
    return replace(saved, chart=f"{metadata['name']}-{metadata['version']}", obstacle=obstacle, needs=needs)


def drop_key(entries: Mapping[str, str], store: StoreSpec) -> dict[str, str]:
    """Return the entries of the CronJob's Secret without the credentials of a store."""
    dropped = [name_secret(store, option) for option in CREDENTIALS]
    return {name: value for name, value in entries.items() if name not in dropped}


def withhold_key(secret: Options, variables: Mapping[str, Any]) -> Options:
    """Return the Secret as the kit keeps it. A kit that has a key for reading must not get the key that writes."""
    entries = reduce(drop_key, list_own_keys(variables), secret["stringData"])
    return {**secret, "stringData": entries}


def list_needs(workloads: Sequence[Options], included: Iterable[Options]) -> list[str]:
    """Return the objects without which the pods do not start, and that are not included, as KIND/NAME."""
    used = set(_iter_references("", [workload.get("spec") for workload in workloads]))
    return sorted(used.difference(_IN_EVERY_NAMESPACE, map(_name_product, included)))


def _iter_references(field: str, value: Any) -> Iterator[str]:
    if isinstance(value, list):
        for item in value:
            yield from _iter_references(field, item)
    elif isinstance(value, Mapping) and not value.get("optional"):
        if field in _BY_REFERENCE and value.get("name"):
            yield f"{_BY_REFERENCE[field]}/{value['name']}"
        for name in value.keys() - {"metadata"}:
            yield from _iter_references(name, value[name])
    elif field in _BY_NAME and value:
        yield f"{_BY_NAME[field]}/{value}"


def _name_product(resource: Options) -> str:
    """Return an object as KIND/NAME, or the Secret that a controller creates for it."""
    kind, name = resource.get("kind"), get_field(resource, "metadata", "name")
    if kind == "Certificate":
        return f"Secret/{get_field(resource, 'spec', 'secretName')}"
    if kind in ("ExternalSecret", "SealedSecret"):
        return f"Secret/{get_field(resource, 'spec', 'target', 'name') or name}"
    return name_object(resource)
