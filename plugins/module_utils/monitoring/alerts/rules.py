# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Select the alert rules for one Prometheus server from the complete rule file."""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Mapping
from typing import Any

from ...base.errors import AlertingError
from .declarations import find_declaration, list_rules
from .names import LABELS

DEFAULT_COMPONENT = "prometheus"
"""The component whose rules are installed on every Prometheus server."""

# The label pattern is Prometheus' model.LabelNameRE. The job pattern is strict because job names are inserted into
# PromQL strings without escaping.
_LABEL_NAME = re.compile(r"[a-zA-Z_][a-zA-Z0-9_]*\Z")
JOB_NAME = re.compile(r"[a-zA-Z0-9 _.:/-]+\Z")
_JOB_MATCHER = re.compile(r'\bjob(=~?) ?"([^"]*)"')
# Labels that route alerts or distinguish them. A rule fails if two of its alerts get the same labels.
_RESERVED = {"alertname", "severity", "component", "instance", "job", "namespace", "pod", *LABELS.split("|")}


def components(source: Mapping[str, Any]) -> set[str]:
    """Return the components that have rules in the rule file."""
    return {_get_component(rule) for group in source["groups"] for rule in group["rules"]}


def _get_component(rule: Mapping[str, Any]) -> str:
    # Rules from other roles need no component label, because their rule files are installed completely or not at all.
    component: str = rule["labels"].get("component", DEFAULT_COMPONENT)
    return component


def jobs(source: Mapping[str, Any]) -> set[str]:
    """Return the job names that the expressions in the rule file use."""
    return {job for rule in list_rules(source) for job in find_jobs(rule["expr"])}


def find_jobs(expression: str) -> set[str]:
    """Return the job names that an expression uses."""
    return {name for _operator, names in _JOB_MATCHER.findall(expression) for name in names.split("|")}


def get_names(job: str, job_names: Mapping[str, Any]) -> list[Any]:
    """Return the actual names of a job in the rule file. A value of `job_names` is one name or a list of names."""
    names = job_names.get(job, job)
    return list(names) if isinstance(names, list) else [names]


def select(
    source: Mapping[str, Any],
    enabled_components: Collection[str],
    job_names: Mapping[str, Any],
    prometheus: str,
    labels: Mapping[str, Any],
    discovered: Mapping[str, Any] | None = None,
) -> dict[str, Any]:
    """Return the rules for one Prometheus.

    Args:
        source: the content of a rule file. Rules without a `component` label are always kept.
        enabled_components: the components that this Prometheus monitors; `prometheus` is always included.
        job_names: the actual job names, keyed by the job names in the source.
        prometheus: the name of this Prometheus, for the `prometheus` label on the alerts about the server itself.
            Two servers that share an Alertmanager need separate heartbeats.
        labels: additional labels for every alert.
        discovered: the defaults for `job_names`. Several of them may have the same name.

    Returns:
        The content of a new rule file. The source is not modified.

    Raises:
        AlertingError: an unknown component or job, an invalid name, or the same name for two jobs.
    """
    reject_unknown("component", enabled_components, components(source))
    reject_unknown("job", job_names, jobs(source))
    check_job_names(job_names)
    _reject_duplicate_jobs(jobs(source), job_names)
    check_labels(labels)

    job_names = {**(discovered or {}), **job_names}
    selected_components = {*enabled_components, DEFAULT_COMPONENT}
    groups = []
    for group in source["groups"]:
        rules = [rule for rule in group["rules"] if _get_component(rule) in selected_components]
        groups.append({**group, "rules": [_customize_rule(rule, job_names, prometheus, labels) for rule in rules]})
    return {"groups": groups}


def check_job_names(job_names: Mapping[str, Any]) -> None:
    """Raise AlertingError unless these names can be inserted into expressions."""
    for job, value in job_names.items():
        names = get_names(job, job_names)
        if not names or not all(isinstance(name, str) and JOB_NAME.match(name) for name in names):
            raise AlertingError(f"{value!r} is not a valid job name for rules: use letters, digits, spaces and _.:/-")


def check_labels(labels: Mapping[str, Any], allowed: Collection[str] = ()) -> None:
    """Raise AlertingError unless these labels can be added to an alert. `allowed` has reserved names to accept."""
    for name, value in labels.items():
        if name == "cluster":
            raise AlertingError(
                "Cannot add the label cluster to alerts, because it would replace the cluster of each target. Add it "
                "to the targets instead."
            )
        if name == "severity" and name not in allowed:
            raise AlertingError(
                "'severity' is not a valid label name here. To rename a severity, set monitoring_rules_labels: "
                "{severity: {critical: page}}."
            )
        if not _LABEL_NAME.match(str(name)) or name.startswith("__") or name in _RESERVED.difference(allowed):
            raise AlertingError(
                f"{name!r} is not a valid label name: use letters, digits and _, do not start with a digit or "
                f"__, and do not use {', '.join(sorted(_RESERVED))}."
            )
        if not isinstance(value, str):
            raise AlertingError(f"The label {name} has the value {value!r}, which is not a string. Put it in quotes.")


def _customize_rule(
    rule: Mapping[str, Any], job_names: Mapping[str, str], prometheus: str, labels: Mapping[str, str]
) -> dict[str, Any]:
    declaration = find_declaration("alert", rule.get("alert", ""))
    server = {"prometheus": prometheus} if "prometheus" in declaration.get("per", ()) else {}
    extra_labels = {**labels, **server} if "alert" in rule else {}
    return {**rule, "expr": rename_jobs(rule["expr"], job_names), "labels": {**rule["labels"], **extra_labels}}


def restrict_instances(expression: str, instances: Mapping[str, Collection[str]], label: str = "instance") -> str:
    """Return an expression in which each matcher for one of these jobs selects only these values of a label."""
    for job, names in instances.items():
        pattern = json.dumps("|".join(map(re.escape, names)), ensure_ascii=False)
        expression = expression.replace(f'job="{job}"', f'job="{job}", {label}=~{pattern}')
    return expression


def rename_jobs(expression: str, job_names: Mapping[str, Any]) -> str:
    """Return an expression with the actual job names."""

    def matcher(match: re.Match[str]) -> str:
        names = [name for job in match[2].split("|") for name in get_names(job, job_names)]
        if names == match[2].split("|"):
            return match[0]
        if match[1] == "=" and len(names) == 1:
            return f'job="{names[0]}"'
        # The dot is the only character in a job name that is special in regular expressions.
        return f'job=~"{"|".join(names).replace(".", "[.]")}"'

    return _JOB_MATCHER.sub(matcher, expression)


def _reject_duplicate_jobs(known_names: Collection[str], job_names: Mapping[str, str]) -> None:
    """Reject duplicate job names, because each job's rules would match the other job's targets."""
    jobs_by_name: dict[str, list[str]] = {}
    for job in sorted(known_names):
        for name in get_names(job, job_names):
            jobs_by_name.setdefault(name, []).append(job)
    for name, source_jobs in jobs_by_name.items():
        if len(source_jobs) > 1:
            raise AlertingError(
                f"The jobs {' and '.join(source_jobs)} would both have the name {name!r}, and the rules of each would "
                "match the other's targets. Make Prometheus scrape them as two jobs, and give each job its own name."
            )


def reject_unknown(kind: str, names: Collection[str], known_names: Collection[str]) -> None:
    """Raise AlertingError with the valid values if a name is not one of them."""
    unknown = sorted(set(map(str, names)) - set(known_names))
    if unknown:
        raise AlertingError(
            f"Unknown {kind} {', '.join(map(repr, unknown))}. Valid values: {', '.join(sorted(known_names))}."
        )
