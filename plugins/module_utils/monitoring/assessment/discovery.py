# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize the systems that a Prometheus watches by their metrics, because every team names its jobs differently."""

from __future__ import annotations

import re
from dataclasses import dataclass

from ..prometheus.api import Prometheus

EXPIRIES = "certmanager_certificate_expiration_timestamp_seconds|x509_cert_not_after|probe_ssl_earliest_cert_expiry"

SIGNATURES = {
    "prometheus": "prometheus_config_last_reload_successful",
    "alertmanager": "alertmanager_config_last_reload_successful",
    "grafana": "grafana_build_info",
    # Without disable_hostname, the name of a gauge contains the host's name.
    "vault": '{__name__=~"vault_(.+_)?(core_unsealed|runtime_num_goroutines)"}',
    "fluent-bit": "fluentbit_output_proc_records_total",
    "loki": '{__name__=~"loki_build_info|loki_ingester_memory_chunks|loki_request_duration_seconds_count"}',
    "node": '{__name__=~"node_exporter_build_info|node_boot_time_seconds|node_filesystem_avail_bytes"}',
    "cert-manager": '{__name__=~"certmanager_(clock_time_seconds|certificate_ready_status)"}',
    "spire-server": '{__name__=~"spire_server_(started|uptime_in_ms|manager_x509_ca_rotate_expiration)"}',
    "spire-agent": '{__name__=~"spire_agent_(started|uptime_in_ms)"}',
    "x509-certificate-exporter": '{__name__=~"x509_(read_errors|cert_not_after)"}',
    "certificates": f'{{__name__=~"{EXPIRIES}|spire_server_manager_x509_ca_rotate_expiration"}}',
    "vault_snapshot": '{__name__=~"vault_snapshot_last_(run|success)_timestamp_seconds"}',
    "host_detection": "host_detection_last_run_timestamp_seconds",
    "dr_drill": "custodes_drill_last_run_timestamp_seconds",
    "vault_canary": "vault_canary_last_run_timestamp_seconds",
    "other-shipper": '{__name__=~"(promtail|vector|alloy)_build_info|fluentd_output_status_retry_count"}',
    "search": '{__name__=~"(elasticsearch_cluster_health|opensearch_cluster|es_cluster)_status"}',
    "probe": "probe_success",
}
"""A selector for each kind. A kind is a job name in the collection's rules, or a component that accepts any job."""
_PROBED = {
    "vault-health": "/v1/sys/health",
    "loki-ready": "(:3100|loki.*)/ready$",
    "grafana-probe": r"grafana.* (http|\S+:3000)|://\S*grafana|grafana\S*:3000|:3000/api/health",
}
"""For each kind of probe, a pattern for its job, its instance and its URL, with spaces between them."""
KINDS_WITHOUT_RULES = frozenset({"other-shipper", "search", "probe", "grafana-probe"})


@dataclass(frozen=True)
class Systems:
    """The job and the instance of each target, by kind. One job may have several kinds."""

    instances: dict[str, set[tuple[str, str]]]

    def has(self, kind: str) -> bool:
        """Return whether any target has this kind."""
        return bool(self.instances[kind])

    def list_jobs(self, kind: str) -> list[str]:
        """Return the jobs that have a target of this kind."""
        return sorted({job for job, _instance in self.instances[kind] if job})


def discover(server: Prometheus) -> Systems:
    """Return the systems. A target that is down counts by its metrics of the last hour. Raises AlertingError."""
    has_outage = bool(server.find_instances("up == 0"))
    instances = {}
    for kind, selector in SIGNATURES.items():
        earlier = f" or last_over_time({selector}[1h]) and on (job, instance) up == 0" if has_outage else ""
        instances[kind] = server.find_instances(selector + earlier)
    probes = instances["probe"]
    urls = {(one.job, one.instance): one.probed_url for one in server.list_targets()} if probes else {}
    texts = {(job, instance): f"{job} {instance} {urls.get((job, instance), instance)}" for job, instance in probes}
    for kind, pattern in _PROBED.items():
        instances[kind] = {probe for probe in probes if re.search(pattern, texts[probe], re.IGNORECASE)}
    return Systems(instances)
