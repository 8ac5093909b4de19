# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The fault that scales a Deployment or StatefulSet to 0 replicas with kubectl."""

from __future__ import annotations

import os
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, ClassVar

from ...base.errors import DrillError
from ...base.host.commands import NOT_STARTED, Completed, Runner
from ...base.text import join_names
from ...base.untrusted import DataError, load_json
from ...net.kubectl import Kubectl, explain_failure
from ...net.kubernetes_objects import get_condition, get_field, get_phase
from .fault_commands import REPAIR_FIRST, Fault, describe_failure
from .pod_containers import CONTAINERS, STATUS_SCRIPT, runs_server
from .seal_safety import SEAL_STATUS, make_refusal, why_stays_sealed

_MAX_NAMES = 5
_WORKLOAD = {
    "metadata": {"generation": int},
    "spec": {
        "replicas": int,
        "selector": {"matchLabels": {str: str}, "matchExpressions": [{"key": str, "operator": str, "values": [str]}]},
        "persistentVolumeClaimRetentionPolicy": dict,
    },
    "status": {"readyReplicas": int},
}
_POD = {"metadata": {"name": str}, "spec": {"containers": CONTAINERS}, "status": {"phase": str, "conditions": [dict]}}
_PODS = {"items": [_POD]}
_SEALED_EXIT_STATUS = 2
_OPERATORS = {"In": "{0} in ({1})", "NotIn": "{0} notin ({1})", "Exists": "{0}", "DoesNotExist": "!{0}"}


