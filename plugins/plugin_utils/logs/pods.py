# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Apply Fluent Bit's configuration in Kubernetes, and verify the delivery from each node."""

from __future__ import annotations

import json
import shlex
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Literal

from ansible.utils.display import Display

from ...module_utils.base.door.marks import Seconds, on_controller
from ...module_utils.base.errors import CustodesError, KubectlError, LogsError
from ...module_utils.base.text import escape_line
from ...module_utils.base.untrusted import load_json
from ...module_utils.logs.backends.options import BACKEND_SPEC
from ...module_utils.logs.backends.search import Backend
from ...module_utils.logs.config.formats import parse_sections
from ...module_utils.logs.host.stored_lines import list_pod_risks
from ...module_utils.logs.pipeline import validate_secrets
from ...module_utils.logs.pods import chart, daemon_set, kubernetes, marker_pods
from ...module_utils.net.kubectl import Kubectl
from ...module_utils.net.kubectl_objects import apply_objects, list_objects
from ...module_utils.report.model import Fix, Note, OpenPoint
from ...module_utils.report.risks import Risk, RiskError, confirm
from ...module_utils.vault_api.pods.statefulset import pin_context
from .. import run_state
from ..door.in_process import validate_options
from ..door.task import Task
from ..inputs.variables import read_consent, render_variable
from ..protection.manifest_file import parse_manifest, write_file
from ..terminal.reports import conclude_without_report
from ..values import hide
from .backends import open_access

Result = dict[str, Any]

_ROLE = "fluent-bit"
_UNVERIFIED = "Log delivery is not verified."


@on_controller
def ensure_objects(
    task: Task, state: Literal["present", "absent"], namespace: str, manifest: str, apply: bool = False
) -> Result:
    """Apply or remove the ConfigMap of `manifest` and the Secret, and restart outdated pods.

    Args:
        apply: the value of fluent_bit_manifest_apply. If the operator has not set it, the task asks.
    """
    answer = read_consent(apply, "fluent_bit_manifest_apply", task.variables)
    secrets = render_variable(task.templar, "fluent_bit_secrets")
    try:
        kubectl = _open_kubectl(namespace)
        if state == "absent":
            return {"changed": _remove(task, kubectl, manifest, answer)}
        return _deploy(task, kubectl, manifest, answer, validate_secrets(secrets))
    except RiskError:
        raise
    except (CustodesError, OSError) as error:
        reason = hide(str(error), {}, [secrets])
        progress = "Nothing was changed." if task.check_mode else "The files are ahead of the cluster."
        raise LogsError(f"Cannot finish the change in Kubernetes. {reason} {progress} Run it again.") from None


@on_controller
def prove(task: Task, namespace: str, nodes: str = "", wait: Seconds = 30.0) -> Result:
    """Log a marker line in a temporary pod on each node that matches the selector `nodes`, and search for it."""
    kubectl = _open_kubectl(namespace)
    place = kubectl.describe_place()
    Display().display(f"Waiting for Fluent Bit and for the markers in {place}.")
    searches: Sequence[Mapping[str, Any]] = []
    try:
        searches = open_access(task.variables, task.templar).find_searches()[0]
        targets = [Backend(**validate_options("the search", BACKEND_SPEC, dict(one))) for one in searches]
        summary = marker_pods.prove(kubectl, targets, nodes, wait, check_mode=task.check_mode)
    except CustodesError as error:
        reason = escape_line(hide(str(error), {"searches": searches}, []))
        raise LogsError(f"Cannot verify log delivery in {place}. {reason}") from None
    Display().display(summary)
    Display().display("This covers one new line of each node. Pods have no account of a period.")
    return conclude_without_report()


def _agrees(task: Task, kubectl: Kubectl, apply: bool | None, change: str) -> bool | None:
    """Return None if no operator can answer."""
    place = kubectl.describe_place()
    Display().display(f"Fluent Bit's objects belong in {place}.")
    if apply is not None:
        return apply
    subject = f"The run applies {change} in {place}. With no, it only changes its files."
    return task.check_mode or confirm(run_state.ask_once, subject)


