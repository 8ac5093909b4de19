# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give the DaemonSet of Fluent Bit's chart its ConfigMap and its Secret, and find the pods that run without them.

The functions raise KubectlError and LogsError.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Mapping
from dataclasses import dataclass

from ...base.errors import LogsError
from ...net.kubectl import Kubectl
from ...net.kubectl_objects import list_objects
from ...net.kubernetes_objects import Object, describe_state, get_condition, get_container_state, get_field, get_phase
from . import chart, kubernetes

PATIENCE = 120.0
"""Seconds to wait for the next pod to start."""
_LABELS = {"app.kubernetes.io/managed-by": "custodes"}


@dataclass(frozen=True)
class DaemonSet:
    """A DaemonSet with the values of `chart`.

    Attributes:
        pods: its pods by node.
        configured_at: the last change of the ConfigMap or the Secret. Kubernetes' times are ordered as text.
    """

    resource: Object
    pods: Mapping[str, Object]
    configured_at: str

    @property
    def name(self) -> str:
        """The name of the object."""
        return str(self.resource["metadata"]["name"])

    @property
    def revision(self) -> str:
        """The revision of the installed values."""
        return str(_get_pod_annotations(self.resource)[chart.REVISION])

    @property
    def is_settled(self) -> bool:
        """Whether Kubernetes has no more pods to start or to replace."""
        status = self.resource["status"]
        counts = {status.get(name, 0) for name in ("desiredNumberScheduled", "updatedNumberScheduled", "numberReady")}
        return len(counts) == 1 and status.get("observedGeneration") == self.resource["metadata"]["generation"]

    @property
    def needs_restart(self) -> bool:
        """Whether a pod has outdated settings, and no rollout is going to replace it."""
        return any(self._is_outdated(pod) and not self._awaits_rollout(pod) for pod in self.pods.values())

    def find_problem(self, node: str) -> str:
        """Return why a marker from this node would not prove the current configuration, or ""."""
        pod = self.pods.get(node)
        if not pod:
            return "The node has no pod of Fluent Bit."
        if self._awaits_rollout(pod):
            return "The rollout has not replaced Fluent Bit's pod."
        if get_condition(pod, "Ready").get("status") != "True":
            return f"Fluent Bit's pod is not ready ({describe_pod(pod)})."
        if self._is_outdated(pod):
            return "Fluent Bit is older than its ConfigMap or Secret. Install the current values, and restart its pods."
        return ""

    def _awaits_rollout(self, pod: Object) -> bool:
        wanted = self.resource["metadata"]["annotations"]["deprecated.daemonset.template.generation"]
        is_in_rollout = pod["metadata"]["labels"].get("pod-template-generation") != wanted and not self.is_settled
        return is_in_rollout or get_phase(pod) == "Terminating"

    def _is_outdated(self, pod: Object) -> bool:
        """Fluent Bit reads both objects only when it starts. A node's clock can be behind that of the API server."""
        started_at: str = get_container_state(pod, "running").get("startedAt") or ""
        return bool(started_at) and max(started_at, pod["metadata"]["creationTimestamp"]) < self.configured_at


def describe_pod(pod: Object) -> str:
    """Return the reason that Kubernetes gives for a pod that does not run."""
    status = pod["status"]
    containers = [*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ())]
    states = [state for one in containers if not one["ready"] for state in one["state"].values()]
    reasons = map(describe_state, (status, get_condition(pod, "PodScheduled"), *states))
    return next(filter(None, reasons), get_phase(pod))


def build_secret(namespace: str, secrets: Mapping[str, str]) -> Object:
    """Return the Secret to which the values refer."""
    metadata = {"name": chart.SECRET, "namespace": namespace, "labels": _LABELS}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": dict(secrets)}


def read(kubectl: Kubectl) -> DaemonSet | None:
    """Return the DaemonSet, or None if the chart is not installed with our values."""
    found = [one for one in list_objects(kubectl, "daemonsets") if chart.REVISION in _get_pod_annotations(one)]
    if not found:
        return None
    if len(found) > 1:
        names = " and ".join(one["metadata"]["name"] for one in found)
        raise LogsError(f"The DaemonSets {names} use the same values and queues. Keep only one of their releases.")
    labels = found[0]["spec"]["selector"]["matchLabels"]
    selector = ",".join(f"{name}={value}" for name, value in labels.items())
    pods = list_objects(kubectl, "pods", f"--selector={selector}")
    # During a rollout, a node can have two pods. The newer one counts.
    pods.sort(key=lambda pod: pod["metadata"].get("creationTimestamp", ""))
    return DaemonSet(found[0], {pod["spec"].get("nodeName", ""): pod for pod in pods}, _read_change_time(kubectl))


def require(kubectl: Kubectl) -> DaemonSet:
    """Return the DaemonSet."""
    if found := read(kubectl):
        return found
    raise LogsError("No DaemonSet has the values of deploy_log_pipeline. Run that playbook, and install the chart.")


def wait_for_pods(kubectl: Kubectl, nodes: Collection[str]) -> dict[str, str]:
    """Wait while a rollout makes progress on these nodes. Return the remaining problems by node."""
    fewest, progress_at = len(nodes), time.monotonic()
    while True:
        current = require(kubectl)
        problems = {node: problem for node in nodes if (problem := current.find_problem(node))}
        if not problems or current.is_settled:
            return problems
        if len(problems) < fewest:
            fewest, progress_at = len(problems), time.monotonic()
        if time.monotonic() - progress_at > PATIENCE:
            event = _read_failure_event(kubectl, current)
            return {node: problem + event for node, problem in problems.items()}
        time.sleep(2)


def list_removable(kubectl: Kubectl) -> list[str]:
    """Return the existing objects of deploy_log_pipeline as KIND/NAME. A Secret without our label is the user's."""
    objects = list_objects(kubectl, "configmap", kubernetes.NAME)
    if user := read(kubectl):
        raise LogsError(f"The DaemonSet {user.name} needs the ConfigMap. Uninstall its Helm release first.")
    secrets = list_objects(kubectl, "secret", chart.SECRET)
    objects += [one for one in secrets if _LABELS.items() <= one["metadata"].get("labels", {}).items()]
    return [f"{one['kind']}/{one['metadata']['name']}" for one in objects]


def _get_pod_annotations(resource: Object) -> Object:
    return get_field(resource, "spec", "template", "metadata", "annotations") or {}


def _read_change_time(kubectl: Kubectl) -> str:
    """A digest of the Secret in an annotation would let its readers guess a password."""
    objects = list_objects(kubectl, f"configmap/{kubernetes.NAME}", f"secret/{chart.SECRET}", "--show-managed-fields")
    writes = [entry for one in objects for entry in one["metadata"].get("managedFields", ())]
    return max((entry.get("time", "") for entry in writes if _has_data(entry)), default="")


def _has_data(entry: Object) -> bool:
    return not {"f:data", "f:stringData"}.isdisjoint(entry.get("fieldsV1", ()))


def _read_failure_event(kubectl: Kubectl, current: DaemonSet) -> str:
    """Only an event shows that Pod Security or a quota has refused the pods."""
    events = list_objects(
        kubectl, "events", f"--field-selector=involvedObject.uid={current.resource['metadata']['uid']}"
    )
    if events and events[-1].get("type") == "Warning":
        return f" The DaemonSet reports {describe_state(events[-1])}."
    return ""
