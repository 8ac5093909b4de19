# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give each alert the form for pods that its declaration has. The rules still have the default job names."""

from __future__ import annotations

from collections.abc import Iterator

from ..alerts.declarations import Rule, fill, load_declarations
from ..alerts.rules import restrict_instances
from ..alerts.targets import EXPECTED
from ..prometheus.matchers import Labels, format_selector, require
from .record import Record
from .workloads import BACKUP, VAULT, Workload

_POD = "security:expected_pod:info"
"""A pod that should exist. A deleted pod leaves the targets, so ``up == 0`` never sees it."""
_HAS_SCRAPED = "$is_ingesting and on () group(up offset 1m)"
"""A new pod of Prometheus evaluates its rules before it has scraped every target."""


def select_state(workload: Workload) -> str:
    """Return a selector for a series that kube-state-metrics has for a workload."""
    if workload.kind == BACKUP:
        return f"kube_cronjob_created{_select_cronjob(workload)}"
    return f'kube_pod_status_ready{{namespace="{workload.namespace}", pod=~"{workload.name}-[0-9]+", condition="true"}}'


def _select_cronjob(backup: Workload) -> str:
    return format_selector(require({"namespace": backup.namespace, "cronjob": backup.name}))


def _list_cases(record: Record) -> dict[str, list[Labels]]:
    """Return the cases of a declaration's `pods`, with one set of variables for each time that the case applies."""
    workloads = [one for one in reversed(record.workloads) if one.has_state]
    vaults: list[Labels] = [
        {"pods": f'{{namespace="{one.namespace}", pod=~"{one.name}-[0-9]+"}}', "ready": select_state(one)}
        for one in workloads
        if one.kind == VAULT
    ]
    cronjobs: list[Labels] = [
        {"cronjob": _select_cronjob(one), "threshold": f"({one.max_age} * 1)"}
        for one in workloads
        if one.kind == BACKUP
    ]
    conditions = {
        "always": True,
        "with_state": workloads,
        "with_vaults": record.select(VAULT),
        "without_vault_job": record.select(VAULT) and not record.list_jobs(VAULT),
        "with_cronjobs": cronjobs,
        "only_cronjobs": cronjobs and BACKUP not in record.components,
        "cronjobs_and_hosts": cronjobs and BACKUP in record.components,
    }
    once: dict[str, list[Labels]] = {name: [{}] if applies else [] for name, applies in conditions.items()}
    return {**once, "each_vault": vaults, "each_cronjob": cronjobs}


class PodRules:
    """The declarations, as `source`, for the systems of a record, and for a Prometheus in `namespace`."""

    def __init__(self, record: Record, namespace: str) -> None:
        self._containers = record.containers
        self._cases = _list_cases(record)
        # This series exists as long as kube-state-metrics works, even if Vault's namespace is deleted.
        self._state = f'kube_pod_status_ready{{namespace="{namespace}", pod=~"prometheus-.*", condition="true"}}'
        groups = []
        for group in load_declarations()["groups"]:
            rules = [rule for declared in group["rules"] for rule in self._iter_rules(declared)]
            groups.append({**group, "rules": rules})
        self.source = {"groups": groups}
        for vault in record.select(VAULT):
            for pod in vault.pods:
                self.expect_pod(vault.namespace, pod, vault.job)

    def expect_pod(self, namespace: str, pod: str, job: str) -> None:
        """Alert if a pod is missing. The labels are those of its target, so that its alert stays the same."""
        labels = {"namespace": namespace, "pod": pod, "instance": f"{namespace}/{pod}", "job": job}
        self._add_record(_POD, "vector(1)", {name: value for name, value in labels.items() if value})

    def expect_daemons(self, job: str, daemonset: Labels) -> None:
        """Expect one target for each pod of a DaemonSet, so that the removal of a node fires no alert."""
        selector = format_selector(require(daemonset))
        self._add_record(EXPECTED, f"max(kube_daemonset_status_desired_number_scheduled{selector})", {"job": job})

    def _add_record(self, name: str, expression: str, labels: Labels) -> None:
        self.source["groups"][0]["rules"].insert(0, {"record": name, "expr": expression, "labels": labels})

    def _iter_rules(self, declared: Rule) -> Iterator[Rule]:
        rule = dict(declared)
        terms: list[tuple[str, Labels]] = []
        for case, changes in declared.get("pods", {}).items():
            for variables in self._cases[case]:
                rule.update(changes)
                terms += [(term, variables) for term in rule.pop("terms", ())]
        for label, texts in rule.pop("annotations_by_label", {}).items():
            annotations = dict(rule["annotations"])
            for key, text in texts.items():
                annotations[key] = f"{{{{ if $labels.{label} }}}}{text}{{{{ else }}}}{annotations[key]}{{{{ end }}}}"
            rule["annotations"] = annotations
        if rule.get("separate_rule"):
            yield self._add_terms(declared, [])
        yield self._add_terms(rule, terms)

    def _add_terms(self, rule: Rule, terms: list[tuple[str, Labels]]) -> Rule:
        firing = f'ALERTS{{alertname="{rule.get("alert")}", alertstate="firing", namespace!=""}}'
        common = {
            "expected_pod": _POD,
            "has_scraped": _HAS_SCRAPED,
            "state": self._state,
            # The loss of kube-state-metrics must not resolve an alert.
            "firing_without_state": f"{firing} unless on () {self._state}",
        }
        extended = dict(rule)
        # The operator's threshold replaces that of each workload.
        for key, kept in (("expr", {}), ("expr_if_overridden", {"threshold": "$threshold"})):
            parts = [fill(term, {**variables, **kept}) for term, variables in terms]
            if not rule.get("separate_rule"):
                parts.append(restrict_instances(rule.get(key, rule["expr"]), self._containers, "container"))
            extended[key] = fill(" or ".join(parts), common)
        return extended
