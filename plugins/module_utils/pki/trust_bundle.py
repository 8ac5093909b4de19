# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Publish roots to ConfigMaps, directly or through a Bundle of trust-manager, and read the ConfigMaps back.

The Synced condition of a Bundle never counts as proof: trust-manager also sets it if it has skipped a namespace.
Sources: the trust-manager API reference, trust.cert-manager.io/v1alpha1; Kubernetes, "Server-Side Apply".
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple, Optional

from ..base.errors import CaError, KubernetesError, TlsError
from ..base.waiting import is_empty, poll
from ..net.kubernetes_api import InvalidResponseError, KubernetesApi, build_path
from ..net.kubernetes_objects import get_condition, get_field
from .roots import Root, reject_expired
from .store_files import parse_replaceable, reject_unlisted

_TRUST_MANAGER = "trust.cert-manager.io/v1alpha1"
_BUNDLE_LABEL = "trust.cert-manager.io/bundle"
_SELECTOR_ANNOTATION = "security-dr.custodes/namespace-selector"
_LABEL_TEXT = re.compile(r"[A-Za-z0-9._/-]*")
_POLL_SECONDS = 1.0
_MAX_SHOWN = 20
# A ConfigMap with the public roots has about 250 kB, and a response is limited to 16 MiB.
_PAGE_SIZE = "40"
_SCHEMA = {
    "metadata": {"name": str, "namespace": str, "resourceVersion": str, "labels": dict, "annotations": dict},
    "data": {str: str},
    "binaryData": {str: str},
    "spec": {"sources": [{"inLine": str}], "target": {"configMap": dict, "namespaceSelector": dict}},
    "status": {"phase": str, "conditions": [{"type": str, "message": str}]},
}


class Destination(NamedTuple):
    """A key in the ConfigMaps with one name: in the namespaces with the labels `selector`, or else in `namespace`."""

    name: str
    key: str
    namespace: str
    selector: Optional[Mapping[str, Any]]
    trust_manager: bool


class Write(NamedTuple):
    """The fields to apply to an object. `before` and `after` list the fingerprints of its certificates."""

    label: str
    path: str
    body: Mapping[str, Any]
    before: Sequence[str]
    after: Sequence[str]

    def diff(self) -> dict[str, str]:
        """Return the diff for the operator. It has no other content of the object, which may be a secret."""
        before, after = ("".join(f"{key}\n" for key in sorted(keys)) for keys in (self.before, self.after))
        return {"before_header": self.label, "after_header": self.label, "before": before, "after": after}


@dataclass
class Plan:
    """The pending changes.

    Attributes:
        uses_bundle: whether trust-manager writes the ConfigMaps.
        namespaces: the namespaces that must have the roots.
        unselected: the namespaces that got the roots earlier, but no longer have the labels.
        with_removed_root: those of `unselected` whose ConfigMap has a root that must be absent.
        trusted: fingerprints of the certificates that any of the objects contains now.
        allowed: the only fingerprints that trust-manager may publish; None if the Bundle has other sources.
    """

    uses_bundle: bool
    namespaces: list[str]
    unselected: list[str]
    with_removed_root: list[str]
    writes: list[Write] = field(default_factory=list)
    trusted: set[str] = field(default_factory=set)
    allowed: Optional[set[str]] = None