@dataclass(frozen=True)
class KubernetesFault(Fault):
    """A fault that is in effect when no pod of the workload's selector is left.

    Attributes:
        target: the fields of `fault_tasks.Workload`.
        kubectl: kubectl with its global options. Empty until `prepare` has run.
        replicas: number of replicas before the fault.
    """

    target: Mapping[str, Any]
    kubectl: Sequence[str]
    replicas: int

    NOT_IN_EFFECT: ClassVar[str] = "The fault did not take full effect"

    def prepare(self, run: Runner, like_timer: Sequence[str]) -> Fault:
        """Return the fault with its context and its number of replicas, and change nothing.

        Args:
            like_timer: prefix that runs a command with the environment of the rollback timer.

        Raises:
            DrillError: kubectl fails, a permission is missing, or the workload is unhealthy, would lose its volumes,
                or runs a Vault server that could stay sealed.
        """
        kubectl = self._choose_options(run)
        spec = kubernetes_fault(self.name, self.target, kubectl)._read_workload(run)["spec"]  # noqa: SLF001 - same class
        if get_field(spec, "persistentVolumeClaimRetentionPolicy", "whenScaled") == "Delete":
            raise DrillError(
                f"{self._label} has persistentVolumeClaimRetentionPolicy.whenScaled: Delete, so Kubernetes would "
                "delete its volumes at 0 replicas. Set the policy to Retain, or use another fault."
            )
        fault = kubernetes_fault(self.name, self.target, kubectl, spec["replicas"])
        dry_run = [*fault.rollback, "--dry-run=server"]
        problem = fault.execute(run, dry_run)
        if problem:
            raise DrillError(problem)
        if like_timer and (problem := fault.execute(run, dry_run, like_timer)):
            raise DrillError(
                f"kubectl fails with the rollback timer's environment (only HOME, PATH and KUBECONFIG): {problem} "
                "Move the other settings into the kubeconfig file, for example to proxy-url or exec.env."
            )
        problem = fault._why_not_ready(run)  # noqa: SLF001 - same class
        if problem:
            raise DrillError(f"{problem} {REPAIR_FIRST}")
        fault._check_seals(run)  # noqa: SLF001 - same class
        return fault

    def why_unhealthy(self, run: Runner) -> str:
        """Return an empty string only if every desired replica is a ready pod that is not terminating.

        A Vault server must also be unsealed, because its readiness probe may accept a sealed one.
        """
        try:
            return self._why_not_ready(run) or self._why_sealed(run)
        except DrillError as error:
            return str(error)

    def why_inactive(self, run: Runner) -> str:
        """Return an empty string only if no pod is left. Raises DrillError if the API server does not confirm it."""
        workload = self._read_workload(run)
        if workload["spec"]["replicas"]:
            return (
                f"{self._label} was scaled up again, to {workload['spec']['replicas']}. If an operator, an autoscaler "
                "or a GitOps controller manages its replicas, pause that controller for the drill."
            )
        pods = self._read_pods(run, workload)
        if pods:
            return (
                f"{self._label} still has pods that match its selector: {_list_pods(pods)}. If they need more time "
                "to terminate, increase the wait option (dr_drill_fault_wait)."
            )
        return self._why_unobserved(workload)

    def undo(self, run: Runner) -> str:
        """Restore the number of replicas, unless the workload already has at least that many."""
        try:
            is_restored = self._read_workload(run)["spec"]["replicas"] >= self.replicas
        except DrillError:
            is_restored = False
        return "" if is_restored else self.execute(run, self.rollback)

    def execute(self, run: Runner, argv: Sequence[str], prefix: Sequence[str] = ()) -> str:
        """Run kubectl, through the command `prefix`. Return the reason for a failure, or an empty string."""
        result = run([*prefix, *argv])
        return self._describe(argv, result) if result.status else ""

    def show(self, argv: Sequence[str]) -> str:
        """Return the complete command. Its arguments contain no secret."""
        return shlex.join(argv)

    def is_same(self, other: Fault) -> bool:
        """Return whether both faults have the same options."""
        return isinstance(other, KubernetesFault) and other.target == self.target

    def to_state(self) -> dict[str, Any]:
        """Return the values that a later rollback needs. ``kubernetes`` has the arguments of `kubernetes_fault`."""
        arguments = {"target": dict(self.target), "kubectl": list(self.kubectl), "replicas": self.replicas}
        return {**super().to_state(), "kubernetes": arguments}

    @property
    def _label(self) -> str:
        return f"{self.target['workload']} in {self.target['namespace']}"

    def _choose_options(self, run: Runner) -> list[str]:
        path = self.target.get("kubeconfig")
        kubectl = Kubectl(self.target["namespace"], path and str(Path(path).absolute()), self.target.get("context"))
        if not kubectl.context:
            # Name the context, so that the rollback reaches the same cluster after a `kubectl config use-context`.
            argv = kubectl.build("config", "current-context")
            result = run(argv)
            if result.status and not path and "KUBERNETES_SERVICE_HOST" in os.environ:
                # With --request-timeout, kubectl ignores the pod's service account and connects to localhost:8080.
                return kubectl.build()
            if result.status:
                raise DrillError(self._describe(argv, result))
            kubectl = replace(kubectl, context=result.stdout.strip())
        return kubectl.build("--request-timeout=10s")

    def _why_not_ready(self, run: Runner) -> str:
        workload = self._read_workload(run)
        desired = workload["spec"]["replicas"]
        if not desired:
            return f"{self._label} is scaled to 0 replicas."
        pods = self._read_pods(run, workload)
        # The status can be outdated, and the selector can match pods of other owners, so both counts must be reached.
        ready = min(list(pods.values()).count("Ready"), get_field(workload, "status", "readyReplicas") or 0)
        if ready < desired:
            return f"{self._label} has {ready} of {desired} ready replicas. Pods: {_list_pods(pods) or 'none'}."
        return self._why_unobserved(workload)

    def _check_seals(self, run: Runner) -> None:
        for pod, container in self._list_vault_containers(run):
            try:
                reason = why_stays_sealed(self._read_seal_status(run, pod, container))
            except DrillError as error:
                reason = f"its seal cannot be read: {error}"
            if reason:
                raise make_refusal(f"the Vault or OpenBao server in the pod {pod}", reason)

    def _why_sealed(self, run: Runner) -> str:
        for pod, container in self._list_vault_containers(run):
            if self._read_seal_status(run, pod, container).get("sealed") is not False:
                return f"the Vault or OpenBao server in the pod {pod} is sealed."
        return ""

    def _list_vault_containers(self, run: Runner) -> list[tuple[str, str]]:
        """Return the names of the pod and of the container for each server."""
        return [
            (name, container["name"])
            for name, pod in self._find_pods(run, self._read_workload(run)).items()
            for container in get_field(pod, "spec", "containers") or ()
            if runs_server(container)
        ]

    def _read_seal_status(self, run: Runner, pod: str, container: str) -> Any:
        argv = [*self.kubectl, "exec", f"pod/{pod}", f"--container={container}", "--", "sh", "-c", STATUS_SCRIPT]
        result = run(argv)
        if result.status == _SEALED_EXIT_STATUS and '"sealed": true' in result.stdout:
            return {"sealed": True}
        return self._parse(argv, result, SEAL_STATUS) or {}

    def _why_unobserved(self, workload: Mapping[str, Any]) -> str:
        observed = get_field(workload, "status", "observedGeneration")
        if isinstance(observed, int) and observed < (get_field(workload, "metadata", "generation") or 0):
            return f"{self._label} has a change that its controller has not processed."
        return ""

    def _read_workload(self, run: Runner) -> Any:
        workload = self._get(run, _WORKLOAD, self.target["workload"])
        spec = workload.get("spec") or {}
        if spec.get("replicas") is None or not _format_selector(spec.get("selector") or {}):
            raise DrillError(
                f"{self._label} has no replica count or no label selector. Name a Deployment or a StatefulSet, such "
                "as statefulset/loki."
            )
        return workload

    def _read_pods(self, run: Runner, workload: Mapping[str, Any]) -> dict[str, str]:
        """Return the state of each pod by name."""
        return {name: _get_state(pod) for name, pod in self._find_pods(run, workload).items()}

    def _find_pods(self, run: Runner, workload: Mapping[str, Any]) -> dict[str, Any]:
        """Return each pod by name. Evicted and completed pods run nothing and can stay for weeks."""
        pods = self._get(run, _PODS, "pods", f"--selector={_format_selector(workload['spec']['selector'])}")
        running = [pod for pod in pods.get("items") or [] if _get_state(pod) not in ("Succeeded", "Failed")]
        return {get_field(pod, "metadata", "name") or "": pod for pod in running}

    def _get(self, run: Runner, schema: object, *arguments: str) -> Any:
        argv = [*self.kubectl, "get", *arguments, "--output=json"]
        return self._parse(argv, run(argv), schema)

    def _parse(self, argv: Sequence[str], result: Completed, schema: object) -> Any:
        if result.status:
            raise DrillError(self._describe(argv, result))
        try:
            return load_json(result.stdout, schema)
        except DataError as error:
            raise DrillError(f"Cannot read the output of '{self.show(argv)}': {error}.") from error

    def _describe(self, argv: Sequence[str], result: Completed) -> str:
        text, _reason, advice = explain_failure(result.output, "drill-fault")
        if result.status == NOT_STARTED:
            advice = " Install kubectl on this host, or add its directory to PATH."
        return describe_failure(argv, result.status, text, self.show(argv)) + advice


