# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the steps of prove_log_pipeline for a host, and show the result of all hosts."""

from __future__ import annotations

import secrets
import shutil
import tempfile
from dataclasses import asdict, replace
from functools import partial
from pathlib import Path
from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import check_unused
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import parse_start
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    ConfigError,
    CustodesError,
    LogsError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import (
    escape_line,
    escape_message,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account import collection
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.period import SECOND
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.access import Access
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.proof import report
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.proof.result import HostProof
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.proof.steps import STEPS, Prover, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import confirm
from ansible_collections.custodes.security_dr.plugins.module_utils.report.terminal import render_brief
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.parsers import to_bool, to_text
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import (
    Action,
    evaluate,
    is_controller,
    to_plain,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import operator_path
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.variables import START, Reader
from ansible_collections.custodes.security_dr.plugins.plugin_utils.logs.proof_hosts import TaskHosts
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.reports import (
    conclude,
    list_inventories,
    show,
)

Json = dict[str, Any]

_PROOF, _DECISION, _EXPORT = "__log_proof", "__log_proof_decision", "__log_export"
"""The variables in which the playbook registers the steps."""


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> Json:
        """Run the task."""
        super().run(tmp, task_vars)
        self._variables = task_vars or {}
        self._reader = Reader("prove_log_pipeline", self._templar, self._variables)
        self._name = str(self._variables["inventory_hostname"])
        step = self._task.args["step"]
        try:
            result = self._prove(step) if step in ("all", *STEPS) else getattr(self, f"_{step}")()
        except CustodesError as error:
            return {"failed": True, "msg": escape_message(str(error)), "error_type": type(error).__name__}
        return {"changed": False, **result}

    def _read(self, name: str) -> Any:
        return evaluate(self._templar, name) if name in self._variables else None

    def _read_start(self) -> float | None:
        since = to_text(self._reader.get("log_pipeline_since"))
        return parse_start("log_pipeline_since", since, self._variables[START]["time"])

    def _open_hosts(self) -> TaskHosts:
        options = {name: self._reader.get(f"log_pipeline_marker_{name}") for name in ("file", "format")}
        return TaskHosts(
            partial(self._execute_module, task_vars=self._variables),
            self._connection,
            self._name,
            {name: value for name, value in options.items() if value},
            is_controller(self._variables, self._reader.find("log_pipeline_query_host") or "localhost"),
        )

    def _prove(self, step: str) -> Json:
        """Run one step, or all of them if the controller searches."""
        previous = to_plain(self._variables.get(_PROOF) or {})
        is_first = step in ("all", STEPS[0])
        proof = HostProof() if is_first else HostProof(**previous["proof"])
        stage = self._variables.get("__log_proof_stage", "first")
        if stage == "first":
            # The report shows one period, although the hosts log their markers at different times.
            end = self._variables[START]["time"]
        else:
            # The operator has agreed to refill that period.
            end = to_plain(self._variables[_DECISION])["ends"][self._name]
        hosts, wait = self._open_hosts(), self._reader.get("log_pipeline_wait")
        access = Access(self._read, partial(operator_path, self._variables), from_controller=hosts.searches_here)
        start = self._read_start()
        request = Request(
            access.find_searches,
            30 if wait is None else wait,
            start,
            end,
            access.read_retentions() if start else {},
            refills=stage == "refill",
            run=secrets.token_hex(8) if is_first else previous["run"],
        )
        prover = Prover(proof, request, hosts)
        for one in STEPS if step == "all" else [step]:
            prover.run(one)
        has_sent = any(account.get("refill", {}).get("sent") for account in proof.accounts.values())
        return {"changed": has_sent, "proof": asdict(proof), "run": request.run}

    def _collect(self, variable: str) -> dict[str, Json]:
        hostvars = self._variables["hostvars"]
        return {str(host): to_plain(hostvars[host][variable]) for host in self._variables["ansible_play_hosts"]}

    def _collect_proofs(self) -> dict[str, HostProof]:
        return {host: HostProof(**result["proof"]) for host, result in self._collect(_PROOF).items()}

    def _describe_run(self, *, can_refill: bool) -> report.Run:
        since = to_text(self._reader.get("log_pipeline_since"))
        limit = str(self._variables.get("ansible_limit") or "")
        return report.Run(list_inventories(self._variables), since, self._task.check_mode, can_refill, limit)

    def _report(self) -> Json:
        """End the job with its report. If the operator wants a refill first, return the ``ends`` of its periods."""
        proofs = self._collect_proofs()
        final_report = report.build_report(proofs, self._describe_run(can_refill=False))
        lacking = {host: proof for host, proof in proofs.items() if proof.missing}
        setting = self._reader.get("log_pipeline_refill")
        is_set = setting not in (None, "")
        is_refused = is_set and not to_bool(setting)
        if not lacking or is_refused or self._task.check_mode:
            return conclude(final_report)
        show(replace(report.build_report(proofs, self._describe_run(can_refill=True)), remarks=()))
        if not is_set and not confirm(run_state.ask_once, escape_line(report.offer_refill(lacking))):
            run_state.report(Note("No line was sent."))
            return conclude(final_report, render=render_brief)
        return {
            "ends": {host: proof.period[1] // SECOND - max(0, proof.clock_offset) for host, proof in lacking.items()}
        }

    def _conclude(self) -> Json:
        """After a refill, the next step is in the backend's answer."""
        return conclude(report.build_report(self._collect_proofs(), self._describe_run(can_refill=True)))

    def _show_refills(self) -> Json:
        for sentence in report.describe_refills(self._collect_proofs()):
            Display().display(escape_line(sentence))
        return {}

    def _read_collection(self) -> tuple[Path, list[int]]:
        start = self._read_start()
        if start is None:
            raise ConfigError("log_pipeline_collect needs log_pipeline_since, such as 4h. Nothing was read.")
        dest = Path(controller_path(to_text(self._reader.get("log_pipeline_collect"))))
        check_unused(dest)
        return dest, [int(start) * SECOND, (int(self._variables[START]["time"]) + 1) * SECOND]

    def _export(self) -> Json:
        """Fetch the lines of this host. They wait beside the result, where there is room for them."""
        dest, period = self._read_collection()
        try:
            # Not through base/: this creates a private directory with a random name.
            directory = Path(tempfile.mkdtemp(prefix=f".{dest.name}.", dir=dest.parent))
        except OSError as error:
            raise ConfigError(
                f"Cannot write to {dest.parent}: {error.strerror}. Correct log_pipeline_collect."
            ) from error
        file = directory / "lines.gz"
        # Not through base/: the directory is private to this run.
        file.touch(0o600)
        try:
            local = self._open_hosts().fetch_result(
                {"step": "export", "request": {"period": period, "run": ""}}, str(file)
            )
        except LogsError as error:
            return {"directory": str(directory), "problem": str(error)}
        return {"directory": str(directory), "file": str(file), "local": local, "problem": ""}

    def _merge(self) -> Json:
        results = self._collect(_EXPORT)
        try:
            dest, period = self._read_collection()
            exports = {host: Path(result["file"]) for host, result in results.items() if "file" in result}
            database = Path(results[self._name]["directory"], "lines.db")
            merged = collection.merge(exports, dest, database) if exports else {}
        finally:
            for result in results.values():
                # Not through base/: the directory is private to this run.
                shutil.rmtree(result["directory"], ignore_errors=True)
        results = {host: {**result, **merged.get(host, {})} for host, result in results.items()}
        return {**conclude(report.build_collection_report(str(dest), period, results)), "changed": bool(merged)}
