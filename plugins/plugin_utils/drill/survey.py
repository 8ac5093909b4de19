# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Search each host for the parts of a drill, and derive the plan on the controller."""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError

from ...module_utils.base.disk.service_paths import make_work_directory
from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import CustodesError, FileError
from ...module_utils.base.text import escape_line
from ...module_utils.drill.estate import Estate
from ...module_utils.drill.plan import ca_access, draft, file, report
from ...module_utils.drill.plan.hosts import Json, Survey
from ...module_utils.drill.plan.proposal import CaFiles
from ...module_utils.drill.settings import Settings, list_programs
from ...module_utils.net.addresses import format_host_port, split_host_port
from ...module_utils.pki.chain import IMPORT_ERROR
from ...module_utils.report.commands import format_playbook
from ...module_utils.report.model import Fix, Note, OpenPoint
from ...module_utils.vault.kit.location import find_kit, read_cluster_name
from ...module_utils.vault_api.sites.record import GROUPS
from .. import run_state
from ..ansible_core import is_controller, to_plain
from ..door.task import Task
from ..inputs.selection import check_role
from ..inputs.variables import read_set, render_variable
from ..logs.searches import explain_missing_search
from ..monitoring.settings import choose_forecast_host, read_forecast
from ..terminal.reports import list_inventories, show
from .settings import reading_settings

_REGISTERED = "__dr_drill_host"
_ASSESSING_TAGS = {"all", "alerting", "monitoring"}
_POD_VARIABLES = ("vault_recovery_kubernetes", "fluent_bit_kubernetes", "monitoring_kubernetes")


@on_controller
def search_host(task: Task) -> Json:
    """Return the ``answer`` of the task's host, and its ``monitoring``. No error of a host ends the drill here.

    Register the result as __dr_drill_host.
    """
    return _Search(task).search_host()


@on_controller
def plan(task: Task) -> Json:
    """Return the ``estate`` that follows from the answers of all hosts. A rehearsal also writes drill.yml."""
    check_role(task)
    with reading_settings(task) as settings:
        return _Search(task).plan(settings)


