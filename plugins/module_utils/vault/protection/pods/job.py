# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Apply the snapshot CronJob, and run one Job of it. The functions raise KubectlError and ProtectionError."""

from __future__ import annotations

import json
import re
import time
from base64 import b64encode
from collections.abc import Sequence
from contextlib import suppress

from ....base.errors import KubectlError, ProtectionError
from ....base.hiding.command_output import hide_in_output
from ....base.text import escape_line
from ....net.kubectl import Kubectl
from ....net.kubectl_objects import apply_objects, list_objects, send_objects
from ....net.kubernetes_objects import CANNOT_START, describe_state, get_container_state
from .manifest import LABELS, NAME, Object, build_command, get_pod, get_volumes, name_revision

_SELECTOR = f"--selector=app.kubernetes.io/name={NAME}"
_TESTED = "custodes/tested-with"
"""Annotation of the CronJob. Without it, the last Job that this file has started did not store a snapshot."""
_WARNING_SECONDS = 20
"""Kubernetes also warns about conditions that pass, such as a Secret that the kubelet does not know yet."""
_START_SECONDS = 600
_COMMAND_SECONDS = 300
_PART_BYTES = 900_000
"""A ConfigMap holds 1 MiB."""
_NEW_NODE = ("TriggeredScaleUp", "Nominated")
"""The events of the Cluster Autoscaler and of Karpenter."""


def read_cronjob(kubectl: Kubectl) -> Object:
    """Return our CronJob, or {}. OpenBao's chart can give its own snapshot agent the same name."""
    cronjob = kubectl.get("cronjob", NAME, schema=dict) or {}
    if cronjob and all(one["name"] != "custodes" for one in get_pod(cronjob)["containers"]):
        raise ProtectionError(
            f"The CronJob {kubectl.namespace}/{NAME} belongs to another tool. If that is the chart, set "
            "snapshotAgent.enabled=false. Otherwise, set vault_snapshot_kubernetes_namespace to another namespace."
        )
    return cronjob


def read_objects(kubectl: Kubectl) -> list[Object]:
    """Return our CronJob and the ConfigMap with its configuration, as far as they exist."""
    cronjob = read_cronjob(kubectl)
    if not cronjob:
        return []
    volume = get_volumes(cronjob).get("config", {}).get("configMap")
    configmap = kubectl.get("configmap", volume["name"], schema=dict) if volume else None
    return [cronjob, configmap or {}]


def has_secret(kubectl: Kubectl, secret: Object) -> bool:
    """Return whether the cluster's Secret has these values. False if that is unknown."""
    with suppress(KubectlError):
        stored = (kubectl.get("secret", secret["metadata"]["name"], schema=dict) or {}).get("data", {})
        return all(stored.get(key) == b64encode(text.encode()).decode() for key, text in secret["stringData"].items())
    return False


def is_tested(cronjob: Object) -> bool:
    """Return whether the last call of `run_job` has succeeded."""
    return _TESTED in cronjob.get("metadata", {}).get("annotations", {})


def mark_untested(kubectl: Kubectl) -> None:
    """Let the next run of protect_vault test the CronJob."""
    kubectl.run("annotate", "cronjob", NAME, f"{_TESTED}-")


def apply(kubectl: Kubectl, objects: Sequence[Object], *, check_mode: bool = False) -> bool:
    """Return whether an object has changed."""
    read_cronjob(kubectl)
    return apply_objects(kubectl, objects, check_mode=check_mode)


def run_job(kubectl: Kubectl) -> str:
    """Run the CronJob once, and return the name of the stored snapshot."""
    spec = read_cronjob(kubectl)["spec"]["jobTemplate"]["spec"]
    mark_untested(kubectl)
    snapshot = _run(kubectl, "now", spec, r"Snapshot (\S+): ", "has not reported a valid snapshot")
    kubectl.run("annotate", "cronjob", NAME, f"{_TESTED}={snapshot}", "--overwrite")
    return snapshot


def run_agent(kubectl: Kubectl, arguments: Sequence[str], result: str, failure: str, text: str = "") -> str:
    """Run another command of the agent, with the CronJob's identity and configuration.

    Args:
        result: a pattern for the start of a line in the log. The function returns its first group.
        failure: the outcome for the error, after "its Job".
        text: ASCII that is too long for an argument. The option --parts names a directory with its parts.
    """
    job = read_cronjob(kubectl)["spec"]["jobTemplate"]
    agent = next(one for one in get_pod(job)["containers"] if one["name"] == "custodes")
    parts = [_describe_part(start, text) for start in range(0, len(text), _PART_BYTES)]
    names = [one["metadata"]["name"] for one in send_objects(kubectl, parts, "create")]
    agent["command"] = build_command(*arguments, *(["--parts=/opt/parts"] if names else []))
    if names:
        agent["volumeMounts"].append({"name": "parts", "mountPath": "/opt/parts", "readOnly": True})
        sources = [{"configMap": {"name": name}} for name in names]
        get_pod(job)["volumes"].append({"name": "parts", "projected": {"sources": sources}})
    spec = {**job["spec"], "activeDeadlineSeconds": _COMMAND_SECONDS}
    try:
        return _run(kubectl, "task", spec, result, failure)
    finally:
        # `prune` also deletes those of an interrupted run.
        with suppress(KubectlError):
            delete(kubectl, [f"configmap/{name}" for name in names])


