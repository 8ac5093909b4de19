# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide and run the steps of a drill on the controller."""

from __future__ import annotations

from dataclasses import asdict, replace
from datetime import datetime, timezone
from functools import partial
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import escape_line, escape_message
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import steps, subjects
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.conclusion import conclude
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.kit_key import provide_key
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.part import list_obstacles
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.preflight import check
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.procedure import (
    Code,
    Progress,
    Step,
    decide,
    describe,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.record import Drill
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.running_part import RunModule, RunningPart
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.settings import Json, Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Fix, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.report.terminal import Line, render_remarks
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.location import find_kit
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.drill.settings import read_drill_settings
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import operator_path
from ansible_collections.custodes.security_dr.plugins.plugin_utils.logs.searches import (
    explain_missing_search,
    search_marker_here,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.reports import to_result

SPEC: dict[str, Json] = {
    "settings": {"type": "dict", "required": True},
    "phase": {"type": "str", "choices": ["check", "start", "step", "end", "conclude"], "default": "step"},
    "part": {"type": "str"},
    "step": {"type": "dict"},
    "outcome": {"type": "dict", "default": {}},
}
REQUIRED_IF = [("phase", "start", ["part"]), ("phase", "step", ["part", "step"]), ("phase", "end", ["part"])]


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> Json:
        """Run the task."""
        super().run(tmp, task_vars)
        options, variables = self.validate_argument_spec(SPEC, required_if=REQUIRED_IF)[1], task_vars or {}
        result: Json = {"changed": False}
        try:
            settings = read_drill_settings(options["settings"], variables["hostvars"])
            if options["phase"] == "check":
                if "logs" in settings.scope and not (settings.logs_primary and settings.logs_secondary):
                    settings = replace(
                        settings, logs_problem=_explain_backends(settings, options["settings"], variables)
                    )
                checked = check(settings, datetime.now(timezone.utc), self.open_consent(variables))
                return {**checked, "signature": self._provide_kit_key(settings, variables)}
            if options["phase"] == "conclude":
                return self._conclude(settings, options["outcome"], variables)
            drill = Drill(Path(settings.records), check_mode=self._task.check_mode)
            values = _advance(drill, settings, options, partial(self._run_module, variables, result))
        except CustodesError as error:
            values = {"failed": True, "msg": escape_message(str(error)), "error_type": type(error).__name__}
        return {**result, **values}

    def _conclude(self, settings: Settings, results: Json, variables: Json) -> Json:
        summary, outcome, is_ping_due = conclude(settings, results, run_state.end_job(), self._task.check_mode)
        if is_ping_due:
            heartbeat = operator_path(settings.heartbeats[settings.mode], variables=variables)
            options = {"heartbeat": heartbeat, "success": outcome.is_success}
            pinged = self._execute_module("custodes.security_dr.heartbeat_ping", options, task_vars=variables)
            if pinged.get("failed"):
                run_state.report(OpenPoint(str(pinged.get("msg"))))
            outcome = replace(outcome, remarks=[*outcome.remarks, *run_state.end_job()])
        run_state.show_lines(Line(escape_line(line)) for line in summary)
        run_state.show_lines(render_remarks(outcome.remarks))
        return {**to_result(outcome), "failure": outcome.explain()}

    def _provide_kit_key(self, settings: Settings, variables: Json) -> Json:
        kit = find_kit(variables.get("ansible_inventory_sources", ()))
        if not kit or settings.has_signature or self._task.check_mode:
            return {}
        try:
            return provide_key(kit)
        except CustodesError as error:
            advice = "Repair that, or set dr_drill_signature."
            if "__kit_entry_point" in variables:
                raise DrillError(f"{error} The drill was not started. {advice}") from error
            # A scheduled rehearsal may use a kit that it cannot write to.
            run_state.report(OpenPoint(f"{error} The record is not signed.", Fix(advice)))
            return {}

    def _run_module(self, variables: Json, task_result: Json, name: str, options: Json, check_mode: bool) -> Json:
        arguments = {key: value for key, value in options.items() if value is not None}
        if name == "log_marker_info":
            return search_marker_here(arguments)
        task_check_mode = self._task.check_mode
        self._task.check_mode = task_check_mode or check_mode
        try:
            result: Json = self._execute_module(f"custodes.security_dr.{name}", arguments, task_vars=variables)
        except AnsibleError as error:
            # An unreachable host fails only its own steps.
            return {"failed": True, "msg": f"Cannot run a module on the host: {error}"}
        finally:
            self._task.check_mode = task_check_mode
        task_result["changed"] |= bool(result.get("changed")) and not check_mode
        if "deprecations" in result:
            task_result.setdefault("deprecations", []).extend(result["deprecations"])
        return result


def _explain_backends(settings: Settings, values: Json, variables: Json) -> str:
    aliases = [alias for alias in ("primary", "secondary") if not getattr(settings, f"logs_{alias}")]
    return explain_missing_search(aliases, settings.logs_hosts, values.get("plan") or {}, variables)


def _advance(drill: Drill, settings: Settings, options: Json, run_module: RunModule) -> Json:
    name, phase = options["part"], options["phase"]
    drill_id, result = drill.read_part()
    saved = result.get("progress", {"drill_id": drill_id, "dry_run": settings.mode != "drill" or drill.check_mode})
    part = RunningPart(
        name, settings, Progress(**saved), result, run_module, is_check_mode=drill.check_mode, report=run_state.report
    )
    try:
        if phase == "step":
            step = options["step"]
            fields = {key: step[key] for key in Step._fields if key in step}
            values = steps.run(part, Step(**{**fields, "code": Code[step["code"]]}), options["outcome"])
            return {**values, "unfit_hosts": part.progress.unfit_hosts}
        if phase == "start":
            steps.observe(part)
            title, description = describe(name, settings)
            maximum = float(settings.objective(name))
            now = datetime.now(timezone.utc)
            drill.start_part(name, title, {"description": description, "maximum": maximum, "unit": "s"}, now)
        part.progress.ended = phase == "end"
        if part.progress.ended and not part.progress.skipped:
            subjects.record_verdicts(part)
        following, dry_run = decide(name, settings, part.progress), part.progress.dry_run
        return {
            "steps": [{**s._asdict(), "code": s.code.name, "name": s.code.value, "dry_run": dry_run} for s in following]
        }
    finally:
        if drill.check_mode:
            # There will be no record from which the conclusion could read them.
            run_state.report(*list_obstacles(part.result))
        drill.update_part(lambda _previous: {**part.result, "progress": asdict(part.progress)})