class _Search:
    def __init__(self, task: Task) -> None:
        self._task = task
        self._variables = task.variables
        self._kit = find_kit(task.variables.get("ansible_inventory_sources", ()))

    def _read(self, name: str) -> Any:
        """Return a variable of the controller, or None."""
        return read_set(self._variables["hostvars"]["localhost"], [name]).get(name)

    def _list_hosts(self, *groups: str) -> list[str]:
        return [str(host) for group in groups for host in self._variables["groups"].get(group, ())]

    def _list_searched_hosts(self) -> list[str]:
        """A DR host is isolated from production, and so from its other systems."""
        isolated = self._list_hosts("vault_dr")
        # Ansible's order of a group with children changes from run to run, and the plan must not.
        return sorted(host for host in self._list_hosts("all") if host not in isolated)

    def _is_whole(self) -> bool:
        """Return whether the run has more than the inventory of a kit, which knows only the nodes of Vault."""
        hosts = self._list_searched_hosts()
        if IMPORT_ERROR is not None or not hosts:
            return False
        has_other_inventory = any(Path(source).parent != self._kit for source in list_inventories(self._variables))
        return has_other_inventory or bool(set(hosts) - set(self._list_hosts(*GROUPS.values())))

    def _list_vault_urls(self) -> list[str]:
        hostvars = self._variables["hostvars"]
        nodes = [read_set(hostvars[host], ["vault_api_addr"]) for host in self._list_hosts(*GROUPS.values())]
        return [str(node["vault_api_addr"]) for node in nodes if node.get("vault_api_addr")]

    def _list_vault_addresses(self) -> list[str]:
        addresses = []
        for url in self._list_vault_urls():
            with suppress(ValueError):
                addresses.append(format_host_port(*split_host_port(url)))
        return addresses

    def search_host(self) -> Json:
        name, is_whole = self._variables["inventory_hostname"], self._is_whole()
        if name not in self._list_searched_hosts():
            return {}
        programs = list_programs(self._read("dr_drill_certificates_renew") or {})
        request = {"is_whole": is_whole, "programs": programs, "addresses": self._list_vault_addresses()}
        try:
            result = self._task.call("drill.hosts.tasks.search_host", request)
        except AnsibleError as error:
            result = {"msg": str(error)}
        answer = result.get("answer") or {"obstacle": f"its search failed: {escape_line(str(result.get('msg'))):.300}"}
        reads_monitoring = is_whole and not is_controller(self._variables) and self._choose_forecast_host() == name
        monitoring = self._read_monitoring() if reads_monitoring else {}
        # With the facts, Ansible remembers the host's Python.
        return {"answer": answer, "monitoring": monitoring, "ansible_facts": result.get("ansible_facts", {})}

    def _choose_forecast_host(self) -> str:
        return choose_forecast_host(self._task.templar, self._variables)

    def _read_monitoring(self) -> Json:
        is_drill = render_variable(self._task.templar, "dr_drill_mode") == "drill"
        assesses = not _ASSESSING_TAGS.isdisjoint(self._variables["ansible_run_tags"])
        try:
            return {"forecast": read_forecast(self._task, predicts=not is_drill, assesses=assesses)}
        except (CustodesError, AnsibleError) as error:
            return {"problem": str(error)}

    def _collect(self) -> Survey:
        survey = Survey(vault_hosts=self._list_hosts(*GROUPS.values()), vault_addresses=self._list_vault_addresses())
        survey.has_pods = any(map(self._read, _POD_VARIABLES))
        results = {}
        for name in self._list_searched_hosts():
            variables = self._variables["hostvars"][name]
            results[name] = to_plain(variables.get(_REGISTERED) or {})
            address = str(read_set(variables, ["ansible_host"]).get("ansible_host") or name)
            survey.add(name, address, results[name].get("answer") or {"obstacle": "--limit leaves it out"})
        survey.forecast_host = self._choose_forecast_host() if self._is_whole() else ""
        if survey.forecast_host == "localhost":
            monitoring = self._read_monitoring()
        else:
            left_out = {"problem": f"--limit leaves {survey.forecast_host} out"} if survey.forecast_host else {}
            monitoring = results.get(survey.forecast_host, {}).get("monitoring") or left_out
        survey.forecast, survey.forecast_problem = monitoring.get("forecast", {}), monitoring.get("problem", "")
        return survey

    def plan(self, settings: Settings) -> Json:
        survey = self._collect()
        _report_faults(survey)
        if not self._is_whole() or not (survey.hosts or survey.forecast):
            return {"estate": asdict(Estate())}
        directory = self._kit or Path(settings.records)
        is_writing = settings.mode == "rehearsal" and not self._task.check_mode
        controller = self._describe_controller(settings, directory, probes=is_writing)
        environment = settings.environment or (read_cluster_name(self._kit) if self._kit else "") or "production"
        drafted = draft.make_draft(survey, settings, controller, environment)
        if is_writing:
            self._write(directory, drafted, survey, controller.ca_files, settings)
        return {"estate": asdict(drafted.estate)}

    def _describe_controller(self, settings: Settings, directory: Path, *, probes: bool) -> draft.Controller:
        return draft.Controller(
            CaFiles(Path() if self._kit else directory),
            ca_access.read_roots(settings.certificates_ca_cert),
            partial(ca_access.read_vault_cas, self._list_vault_urls(), settings.vault_connection.get("ca_cert")),
            ca_access.presents if probes else lambda _endpoint, _pem: True,
            lambda plan: explain_missing_search(("primary", "secondary"), (), _without_ca_files(plan), self._variables),
            time.time(),
        )

    def _write(
        self, directory: Path, drafted: draft.Draft, survey: Survey, ca_files: CaFiles, settings: Settings
    ) -> None:
        try:
            if not self._kit:
                make_work_directory(directory, check_mode=False)
            path = file.write_plan(directory, drafted, ca_files)
        except FileError as error:
            # A scheduled rehearsal of a plan may use a kit that it cannot write to.
            kind = Note if settings.planned_parts else OpenPoint
            run_state.report(kind(f"{error} The plan was not written."))
            return
        command = format_playbook(
            "dr_drill", list_inventories(self._variables), is_in_kit="__kit_entry_point" in self._variables
        )
        show(report.build_report(drafted, survey, path, command, settings))


def _report_faults(survey: Survey) -> None:
    for host in survey.hosts:
        for path in host.faults:
            text = "The fault of another drill is still in effect, until its timer rolls it back."
            run_state.report(Note(text, Fix(f"To do that now, run the rollback command in {path}.")), host=host.name)


def _without_ca_files(plan: Json) -> Json:
    """The CA files of a draft are not written yet."""
    backends = {alias: {**backend, "ca_file": None} for alias, backend in plan["logs"]["backends"].items()}
    return {"logs": {**plan["logs"], "backends": backends}}
