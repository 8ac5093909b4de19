# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Extend the rules for the ways in which pods and CronJobs fail. They still have the default job names."""

from __future__ import annotations

import copy
import re
from collections.abc import Mapping, Sequence
from typing import Any

from ...net.kubernetes_objects import Object
from ..alerts.rules import restrict_instances
from ..alerts.targets import EXPECTED
from ..prometheus.matchers import Labels, format_selector, require
from .record import Record
from .workloads import BACKUP, VAULT, Workload

_POD = "security:expected_pod:info"
"""A pod that should exist. A deleted pod leaves the targets, so ``up == 0`` never sees it."""
_IS_INGESTING = "and on () time() - max(timestamp(up)) < 70"
_HAS_STARTED = f"{_IS_INGESTING} and on () group(up offset 1m)"
"""A new pod of Prometheus evaluates its rules before it has scraped every target."""
_DOWN = {"prometheus": "PrometheusDown", "alertmanager": "AlertmanagerDown", VAULT: "VaultDown"}
_STATE_JOB = "kube-state-metrics"


def select_state(workload: Workload) -> str:
    """Return a selector for a series that kube-state-metrics has for a workload."""
    if workload.kind == BACKUP:
        return f"kube_cronjob_created{_select_cronjob(workload)}"
    return f'kube_pod_status_ready{{namespace="{workload.namespace}", pod=~"{workload.name}-[0-9]+", condition="true"}}'


def _select_cronjob(backup: Workload) -> str:
    return format_selector(require({"namespace": backup.namespace, "cronjob": backup.name}))


