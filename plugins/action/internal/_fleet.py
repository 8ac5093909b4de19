# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan and summarize a run on a fleet, in the ansible-playbook process, which holds the replies of all hosts."""

from __future__ import annotations

import os
import time
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.user import user_name
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.patterns import protect_names
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import (
    acceptance,
    answers,
    report,
    rollout,
    selection,
    view,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet.settings import AssessmentSettings
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state.accepted import parse_ids
from ansible_collections.custodes.security_dr.plugins.module_utils.report.commands import format_playbooks
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Report
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import Outcome
from ansible_collections.custodes.security_dr.plugins.module_utils.report.terminal import Line, render_lines
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, match_hosts, to_plain
from ansible_collections.custodes.security_dr.plugins.plugin_utils.detection.period import read_start
from ansible_collections.custodes.security_dr.plugins.plugin_utils.detection.rollouts import read_results, summarize
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.variables import Reader
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.reports import conclude, to_result

_NO_HOSTS = "!all"


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        self._variables = task_vars or {}
        self._settings = to_plain(self._task.args.get("settings", {}))
        steps = {
            "show_assessment": self._show_assessment,
            "plan_acceptance": self._plan_acceptance,
            "show_acceptance": self._show_acceptance,
            "plan_rollout": self._plan_rollout,
        }
        try:
            return {"changed": False, **steps[self._task.args["step"]]()}
        except CustodesError as error:
            return {"failed": True, "msg": str(error), "error_type": type(error).__name__}

    def _iter_replies(self) -> Iterator[tuple[str, Mapping[str, Any]]]:
        for host in self._variables["ansible_play_hosts_all"]:
            yield to_plain(host), self._variables["hostvars"][host].get("__host_detection_reply") or {}

    def _show_assessment(self) -> dict[str, Any]:
        settings = Reader("assess_hosts", self._templar, self._variables).read(AssessmentSettings)
        start = read_start(self._templar, self._variables)
        pattern = settings.hosts if isinstance(settings.hosts, str) else ",".join(settings.hosts)
        limit = self._variables.get("ansible_limit") or ""
        inventory = to_plain(self._variables["ansible_inventory_sources"])
        known = to_plain(self._variables["groups"]["all"])
        patterns = protect_names([settings.hosts] if isinstance(settings.hosts, str) else settings.hosts, known)
        incomplete = [
            *selection.find_unread_sources(inventory, known),
            *selection.find_empty_patterns([*patterns, limit], partial(match_hosts, self._templar)),
        ]
        scope = f"{pattern}, limited to {limit}" if limit else pattern
        parsed = ((host, answers.parse(reply)) for host, reply in self._iter_replies())
        assessment = view.assess(parsed, time.time(), start, scope, incomplete)
        # The command selects only the hosts that the operator has seen.
        hosts = {} if pattern == "all" else {"host_detection_hosts": pattern.replace(", ", ",")}
        deploy = format_playbooks("deploy_host_detection", inventory=inventory, limit=limit, **hosts)
        screen = report.build_report(assessment, deploy, report.MAX_TABLE_ROWS, inventory)
        page = report.build_report(assessment, deploy, report.MAX_PAGE_ROWS, inventory)

        def render(concluded: Report) -> Iterator[Line]:
            return render_lines(replace(screen, remarks=concluded.remarks))

        stem = Path(settings.assess_directory, report.NAME)
        return conclude(page, assessment, stem, settings.fail_on, check_mode=self._task.check_mode, render=render)

    def _plan_acceptance(self) -> dict[str, Any]:
        login = os.environ.get("SUDO_USER") or user_name()
        operator = self._variables.get("awx_user_name") or f"{login}@{os.uname().nodename}"
        return {"settings": {"ids": parse_ids(self._settings["ids"]), "operator": operator}}

    def _show_acceptance(self) -> dict[str, Any]:
        ids = self._settings["ids"]
        lines, failure = acceptance.summarize(ids, self._iter_replies(), check_mode=self._task.check_mode)
        Display().display("\n".join(lines))
        return to_result(Outcome(failure=failure))

    def _plan_rollout(self) -> dict[str, Any]:
        results = read_results(self._variables, self._variables["ansible_play_hosts_all"])
        plan = rollout.plan(results)
        if not plan.batched:
            batch = rollout.Batch([], [], results, plan.broken)
            summarize(self._variables, self._settings["directory"], batch, check_mode=self._task.check_mode)
        plays = {"deploy": plan.batched or _NO_HOSTS, "report": list(plan.broken) or _NO_HOSTS}
        return {"plays": plays, "settled": plan.settled, "broken": plan.broken}
