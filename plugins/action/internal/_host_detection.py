# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run one step on one host of a fleet, and keep only the expected part of the host's result."""

from __future__ import annotations

import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleActionFail, AnsibleConnectionFailure
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import list_values, mask_values
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import escape_result
from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import load_json
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import one_line
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import answers, installation
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet.rollout import CANNOT_NOTIFY
from ansible_collections.custodes.security_dr.plugins.module_utils.notify.receivers import list_notes
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import Outcome
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, name_host, to_plain
from ansible_collections.custodes.security_dr.plugins.plugin_utils.detection.period import read_start

_MODULE, _INSTALLER = "custodes.security_dr._host_detection", "custodes.security_dr.agent_service"


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        self._variables = task_vars or {}
        step, request = self._task.args["step"], to_plain(self._task.args.get("request", {}))
        if step == "install":
            result = self._install(request)
            return result if result.get("failed") else {**result, **self._end_role()}
        if step == "check":
            return self._check(request)
        if step == "describe":
            try:
                start = read_start(self._templar, self._variables)
            except ConfigError as error:
                # The report's task fails once for all hosts.
                return {"skipped": True, "msg": str(error)}
            # The host's clock may be wrong, so it gets the length of the period.
            request = {"seconds": time.time() - start} if start else {}
        try:
            result = self._call(_MODULE, {"step": step, "request": request})
        except AnsibleConnectionFailure as error:
            # The message includes the host's output, of any length.
            return {"unreachable": True, "msg": one_line(str(error).strip())}
        reply = answers.keep_reply(result, time.time())
        return {"changed": step == "accept" and bool(result.get("changed")), **reply}

    def _end_role(self) -> dict[str, Any]:
        """Fail for the host's open points in a user's playbook. A task of its own would cost time on every host."""
        outcome = Outcome([] if run_state.is_in_job() else run_state.take_open_points(name_host(self._variables)))
        return {} if outcome.is_success else {"failed": True, "msg": outcome.explain()}

    def _call(self, module: str, options: Mapping[str, Any]) -> dict[str, Any]:
        return dict(self._execute_module(module, dict(options), task_vars=self._variables))

    def _check(self, options: dict[str, Any]) -> dict[str, Any]:
        host = self._inspect("check", options, installation.digest_request(options))
        if self._is_done(host):
            return self._conclude(options, host, self._keep(options, host))
        return {"changed": False, "needs_change": True, "was_failing": host["was_failing"]}

    def _install(self, options: dict[str, Any]) -> dict[str, Any]:
        if options["state"] == "absent":
            return self._call(_INSTALLER, options)
        digest = installation.digest_request(options)
        host = self._inspect("inspect", options, digest)
        if self._is_done(host):
            return self._conclude(options, host, self._keep(options, host))
        result = self._call(_INSTALLER, options)
        if result.get("failed"):
            return result
        if not self._task.check_mode:
            host = self._inspect("confirm", options, digest)
            result.update(host["report"])
        return self._conclude(options, host, result)

    def _is_done(self, host: Mapping[str, Any]) -> bool:
        """Check mode compares the host with the controller's files, and not with the host's own record."""
        return bool(host["is_current"]) and not self._task.check_mode

    def _keep(self, options: Mapping[str, Any], host: Mapping[str, Any]) -> dict[str, Any]:
        run_state.report(*list_notes(options["config"]), host=name_host(self._variables))
        return {"changed": False, "changes": [], **host["report"]}

    def _conclude(self, options: Mapping[str, Any], host: Mapping[str, Any], result: dict[str, Any]) -> dict[str, Any]:
        has_webhook = bool((options["config"]["delivery"] or {}).get("destinations"))
        if not has_webhook and not host["has_exporter"]:
            result["cannot_notify"] = True
            # The README installs the scanner without a receiver, and assess_hosts collects its findings.
            run_state.report(Note(CANNOT_NOTIFY), host=name_host(self._variables))
        # As in agent_service, a finding must not show a credential.
        result["findings"] = mask_values(result["findings"], list_values([options["credentials"]]))
        if host["problems"]:
            result["reason"] = f"The scanner is blind. {' '.join(host['problems'])}"
            may_be_repaired = self._task.check_mode and result["changed"]
            if options["verify"] and not may_be_repaired:
                result.update(failed=True, msg=f"{result['reason']} For the next step, run assess_hosts.")
        return result

    def _inspect(self, step: str, options: Mapping[str, Any], digest: str) -> dict[str, Any]:
        config = options["config"]
        request = {
            "directory": str(Path(config["metrics_file"]).parent) if config["metrics_file"] else "",
            "private_directories": [config["state_directory"], config["log_directory"]],
            "interpreter": options.get("interpreter") or "",
            "installs": options["state"] != "absent",
            "verify": options["verify"],
        }
        result = self._call(_MODULE, {"step": step, "request": request, "digest": digest})
        reply = answers.keep_reply(result, time.time())
        if "answer" not in reply:
            raise AnsibleActionFail(reply["msg"])
        return dict(escape_result(load_json(str(reply["answer"]), dict, surrogates=True)))
