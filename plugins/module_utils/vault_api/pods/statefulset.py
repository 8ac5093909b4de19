# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The StatefulSet that runs Vault, as the Helm charts of Vault and OpenBao create it."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import IO, Any, Optional

from ...base import activity
from ...base.errors import KubectlError
from ...base.waiting import attempts
from ...net.kubectl import REQUEST_TIMEOUT, Kubectl
from ...net.kubernetes_objects import get_field, get_phase

_METADATA = {"name": str, "uid": str, "creationTimestamp": str, "deletionTimestamp": str}
_CONTAINER = {
    "name": str,
    "env": [{"name": str, "value": str}],
    "volumeMounts": [{"name": str, "mountPath": str}],
}
_STATEFULSET = {
    "spec": {
        "replicas": int,
        "serviceName": str,
        "podManagementPolicy": str,
        "ordinals": {"start": int},
        "volumeClaimTemplates": [{"metadata": _METADATA}],
        "template": {"spec": {"containers": [_CONTAINER]}},
    }
}
_POD = {"metadata": _METADATA, "status": {"phase": str, "conditions": [{"type": str, "status": str}]}}
_CLAIM = {"metadata": _METADATA, "spec": {"volumeName": str}}
NOT_CREATED = "not created yet"
SNAPSHOT_CRONJOB = "vault-snapshot"
SERVER_CONTAINERS = ("vault", "openbao")