class TrustBundle:
    """The roots at one destination. All methods can raise CaError and TlsError.

    Args:
        keep_unlisted: keep the certificates that are not in `roots`. Otherwise, such a certificate is an error.

    Attributes:
        listing_problem: why the ConfigMaps of other namespaces are unknown; empty if they were listed.
    """

    def __init__(
        self,
        api: KubernetesApi,
        destination: Destination,
        roots: Sequence[Root],
        *,
        keep_unlisted: bool = False,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self._api = api
        self._destination = destination
        self._selector = _format_selector(destination.selector)
        self._roots = roots
        self._listed = {root.fingerprint for root in roots}
        self._keep_unlisted = keep_unlisted
        self._clock = clock
        self._sleep = sleep
        self.listing_problem = ""

    def plan(self) -> Plan:
        """Return the pending changes without applying them."""
        uses_bundle = bool(self._selector and self._destination.trust_manager and self._has_trust_manager())
        configmaps = self._read_configmaps()
        selected = self._select_namespaces()
        # These are only reported. Any namespace can forge the annotation, and must not be able to block the others.
        unselected = [
            namespace
            for namespace, configmap in configmaps.items()
            if namespace not in selected and not uses_bundle and self._was_selected(configmap)
        ]
        with_removed_root = [one for one in unselected if self._has_removed_root(one, configmaps[one])]
        plan = Plan(uses_bundle, sorted(selected), unselected, with_removed_root)
        if uses_bundle:
            self._plan_bundle(plan, configmaps)
        problems = []
        for namespace in plan.namespaces:
            try:
                self._plan_configmap(plan, namespace, configmaps.get(namespace))
            except (TlsError, CaError) as error:
                problems.append(str(error))
        if problems:
            raise CaError(_join(problems))
        reject_expired(self._roots, plan.trusted, f"the ConfigMap {self._destination.name}")
        return plan

    def apply(self, plan: Plan, *, dry_run: bool) -> None:
        """Write the objects. An object that changed after it was read is refused."""
        problems = []
        for write in plan.writes:
            try:
                # A field manager loses the fields that it omits, so each key needs its own manager.
                self._api.apply(write.path, write.body, f"custodes-{self._destination.key}"[:128], dry_run=dry_run)
            except KubernetesError as error:
                problems.append(str(error))
                if not error.status:
                    break
        if problems:
            outcome = "Nothing was changed." if dry_run else "Other objects may have been written. Run the task again."
            raise CaError(f"{_join(problems)}\n{outcome}")

    def find_drift(self, plan: Plan) -> list[str]:
        """Read the ConfigMaps, and return a sentence for each one that does not have the right roots."""
        configmaps, drift = self._read_configmaps(), []
        for namespace in plan.namespaces:
            label = self._label(namespace)
            try:
                found = self._parse(namespace, configmaps.get(namespace))
            except TlsError:
                drift.append(f"{label} contains something other than PEM certificates.")
                continue
            wrong = [root for root in self._roots if root.present != (root.fingerprint in found)]
            faults = [f"{'lacks' if root.present else 'still contains'} {root.name}" for root in wrong]
            if plan.allowed is not None:
                faults += [f"has the certificate {key}" for key in found if key not in plan.allowed | self._listed][:1]
            if faults:
                drift.append(f"{label} {' and '.join(faults)}.")
        return drift

    def verify(self, plan: Plan, timeout: float) -> None:
        """Raise CaError unless every ConfigMap has the right roots. Wait `timeout` seconds for trust-manager."""
        seconds = timeout if plan.uses_bundle else 0
        drift = poll(lambda: self.find_drift(plan), seconds, _POLL_SECONDS, self._sleep, self._clock, until=is_empty)
        if not drift:
            return
        advice = "Publish the roots again. If the error persists, stop the other program that writes the ConfigMaps."
        if plan.uses_bundle:
            synced = get_condition(self._api.find(self._bundle_path(), _SCHEMA), "Synced")
            advice = (
                f"Status of the Bundle {self._destination.name} after {timeout:g} s: "
                f"{(synced.get('message') or 'none')[:500].rstrip('.')}. Check that trust-manager is running, that it "
                "may write to these namespaces, and that no other source of the Bundle has a removed root. If "
                "trust-manager was uninstalled, set trust_manager to false."
            )
        summary = f"{len(drift)} of {len(plan.namespaces)} ConfigMaps do not have the right roots."
        raise CaError(f"{summary}\n{_join(drift)}\n{advice}")

    def _plan_configmap(self, plan: Plan, namespace: str, configmap: Any) -> None:
        label, owner = self._label(namespace), get_field(configmap, "metadata", "labels", _BUNDLE_LABEL)
        if owner and not plan.uses_bundle:
            raise CaError(
                f"Cannot write {label}: it belongs to a Bundle of trust-manager. Nothing was changed. Set "
                "namespace_selector and trust_manager, or choose another name."
            )
        existing = self._parse(namespace, configmap)
        plan.trusted.update(existing)
        if plan.uses_bundle:
            # trust-manager overwrites the key. One namespace must not add a root to the Bundle of all namespaces.
            if not owner:
                reject_unlisted(label, existing, self._listed | (plan.allowed or set()))
            return
        name, key = self._destination.name, self._destination.key
        current = get_field(configmap, "data", key)
        text, fingerprints = self._render(label, existing, current or "")
        if current != text or (self._selector and not self._was_selected(configmap)):
            metadata = _build_metadata(name, configmap)
            metadata["annotations"] = {_SELECTOR_ANNOTATION: self._selector} if self._selector else {}
            body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {key: text}}
            plan.writes.append(Write(label, self._configmap_path(namespace), body, list(existing), fingerprints))

    def _plan_bundle(self, plan: Plan, configmaps: Mapping[str, Any]) -> None:
        name, key = self._destination.name, self._destination.key
        label, bundle = f"Bundle {name}", self._api.find(self._bundle_path(), _SCHEMA)
        sources, target = get_field(bundle, "spec", "sources") or [], get_field(bundle, "spec", "target") or {}
        inline = "\n".join(source["inLine"] for source in sources if source.get("inLine"))
        existing = parse_replaceable(inline.encode(), f"the Bundle {name}")
        text, fingerprints = self._render(label, existing, inline)
        others = [source for source in sources if not source.get("inLine")]
        if not text and not others:
            raise CaError(
                f"Cannot write the Bundle {name}: trust-manager needs at least one root. Nothing was changed. Add a "
                f"root, or delete the Bundle and its ConfigMaps with: kubectl delete bundle {name}"
            )
        selector, same_key = {"matchLabels": self._destination.selector}, get_field(target, "configMap", "key") == key
        owned = [one for one in configmaps if get_field(configmaps[one], "metadata", "labels", _BUNDLE_LABEL)]
        changed = bool(bundle) and not (same_key and target.get("namespaceSelector") == selector)
        if changed and self.listing_problem:
            raise CaError(
                f"Cannot change the key or the selector of the Bundle {name} without a list of its ConfigMaps. Nothing "
                f"was changed. {self.listing_problem}"
            )
        if changed and (losing := [one for one in owned if not same_key or one not in plan.namespaces]):
            raise CaError(
                f"Cannot change the key or the selector of the Bundle {name}: trust-manager would remove the current "
                f"key from the namespaces {', '.join(losing[:_MAX_SHOWN])}. Nothing was changed. Set key and "
                f"namespace_selector as in the Bundle, or change the Bundle with: kubectl edit bundle {name}"
            )
        plan.trusted.update(existing)
        plan.allowed = None if others else set(fingerprints)
        desired = [*others, *([{"inLine": text}] if text else [])]
        if changed or desired != sources:
            spec = {"sources": desired, "target": {"configMap": {"key": key}, "namespaceSelector": selector}}
            body = {"apiVersion": _TRUST_MANAGER, "kind": "Bundle", "metadata": _build_metadata(name, bundle)}
            plan.writes.append(Write(label, self._bundle_path(), {**body, "spec": spec}, list(existing), fingerprints))

    def _render(self, label: str, existing: Mapping[str, bytes], current: str) -> tuple[str, list[str]]:
        """Return the new content and its fingerprints."""
        if not self._keep_unlisted:
            reject_unlisted(label, existing, self._listed)
        pems = {key: pem for key, pem in existing.items() if key not in self._listed}
        pems.update({root.fingerprint: f"# {root.name}\n".encode() + root.pem for root in self._roots if root.present})
        # Another order or other comments are not a change, because a change makes a rotation restart pods.
        if pems.keys() == existing.keys() and all(f"\n{pem.decode()}" in f"\n{current}" for pem in existing.values()):
            return current, list(pems)
        return b"".join(pems.values()).decode(), list(pems)

    def _parse(self, namespace: str, configmap: Any) -> dict[str, bytes]:
        # Binary data is in Base64, so the parser refuses it.
        key = self._destination.key
        text = get_field(configmap, "data", key) or get_field(configmap, "binaryData", key) or ""
        return parse_replaceable(text.encode(), f"the ConfigMap {namespace}/{self._destination.name}")

    def _has_removed_root(self, namespace: str, configmap: Any) -> bool:
        try:
            found = self._parse(namespace, configmap)
        except TlsError:
            return False
        return any(root.fingerprint in found for root in self._roots if not root.present)

    def _has_trust_manager(self) -> bool:
        listing = self._api.find(f"/apis/{_TRUST_MANAGER}", {"resources": [dict]})
        return any(resource.get("name") == "bundles" for resource in get_field(listing, "resources") or [])

    def _select_namespaces(self) -> list[str]:
        if not self._selector:
            return [self._destination.namespace]
        found = self._api.items("/api/v1/namespaces", _SCHEMA, labelSelector=self._selector)
        # Nothing can be created in a namespace that is being deleted.
        names = [get_field(one, "metadata", "name") for one in found if get_field(one, "status", "phase") == "Active"]
        if not names:
            raise CaError(
                f"No active namespace has the labels {self._selector}. Nothing was changed. Correct "
                "namespace_selector, or label the namespaces with kubectl label namespace."
            )
        return names

    def _read_configmaps(self) -> dict[str, Any]:
        """Return the ConfigMaps by namespace. With a selector, also return those in other namespaces."""
        if not self._selector:
            namespace = self._destination.namespace
            return {namespace: self._api.find(self._configmap_path(namespace), _SCHEMA)}
        # RBAC allows this request for a rule with resourceNames.
        name = f"metadata.name={self._destination.name}"
        found = self._api.items("/api/v1/configmaps", _SCHEMA, fieldSelector=name, limit=_PAGE_SIZE)
        try:
            return {get_field(configmap, "metadata", "namespace"): configmap for configmap in found}
        except InvalidResponseError as error:
            # Any namespace can create such a ConfigMap, and must not be able to block the others.
            self.listing_problem = str(error)
        return {one: self._api.find(self._configmap_path(one), _SCHEMA) for one in self._select_namespaces()}

    def _was_selected(self, configmap: Any) -> bool:
        return bool(get_field(configmap, "metadata", "annotations", _SELECTOR_ANNOTATION) == self._selector)

    def _label(self, namespace: str) -> str:
        return f"ConfigMap {namespace}/{self._destination.name}"

    def _configmap_path(self, namespace: str) -> str:
        return build_path("api", "v1", "namespaces", namespace, "configmaps", self._destination.name)

    def _bundle_path(self) -> str:
        return f"/apis/{_TRUST_MANAGER}" + build_path("bundles", self._destination.name)


def _format_selector(labels: Optional[Mapping[str, Any]]) -> str:
    if labels is None:
        return ""
    texts = [*labels, *labels.values()]
    if not labels or not all(isinstance(text, str) and _LABEL_TEXT.fullmatch(text) for text in texts):
        raise CaError(
            f"Cannot use the namespace_selector {labels!r:.200}. Nothing was changed. Set at least one label, without "
            'matchLabels, and quote values such as "true".'
        )
    return ",".join(f"{key}={value}" for key, value in sorted(labels.items()))


def _build_metadata(name: str, current: Any) -> dict[str, Any]:
    version = get_field(current, "metadata", "resourceVersion")
    return {"name": name, **({"resourceVersion": version} if version else {})}


def _join(problems: Sequence[str]) -> str:
    hidden = len(problems) - _MAX_SHOWN
    return "\n".join([*problems[:_MAX_SHOWN], *([f"{hidden} more are not shown."] if hidden > 0 else [])])
