# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that a running Prometheus has the targets and the series that the installed rules read.

A rule without series never fires, and a target that cannot be scraped looks like an outage. The check reads one
representative series for each source of metrics, because many series exist only after a failure.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from ..base.errors import AlertingError
from .prometheus import Prometheus, Target
from .rules import get_names

WAIT_SECONDS = 20.0
"""Time for the discovery, one scrape interval of the role, and its scrape timeout."""
DISCOVERY_SECONDS = 7.0
"""Prometheus applies new targets every five seconds, and reports the time of a reload in whole seconds."""
_MAX_NAMES = 5


class Job(NamedTuple):
    """A scrape job that the rules name.

    Attributes:
        component: the component whose rules read the job.
        required_by: the components that need the job. For the others, it is optional.
        series: a series that each target exports.
        advice: the setting that adds the series.
        instance: a pattern for the targets, if unrelated targets export the same series.
    """

    component: str
    required_by: tuple[str, ...]
    series: str
    advice: str
    instance: str = ".*"


JOBS = {
    "prometheus": Job(
        "prometheus", ("prometheus",), "prometheus_config_last_reload_successful", "Scrape /metrics of Prometheus."
    ),
    "node": Job(
        "prometheus",
        ("host_detection", "fluent_bit"),
        "node_filesystem_avail_bytes",
        "The targets must run node_exporter with its filesystem collector.",
    ),
    "alertmanager": Job(
        "alertmanager",
        ("alertmanager",),
        "alertmanager_config_last_reload_successful",
        "Scrape /metrics of Alertmanager.",
    ),
    "vault": Job(
        "vault",
        ("vault",),
        "vault_core_unsealed",
        'Each node needs the top-level block telemetry { prometheus_retention_time = "24h", disable_hostname = true }, '
        "and unauthenticated_metrics_access in the telemetry block of its listener.",
    ),
    "vault-health": Job(
        "vault", (), "probe_http_status_code", "blackbox_exporter needs the module vault_health.", ".*/v1/sys/health.*"
    ),
    "fluent-bit": Job(
        "fluent_bit",
        ("fluent_bit",),
        "fluentbit_output_proc_records_total",
        "Scrape /api/v2/metrics/prometheus, and set fluent_bit_metrics_listen to an address that Prometheus can reach.",
    ),
    "loki": Job("loki", ("loki",), "loki_request_duration_seconds_count", "Scrape /metrics of Loki."),
    "loki-ready": Job("loki", (), "probe_success", "blackbox_exporter needs the module http_2xx.", ".*:3100/ready"),
}

_TEXTFILE = "Run {}, and scrape a node_exporter whose --collector.textfile.directory contains its metrics file."
SERIES = {
    "certificates": (
        (
            "certmanager_certificate_expiration_timestamp_seconds or x509_cert_not_after "
            "or probe_ssl_earliest_cert_expiry or spire_server_manager_x509_ca_rotate_expiration"
        ),
        "Scrape cert-manager, x509-certificate-exporter, SPIRE, or an HTTPS probe of blackbox_exporter.",
    ),
    "vault_snapshot": (
        "vault_snapshot_last_run_timestamp_seconds or vault_snapshot_last_success_timestamp_seconds",
        _TEXTFILE.format("the role vault_snapshot"),
    ),
    "host_detection": ("host_detection_last_run_timestamp_seconds", _TEXTFILE.format("the role host_detection")),
    "dr_drill": ("custodes_drill_last_run_timestamp_seconds", _TEXTFILE.format("a drill with dr_drill_metrics_file")),
    "vault_canary": ("vault_canary_last_run_timestamp_seconds", _TEXTFILE.format("the role vault_canary")),
}
"""The expression and the advice for each component whose rules accept any job."""


def describe_gaps(
    server: Prometheus,
    components: Collection[str],
    job_names: Mapping[str, Any],
    wait: float = WAIT_SECONDS,
    clock: Callable[[], float] = time.time,
    sleep: Callable[[float], None] = time.sleep,
    new_jobs: Collection[str] = (),
) -> list[str]:
    """Return a warning for each gap. A failed request is a warning too, because the rules are installed.

    Args:
        components: the components whose rules are installed.
        job_names: the actual job names, keyed by the job names in the rules.
        wait: maximum seconds to wait for the first scrapes after a reload.
        new_jobs: the jobs to skip, because a dry run has not added them.
    """
    warnings: list[str] = []
    try:
        config = server.get_config_text()
        warnings += _describe_replica_labels(config)
        targets, pending = _wait_for_scrapes(server, config, wait, clock, sleep)
        for job in (job for job, source in JOBS.items() if source.component in components):
            is_required = any(component in components for component in JOBS[job].required_by)
            names = [name for name in get_names(job, job_names) if name not in new_jobs]
            warnings += _describe_job(server, job, names, is_required, targets, pending)
        missing = [name for name in SERIES if name in components and not server.find_instances(SERIES[name][0])]
    except AlertingError as error:
        return [*warnings, f"Cannot check that Prometheus has the series that the rules read: {error}"]
    if pending:
        unknown = f", and has no series for {', '.join(missing)} so far" if missing else ""
        warnings.append(
            f"Prometheus has not scraped all targets of these jobs yet{unknown}: "
            f"{_join({target.job for target in pending})}. Run the role again to check their series."
        )
        return warnings
    return warnings + [
        f"Prometheus has no series {SERIES[name][0]}, which the rules for {name} read. {SERIES[name][1]} If you do not "
        f"use {name}, remove it from monitoring_rules_components."
        for name in missing
    ]


