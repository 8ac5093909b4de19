# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the jobs, components and alerts for an existing Prometheus.

The operator's variables win. The discovery only adds to what is installed, because a system that it does not find may
have failed.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field

from ...base.errors import AlertingError
from ...base.untrusted import load_json
from ...report.model import Fix, Note, OpenPoint, Remark
from ..alerts.rules import JOB_NAME
from ..alerts.trial import Trial
from ..assessment.discovery import discover
from .api import Prometheus
from .coverage import JOBS, KINDS, TEXT_FILES
from .rule_paths import FILES, MAIN_FILE

_RECORD = "# Targets of these rules, for the next run: "
_SELECTORS = {
    "prometheus": "prometheus_config_last_reload_successful",
    "alertmanager": "alertmanager_config_last_reload_successful",
    "vault": "vault_core_active",
    "vault-health": "probe_http_status_code",
    "fluent-bit": "fluentbit_output_proc_records_total",
    "loki": "loki_discarded_samples_total",
    "loki-ready": "probe_success",
    "node": "node_time_seconds",
}
"""A metric whose job matcher shows the names of each kind, in a rule file without the record."""


@dataclass
class Installed:
    """The content of the existing rule files.

    `alerts` has the name and the severity of each rule, and `instances` the targets of each kind that shares a job.
    """

    alerts: set[tuple[str, str]]
    components: set[str]
    jobs: dict[str, list[str]] = field(default_factory=dict)
    instances: dict[str, list[str]] = field(default_factory=dict)


def parse_installed(files: Mapping[str, str]) -> Installed:
    """Parse the texts of the rule files, by file name. The host may have no PyYAML. Raises AlertingError."""
    main = files.get(MAIN_FILE, "")
    alerts = re.findall(r"(?s)\balert: (\w+)(?:.*?\bseverity: '?([^\n,'}]*))?", "\n".join(files.values()))
    components = re.findall(r"\bcomponent: (\w+)", main) + [name for name in TEXT_FILES if FILES[name] in files]
    installed = Installed(set(alerts), set(components))
    if record := re.search(rf"(?m)^{_RECORD}(.*)", main):
        try:
            saved = load_json(record[1], {"jobs": {str: [str]}, "instances": {str: [str]}})
            installed.jobs, installed.instances = saved["jobs"], saved["instances"]
        except (ValueError, KeyError) as error:
            raise AlertingError(
                f"Cannot read the comment about the targets in {MAIN_FILE}: {error}. Nothing was changed. Delete it."
            ) from error
        return installed
    for kind, metric in _SELECTORS.items():
        if matcher := re.search(rf'\b{metric}{{job=~?"([^"]*)"', main):
            installed.jobs[kind] = matcher[1].replace("[.]", ".").split("|")
    return installed


class Selection:
    """The choices for one server. Its methods raise AlertingError.

    Attributes:
        jobs: the job names of each kind that has any.
        instances: the targets of each kind that shares a job with other systems.
    """

    def __init__(
        self, server: Prometheus, installed: Installed, trial: Trial, report: Callable[[Remark], None]
    ) -> None:
        self._installed = installed
        self._trial = trial
        self._report = report
        self._up = server.find_instances("up == 1")
        # The recorded series remembers a job that has lost all targets.
        self._known_jobs = {job for job, _instance in server.find_instances("up or security:job_targets:count")}
        self.systems = discover(server)
        self.jobs: dict[str, list[str]] = {}
        self.instances: dict[str, list[str]] = {}

    def choose_jobs(self, given: Mapping[str, list[str]], written: Collection[str], counted: Collection[str]) -> None:
        """Choose the jobs of each kind.

        Args:
            given: the operator's names, by kind.
            written: the jobs that the role writes, which Prometheus may not scrape yet.
            counted: the kinds with an expected number of targets, which would apply to a further job too.
        """
        self.jobs.update(given)
        for kind in sorted(set(JOBS) - set(given)):
            kept = self._list_kept_jobs(kind, written)
            self.jobs[kind] = kept
            if kind in self._installed.instances:
                self.instances[kind] = self._installed.instances[kind]
            if not (kept and kind in counted):
                self._add_jobs(kind, kept)
        self.jobs = {kind: names for kind, names in self.jobs.items() if names}

    def _list_kept_jobs(self, kind: str, written: Collection[str]) -> list[str]:
        # Without a job of that name, the kind's own name is only the default of the rules.
        names = {name for name in self._installed.jobs.get(kind, []) if name != kind or name in self._known_jobs}
        # A job that has been down for long has no metrics, so only its name is left.
        is_down = kind in self._known_jobs and all(job != kind for job, _instance in self._up)
        if is_down or kind in written:
            names.add(kind)
        return sorted(names)

    def _add_jobs(self, kind: str, kept: list[str]) -> None:
        targets = self.systems.instances[kind]
        shared = {job for job, _instance in self._up - targets}
        for job in self.systems.list_jobs(kind):
            if job in kept:
                continue
            if obstacle := self._find_obstacle(kind, job, kept, job in shared):
                fix = Fix(f"Change that, or list the jobs of {kind} in monitoring_rules_jobs.")
                self._report(OpenPoint(f"The alerts for {kind} ignore the job {job:.200}, because {obstacle}.", fix))
                continue
            self.jobs[kind] = sorted([*self.jobs[kind], job])
            if job in shared:
                self.instances.setdefault(kind, [])
        if kind in self.instances:
            found = {instance for job, instance in targets if job in self.jobs[kind]}
            self.instances[kind] = sorted(found.union(self.instances[kind]))
            self._report(
                Note(f"{kind} shares a job with other targets. After you add a target of {kind}, run the role again.")
            )

    def _find_obstacle(self, kind: str, job: str, kept: list[str], is_shared: bool) -> str:
        if not JOB_NAME.match(job):
            return "its name has characters other than letters, digits, spaces and _.:/-"
        if job not in self._known_jobs:
            return "it has no series `up`"
        if not kept:
            return ""
        if is_shared and kind not in self.instances:
            return "it has other targets too"
        jobs = {other: names for other, names in self.jobs.items() if names}
        before = {"jobs": jobs, "instances": self.instances}
        after = {**before, "jobs": {**jobs, kind: [*jobs[kind], job]}}
        return self._trial.find_obstacle(before, after)

    def list_components(self) -> set[str]:
        """Return the installed and the discovered components."""
        found = {*self.jobs, *filter(self.systems.has, (*TEXT_FILES, "certificates"))}
        return {
            name for name, kinds in KINDS.items() if name in self._installed.components or found.intersection(kinds)
        }

    def get_job_names(self) -> dict[str, list[str]]:
        """Return `jobs`, and an unused name for each absent kind whose default name is a job of another kind."""
        taken = {name for names in self.jobs.values() for name in names}
        return {**{kind: [f"no-{kind}"] for kind in JOBS if kind in taken}, **self.jobs}

    def format_record(self) -> str:
        """Return the comment for `parse_installed`."""
        return _RECORD + json.dumps({"jobs": self.jobs, "instances": self.instances}, sort_keys=True)
