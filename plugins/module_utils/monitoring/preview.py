# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Predict what Prometheus would do with the rules, before any file is written."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Collection, Mapping
from fnmatch import fnmatchcase
from functools import partial
from pathlib import Path
from typing import Any

from ..base.errors import AlertingError
from .coverage import describe_gaps
from .prometheus import Prometheus
from .rule_inputs import find_alerts_without_series, list_metrics

_AFTER_EVENT = re.compile(
    r"(prometheus|alertmanager|loki|fluentbit|vault(?=_audit)|host_detection)_.*(?:fail|error|discard|drop|findings)"
)
"""Series that may exist only after a failure. Any other series with the same prefix shows that their source works."""
_ABSENCE_ALERTS = {
    "HostDetectionMissing": "host_detection_last_run_timestamp_seconds",
    "LogPipelineOutputMissing": "fluentbit_output_proc_records_total",
    "VaultCanarySilent": "vault_canary_last_run_timestamp_seconds",
    "VaultSnapshotMetricsMissing": "security:vault_snapshot_success:timestamp_seconds",
}
"""The series that each of these alerts expects after an `unless`."""


def preview(server: Prometheus, options: Mapping[str, Any], warn: Callable[[str], None]) -> list[str]:
    """Warn about each gap, and return the alerts without series. Raises AlertingError if the real run would fail."""
    rules = [rule for group in options["groups"] for rule in group["rules"]]
    rules = [{**rule, "expr": _ABSENCE_ALERTS.get(rule.get("alert"), rule["expr"])} for rule in rules]
    new_jobs = set(options["written_jobs"])
    try:
        config = server.get_config_text()
        new_jobs -= {target.pool for target in server.list_targets()}
        for warning in describe_gaps(server, options["components"], options["job_names"], new_jobs=new_jobs):
            warn(warning)
        series = server.find_metrics(list_metrics(rules))
    except AlertingError as error:
        warn(f"Cannot read the existing series: {error}")
        if not options["install"]:
            return []
        config, series = "", set()
    if options["install"]:
        series = {(name, job) for name, job in series if job in options["written_jobs"]}
    if new_jobs:
        warn(
            f"Prometheus does not scrape these jobs yet: {', '.join(sorted(new_jobs))}. The check assumes that their "
            "targets work, and cannot see their text files or probed certificates."
        )
    alerts = find_alerts_without_series(rules, partial(_has_series, series, new_jobs))
    if alerts:
        warn(
            f"These alerts would have no series, so they would fire because of that, or never: {', '.join(alerts)}. "
            "Add their sources, or disable them with monitoring_rules_components or monitoring_rules_overrides."
        )
    if not options["install"]:
        for group in options["groups"]:
            _check_rule_file(server, config, Path(options["directory"], f"{group['name']}.yml"), warn)
    return alerts


def _has_series(series: Collection[tuple[str, str]], new_jobs: Collection[str], metric: str, job: str) -> bool:
    if any(_would_export(new_job, metric, job) for new_job in new_jobs):
        return True
    names = {name for name, found in series if re.fullmatch(job or ".*", found)}
    if source := _AFTER_EVENT.match(metric):
        return any(name.startswith(source[1]) for name in names)
    return metric in names


def _would_export(new_job: str, metric: str, job: str) -> bool:
    if job:
        return bool(re.fullmatch(job, new_job))
    prefix = metric.partition("_")[0]
    # Without a job matcher, a vault_ metric is from a text file.
    return metric == "up" or (prefix != "vault" and prefix in new_job.replace("-", ""))


def _check_rule_file(server: Prometheus, config: str, path: Path, warn: Callable[[str], None]) -> None:
    section = "".join(re.findall(r"(?m)^rule_files:\n((?:- .*\n)*)", config))
    patterns = [line[2:].strip("'\"") for line in section.splitlines()]
    candidates = [pattern for pattern in patterns if fnmatchcase(path.name, os.path.basename(pattern))]
    if any(path.resolve().match(os.path.realpath(pattern)) for pattern in candidates):
        return
    if path.exists() and path.name in map(os.path.basename, server.get_config_status().rules):
        return
    problem = f"The loaded rule_files of Prometheus ({', '.join(patterns) or 'none'}) do not cover {path.parent}/*.yml."
    config_path = server.get_config_path()
    shares_paths = os.path.isabs(config_path) and os.path.exists(config_path)
    if shares_paths or not candidates:
        raise AlertingError(f"{problem} Nothing was changed. Add this pattern to rule_files, and reload Prometheus.")
    warn(f"{problem} The real run fails, unless one of them is that directory, such as its mount in a container.")