def _wait_for_scrapes(
    server: Prometheus, config: str, wait: float, clock: Callable[[], float], sleep: Callable[[float], None]
) -> tuple[list[Target], set[Target]]:
    """Return all targets, and those that still have no result."""
    deadline, loaded_at = clock() + wait, server.get_config_status().loaded_at or 0
    pools = {name.strip("'\"") for name in re.findall(r"(?m)^- job_name: (.*)$", config)}
    while True:
        # Prometheus stores `up` together with the other series of a scrape.
        scraped = server.find_instances("up")
        targets = server.list_targets()
        pending = {target for target in targets if (target.job, target.instance) not in scraped}
        may_grow = "\nscrape_config_files:" in config or bool(pools - {target.pool for target in targets})
        is_discovering = may_grow and clock() < loaded_at + DISCOVERY_SECONDS
        # The reload may have fixed an earlier error.
        has_old_error = any(target.error and target.scraped_at < loaded_at for target in targets)
        if not (pending or is_discovering or has_old_error) or clock() >= deadline:
            return targets, pending
        sleep(1)


def _describe_job(
    server: Prometheus,
    job: str,
    names: Sequence[str],
    is_required: bool,
    targets: Sequence[Target],
    pending: Collection[Target],
) -> Iterator[str]:
    source = JOBS[job]
    exported = server.find_instances(source.series)
    for name in names:
        own = [target for target in targets if target.job == name]
        if failed := [target for target in own if target.error]:
            yield (
                f"Prometheus cannot scrape {_join({target.instance for target in failed})} (job {name}), so the alerts "
                f"report an outage. The error of {failed[0].instance:.200}: {failed[0].error:.300}. {source.advice}"
            )
        working = {target.instance for target in own if not target.error and target not in pending}
        if incomplete := {instance for instance in working if (name, instance) not in exported}:
            yield (
                f"Prometheus has no series {source.series} from {_join(incomplete)} (job {name}), so the alerts that "
                f"read the metrics of these targets do not work. {source.advice}"
            )
        # Federation and remote write add series without a target.
        if own or any(found == name for found, _instance in exported):
            continue
        others = {found for found, instance in exported if re.fullmatch(source.instance, instance)} - {*names, ""}
        problem = f"Prometheus has no target of the job {name}, so the alerts for that job do not work."
        if others:
            yield (
                f"{problem} These jobs have the series {source.series}: {_join(others)}. To use them, set "
                f"monitoring_rules_jobs: {{{job}: [{_join(others)}]}}."
            )
        elif is_required:
            unused = f" If you do not use {source.component}, remove it from monitoring_rules_components."
            yield (
                f"{problem} Add the job to monitoring_rules_targets or to your own configuration, or set its name in "
                f"monitoring_rules_jobs.{'' if source.component == 'prometheus' else unused}"
            )


def _describe_replica_labels(config: str) -> Iterator[str]:
    """Yield a warning for each replica label that stays on the alerts. `config` is YAML as Prometheus formats it."""
    labels = "".join(re.findall(r"(?m)^  external_labels:\n((?:    .*\n)*)", config))
    relabeling = "".join(re.findall(r"(?m)^  alert_relabel_configs:\n((?:  [- ].*\n)*)", config))
    for label in re.findall(r"(?m)^    (prometheus_replica|replica|__replica__):", labels):
        if "replica" not in relabeling:
            yield (
                f"Prometheus adds the external label {label} to its alerts, so Alertmanager gets a different alert "
                f"from each replica, and can notify twice. Add {{action: labeldrop, regex: {label}}} to "
                "alerting.alert_relabel_configs in prometheus.yml."
            )


def _join(names: Collection[str]) -> str:
    more = f" and {len(names) - _MAX_NAMES} more" if len(names) > _MAX_NAMES else ""
    return ", ".join(name[:200] for name in sorted(names)[:_MAX_NAMES]) + more
