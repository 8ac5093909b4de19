# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Log a marker from one pod on each Kubernetes node, and search every backend for each marker."""

from __future__ import annotations

import secrets
import time
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

from ...base.errors import KubectlError, LogsError
from ...base.waiting import attempts
from ...net.kubectl import Kubectl
from ...net.kubectl_objects import list_objects, send_objects
from ...net.kubernetes_objects import CANNOT_START, Object, get_container_state, get_phase
from ..backends import search as backends
from ..backends.search import Backend
from ..marker import format_message, new_marker
from . import chart, daemon_set, services

Problems = dict[str, str]
"""By node, the reason why its delivery is not proven."""

_LABEL = "custodes/log-marker"
_LIFETIME = 3600
"""Seconds after which the pods of an interrupted run end."""
_PARALLEL_SEARCHES = 8
_NODE_COLUMNS = (
    "--output=jsonpath={range .items[*]}{.metadata.name},{.status.nodeInfo.operatingSystem},"
    '{.status.conditions[?(@.type=="Ready")].status} {end}'
)
_RESTRICTED = {
    "runAsNonRoot": True,
    "runAsUser": 65532,
    "allowPrivilegeEscalation": False,
    "readOnlyRootFilesystem": True,
    "capabilities": {"drop": ["ALL"]},
    "seccompProfile": {"type": "RuntimeDefault"},
}


def prove(kubectl: Kubectl, targets: Sequence[Backend], selector: str, wait: float, *, check_mode: bool = False) -> str:
    """Return the summary if each node's marker is in each backend. Raises KubectlError and LogsError.

    Args:
        selector: labels of the nodes, or "" for all nodes.
        wait: seconds to wait for the lines after the pods have started.
        check_mode: only check that the cluster accepts the pods, and that the backends can be searched.
    """
    backends.check(targets, new_marker())
    targets = [services.route(kubectl, backend) for backend in targets]
    shipper = daemon_set.require(kubectl).resource["spec"]["template"]["spec"]
    problems = _read_nodes(kubectl, selector)
    problems.update(daemon_set.wait_for_pods(kubectl, _list_healthy(problems)))
    markers = {node: new_marker() for node in _list_healthy(problems)}
    run = secrets.token_hex(4)
    pods = [build_pod(node, marker, run, shipper) for node, marker in markers.items()]
    names = " and ".join(backend.name for backend in targets)
    if check_mode:
        send_objects(kubectl, pods, "create", "--dry-run=server")
        backends.check_searches(targets)
        summary = f"No marker was logged. {names} can be searched, and the cluster accepts a pod for each node"
    else:
        since = time.time()
        with _run_pods(kubectl, pods, run):
            problems.update(_wait_for_start(kubectl, list(markers), run))
            logged = {node: markers[node] for node in _list_healthy(problems)}
            problems.update(_search(targets, logged, since, wait))
        summary = f"{names} have the marker of each node"
    if any(problems.values()):
        raise LogsError(_describe_failure(problems))
    scope = f" that matches {selector}" if selector else ""
    return f"{summary}{scope} ({len(problems)} in total)."