def kubernetes_fault(
    name: str, target: Mapping[str, Any], kubectl: Sequence[str] = (), replicas: int = 0
) -> KubernetesFault:
    """Return the fault for a workload. See `KubernetesFault` for the arguments."""
    scale = [*kubectl, "scale", target["workload"]]
    description = f"kubectl scale {target['workload']} in {target['namespace']} from {replicas} to 0 replicas"
    # No single kubectl command checks the health, so the rollback timer retries until the rollback itself succeeds.
    commands = [*scale, "--replicas=0"], [*scale, f"--replicas={replicas}"], ["false"]
    return KubernetesFault(name, description, *commands, target, kubectl, replicas)


def _format_selector(selector: Mapping[str, Any]) -> str:
    """Return a LabelSelector in the syntax of ``--selector``, or an empty string if it has an unknown operator."""
    terms = [f"{key}={value}" for key, value in (selector.get("matchLabels") or {}).items()]
    for term in selector.get("matchExpressions") or []:
        if term.get("operator") not in _OPERATORS:
            return ""
        terms.append(_OPERATORS[term["operator"]].format(term.get("key"), ",".join(term.get("values") or [])))
    return ",".join(terms)


def _get_state(pod: Mapping[str, Any]) -> str:
    if (phase := get_phase(pod)) != "Running":
        return phase or "Unknown"
    return "Ready" if get_condition(pod, "Ready").get("status") == "True" else "not ready"


def _list_pods(pods: Mapping[str, str]) -> str:
    names = [f"{name} ({state})" for name, state in sorted(pods.items(), key=lambda pod: pod[1] == "Ready")]
    return join_names(names, _MAX_NAMES)