@dataclass(frozen=True)
class StatefulSet:
    """A StatefulSet, and the container in it that runs Vault.

    Attributes:
        urls: API address by pod name, as other pods in the namespace reach it. It includes pods that do not exist yet.
        volume: name of the volume claim template for Vault's data.
        data_path: mount point of that volume.
        parallel: whether Kubernetes creates a pod even if the previous pods are not ready.
        cluster_address: the address that a node advertises to its Raft peers, with unexpanded variables.
    """

    kubectl: Kubectl
    name: str
    urls: dict[str, str]
    container: str
    volume: str
    data_path: str
    parallel: bool
    cluster_address: str

    @property
    def options(self) -> dict[str, str]:
        """The value of the connection option ``kubernetes`` that selects this StatefulSet, with its context."""
        access = {"kubeconfig": self.kubectl.kubeconfig, "context": self.kubectl.context}
        options = {"namespace": self.kubectl.namespace, **access, "statefulset": self.name}
        return {name: value for name, value in options.items() if value}

    @property
    def starts_in_order(self) -> bool:
        """Whether a sealed or empty pod keeps Kubernetes from creating another pod."""
        return not self.parallel and len(self.urls) > 1

    def execute(
        self,
        pod: str,
        script: str,
        *arguments: str,
        output: Optional[IO[bytes]] = None,
        timeout: float = REQUEST_TIMEOUT,
    ) -> str:
        """Run a shell script in Vault's container, and return its output. Raises KubectlError."""
        command = ("exec", f"pod/{pod}", f"--container={self.container}", "--", "sh", "-ec", script, "sh", *arguments)
        return self.kubectl.run(*command, output=output, timeout=timeout)

    def find_pod(self, address: str) -> str:
        """Return the pod for its name or its API address. Raises KubectlError if it is not one of these pods."""
        pod = re.split(r"[.:/]", address.rpartition("//")[2].lower())[0]
        if pod not in self.urls:
            raise KubectlError(
                f"The StatefulSet {self.name} has no pod {pod}, only {', '.join(self.urls)}. Nothing was changed."
            )
        return pod

    def read_free_bytes(self, pod: str, path: str) -> int:
        """Return the free space of a directory in a pod, or -1 if it is unknown."""
        with suppress(KubectlError):
            if match := re.search(r"\s(\d{1,18})\s+\d+%\s", self.execute(pod, 'df -Pk "$1"', path)):
                return 1024 * int(match[1])
        return -1

    def has_volume(self, pod: str) -> bool:
        """Return whether the pod has a volume that it could start with. Raises KubectlError."""
        return bool(self.describe_volume(pod))

    def describe_volume(self, pod: str) -> str:
        """Return the pod's claim and its age, or "" if the pod has no volume. Raises KubectlError."""
        claim = self.kubectl.get(f"persistentvolumeclaim/{self.volume}-{pod}", schema=_CLAIM)
        if not get_field(claim, "spec", "volumeName"):
            return ""
        return f"{self.volume}-{pod}, created {get_field(claim, 'metadata', 'creationTimestamp')}"

    def read_phase(self, pod: str) -> str:
        """Return the phase of a pod, or NOT_CREATED. Raises KubectlError."""
        return self._read_pod(pod)[1]

    def wait_running(self, pod: str, timeout: float) -> None:
        """Wait up to `timeout` seconds until Kubernetes has created and started a pod. Raises KubectlError."""
        if problem := _wait(partial(self._explain_not_running, pod, None), timeout):
            raise KubectlError(
                f"The pod {pod} is not running after {timeout:g} s: {problem} Kubernetes creates it when all previous "
                f"pods are ready. Run 'kubectl --namespace {self.kubectl.namespace} describe pods'."
            )

    def recreate(self, pods: Sequence[str], timeout: float) -> None:
        """Delete the pods, and wait up to `timeout` seconds until each new pod runs. Raises KubectlError."""
        for pod in pods if self.starts_in_order else ():
            if problem := _wait(partial(self._explain_blocked, pod), timeout):
                raise KubectlError(
                    f"The pod {pod} was not deleted, because with OrderedReady, Kubernetes would not create it again: "
                    f"{problem} Unseal or repair the previous pods first."
                )
        previous = {pod: self._read_pod(pod)[0] for pod in pods}
        self.kubectl.run("delete", *(f"pod/{pod}" for pod in pods), "--wait=false", "--ignore-not-found")
        for pod in pods:
            if problem := _wait(partial(self._explain_not_running, pod, previous[pod]), timeout):
                raise KubectlError(
                    f"The pod {pod} was deleted, but is not running again after {timeout:g} s: {problem} Run "
                    f"'kubectl --namespace {self.kubectl.namespace} describe pod {pod}'."
                )

    def find_refusal(self, quorum: bool = False) -> str:
        """Return why a restore, or else a quorum recovery, refuses these pods, and the remedy. Empty if it does not."""
        if "POD_IP" in self.cluster_address:
            return (
                f"Cannot restart the pods of {self.name} safely: their cluster address is {self.cluster_address}. A "
                "new pod has another IP address, but its Raft peers keep the old one. See server.ha.clusterAddr in "
                "docs/guides/kubernetes.md."
            )
        if quorum and self.starts_in_order:
            return (
                f"Cannot recover the quorum of {self.name}: its podManagementPolicy is OrderedReady, so Kubernetes "
                f"does not restart a surviving pod while a previous pod is sealed or empty. {self.advise_parallel()}"
            )
        return ""

    def advise_parallel(self) -> str:
        """Return how to change the podManagementPolicy, which Kubernetes cannot change in place."""
        return (
            f"Change the policy to Parallel: run 'kubectl --namespace {self.kubectl.namespace} delete statefulset "
            f"{self.name} --cascade=orphan', which keeps the pods and their volumes. Then deploy the chart with "
            "server.podManagementPolicy=Parallel."
        )

    def check_restartable(self, quorum: bool = False) -> None:
        """Raise KubectlError with the result of `find_refusal`, if it has one."""
        if refusal := self.find_refusal(quorum):
            raise KubectlError(f"{refusal} Nothing was changed.")

    def check_recoverable(self, quorum: bool = False) -> None:
        """Raise KubectlError if a recovery would get stuck halfway, for example because a permission is missing."""
        self.check_restartable(quorum)
        pod = f"pod/{next(iter(self.urls))}"
        for request in (
            ("create", pod, "--subresource=portforward"),
            ("create", pod, "--subresource=exec"),
            ("delete", pod),
        ):
            # The exit code is 1 both for "no" and for an error.
            try:
                self.kubectl.run("auth", "can-i", *request)
            except KubectlError as error:
                raise KubectlError(
                    f"Cannot confirm the permission to {' '.join(request)}: {error} Nothing was changed. The recovery "
                    "needs the permissions in manifests/rbac/vault-recovery.yml."
                ) from None

    def _explain_not_running(self, pod: str, deleted_uid: Optional[str]) -> str:
        uid, phase = self._read_pod(pod)
        return "" if uid != deleted_uid and phase == "Running" else f"it is {phase}."

    def _explain_blocked(self, pod: str) -> str:
        pods = list(self.urls)
        for previous in pods[: pods.index(pod)]:
            found = self.kubectl.get(f"pod/{previous}", schema=_POD)
            conditions = get_field(found, "status", "conditions") or []
            if not any(one.get("type") == "Ready" and one.get("status") == "True" for one in conditions):
                return f"{previous} is not ready."
        return ""

    def _read_pod(self, pod: str) -> tuple[Optional[str], str]:
        """Return the UID and the phase of a pod."""
        found = self.kubectl.get(f"pod/{pod}", schema=_POD)
        return get_field(found, "metadata", "uid"), get_phase(found) or NOT_CREATED


