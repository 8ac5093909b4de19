# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the rules for the systems that Prometheus sees now, and for those that it has seen before."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ...net.kubernetes_objects import Object, get_field
from ...report.model import Remark
from ..alertmanager.own import HEARTBEAT_ALERTS
from ..alerts.declarations import RuleFile, load_declarations
from ..alerts.rules import check_job_names, get_names
from ..alerts.trial import Trial, list_untried_alerts
from ..assessment.relabeling import get_external_labels
from ..assessment.stack import Monitor
from ..prometheus.coverage import JOBS
from ..prometheus.matchers import Labels
from ..prometheus.plan import describe_selection
from ..prometheus.selection import Installed, Selection
from .alerts import PodRules
from .record import Record
from .servers import Servers
from .workloads import SHIPPER, VAULT, Workload, get_owner

OWN_LABEL = {"collection": "custodes"}
"""The label by which a route tells our alerts from those of the stack."""


@dataclass(frozen=True)
class Wishes:
    """The variables of the role that choose rules. `components` may be ``[auto]``. `for_trial` applies overrides."""

    components: Sequence[str]
    jobs: Mapping[str, Any]
    expected_targets: Mapping[str, Any]
    for_trial: Callable[[RuleFile], RuleFile]


class Choice:
    """Completes `record`, which has the watched workloads. Raises AlertingError.

    Attributes:
        has_heartbeat: whether the stack has an alert of its own that always fires.
    """

    def __init__(self, servers: Servers, monitor: Monitor, wishes: Wishes, record: Record) -> None:
        self._servers, self._monitor, self._wishes, self._record = servers, monitor, wishes, record
        foreign = [rule for rule in monitor.rulebook.rules if rule.labels.get("component") != "prometheus"]
        self.has_heartbeat = any(rule.name in HEARTBEAT_ALERTS for rule in foreign)

    def make_plan(
        self, earlier: Record, rules: Object | None, ignored: Sequence[Workload], report: Callable[[Remark], None]
    ) -> dict[str, Any]:
        """Return the plan for the filter monitoring_rules. `rules` is the installed PrometheusRule of `earlier`."""
        record, monitor, wishes = self._record, self._monitor, self._wishes
        check_job_names(wishes.jobs)
        self._note_jobs_of_pods(earlier, ignored)
        given = {kind: record.list_jobs(kind) for kind in record.jobs}
        given.update({kind: get_names(kind, wishes.jobs) for kind in wishes.jobs})
        installed = Installed(
            _list_proven_alerts(earlier, rules), set(earlier.components), earlier.jobs, earlier.instances
        )
        selection = Selection(monitor.api, installed, self._make_trial(load_declarations(), installed), report)
        selection.choose_jobs(given, (), wishes.expected_targets)
        record.jobs.update({kind: jobs for kind, jobs in selection.jobs.items() if kind not in (VAULT, SHIPPER)})
        record.instances = selection.instances
        # These components end with the last workload that the operator removes.
        record.components = sorted(selection.list_components() - {VAULT, "fluent_bit"})

        # Unlike a discovered component, a planned one gets all alerts, whether they fit or not.
        planned = {one.kind for one in record.workloads if one.has_state} - set(selection.jobs)
        plan = describe_selection(selection, list(monitor.targets.values()), wishes.components, planned, report)
        for kind in (VAULT, SHIPPER):
            plan["jobs"].setdefault(kind, [f"no-{kind}"])
        trial = self._make_trial(self.extend_rules(), installed)
        plan["unfit"] = trial.find_unfit_alerts(plan, plan["components"], report)
        if monitor.unread_notifiers:
            plan["unfit"]["Watchdog"] = f"it always fires, and its routes are unknown ({monitor.unread_notifiers[0]})"
        plan["routes"] = [] if "Watchdog" in dict(installed.alerts) else [one.config_text for one in monitor.notifiers]
        plan["external_labels"] = get_external_labels(monitor.config)
        return plan

    def _make_trial(self, source: RuleFile, installed: Installed) -> Trial:
        wishes = self._wishes
        return Trial(self._monitor.api, wishes.for_trial(source), installed.alerts, wishes.expected_targets)

    def _note_jobs_of_pods(self, earlier: Record, ignored: Sequence[Workload]) -> None:
        """Choose the jobs that `Selection` would get wrong."""
        record, monitor = self._record, self._monitor
        for kind in JOBS:
            targets = monitor.list_targets(kind)
            jobs = {one.job for one in targets}
            containers = {one.labels.get("container", "") for one in targets}
            is_shared = any(one.job in jobs and one not in targets for one in monitor.targets.values())
            if kind in (VAULT, SHIPPER):
                # A second job for the same pod would show two leaders.
                workloads = [*record.workloads, *ignored]
                jobs -= {one.job for one in targets if any(workload.owns(one) for workload in workloads)}
            elif kind in earlier.containers or (is_shared and any(containers)):
                # The job also scrapes a sidecar. The addresses of pods change, so they cannot tell the two apart.
                record.containers[kind] = sorted(containers.union(earlier.containers.get(kind, ())))
            else:
                continue
            record.jobs[kind] = sorted(jobs.union(earlier.jobs.get(kind, ())))

    def extend_rules(self) -> Mapping[str, Any]:
        """Return the source of the rules. Call `make_plan` first."""
        servers, record = self._servers, self._record
        rules = PodRules(record, servers.kubectl.namespace)
        for pod in servers.prometheus + servers.alertmanagers:
            owner = pod.namespace, pod.name.rpartition("-")[0]
            jobs = {one.job for one in self._monitor.list_targets(pod.kind) if get_owner(one) == owner}
            if jobs:
                rules.expect_pod(pod.namespace, pod.name, min(jobs))
        for job, daemonset in self._iter_daemonsets():
            rules.expect_daemons(job, daemonset)
        return rules.source

    def _iter_daemonsets(self) -> Iterator[tuple[str, Labels]]:
        """Yield each job whose targets may be the pods of one DaemonSet. If they are not, the rule has no result."""
        for kind in sorted({"node", SHIPPER} - set(self._wishes.expected_targets)):
            for job in self._record.list_jobs(kind):
                owners = {get_owner(one) for one in self._monitor.targets.values() if one.job == job}
                if len(owners) == 1 and all(owner := owners.pop()):
                    yield job, dict(zip(("namespace", "daemonset"), owner))


def list_alerts(rules: Object | None) -> list[Object]:
    """Return the alerting rules of a PrometheusRule."""
    groups = get_field(rules, "spec", "groups") or ()
    return [rule for group in groups for rule in group.get("rules", ()) if "alert" in rule]


def _list_proven_alerts(earlier: Record, rules: Object | None) -> set[tuple[str, str]]:
    """Return the installed alerts, except those whose needs no run could check, because there was no job."""
    untried = list_untried_alerts(load_declarations(), [kind for kind in JOBS if earlier.list_jobs(kind)])
    return {(one["alert"], one["labels"]["severity"]) for one in list_alerts(rules) if one["alert"] not in untried}