class PodRules:
    """A copy of the rule file `source` for the systems of a record, and for a Prometheus in `namespace`."""

    def __init__(self, source: Mapping[str, Any], record: Record, namespace: str) -> None:
        self.source = copy.deepcopy(source)
        self._record = record
        self._rules = [rule for group in self.source["groups"] for rule in group["rules"]]
        # This series exists as long as kube-state-metrics works, even if Vault's namespace is deleted.
        self._state = f'kube_pod_status_ready{{namespace="{namespace}", pod=~"prometheus-.*", condition="true"}}'
        for rule in self._rules:
            if rule.get("alert") != "Watchdog":
                rule["expr"] = rule["expr"].replace(_IS_INGESTING, _HAS_STARTED)
            rule["expr"] = restrict_instances(rule["expr"], record.containers, "container")
        self._watch_vaults()
        self._watch_backups()
        for kind, alert in _DOWN.items():
            missing = f'{_POD}{{job="{kind}"}} unless on (namespace, pod) up{{job="{kind}"}}'
            self._add_term(alert, f"{missing} {_HAS_STARTED}")
        if any(one.has_state for one in record.workloads):
            silence = _label(_label(f"0 * absent(group({self._state}))", "job", _STATE_JOB), "instance", "Kubernetes")
            self._add_term("MonitoringTargetDown", f"{silence} {_HAS_STARTED}")

    def expect_pod(self, namespace: str, pod: str, job: str) -> None:
        """Alert if a pod is missing. The labels are those of its target, so that its alert stays the same."""
        labels = {"namespace": namespace, "pod": pod, "instance": f"{namespace}/{pod}", "job": job}
        self._add_record(_POD, "vector(1)", {name: value for name, value in labels.items() if value})

    def expect_daemons(self, job: str, daemonset: Labels) -> None:
        """Expect one target for each pod of a DaemonSet, so that the removal of a node fires no alert."""
        selector = format_selector(require(daemonset))
        self._add_record(EXPECTED, f"max(kube_daemonset_status_desired_number_scheduled{selector})", {"job": job})

    def _watch_vaults(self) -> None:
        vaults = self._record.select(VAULT)
        if vaults and not self._record.list_jobs(VAULT):
            rule = self._get_alert("VaultDown")
            rule["expr"] = re.sub(r"\s+or absent\(.*", "", rule["expr"])
        for vault in vaults:
            for pod in vault.pods:
                self.expect_pod(vault.namespace, pod, vault.job)
            if vault.has_state:
                # The readiness also shows a pod that has lost its data, or that has no telemetry.
                self._add_term(
                    "VaultDown",
                    f'{_POD}{{namespace="{vault.namespace}", pod=~"{vault.name}-[0-9]+"}} '
                    f"unless on (namespace, pod) {select_state(vault)} == 1 "
                    # A single scrape of kube-state-metrics would last for longer than the alert's `for`.
                    f"unless on (namespace, pod) {select_state(vault)} offset 15s == 1 "
                    f"unless on (namespace, pod) min_over_time(security:vault_unsealed:bool[1m]) == 0 "
                    f"and on () {self._state}",
                )
        if vaults:
            self._add_term(
                "VaultDown", f'{_POD}{{job=""}} and on (namespace, pod) ({self._select_unseen("VaultDown")})'
            )
            description = "The pod is missing, is not ready, or does not answer scrapes. It may be sealed."
            self._describe("VaultDown", "pod", description=description)

    def _watch_backups(self) -> None:
        backups = [one for one in self._record.select(BACKUP) if one.has_state]
        if not backups:
            return
        for backup in backups:
            for reason, term in self._list_backup_terms(backup):
                self._add_term("VaultSnapshotStale", _label(f"max by (namespace, cronjob) ({term})", "reason", reason))
        unseen = self._select_unseen("VaultSnapshotStale")
        self._add_term("VaultSnapshotStale", f"group by (namespace, cronjob, reason) ({unseen})")
        self._describe(
            "VaultSnapshotStale",
            "cronjob",
            summary="The backup CronJob {{ $labels.namespace }}/{{ $labels.cronjob }} is {{ $labels.reason }}.",
            description="If Vault is lost, all changes since the last successful Job are lost.",
        )
        missing = self._get_alert("VaultSnapshotMetricsMissing")
        if BACKUP not in self._record.components:
            # No agent on a host reports.
            missing["expr"] = missing["expr"].rpartition(" or ")[2]
            self._get_alert("VaultSnapshotStale")["for"] = "30s"
        silence = _label(f"absent(group({self._state}))", "exporter", _STATE_JOB)
        self._add_term(missing["alert"], f"{silence} {_HAS_STARTED}")
        self._describe(missing["alert"], "exporter", description=f"{_STATE_JOB} does not report the backup CronJob.")

    def _list_backup_terms(self, backup: Workload) -> Sequence[tuple[str, str]]:
        """A stuck Job blocks the next ones, so its CronJob becomes overdue."""
        selector, created = _select_cronjob(backup), select_state(backup)
        success = f"(kube_cronjob_status_last_successful_time{selector} or {created})"
        return (
            # An override replaces a product in parentheses.
            ("overdue", f"time() - {success} > ({backup.max_age} * 1)"),
            ("suspended", f"kube_cronjob_spec_suspend{selector} == 1"),
            ("deleted", f"absent({created}) and on () {self._state}"),
        )

    def _select_unseen(self, alert: str) -> str:
        """Select the firing alerts while kube-state-metrics is down, because that must not resolve them."""
        return f'ALERTS{{alertname="{alert}", alertstate="firing", namespace!=""}} unless on () {self._state}'

    def _get_alert(self, name: str) -> Object:
        return next(rule for rule in self._rules if rule.get("alert") == name)

    def _add_term(self, alert: str, term: str) -> None:
        """Put the term first, because an override can remove the end of an expression."""
        rule = self._get_alert(alert)
        rule["expr"] = f"{term} or {rule['expr']}"

    def _add_record(self, name: str, expression: str, labels: Labels) -> None:
        self.source["groups"][0]["rules"].insert(0, {"record": name, "expr": expression, "labels": labels})

    def _describe(self, alert: str, label: str, **texts: str) -> None:
        """Replace annotations for the alerts that have a label."""
        annotations = self._get_alert(alert)["annotations"]
        for key, text in texts.items():
            annotations[key] = f"{{{{ if $labels.{label} }}}}{text}{{{{ else }}}}{annotations[key]}{{{{ end }}}}"


def _label(expression: str, name: str, value: str) -> str:
    return f'label_replace({expression}, "{name}", "{value}", "", "")'