@activity.waiting("for the pods")
def _wait(find_problem: Callable[[], str], timeout: float) -> str:
    """Return "" as soon as there is no problem, or the problem that remains after `timeout` seconds."""
    for _attempt in attempts(timeout, 1):
        try:
            problem = find_problem()
        except KubectlError as error:
            # A short outage of the API server must not interrupt a recovery.
            problem = str(error)
        if not problem:
            break
    return problem


def make_kubectl(options: Mapping[str, Any]) -> Kubectl:
    """Return kubectl for the value of the connection option ``kubernetes``."""
    return Kubectl(options["namespace"], options.get("kubeconfig"), options.get("context"))


def pin_context(kubectl: Kubectl) -> Kubectl:
    """Return kubectl with an explicit context, so that ``kubectl config use-context`` cannot redirect a recovery."""
    if kubectl.context:
        return kubectl
    # The output is empty in a pod that uses its service account.
    return replace(kubectl, context=kubectl.run("config", "view", "--output=jsonpath={.current-context}") or None)


def _get_variable(container: Mapping[str, Any], suffix: str) -> str:
    variables = {item.get("name"): item.get("value") for item in container.get("env") or []}
    return variables.get(f"BAO_{suffix}") or variables.get(f"VAULT_{suffix}") or ""


def read_api(container: Mapping[str, Any]) -> tuple[str, int]:
    """Return the scheme and the port of the server in a container."""
    address = re.fullmatch(r"(https?)://.*:(\d{1,5})/?", _get_variable(container, "ADDR"))
    return (address[1], int(address[2])) if address else ("https", 8200)


def list_pod_names(name: str, spec: Mapping[str, Any]) -> list[str]:
    """Return the pods that a StatefulSet asks for."""
    first = get_field(spec, "ordinals", "start") or 0
    return [f"{name}-{number}" for number in range(first, first + min(spec["replicas"], 100))]


def read_statefulset(kubectl: Kubectl, name: str) -> StatefulSet:
    """Read the StatefulSet. Raises KubectlError if it does not exist, has no pods, or has no volume for the data."""
    where = f"StatefulSet {name} in the namespace {kubectl.namespace}"
    where += f" of the context {kubectl.context}" if kubectl.context else ""
    found = kubectl.get(f"statefulset/{name}", schema=_STATEFULSET)
    if found is None:
        raise KubectlError(
            f"Cannot find the {where}. Nothing was changed. Install the Helm chart, or correct the options "
            "statefulset, namespace and context."
        )
    spec = found.get("spec") or {}
    if not spec.get("replicas"):
        raise KubectlError(f"The {where} has 0 replicas. Nothing was changed. Scale it to the size of the cluster.")
    claims = [get_field(claim, "metadata", "name") for claim in spec.get("volumeClaimTemplates") or []]
    # The charts have the claims "data" and, optionally, "audit".
    volume = "data" if "data" in claims else next((claim for claim in claims if claim not in (None, "audit")), "")
    containers = get_field(spec, "template", "spec", "containers") or []
    mounts = [
        (container, mount)
        for container in containers
        for mount in container.get("volumeMounts") or []
        if mount.get("name") == volume
    ]
    if not mounts:
        raise KubectlError(
            f"The {where} has no volume claim for Vault's data, so deleting a pod could delete its data. Nothing was "
            "changed. In the Helm chart, enable server.ha.raft and server.dataStorage."
        )
    # A sidecar may mount the data, too.
    container, mount = next((pair for pair in mounts if pair[0].get("name") in SERVER_CONTAINERS), mounts[0])
    scheme, port = read_api(container)
    pods = list_pod_names(name, spec)
    urls = {pod: f"{scheme}://{pod}.{spec.get('serviceName') or name}:{port}" for pod in pods}
    parallel = spec.get("podManagementPolicy") == "Parallel"
    advertised = _get_variable(container, "CLUSTER_ADDR")
    return StatefulSet(kubectl, name, urls, container.get("name"), volume, mount.get("mountPath"), parallel, advertised)


def open_statefulset(options: Optional[Mapping[str, Any]]) -> StatefulSet:
    """Read the StatefulSet that the connection option ``kubernetes`` names. Raises KubectlError."""
    if not options:
        raise KubectlError("Cannot find the pods: the option kubernetes is not set. Set at least its namespace.")
    return read_statefulset(pin_context(make_kubectl(options)), options["statefulset"])