def build_pod(node: str, marker: str, run: str, shipper: Object) -> Object:
    """Return the pod for one node. It takes its image from `shipper`, the spec of Fluent Bit's pods."""
    images = {one["name"]: one["image"] for one in shipper.get("initContainers", ())}
    message = format_message(marker)
    container = {
        "name": "marker",
        "image": images.get(chart.INIT_CONTAINER, chart.IMAGE),
        "imagePullPolicy": "IfNotPresent",
        # The API server's audit log quotes the command, and may reach the backends. It must not contain the marker.
        "command": ["sh", "-c", f"echo '{message[:-16]}''{message[-16:]}'; exec sleep {_LIFETIME}"],
        "resources": chart.SMALL_RESOURCES,
        "securityContext": _RESTRICTED,
    }
    spec = {
        "nodeName": node,
        "tolerations": chart.EVERY_TAINT,
        "restartPolicy": "Never",
        "activeDeadlineSeconds": _LIFETIME,
        "terminationGracePeriodSeconds": 1,
        "automountServiceAccountToken": False,
        "imagePullSecrets": shipper.get("imagePullSecrets", []),
        "containers": [container],
    }
    metadata = {"generateName": "custodes-log-check-", "labels": {_LABEL: run}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def _list_healthy(problems: Problems) -> list[str]:
    return [node for node, problem in problems.items() if not problem]


def _read_nodes(kubectl: Kubectl, selector: str) -> Problems:
    """Return every node, with "" if it can run the pods."""
    problems = {}
    for row in kubectl.run("get", "nodes", f"--selector={selector}", _NODE_COLUMNS).split():
        node, system, ready = row.split(",")
        if ready != "True":
            problems[node] = "The node is not ready."
        elif system != "linux":
            problems[node] = f"The node runs {system}, and the chart's values are only for Linux."
        else:
            problems[node] = ""
    if not problems:
        raise LogsError("Found no node. Check the context and log_pipeline_nodes.")
    return problems


@contextmanager
def _run_pods(kubectl: Kubectl, pods: Sequence[Object], run: str) -> Iterator[None]:
    """Keep the pods until the search ends. The kubelet deletes a pod's log, even if Fluent Bit has not opened it."""
    delete = ("delete", "pods", "--wait=false")
    kubectl.run(*delete, f"--selector={_LABEL}", "--field-selector=status.phase!=Running,status.phase!=Pending")
    try:
        send_objects(kubectl, pods, "create")
        yield
    finally:
        # A remaining pod ends after its lifetime, and a later run deletes it.
        with suppress(KubectlError):
            kubectl.run(*delete, f"--selector={_LABEL}={run}", timeout=120)


def _wait_for_start(kubectl: Kubectl, nodes: Sequence[str], run: str) -> Problems:
    for _attempt in attempts(daemon_set.PATIENCE, 1):
        pods = list_objects(kubectl, "pods", f"--selector={_LABEL}={run}")
        if not any(map(_is_starting, pods)):
            break
    problems = dict.fromkeys(nodes, "The marker's pod was deleted.")
    for pod in pods:
        problem = f"The marker's pod does not run ({daemon_set.describe_pod(pod)})."
        problems[pod["spec"]["nodeName"]] = "" if get_phase(pod) == "Running" else problem
    return problems


def _is_starting(pod: Object) -> bool:
    return get_phase(pod) == "Pending" and get_container_state(pod, "waiting").get("reason") not in CANNOT_START


def _search(targets: Sequence[Backend], markers: Mapping[str, str], since: float, wait: float) -> Problems:
    deadline = time.monotonic() + wait

    def find_problem(marker: str) -> str:
        results = backends.wait(targets, marker, since, max(0, deadline - time.monotonic()))
        missing = {name: result.problem for name, result in results.items() if not result.found}
        if not missing:
            return ""
        errors = [problem for problem in missing.values() if problem]
        advice = backends.SEARCH_ADVICE if errors else "Read the log of Fluent Bit's pod."
        return " ".join([f"{' and '.join(missing)} did not return the marker within {wait:g} s.", *errors, advice])

    with ThreadPoolExecutor(_PARALLEL_SEARCHES) as pool:
        return dict(zip(markers, pool.map(find_problem, markers.values())))


def _describe_failure(problems: Problems) -> str:
    groups: dict[str, list[str]] = {}
    for node, problem in problems.items():
        groups.setdefault(problem, []).append(node)
    failed = len(problems) - len(groups.pop("", []))
    reasons = " ".join(f"{', '.join(nodes)}: {problem}" for problem, nodes in groups.items())
    return (
        f"{failed} of {len(problems)} nodes failed. {reasons} Fix the cause, and run prove_log_pipeline. "
        "To leave nodes out, set log_pipeline_nodes to a label selector."
    )
