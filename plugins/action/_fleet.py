# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan and summarize a run on a fleet, in the ansible-playbook process, which holds the replies of all hosts."""

from __future__ import annotations

import os
import shlex
import time
from collections.abc import Iterator, Mapping
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError, CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.page import write_report
from ansible_collections.custodes.security_dr.plugins.module_utils.base.user import user_name
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.accepted import parse_ids
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import (
    acceptance,
    answers,
    report,
    rollout,
    view,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, to_plain

COLORS = {view.BLIND: "red", view.FINDINGS: "yellow", view.CLEAN: "green"}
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
            "plan_assessment": self._plan_assessment,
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

    def _plan_assessment(self) -> dict[str, Any]:
        settings = self._settings
        if settings["fail_on"] not in ("never", view.BLIND, view.FINDINGS):
            raise ConfigError(f"Cannot use host_detection_fail_on={settings['fail_on']}. Set never, blind or findings.")
        return {"settings": {**settings, "start": view.parse_start(settings["since"], time.time())}}

    def _show_assessment(self) -> dict[str, Any]:
        settings = self._settings
        pattern = settings["hosts"] if isinstance(settings["hosts"], str) else ",".join(settings["hosts"])
        limit = self._variables.get("ansible_limit")
        selection = f"{pattern}, limited to {limit}" if limit else pattern
        parsed = ((host, answers.parse(reply)) for host, reply in self._iter_replies())
        assessment = view.assess(parsed, time.time(), settings["start"], selection)
        command = self._format_accept_command(pattern, limit)
        for line, verdict in report.format_table(assessment, command):
            Display().display(line, color=COLORS.get(verdict))
        if not self._task.check_mode:
            page = report.render_page(assessment, command)
            files = write_report(Path(settings["directory"]), report.NAME, page, assessment)
            Display().display(f"Page: {files[0]}\nJSON: {files[1]}")
        if view.has_failed(assessment, settings["fail_on"]):
            return {"failed": True, "msg": f"The assessment did not pass. Hosts: {report.summarize(assessment)}."}
        return {}

    def _format_accept_command(self, pattern: str, limit: str | None) -> str:
        """Return the command without its ID. It selects only the hosts that the operator has seen."""
        words = ["ansible-playbook"]
        for source in self._variables["ansible_inventory_sources"]:
            words += ["-i", str(source)]
        words.append("custodes.security_dr.deploy_host_detection")
        if limit:
            words += ["--limit", limit]
        if pattern != "all":
            words += ["-e", f"host_detection_hosts={pattern.replace(', ', ',')}"]
        return f"{shlex.join(words)} -e host_detection_accept="

    def _plan_acceptance(self) -> dict[str, Any]:
        login = os.environ.get("SUDO_USER") or user_name()
        operator = self._variables.get("awx_user_name") or f"{login}@{os.uname().nodename}"
        return {"settings": {"ids": parse_ids(self._settings["ids"]), "operator": operator}}

    def _show_acceptance(self) -> dict[str, Any]:
        ids = self._settings["ids"]
        lines, failure = acceptance.summarize(ids, self._iter_replies(), check_mode=self._task.check_mode)
        Display().display("\n".join(lines))
        return {"failed": True, "msg": failure} if failure else {}

    def _plan_rollout(self) -> dict[str, Any]:
        reachable, unreachable = [], {}
        for host, reply in self._iter_replies():
            if silence := answers.find_silence(reply):
                unreachable[host] = silence[1]
            else:
                reachable.append(host)
        if not reachable:
            # Without a batch, the summary of an earlier rollout would remain.
            batch = rollout.Batch([], [], {}, unreachable)
            directory = Path(self._settings["directory"])
            summary = rollout.add_batch(directory, batch, datetime.now(timezone.utc), write=not self._task.check_mode)
            Display().display("\n".join(summary["table"]))
        plays = {"deploy": reachable or _NO_HOSTS, "report": list(unreachable) or _NO_HOSTS}
        return {"plays": plays, "unreachable_hosts": unreachable}
