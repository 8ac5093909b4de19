# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Observe the namespace of the snapshot CronJob, and ask whether protect_vault applies the CronJob there."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from ..base.errors import KubectlError, ProtectionError
from ..net.kubectl import Kubectl
from ..stores.options import parse_stores
from . import pod_job, storage
from .agent_settings import to_bool
from .cronjob import APPLY
from .questions import Interview
from .site import Site
from .storage import Options

IMAGE = "vault_snapshot_kubernetes_image"


@dataclass(frozen=True)
class Target:
    """The place of the CronJob.

    Attributes:
        place: the namespace and the context, for the user.
        applies, installed: see `work.CronJob`.
        image: the user's own image, or "".
    """

    place: str = ""
    applies: bool = False
    installed: str = ""
    image: str = ""
    warnings: Sequence[str] = ()

    def iter_steps(self) -> Iterator[str]:
        """Yield the lines of the plan."""
        if self.applies:
            yield f"Apply the CronJob in {self.place}, and test a change with one Job"
        elif self.place:
            yield f"Only write the CronJob's files. To apply them in {self.place}, set {APPLY}=true"
        yield from self.warnings


def open_kubectl(pods: Mapping[str, Any], variables: Mapping[str, Any]) -> Kubectl:
    """Return kubectl for the namespace of the CronJob. `pods` is the option ``kubernetes``."""
    namespace = variables.get("vault_snapshot_kubernetes_namespace") or pods["namespace"]
    return Kubectl(str(namespace), pods.get("kubeconfig"), pods.get("context"), role="vault-snapshot")


def describe_place(kubectl: Kubectl) -> str:
    """Return the namespace and the context. In a pod, kubectl has no context."""
    context = kubectl.context
    with suppress(KubectlError):
        context = context or kubectl.run("config", "current-context").strip()
    return f"the namespace {kubectl.namespace}" + (f" of the context {context}" if context else "")


def choose_target(site: Site, interview: Interview, stores: Sequence[Options]) -> Target:
    """Return the facts and the user's answers. Raises CustodesError."""
    pods = site.admin["kubernetes"]
    kubectl = open_kubectl(pods, site.settings)
    place = describe_place(kubectl)
    applies = _ask_to_apply(site, interview, place)
    stores = [*stores, *parse_stores(site.settings.get("vault_snapshot_destinations"), "vault_snapshot_destinations")]
    warnings = _check_chart_agent(replace(kubectl, namespace=pods["namespace"]), pods["statefulset"], stores)
    installed = image = ""
    try:
        if cronjob := pod_job.read_cronjob(kubectl):
            installed, image = pod_job.read_settings(kubectl, cronjob), pod_job.get_own_image(cronjob)
    except (KubectlError, ProtectionError) as error:
        if applies and not site.check_mode:
            raise
        # To write the files, the user needs no access to the CronJob.
        warnings.append(f"Warning: Cannot read the installed CronJob. {error}")
        applies = False
    image = site.settings.get(IMAGE, image)
    if not image and any(map(storage.needs_optional_packages, stores)):
        image = interview.require(IMAGE, "Image of the CronJob, with the packages for Google, Azure or age") or ""
    return Target(place, applies, installed, image, warnings)


def _ask_to_apply(site: Site, interview: Interview, place: str) -> bool:
    if APPLY in site.settings:
        return to_bool(site.settings[APPLY])
    if site.check_mode:
        return True
    question = f"Apply the snapshot CronJob in {place}? With no, this only writes its files (yes/no)"
    return (interview.ask(question, is_secret=False) or "").lower() in ("y", "yes")


def _check_chart_agent(kubectl: Kubectl, statefulset: str, stores: Sequence[Options]) -> list[str]:
    """The snapshot agent of OpenBao's chart deletes every old object at its S3_URI."""
    try:
        configmap = kubectl.get("configmap", f"{statefulset}-snapshot", schema=dict) or {}
    except KubectlError as error:
        return [f"Warning: Cannot check whether the chart has a snapshot agent of its own. {error}"]
    uri = configmap.get("data", {}).get("S3_URI", "").rstrip("/")
    return [
        f"Warning: The chart's own snapshot agent deletes old objects in {uri}, which includes {label}. "
        "Set snapshotAgent.enabled=false in the Helm values, or give that agent a separate prefix."
        for label in sorted(set(map(storage.get_label, stores)))
        if uri and f"{label}/".startswith(f"{uri}/")
    ]
