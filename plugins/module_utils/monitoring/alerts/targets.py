# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the labels of scrape targets, and record how many targets each job should have.

Source of the format: Prometheus' documentation, "Configuration", <scrape_config>.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ...base.errors import AlertingError
from .rules import DEFAULT_COMPONENT, get_names, jobs, reject_unknown

EXPECTED = "security:job_targets:expected"
"""The recorded series that MonitoringTargetVanished compares with the actual number of targets."""

ScrapeConfig = Mapping[str, Any]


def check_cluster_labels(scrape_configs: Sequence[ScrapeConfig], job_names: Mapping[str, str]) -> None:
    """Raise AlertingError if a static Vault target has no `cluster` label. `job_names` has the actual job names."""
    vault_jobs = {name: job for job in ("vault", "vault-health") for name in get_names(job, job_names)}
    for config in scrape_configs:
        job = vault_jobs.get(config.get("job_name", ""))
        for group in config.get("static_configs", []) if job else []:
            if group.get("targets") and not group.get("labels", {}).get("cluster"):
                raise AlertingError(
                    f"The targets of the job {job} have no cluster label, so one Vault cluster could hide the failure "
                    f"of another. Group the targets by cluster in monitoring_rules_targets: {{{job}: {{prod: [...]}}}}."
                    " Nothing was changed."
                )


def count_expected(
    source: Mapping[str, Any],
    job_names: Mapping[str, str],
    scrape_configs: Sequence[ScrapeConfig],
    other_jobs: bool,
    declared: Mapping[str, Any],
) -> dict[str, int]:
    """Return the minimum number of targets by actual job name. Jobs with an unknown number are omitted.

    Args:
        source: the content of the rule file.
        job_names: the actual job names, keyed by the job names in the source.
        scrape_configs: the known scrape jobs.
        other_jobs: whether Prometheus may have further jobs.
        declared: the operator's numbers, keyed by the job names in the source. They take precedence.

    Raises:
        AlertingError: an unknown job, or an invalid number.
    """
    reject_unknown("job", declared, jobs(source))
    configs = {config.get("job_name"): config for config in scrape_configs}
    counts = {}
    jobs_by_name = {name: job for job in sorted(jobs(source)) for name in get_names(job, job_names)}
    for name, job in jobs_by_name.items():
        if job in declared:
            if not str(declared[job]).isdecimal():
                raise AlertingError(f"The expected number of targets for {job} is {declared[job]!r}, not 0 or more.")
            counts[name] = int(declared[job])
        elif name not in configs and not other_jobs:
            counts[name] = 0
        elif name in configs and not any(key.endswith("_sd_configs") for key in configs[name]):
            groups = configs[name].get("static_configs", [])
            # Prometheus scrapes a target only once if it is listed twice with the same labels.
            counts[name] = sum(len(set(group.get("targets", []))) for group in groups)
    return counts


def add_expected(rule_file: Mapping[str, Any], counts: Mapping[str, int]) -> dict[str, Any]:
    """Return the rule file with one recording rule per job, at the start of the first group."""
    records = [
        {"record": EXPECTED, "expr": f"vector({count})", "labels": {"job": job, "component": DEFAULT_COMPONENT}}
        for job, count in counts.items()
    ]
    first, *others = rule_file["groups"]
    return {"groups": [{**first, "rules": [*records, *first["rules"]]}, *others]}
