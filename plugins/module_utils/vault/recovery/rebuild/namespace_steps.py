# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that install the kit's Helm release if the StatefulSet is missing."""

from __future__ import annotations

import shutil
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from ....base.errors import KubectlError, RecoveryError, VaultError
from ....base.hiding.command_output import hide_in_output
from ....net import helm
from ....net.kubectl import Kubectl
from ....net.kubernetes_objects import get_field, get_phase
from ....report.model import OpenPoint
from ....report.risks import Risk
from ....vault_api.nodes.cluster import wait_for
from ....vault_api.pods.statefulset import make_kubectl, pin_context
from ...kit.namespace import CHART, VALUES, SavedNamespace, read_private
from ...snapshot.passport import get_passport
from ..common import one_plan
from ..common.one_plan import label
from ..engine.context import Context
from ..engine.settings import Settings
from ..restore.origin import describe_living_source, describe_unseen_source
from . import plan_steps, questions
from .moved_release import MovedRelease
from .progress import NamespaceRun

_OWNER_NAME, _OWNER_NAMESPACE = "meta.helm.sh/release-name", "meta.helm.sh/release-namespace"


def survey(settings: Settings, kit: Path, saved: SavedNamespace) -> tuple[Settings, NamespaceRun]:
    """Return the settings with the context to use, and whether it has the StatefulSet. Raises CustodesError."""
    kubectl, name = make_kubectl(settings.kubernetes), settings.kubernetes["statefulset"]
    contexts = kubectl.run("config", "get-contexts", "--output=name").splitlines()
    is_context_lost = kubectl.context == saved.context and saved.context not in contexts
    kubectl = pin_context(replace(kubectl, context=None) if is_context_lost else kubectl)
    found = kubectl.get(f"statefulset/{name}", schema=dict)
    progress = NamespaceRun(str(kit), saved.release, saved.chart, saved.needs, saved.cronjob_needs)
    progress.namespace, progress.gaps = saved.namespace, saved.warnings
    progress.lost_context = saved.context if is_context_lost else ""
    if found is None:
        _require_release(kubectl, name, saved)
        progress.missing_urls = saved.urls
    elif not saved.obstacle:
        with suppress(KubectlError):
            progress.is_unfinished = helm.is_unfinished(kubectl, saved.release)
    source = replace(kubectl, namespace=saved.namespace, context=saved.context if saved.context in contexts else None)
    if saved.context not in contexts and saved.context != (kubectl.context or ""):
        progress.unseen_source = f"The kubeconfig lacks the source cluster's context {saved.context or 'of a pod'}."
    if (source, saved.statefulset) != (kubectl, name):
        try:
            progress.living_source = _find_living_source(source, saved.statefulset, found)
        except KubectlError as error:
            progress.unseen_source = f"Cannot look for the source cluster in {_locate(source)}. {error}"
    return replace(settings, kubernetes={**settings.kubernetes, "context": kubectl.context}), progress


def _require_release(kubectl: Kubectl, name: str, saved: SavedNamespace) -> None:
    obstacle = saved.obstacle if name == saved.statefulset else f"The kit's StatefulSet is {saved.statefulset}."
    if obstacle:
        raise RecoveryError(
            f"Cannot find the StatefulSet {name} in {_locate(kubectl)}, and the kit cannot install it. {obstacle} "
            "Nothing was changed. Deploy the server as the kit's README.md describes, and run this again."
        )


def _find_living_source(kubectl: Kubectl, name: str, target: Mapping[str, Any] | None) -> str:
    source = kubectl.get(f"statefulset/{name}", schema=dict)
    is_target = get_field(source, "metadata", "uid") == get_field(target, "metadata", "uid")
    if get_field(source, "status", "readyReplicas") and not is_target:
        return f"The source cluster still has ready pods in {_locate(kubectl)}."
    return ""


def _locate(kubectl: Kubectl) -> str:
    context = f"the context {kubectl.context}" if kubectl.context else "the current context"
    return f"the namespace {kubectl.namespace} of {context}"


def _get_kubectl(context: Context) -> Kubectl:
    return make_kubectl(context.run.kubernetes or {})


