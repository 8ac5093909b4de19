# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide how each workload is watched, and say what is missing."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ...base.untrusted import DataError
from ...net.kubernetes_objects import Object
from ...report.model import Note, OpenPoint, Remark
from ..alerts.declarations import find_declaration
from ..assessment.receivers import Health
from ..assessment.stack import Monitor
from . import scraping
from .alerts import select_state
from .evidence import Evidence
from .record import Record
from .telemetry import enable_telemetry
from .workloads import BACKUP, SHIPPER, VAULT, Found, Workload

_TITLES = {VAULT: "Vault", SHIPPER: "Fluent Bit", BACKUP: "the backup CronJob"}


class Watch:
    """The workloads that exist, and those of the record, except the ones in `ignore`."""

    def __init__(self, found: Sequence[Found], earlier: Record, ignore: Collection[str]) -> None:
        known = {(one.kind, str(one)): replace(one) for one in earlier.workloads}
        for workload in (one.workload for one in found):
            before = known.pop((workload.kind, str(workload)), workload)
            workload.job, workload.has_state, workload.server_name = before.job, before.has_state, before.server_name
        everything = sorted([*(one.workload for one in found), *known.values()], key=str)
        self.workloads = [one for one in everything if not one.is_among(ignore)]
        self.ignored = [one for one in everything if one.is_among(ignore)]
        self.found = [one for one in found if one.workload in self.workloads]
        self._lost = [one for one in known.values() if one in self.workloads]
        self._unseen: list[Workload] = []
        self._scraped: list[Workload] = []

    def observe(self, monitor: Monitor) -> None:
        """Note the sources that work. One that has worked stays, because its failure must fire an alert."""
        self._unseen, self._scraped = [], []
        for found in self.found:
            workload = found.workload
            if workload.kind != BACKUP and (job := scraping.find_job(monitor, found)):
                workload.job = job
                self._scraped.append(workload)
            if workload.kind == SHIPPER:
                continue
            if monitor.api.query(select_state(workload)):
                workload.has_state = True
            else:
                self._unseen.append(workload)

    def list_new_configs(self) -> list[tuple[Workload, str]]:
        """Return each Vault that cannot be scraped without a new configuration, which may have secrets."""
        configs = []
        for found in (one for one in self.found if one.config and not one.workload.job):
            # If the configuration is not understood, a scrape shows whether it works.
            with suppress(DataError):
                config = enable_telemetry(found.config, found.api_port)
                if config != found.config:
                    configs.append((found.workload, config))
        return configs

    def list_to_scrape(self, monitor: Monitor) -> list[Workload]:
        """Return the workloads that need our PodMonitor."""
        closed = [vault for vault, _config in self.list_new_configs()]
        jobs = {target.job for target in monitor.targets.values()}
        served = [one for one in self.workloads if one.job in jobs and not one.job.endswith(scraping.name_monitor(one))]
        return [one for one in self.workloads if one.port and one not in closed + served]

    def iter_lines(self, plan: Mapping[str, Any], alerts: Sequence[Object], evidence: Evidence) -> Iterator[str]:
        """Yield the state of each workload. `alerts` has the alerting rules of the plan."""
        for one in self.workloads:
            pods = f" with {len(one.pods)} pods" if len(one.pods) > 1 else ""
            yield f"{_TITLES[one.kind]} {one}{pods}: {self._describe(one, plan, alerts, evidence)}"

    def _describe(self, one: Workload, plan: Mapping[str, Any], alerts: Sequence[Object], evidence: Evidence) -> str:
        """A workload is watched if Prometheus has its series now, and its alert has a receiver that does not fail."""
        if one in self._lost:
            return "MISSING"
        sources = ["kube-state-metrics"] if one.has_state and one not in self._unseen else []
        if one.job in plan["jobs"].get(one.kind, ()):
            if one in self._scraped:
                sources.insert(0, f"the job {one.job}")
            elif not sources:
                return f"NOT WATCHED, because the job {one.job} fails"
        if not sources:
            return "NOT WATCHED"
        if one.kind.replace("-", "_") not in plan["components"]:
            return "NOT WATCHED, because monitoring_rules_components omits it"
        name = find_declaration("watches", one.kind)["alert"]
        rule = next((rule for rule in alerts if rule["alert"] == name), None)
        if not rule:
            return f"NOT WATCHED by {name}, which is disabled or omitted"
        job = {"job": one.job} if one.job else {}
        finding = evidence.judge_alert({**job, **rule["labels"], "alertname": name, "namespace": one.namespace})
        if not finding:
            return f"NOT WATCHED, because {name} reaches no known receiver. Check the routes and the silences."
        if finding.health >= Health.DOUBTFUL:
            return f"NOT WATCHED, because {name} may not arrive. {finding.evidence}"
        return f"watched through {' and '.join(sources)}. {finding.evidence}"

    def iter_remarks(self, monitor: Monitor, applied: Collection[Workload]) -> Iterator[Remark]:
        """Yield an open point for each gap. `applied` are the workloads whose PodMonitor is in the cluster."""
        yield from map(OpenPoint, self._iter_gaps(monitor, applied))
        kinds = [one.kind for one in self.workloads]
        if kinds.count(BACKUP) < kinds.count(VAULT):
            yield Note(
                "Run protect_vault. Not every Vault has a CronJob vault-snapshot, and no other backup is watched."
            )

    def _iter_gaps(self, monitor: Monitor, applied: Collection[Workload]) -> Iterator[str]:
        for one in self._lost:
            yield f"Restore {_TITLES[one.kind]} {one}, or add it to monitoring_kubernetes_ignore. It no longer runs."
        for found in self.found:
            one = found.workload
            if one in self._unseen:
                yield (
                    "Check that kube-state-metrics runs, and is scraped with honorLabels and no enforced namespace. "
                    f"Prometheus has no series {select_state(one)} now."
                )
            if one.kind != BACKUP and not (one.port or one.job):
                yield f"Scrape each pod of {one} every 10 s. Its container has no named port for a PodMonitor."
            if one in self._scraped:
                continue
            if one in applied:
                yield _explain_failed_scrapes(monitor, one)
            elif one.job:
                yield f"Check the targets of the job {one.job}. It no longer scrapes each pod of {one} in time."


def _explain_failed_scrapes(monitor: Monitor, workload: Workload) -> str:
    targets = scraping.list_own_targets(monitor, workload)
    start = f"Let Prometheus scrape each pod of {workload}."
    if not targets:
        return (
            f"{start} The PodMonitor has no targets. Check that the pods run, that Prometheus may list them, and that "
            "ignoreNamespaceSelectors is off."
        )
    errors = [f"{one.instance}: {one.error:.300}" for one in targets if one.error]
    problem = min(errors, default="The known metrics are missing")
    if "x509" in problem:
        return f"{start} {problem}. Set VAULT_CACERT, and VAULT_TLS_SERVER_NAME to a name in the certificate."
    if workload.kind == VAULT:
        return f"{start} {problem}. Check that the pod was restarted with its telemetry, and the NetworkPolicies."
    return f"{start} {problem}. Check the NetworkPolicies, and that Fluent Bit has http_server on."
