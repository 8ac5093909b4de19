# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Report if a running Prometheus lacks the components or the jobs that the installed rules name."""

from __future__ import annotations

import re
import time
from collections.abc import Collection, Iterator, Mapping
from typing import Any

from ...base.errors import AlertingError
from ...base.text import join_names
from ...base.waiting import attempts
from ...report.model import Note, OpenPoint, Remark
from ..alerts.rules import DEFAULT_COMPONENT, get_names
from ..assessment.discovery import Systems, discover
from .api import Prometheus, Target

WAIT_SECONDS = 75.0
"""Time for the service discovery, and for the default scrape interval and timeout of Prometheus."""
DISCOVERY_SECONDS = 7.0
"""Prometheus applies new targets every five seconds, and reports the time of a reload in whole seconds."""
_LOOKBACK_SECONDS = 300
"""A query does not find an older sample, so a target with a longer interval would seem to be new for ever."""
_MAX_NAMES = 5

KINDS = {
    "prometheus": ("prometheus",),
    "alertmanager": ("alertmanager",),
    "grafana": ("grafana",),
    "vault": ("vault", "vault-health"),
    "fluent_bit": ("fluent-bit",),
    "loki": ("loki", "loki-ready"),
    "certificates": ("certificates", "cert-manager", "spire-server", "spire-agent", "x509-certificate-exporter"),
    "vault_snapshot": ("vault_snapshot",),
    "host_detection": ("host_detection",),
    "dr_drill": ("dr_drill",),
    "vault_canary": ("vault_canary",),
}
"""The kinds of the discovery that show each component."""
TEXT_FILES = ("vault_snapshot", "host_detection", "dr_drill", "vault_canary")
"""The components whose metrics come through node_exporter. Each has its own rule file."""
JOBS = ("node", *(kind for kinds in KINDS.values() for kind in kinds if kind not in (*TEXT_FILES, "certificates")))
"""The kinds that the rules select by the name of their job."""


def describe_gaps(
    server: Prometheus, components: Collection[str], job_names: Mapping[str, Any], wait: float = WAIT_SECONDS
) -> list[Remark]:
    """Return a remark for each gap. A failed request raises no error, because the rules are installed.

    Args:
        components: the components whose rules are installed.
        job_names: the actual job names, keyed by the job names in the rules.
        wait: maximum seconds to wait for the first scrapes after a reload.
    """
    try:
        config = server.get_config_text()
        targets, pending = wait_for_scrapes(server, config, wait)
        systems = discover(server)
    except AlertingError as error:
        return [OpenPoint(f"Cannot check that Prometheus has the series that the rules read: {error}")]
    remarks: list[Remark] = list(_describe_replica_labels(config))
    if pending:
        return [*remarks, describe_pending(pending)]
    kinds = {kind for component in components for kind in KINDS.get(component, ())}
    if "prometheus" in components:
        kinds.add("node")
    for kind in sorted(kinds.intersection(JOBS)):
        remarks += _describe_job(kind, get_names(kind, job_names), systems, targets)
    # A job whose scrapes fail exists, and has its own note.
    failing = {
        kind for kind in kinds for target in targets if target.error and target.job in get_names(kind, job_names)
    }
    others = [component for component in components if failing.isdisjoint(KINDS.get(component, ()))]
    return [*remarks, *describe_missing(others, systems)]


def describe_missing(components: Collection[str], systems: Systems) -> Iterator[Note]:
    """Yield a note if Prometheus has no metrics of a component. No alert expects a Grafana."""
    expected = set(components).intersection(KINDS) - {"grafana"}
    missing = sorted(name for name in expected if not any(map(systems.has, KINDS[name])))
    if missing:
        optional = ", ".join(name for name in missing if name != DEFAULT_COMPONENT)
        alternative = f", or remove {optional} from monitoring_rules_components" if optional else ""
        yield Note(
            f"Prometheus has no metrics of these components: {', '.join(missing)}. Their alerts then either fire for "
            f"the missing data, or cannot fire. Add their scrape jobs{alternative}."
        )


def describe_pending(pending: Collection[Target]) -> OpenPoint:
    """Return the open point for targets without a first scrape."""
    jobs = quote_names({target.job for target in pending})
    return OpenPoint(
        f"Prometheus has not scraped all targets of these jobs yet: {jobs}. Run the role again to include them."
    )


def wait_for_scrapes(server: Prometheus, config: str, wait: float) -> tuple[list[Target], set[Target]]:
    """Return all targets, and those that still have no result. Raises AlertingError."""
    loaded_at = server.get_config_status().loaded_at or 0
    pools = {name.strip("'\"") for name in re.findall(r"(?m)^- job_name: (.*)$", config)}
    for _attempt in attempts(wait, 1):
        # Prometheus stores `up` together with the other series of a scrape.
        scraped = server.find_instances("up")
        targets = server.list_targets()
        frequent = [target for target in targets if target.interval <= _LOOKBACK_SECONDS]
        pending = {target for target in frequent if (target.job, target.instance) not in scraped}
        may_grow = "\nscrape_config_files:" in config or bool(pools - {target.pool for target in targets})
        is_discovering = may_grow and time.time() < loaded_at + DISCOVERY_SECONDS
        # The reload may have fixed an earlier error.
        has_old_error = any(target.error and target.scraped_at < loaded_at for target in targets)
        if not (pending or is_discovering or has_old_error):
            break
    return targets, pending


def _describe_job(kind: str, names: Collection[str], systems: Systems, targets: Collection[Target]) -> Iterator[Remark]:
    failed = [target for target in targets if target.job in names and target.error]
    if failed:
        # The alerts work: they report this failure.
        yield Note(
            f"Prometheus cannot scrape {quote_names({target.instance for target in failed})} ({kind}). "
            f"The error of {failed[0].instance:.200}: {failed[0].error:.300}."
        )
    found = systems.list_jobs(kind)
    unknown = set(names) - set(found) - {target.job for target in failed}
    if found and unknown:
        yield OpenPoint(
            f"The job {quote_names(unknown)} has no metrics of {kind}. To use the jobs that have them, set "
            f"monitoring_rules_jobs: {{{kind}: [{quote_names(found)}]}}."
        )


def read_external_labels(config: str) -> dict[str, str]:
    """Return the labels that Prometheus adds to its alerts. `config` is YAML as Prometheus formats it."""
    section = "".join(re.findall(r"(?m)^  external_labels:\n((?:    .*\n)*)", config))
    return {name: value.strip("'\"") for name, value in re.findall(r"(?m)^    (\w+): (.*)", section)}


def _describe_replica_labels(config: str) -> Iterator[Note]:
    """Yield a note for each replica label that stays on the alerts. `config` is YAML as Prometheus formats it."""
    relabeling = "".join(re.findall(r"(?m)^  alert_relabel_configs:\n((?:  [- ].*\n)*)", config))
    for label in sorted(read_external_labels(config).keys() & {"prometheus_replica", "replica", "__replica__"}):
        if "replica" not in relabeling:
            yield Note(
                f"Prometheus adds the external label {label} to its alerts, so Alertmanager gets a different alert "
                f"from each replica, and can notify twice. Add {{action: labeldrop, regex: {label}}} to "
                "alerting.alert_relabel_configs in prometheus.yml."
            )


def quote_names(names: Collection[str]) -> str:
    """Return the first few of some names from a server."""
    return join_names([name[:200] for name in sorted(names)], _MAX_NAMES)
