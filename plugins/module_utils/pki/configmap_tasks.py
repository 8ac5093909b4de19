# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Publish root certificates to ConfigMaps in Kubernetes. manifests/rbac/trust-store.yml has the permissions."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from datetime import datetime, timezone
from typing import Annotated, Any, Literal

from ..base.door.marks import Flat, Seconds, on_host
from ..base.door.tasks import KubernetesTask
from ..base.errors import CaError
from ..net import kubernetes_api
from ..report.model import Note, OpenPoint
from .roots import check_endpoint_scan, check_signatures, parse_roots
from .trust_bundle import Destination, TrustBundle


@dataclass(frozen=True)
class ListedRoot:
    """An item of trust_store_roots."""

    name: str
    content: str
    state: Literal["present", "absent"] = "present"


@dataclass(frozen=True)
class ConfigMaps:
    """The keys of trust_store_configmap that select the ConfigMaps."""

    name: str
    key: Annotated[str, {"no_log": False}] = "ca.crt"
    namespace: str | None = None
    namespace_selector: dict[str, Any] | None = None
    trust_manager: bool = True

    def to_destination(self) -> Destination:
        """Fill in the default namespace. Raises CaError."""
        if self.namespace == "":
            raise CaError("Cannot run the task: namespace is set but empty. Nothing was changed. Set a value.")
        if self.namespace is not None and self.namespace_selector is not None:
            raise CaError(
                "Cannot run the task: namespace and namespace_selector are mutually exclusive. Nothing was changed."
            )
        namespace = self.namespace or "default"
        return Destination(self.name, self.key, namespace, self.namespace_selector, self.trust_manager)


@on_host
def publish_roots(
    task: KubernetesTask,
    configmaps: Flat[ConfigMaps],
    roots: Sequence[ListedRoot],
    *,
    keep_unlisted: bool = False,
    publish: bool = True,
    endpoint_scan: Sequence[dict[str, Any]] = (),
    endpoint_scan_max_age: Seconds = 3600.0,
    wait_timeout: Seconds = 60.0,
) -> dict[str, Any]:
    """Write the roots to ConfigMaps or to a Bundle of trust-manager, and read every ConfigMap back.

    Check mode sends each write as a dry run. There, a ConfigMap that differs from its Bundle counts as a change.

    Args:
        keep_unlisted: keep existing certificates that are not in `roots`, which otherwise cause a failure.
        publish: if false, only verify the ConfigMaps.
    """
    destination, now = configmaps.to_destination(), datetime.now(timezone.utc)
    listed = parse_roots([asdict(root) for root in roots], now)
    check_signatures(listed, task.run_program)
    try:
        api = kubernetes_api.connect(task.params)
    except ImportError as error:
        task.require_library("kubernetes", error)
    bundle = TrustBundle(api, destination, listed, keep_unlisted=keep_unlisted)
    plan = bundle.plan()
    drift = bundle.find_drift(plan)
    result = {"namespaces": plan.namespaces, "uses_bundle": plan.uses_bundle, "drift": drift}
    if not publish:
        bundle.verify(plan, wait_timeout)
        return result
    if bundle.listing_problem:
        text = f"Cannot check the ConfigMaps {configmaps.name} of other namespaces. {bundle.listing_problem}"
        task.report(Note(text))
    if plan.unselected:
        text = (
            f"These namespaces no longer match namespace_selector: {', '.join(plan.unselected)}. Their ConfigMap "
            f"{configmaps.name} is no longer updated. If pods still mount it, restore the labels."
        )
        harm = f"It still has a removed root in {', '.join(plan.with_removed_root)}, so update or delete it there."
        task.report(OpenPoint(f"{text} {harm}") if plan.with_removed_root else Note(text))
    to_remove = [root for root in listed if not root.present and root.fingerprint in plan.trusted]
    check_endpoint_scan(to_remove, endpoint_scan, endpoint_scan_max_age, now, listed)
    bundle.apply(plan, dry_run=True)
    if not task.check_mode:
        try:
            bundle.apply(plan, dry_run=False)
            bundle.verify(plan, wait_timeout)
        except CaError as error:
            error.fields = {"changed": bool(plan.writes)}
            raise
    changed = bool(plan.writes or (drift and task.check_mode))
    return {**result, "changed": changed, "diff": [write.diff() for write in plan.writes]}