def _describe_part(start: int, text: str) -> Object:
    part = text[start : start + _PART_BYTES]
    metadata = {"name": name_revision(part), "labels": LABELS}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {f"part-{start:010d}": part}}


def _run(kubectl: Kubectl, purpose: str, template: Object, result: str, failure: str) -> str:
    # A retry would only delay the reason. The time to live removes the Job of an interrupted run.
    spec = {**template, "backoffLimit": 0, "ttlSecondsAfterFinished": 3600}
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"generateName": f"{NAME}-{purpose}-"}, "spec": spec}
    name = send_objects(kubectl, [job], "create")[0]["metadata"]["name"]
    try:
        return _read_result(kubectl, _wait(kubectl, name), result, failure)
    finally:
        with suppress(KubectlError):
            kubectl.run("delete", "job", name, "--wait=false")


def prune(kubectl: Kubectl) -> bool:
    """Delete our ConfigMaps that neither the CronJob nor an unfinished Job mounts. Return whether there were any."""
    users = [read_cronjob(kubectl), *(job for job in list_objects(kubectl, "jobs") if not _find_end(job))]
    volumes = json.dumps([get_volumes(user) for user in users])
    outdated = [name for name in _list_configmaps(kubectl) if json.dumps(name.partition("/")[2]) not in volumes]
    delete(kubectl, outdated)
    return bool(outdated)


def list_installed(kubectl: Kubectl) -> list[str]:
    """Return our objects as KIND/NAME. A Secret or a service account without our label may be the user's."""
    names = [f"cronjob/{NAME}"] if read_cronjob(kubectl) else []
    named = list_objects(kubectl, "secret,serviceaccount", NAME)
    ours = [one for one in named if LABELS.items() <= one["metadata"].get("labels", {}).items()]
    names += [f"{one['kind'].lower()}/{NAME}" for one in ours]
    return [*names, *_list_configmaps(kubectl)]


def delete(kubectl: Kubectl, names: Sequence[str]) -> None:
    """Delete objects, given as KIND/NAME."""
    if names:
        kubectl.run("delete", *names, "--ignore-not-found", "--wait=false")


def _wait(kubectl: Kubectl, job: str) -> Object:
    """Return the pod when it has ended. Kubernetes ends a running pod at the deadline of the Job."""
    started_at = calm_at = time.monotonic()
    while True:
        pod = next(iter(list_objects(kubectl, "pods", f"--selector=job-name={job}")), {})
        phase = pod.get("status", {}).get("phase")
        if phase in ("Succeeded", "Failed"):
            return pod
        if not pod:
            _require_active(kubectl, job)
        if phase != "Running":
            waiting = get_container_state(pod, "waiting")
            warning, expects_node = _read_events(kubectl, pod["metadata"]["name"] if pod else job)
            now = time.monotonic()
            if expects_node or not warning:
                calm_at = now
            if waiting.get("reason") in CANNOT_START:
                raise _make_error(kubectl, "cannot start", describe_state(waiting))
            if now - calm_at > _WARNING_SECONDS or now - started_at > _START_SECONDS:
                reason = describe_state(warning or waiting) or "Kubernetes reports no reason"
                raise _make_error(kubectl, f"has not started after {now - started_at:.0f} s", reason)
        time.sleep(1)


def _require_active(kubectl: Kubectl, name: str) -> None:
    job = kubectl.get("job", name, schema=dict)
    end = _find_end(job) if job else {"reason": "the Job was deleted"}
    if end:
        raise _make_error(kubectl, "has ended without a pod", describe_state(end))


def _read_events(kubectl: Kubectl, name: str) -> tuple[Object, bool]:
    """Return an object's last event if it is a warning, and whether an autoscaler adds a node for the object."""
    events = list_objects(kubectl, "events", f"--field-selector=involvedObject.name={name}")
    events = [event for event in events if event.get("reason") != "NotTriggerScaleUp"]
    warning = events[-1] if events and events[-1].get("type") == "Warning" else {}
    return warning, any(event.get("reason") in _NEW_NODE for event in events)


def _read_result(kubectl: Kubectl, pod: Object, result: str, failure: str) -> str:
    try:
        log = kubectl.run("logs", pod["metadata"]["name"], "--container=custodes", "--tail=200")
    except KubectlError as error:
        log = str(error)
    found = re.search(f"(?m)^{result}", log)
    if found and pod["status"]["phase"] == "Succeeded":
        return found[1]
    reason = describe_state(pod["status"]) or describe_state(get_container_state(pod, "terminated"))
    raise _make_error(kubectl, failure, f"{reason}. Its log: {log or 'empty'}")


def _make_error(kubectl: Kubectl, outcome: str, reason: str) -> ProtectionError:
    text = escape_line(" ".join(hide_in_output(reason).split())).rstrip(".")
    if len(text) > 1500:
        text = f"{text[:300]} ... {text[-1200:]}"
    return ProtectionError(f"The CronJob {kubectl.namespace}/{NAME} is applied, but its Job {outcome}: {text}.")


def _find_end(job: Object) -> Object:
    conditions = job["status"].get("conditions", ())
    return next((one for one in conditions if one["type"] in ("Complete", "Failed") and one["status"] == "True"), {})


def _list_configmaps(kubectl: Kubectl) -> list[str]:
    names = kubectl.run("get", "configmaps", _SELECTOR, "--output=name").split()
    return [name for name in names if re.fullmatch(rf"configmap/{NAME}-[0-9a-f]{{10}}", name)]
