# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Apply Fluent Bit's configuration in Kubernetes, and verify the delivery from each node."""

from __future__ import annotations

import json
import shlex
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    CustodesError,
    KubectlError,
    LogsError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import escape_line
from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import load_json
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.options import BACKEND_SPEC
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.search import Backend
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.pipeline import validate_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.pods import (
    chart,
    daemon_set,
    marker_pods,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubectl import Kubectl
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubectl_objects import apply_objects
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Fix, Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import confirm
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.statefulset import pin_context
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, evaluate
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door.in_process import validate_options
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.manifest_file import (
    parse_manifest,
    write_file,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.reports import conclude_without_report
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import hide, read_consent

Result = dict[str, Any]
SPEC: dict[str, dict[str, Any]] = {
    "step": {"type": "str", "required": True, "choices": ["present", "absent", "prove"]},
    "namespace": {"type": "str", "required": True},
    "manifest": {"type": "str"},
    "apply": {"type": "bool", "default": False},
    "nodes": {"type": "str", "default": ""},
    "wait": {"type": SECONDS, "default": 30.0},
}
_ROLE = "fluent-bit"
_UNVERIFIED = "Log delivery is not verified."


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> Result:
        """Run the task."""
        super().run(tmp, task_vars)
        options = self.validate_argument_spec(argument_spec=SPEC)[1]
        if options["step"] == "prove":
            return self._prove(options)
        options["apply"] = read_consent(options["apply"], "fluent_bit_manifest_apply", task_vars or {})
        secrets = evaluate(self._templar, "fluent_bit_secrets")
        try:
            if options["step"] == "absent":
                return {"changed": self._remove(options)}
            return self._deploy(options, validate_secrets(secrets))
        except (CustodesError, OSError) as error:
            reason = hide(str(error), {}, [secrets])
            state = "Nothing was changed." if self._task.check_mode else "The files are ahead of the cluster."
            return {"failed": True, "msg": f"Cannot finish the change in Kubernetes. {reason} {state} Run it again."}

    def _agrees(self, kubectl: Kubectl, options: Mapping[str, Any], change: str) -> bool | None:
        """Return None if no operator can answer."""
        place = kubectl.describe_place()
        Display().display(f"Fluent Bit's objects belong in {place}.")
        if options["apply"] is not None:
            return bool(options["apply"])
        subject = f"The run applies {change} in {place}. With no, it only changes its files."
        return self._task.check_mode or confirm(run_state.ask_once, subject)

    def _deploy(self, options: Mapping[str, Any], secrets: Mapping[str, str]) -> Result:
        kubectl, manifest = _open_kubectl(options["namespace"]), options["manifest"]
        secret = daemon_set.build_secret(kubectl.namespace, secrets) if secrets else None
        answer = self._agrees(kubectl, options, "Fluent Bit's configuration, with a restart of its pods,")
        if not answer:
            has_changed = self._write_secret(manifest, secret)
            files = f"{manifest} and {chart.name_file(manifest, 'secret')} (do not commit it)" if secret else manifest
            _report_unapplied(answer, f"Nothing was applied. Set fluent_bit_manifest_apply=true, or apply {files}.")
            run_state.report(Note(_UNVERIFIED, _advise_helm(kubectl, manifest, None)))
            return {"changed": has_changed}
        objects = self._read_config_map(manifest)
        if secret:
            objects.append(secret)
        has_changed = apply_objects(kubectl, objects, check_mode=self._task.check_mode)
        has_removed_file = self._write_secret(manifest, None)
        result = self._restart(kubectl, manifest, has_changed)
        return {**result, "changed": result["changed"] or has_removed_file}

    def _read_config_map(self, manifest: str) -> list[dict[str, Any]]:
        """In check mode, the file may be outdated. Otherwise it is exact, while Ansible masks a module's result."""
        rendered = evaluate(self._templar, "__fluent_bit_rendered")
        is_outdated = self._task.check_mode and rendered["changed"]
        return parse_manifest(rendered["config_map"] if is_outdated else Path(manifest).read_text(encoding="utf-8"))

    def _restart(self, kubectl: Kubectl, manifest: str, has_changed: bool) -> Result:
        installed = daemon_set.read(kubectl)
        needs_restart = has_changed or bool(installed and installed.needs_restart)
        if self._task.check_mode:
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

    def _remove(self, options: Mapping[str, Any]) -> bool:
        kubectl = _open_kubectl(options["namespace"])
        has_removed_file = self._write_secret(options["manifest"], None)
        answer = self._agrees(kubectl, options, "the removal of Fluent Bit's configuration")
        if not answer:
            _report_unapplied(
                answer, "Only the files were removed. For the objects, set fluent_bit_manifest_apply=true."
            )
            return has_removed_file
        names = daemon_set.list_removable(kubectl)
        if names and not self._task.check_mode:
            kubectl.run("delete", *names, "--wait=false")
        return has_removed_file or bool(names)

    def _write_secret(self, manifest: str, secret: Mapping[str, Any] | None) -> bool:
        text = json.dumps(secret, indent=2) + "\n" if secret else None
        return write_file(chart.name_file(manifest, "secret"), text, 0o600, check_mode=self._task.check_mode)

    def _prove(self, options: Mapping[str, Any]) -> Result:
        kubectl = _open_kubectl(options["namespace"])
        place = kubectl.describe_place()
        Display().display(f"Waiting for Fluent Bit and for the markers in {place}.")
        searches = evaluate(self._templar, "lookup('custodes.security_dr._log_backends', 'searches')")
        try:
            if searches["problem"]:
                raise LogsError(searches["problem"])
            targets = [Backend(**validate_options("the search", BACKEND_SPEC, one)) for one in searches["value"]]
            summary = marker_pods.prove(
                kubectl, targets, options["nodes"], options["wait"], check_mode=self._task.check_mode
            )
        except CustodesError as error:
            reason = escape_line(hide(str(error), searches, []))
            return {"failed": True, "msg": f"Cannot verify log delivery in {place}. {reason}"}
        Display().display(summary)
        Display().display("This covers one new line of each node. Pods have no account of a period.")
        return conclude_without_report()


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