def _deploy(task: Task, kubectl: Kubectl, manifest: str, apply: bool | None, secrets: Mapping[str, str]) -> Result:
    secret = daemon_set.build_secret(kubectl.namespace, secrets) if secrets else None
    answer = _agrees(task, kubectl, apply, "Fluent Bit's configuration, with a restart of its pods,")
    if not answer:
        has_changed = _write_secret(task, manifest, secret)
        files = f"{manifest} and {chart.name_file(manifest, 'secret')} (do not commit it)" if secret else manifest
        _report_unapplied(answer, f"Nothing was applied. Set fluent_bit_manifest_apply=true, or apply {files}.")
        run_state.report(Note(_UNVERIFIED, _advise_helm(kubectl, manifest, None)))
        return {"changed": has_changed}
    objects = _read_config_map(task, manifest)
    task.consent.require(*_list_risks(kubectl, objects))
    if secret:
        objects.append(secret)
    has_changed = apply_objects(kubectl, objects, check_mode=task.check_mode)
    has_removed_file = _write_secret(task, manifest, None)
    result = _restart(task, kubectl, manifest, has_changed)
    return {**result, "changed": result["changed"] or has_removed_file}


def _read_config_map(task: Task, manifest: str) -> list[dict[str, Any]]:
    """In check mode, the file may be outdated. Otherwise it is exact, while Ansible masks a module's result."""
    rendered = render_variable(task.templar, "__fluent_bit_rendered")
    is_outdated = task.check_mode and rendered["changed"]
    return parse_manifest(rendered["config_map"] if is_outdated else Path(manifest).read_text(encoding="utf-8"))


def _list_risks(kubectl: Kubectl, config_maps: Sequence[Mapping[str, Any]]) -> list[Risk]:
    """The earlier manifest can be missing, or ahead of the cluster, so the installed ConfigMap counts too."""
    outputs = [output for one in config_maps for output in parse_sections(kubernetes.get_config(one), "outputs")]
    installed = list_objects(kubectl, "configmap", kubernetes.NAME)
    return [risk for one in installed for risk in list_pod_risks(outputs, kubernetes.get_config(one))]


def _restart(task: Task, kubectl: Kubectl, manifest: str, has_changed: bool) -> Result:
    installed = daemon_set.read(kubectl)
    needs_restart = has_changed or bool(installed and installed.needs_restart)
    if task.check_mode:
        return {"changed": needs_restart}
    values = load_json(Path(chart.name_file(manifest, "values")).read_bytes())
    # With other values, a new pod could lack a variable, or keep its queues outside of the node's volume.
    if not installed or installed.revision != values["podAnnotations"][chart.REVISION]:
        text = f"{_UNVERIFIED} The configuration is applied, but no DaemonSet has the current values."
        run_state.report(Note(text, _advise_helm(kubectl, manifest, installed)))
        return {"changed": has_changed}
    if needs_restart:
        kubectl.run("rollout", "restart", f"daemonset/{installed.name}")
    return {"changed": needs_restart, "is_installed": True}


def _remove(task: Task, kubectl: Kubectl, manifest: str, apply: bool | None) -> bool:
    has_removed_file = _write_secret(task, manifest, None)
    answer = _agrees(task, kubectl, apply, "the removal of Fluent Bit's configuration")
    if not answer:
        _report_unapplied(answer, "Only the files were removed. For the objects, set fluent_bit_manifest_apply=true.")
        return has_removed_file
    names = daemon_set.list_removable(kubectl)
    if names and not task.check_mode:
        kubectl.run("delete", *names, "--wait=false")
    return has_removed_file or bool(names)


def _write_secret(task: Task, manifest: str, secret: Mapping[str, Any] | None) -> bool:
    text = json.dumps(secret, indent=2) + "\n" if secret else None
    return write_file(chart.name_file(manifest, "secret"), text, 0o600, check_mode=task.check_mode)


def _open_kubectl(namespace: str) -> Kubectl:
    kubectl = Kubectl(namespace, role=_ROLE)
    # A run that only writes the files needs no kubectl.
    with suppress(KubectlError):
        return pin_context(kubectl)
    return kubectl


def _report_unapplied(answer: bool | None, text: str) -> None:
    """After a no, the rest is the operator's work. Without an answer, the job is not done."""
    run_state.report(OpenPoint(text) if answer is None else Note(text))


def _advise_helm(kubectl: Kubectl, manifest: str, installed: daemon_set.DaemonSet | None) -> Fix:
    annotations = installed.resource["metadata"]["annotations"] if installed else {}
    release = annotations.get("meta.helm.sh/release-name", "fluent-bit")
    command = ["helm", "upgrade", "--install", release, "fluent-bit", "--repo=https://fluent.github.io/helm-charts"]
    command += [f"--namespace={kubectl.namespace}", f"--values={chart.name_file(manifest, 'values')}"]
    return Fix("Run this command, also with your own values, and then prove_log_pipeline:", shlex.join(command))