def plan(context: Context) -> None:
    """Show the plan, and fail if the installation lacks something. Check mode only reports that."""
    progress, kubectl = context.journal.get(NamespaceRun), _get_kubectl(context)
    _read_release(context)
    namespace = _look_up(kubectl, f"Namespace/{kubectl.namespace}")
    if get_phase(namespace) == "Terminating":
        raise RecoveryError(f"Kubernetes is still deleting {_locate(kubectl)}. Run this again when that has ended.")
    progress.creates_namespace = namespace is None
    if questions.get_seal_type(context) == "shamir":
        context.run.seal_type = "shamir"
        context.run.key_threshold = get_passport(context.state["chosen"])["threshold"]
    moved = _render_moved(context) if shutil.which("helm") else None
    plan_steps.show(context, _locate(kubectl), label("Pods", _iter_plan(context, moved)))
    gaps = [f"When protect_vault saved the release, it reported: {gap}" for gap in progress.gaps]
    one_plan.add(context, label(one_plan.NOTE, gaps))
    if progress.living_source:
        context.require(describe_living_source(progress.living_source))
    elif progress.unseen_source and not context.settings.origin_isolated:
        context.require(describe_unseen_source(progress.unseen_source))
    if problems := " ".join(_iter_problems(context, moved)):
        if not context.run.check_mode:
            raise RecoveryError(f"Cannot install the release {progress.release}. {problems}")
        context.report(OpenPoint(f"The recovery would stop. {problems}"))


def _read_release(context: Context) -> tuple[dict[str, Any], dict[str, Any]]:
    kit, decrypt = context.inventory.earlier_kit or Path(context.journal.get(NamespaceRun).kit), context.decrypt
    chart, values = read_private(kit / CHART, decrypt), read_private(kit / VALUES, decrypt)
    # In the charts of both products, this value overrides the namespace of the release.
    if get_field(values, "global", "namespace"):
        values["global"]["namespace"] = _get_kubectl(context).namespace
    return chart, values


def _render_moved(context: Context) -> MovedRelease | None:
    """Return the release, unless it returns to the kit's namespace."""
    progress, kubectl = context.journal.get(NamespaceRun), _get_kubectl(context)
    if kubectl.namespace == progress.namespace:
        return None
    objects = context.parse(helm.render(kubectl, progress.release, *_read_release(context)))
    return MovedRelease(objects, context.settings.kubernetes["statefulset"], progress.namespace, kubectl.namespace)


def _look_up(kubectl: Kubectl, name: str) -> Any:
    """Return an object, None if it does not exist, or {} if this user may not read it."""
    try:
        return kubectl.get(name, schema=dict)
    except KubectlError as error:
        if error.reason != "Forbidden":
            raise
        return {}


def _iter_plan(context: Context, moved: MovedRelease | None) -> Iterator[str]:
    progress = context.journal.get(NamespaceRun)
    if progress.creates_namespace and not progress.needs:
        yield "Create the namespace."
    yield f"Install the Helm release {progress.release} from the kit: {progress.chart}, its values, and no hooks."
    if moved and not context.takes_over:
        omitted = ", ".join(moved.list_omitted()) or "no object"
        yield f"In a rehearsal, keep the Services internal, and omit {omitted}."
    if moved and context.takes_over is not False and (shared := ", ".join(moved.list_cluster_wide())):
        yield f"In a takeover, take these objects from the release in {moved.source}, if it has them: {shared}."
    if progress.cronjob_needs:
        yield f"For the backups, you must bring {', '.join(progress.cronjob_needs)}."


def _iter_problems(context: Context, moved: MovedRelease | None) -> Iterator[str]:
    progress, kubectl = context.journal.get(NamespaceRun), _get_kubectl(context)
    found = {name: _look_up(kubectl, name) for name in progress.needs}
    if unchecked := ", ".join(name for name in found if found[name] == {}):
        context.note(f"Cannot check that these objects exist, because this user may not read them: {unchecked}.")
    if missing := ", ".join(name for name in found if found[name] is None):
        subject = "the namespace and these objects" if progress.creates_namespace else "these objects"
        yield f"The pods need {missing} in {_locate(kubectl)}. Create {subject}, and run this again."
    if not shutil.which("helm"):
        yield "helm is not on the PATH of this host. Install Helm 3.13 or newer."
    if moved and not moved.has_server:
        yield (
            f"The chart does not put the StatefulSet {moved.statefulset} into the namespace {moved.target}. "
            f"Deploy the server yourself. 'ansible-vault view {VALUES}' shows the values."
        )
    if context.settings.restore.seal_lost and not context.run.is_shamir:
        yield f"Its seal is lost. Install the chart without the seal. 'ansible-vault view {VALUES}' shows the values."


def check_consent(context: Context) -> None:
    """Raise RiskError, unless the operator agrees to the installation, or has set the purpose of the run instead."""
    progress, kubectl = context.journal.get(NamespaceRun), _get_kubectl(context)
    name, text = kubectl.context or "", f"The run installs {progress.release} in {_locate(kubectl)}."
    if progress.lost_context:
        # The current context may be any cluster, and the values can have secrets.
        text += f" The kit's context is {progress.lost_context}."
        context.require(Risk(f"other_context:{name}", text))
    elif context.takes_over is None:
        context.require(Risk(f"install_release:{name}", text))


def install(context: Context) -> None:
    """Install the release. If that is interrupted, the next run repeats it, even if the StatefulSet exists."""
    progress, kubectl = context.journal.get(NamespaceRun), _get_kubectl(context)
    chart, values = _read_release(context)
    moved = _render_moved(context)
    inherited = _list_inherited(context, moved) if moved and context.takes_over else []
    if moved and not context.takes_over:
        chart = helm.wrap_manifest(chart, moved.format_copy())
    context.save({"rebuild": {"is_installing": True}})
    context.run.preparations.append(
        f"This run has begun to install the Helm release {progress.release} in {_locate(kubectl)}. The same command "
        "in the same directory continues there."
    )
    helm.discard_interrupted(kubectl, progress.release)
    if inherited:
        kubectl.run("annotate", *inherited, "--overwrite", f"{_OWNER_NAMESPACE}={kubectl.namespace}")
    helm.install(kubectl, progress.release, chart, values, creates_namespace=progress.creates_namespace)
    context.record(
        "Install the Helm release",
        {"rebuild": {"is_installing": False}},
        release=progress.release,
        chart=progress.chart,
        place=_locate(kubectl),
    )


def _list_inherited(context: Context, moved: MovedRelease) -> list[str]:
    """Return the objects that the lost release has left. Helm still refuses those of any other owner."""
    owner = {_OWNER_NAME: context.journal.get(NamespaceRun).release, _OWNER_NAMESPACE: moved.source}
    inherited = []
    for name in moved.list_cluster_wide():
        annotations = get_field(_look_up(_get_kubectl(context), name), "metadata", "annotations") or {}
        if owner.items() <= annotations.items():
            inherited.append(name)
    return inherited


def await_pods(context: Context) -> None:
    """Wait until the servers respond. With OrderedReady, Kubernetes creates only the first pod."""
    pods, timeout = context.statefulset, context.settings.wait_timeout
    pods.check_recoverable()
    if context.journal.get(NamespaceRun).missing_urls not in ([], list(pods.urls.values())):
        raise RecoveryError("The release has other pods than the kit has recorded. Run this again to use them.")
    deadline = time.monotonic() + timeout
    for url in context.nodes[:1] if pods.starts_in_order else context.nodes:
        name = pods.find_pod(url)
        try:
            pods.wait_running(name, max(0, round(deadline - time.monotonic())))
            wait_for(context.pollers([url]), "reachable", max(0, deadline - time.monotonic()), interval=1)
        except (KubectlError, VaultError) as error:
            reason = " ".join(_iter_reasons(context, name)) or str(error)
            raise RecoveryError(
                f"Cannot reach the server in the pod {name}. {reason} Fix that, or allow more than {timeout:g} s "
                "with vault_recovery_wait_timeout."
            ) from error
    context.record("Wait for the pods")


def _iter_reasons(context: Context, name: str) -> Iterator[str]:
    """Yield what Kubernetes reports about a pod that does not run."""
    pods = context.statefulset
    with suppress(KubectlError):
        pod = _look_up(pods.kubectl, f"pod/{name}")
        status = get_field(pod, "status") or {}
        for container in (*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ())):
            if waiting := container["state"].get("waiting"):
                yield f"{container['name']}: {waiting.get('reason')} {waiting.get('message', '')}".strip() + "."
            if container.get("restartCount"):
                log = pods.kubectl.run("logs", name, f"--container={container['name']}", "--tail=5")
                yield f"{container['name']} has restarted. Its log: {' '.join(hide_in_output(log).split())[-500:]}."
        if get_phase(pod) != "Running":
            selector = f"--field-selector=type=Warning,involvedObject.name={name if pod else pods.name}"
            events = get_field(pods.kubectl.get("events", selector, schema=dict), "items") or []
            yield from (f"{event.get('reason')}: {event.get('message')}." for event in events[-2:])
