# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe the failure of each row by its effects on the series."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple, Optional

from ...prometheus.matchers import require
from ..discovery import EXPIRIES
from ..nodes import Estate, Node, Reading
from ..outcomes import NOBODY, NOT_SCRAPED, UNKNOWN, Outcome
from ..stack import Server
from .effects import Change, change, change_all, decrement, end, freeze, grow, set_to, stop
from .forms import Failure, choose, describe_stop, remove, select_job
from .series import Effect, Line
from .vault_failures import VaultFailures

_HOUR, _DAY = 3600, 86400
_BACKUP_TIMES = "vault_snapshot_last_(run|success)_timestamp_seconds|.*(vault|bao).*(backup|snapshot).*success.*time.*"
_CRONJOBS = '{cronjob=~".*(vault|bao).*(backup|snapshot).*"}'
_CRONJOB_TIMES = f"kube_cronjob_status_last_successful_time{_CRONJOBS} or kube_cronjob_created{_CRONJOBS}"
_NOT_A_BACKEND = r"local|(file|stdout|null|counter|flowcounter|prometheus_exporter)[.][0-9]+"
_BACKEND_WORDS = {"loki": "loki", "loki-ready": "loki", "search": r"\bes\b|elastic|opensearch"}
_RETRIES_PER_SECOND = 0.2
_LAST_DAYS = 60 * _DAY
"""The part of a certificate's life that is played."""

_CRONJOB_EVENTS: dict[str, dict[str, Change]] = {
    "stalled": {},
    "suspended": {"kube_cronjob_spec_suspend": set_to(1), "kube_cronjob_next_schedule_time": end},
    "deleted": {"kube_cronjob_.*": end},
}


class Failures:
    """Lists the failures of each row, at the Unix time `now`. Each method raises AlertingError."""

    def __init__(self, estate: Estate, now: float) -> None:
        self._estate = estate
        self._now = now
        self._vault = VaultFailures(estate, now)

    def stop_grafana(self) -> Iterator[Failure]:
        """Yield the end of a Grafana. A probe at another address may reach a scraped one."""
        scraped, probed = self._estate.list_nodes("grafana"), self._estate.list_nodes("grafana-probe")
        for failure in choose(self._estate, scraped or probed, describe_stop):
            if scraped:
                failure.perhaps = [effect for node in probed if node not in scraped for effect in stop(node.views)]
                failure.condition = "the probed address reaches only this Grafana"
            yield failure

    def stop_shipper(self) -> Iterator[Failure]:
        """Yield the end of a log shipper."""
        return choose(self._estate, self._estate.list_nodes("fluent-bit", "other-shipper"), describe_stop)

    def stop_prometheus(self) -> Iterator[Failure]:
        """Yield the end of each Prometheus."""
        return self._stop_servers("prometheus", self._estate.stack.monitors)

    def stop_alertmanager(self) -> Iterator[Failure]:
        """Yield the end of each Alertmanager."""
        senders, peers = self._estate.list_nodes("prometheus"), self._estate.list_nodes("alertmanager")
        for failure in self._stop_servers("alertmanager", self._estate.stack.notifiers):
            failure.perhaps = change_all(senders, {"prometheus_notifications_errors_total": grow(1 / 60)})
            failure.perhaps += change_all(peers, {"alertmanager_cluster_members": decrement})
            failure.condition = "the other servers report their failed connections"
            yield failure

    def _stop_servers(self, kind: str, servers: Sequence[Server]) -> Iterator[Failure]:
        nodes = [node for node in self._estate.list_nodes(kind) if not node.is_down]
        scraped = {node.server: node for node in nodes}
        if None in scraped:
            reason = "it cannot be read, so it may be the server that would have to send the page"
            fix = f"Add an address of each server that works from here to monitoring_{kind}."
            yield Failure(scraped[None].name, outcome=Outcome(UNKNOWN, reason, fix))
        for server in servers:
            if server in scraped:
                yield replace(describe_stop(scraped[server]), subject=server.url, dead=server)
            elif None not in scraped:
                unseen = Outcome(NOBODY, NOT_SCRAPED, "Scrape its /metrics, and run deploy_monitoring.")
                yield Failure(server.url, dead=server, unseen=unseen)

    def stop_vault(self) -> Iterator[Failure]:
        """Yield the end of a Vault node."""
        return self._vault.lose_node(is_sealed=False)

    def seal_vault(self) -> Iterator[Failure]:
        """Yield the seal of a Vault node."""
        return self._vault.lose_node(is_sealed=True)

    def remove_target(self) -> Iterator[Failure]:
        """Yield the removal of a target from the service discovery, which leaves no ``up == 0``."""

        def describe(node: Node) -> Failure:
            up = f"up{select_job(node.views[0])}"
            return Failure(node.name, forms=[remove(node.views)], rule=f"{up} offset 10m unless {up}")

        kinds = ("prometheus", "alertmanager", "grafana", "vault", "vault-health", "fluent-bit", "loki", "node")
        return choose(self._estate, self._estate.list_nodes(*kinds), describe)

    def stop_backups(self) -> Iterator[Failure]:
        """Yield the end of a cluster's backups on all nodes, right after a success."""
        times = self._estate.read(f'{{__name__=~"{_BACKUP_TIMES}",__name__!~".*:.*"}} > 0')
        unseen = self._find_other_backup_rule()
        for group, members in self._estate.choose_groups(times, "cluster", "vault"):
            metric = group[0].labels["__name__"]
            yield Failure(
                _name_backup(group[0]),
                self._stop_timer(group),
                targets=list(map(_name_backup, members)),
                deadline=27 * _HOUR,
                horizon=9 * _DAY,
                unseen=unseen,
                rule=f"time() - max without (instance) ({metric}) > 25 * 3600",
                has_our_rule=metric.startswith("vault_snapshot_last_"),
            )
        cronjobs = self._estate.read_workloads(_CRONJOB_TIMES)
        for group, members in self._estate.choose_groups(cronjobs, "namespace", "cronjob"):
            cronjob = {name: group[0].labels.get(name, "") for name in ("namespace", "cronjob")}
            targets = [f"{cronjob['namespace']}/{one.labels['cronjob']}" for one in members]
            for event, changes in _CRONJOB_EVENTS.items():
                effects = [effect for one in group for effect in change(one.view, changes, **cronjob)]
                effects += self._stop_timer(group)
                subject = f"the {event} CronJob {'/'.join(cronjob.values())}"
                yield Failure(subject, effects, targets=targets, deadline=27 * _HOUR, horizon=9 * _DAY, unseen=unseen)

    def _find_other_backup_rule(self) -> Optional[Outcome]:
        """Return a doubt if an alert of the team seems to watch Vault's backups through a metric that is not played."""
        for rule in (one for monitor in self._estate.stack.monitors for one in monitor.rulebook.rules):
            is_about_backups = re.search("(?i)(vault|bao).*(backup|snapshot)", f"{rule.name} {rule.expression}")
            is_known = re.search(f"{_BACKUP_TIMES}|kube_cronjob_", rule.expression) or rule.is_ours
            if rule.is_alert and is_about_backups and not is_known:
                return Outcome(UNKNOWN, f"{rule.name} may fire, but the assessment cannot simulate its metrics")
        return None

    def stop_scanner(self) -> Iterator[Failure]:
        """Yield the end of one host's scans."""
        scans = self._estate.read("host_detection_last_run_timestamp_seconds")
        for group, members in self._estate.choose_groups(scans):
            hosts = [one.view.target.instance for one in members]
            yield Failure(hosts[0], self._stop_timer(group), targets=hosts, deadline=20 * 60)

    def _stop_timer(self, readings: Iterable[Reading]) -> list[Effect]:
        running = Line(self._now, 1)
        return [Effect(one.view.monitor, one.view.target, require(one.labels), freeze, running) for one in readings]

    def stop_renewal(self) -> Iterator[Failure]:
        """Yield certificates that are never renewed. Of equal ones, the next to expire stands for all."""
        expiries = self._estate.read(f'{{__name__=~"{EXPIRIES}"}} > time() + 600')
        dates = self._estate.read(
            '{__name__=~"x509_cert_not_before|certmanager_certificate_renewal_timestamp_seconds"}'
        )
        for group, members in self._estate.choose_groups(sorted(expiries, key=lambda reading: reading.value)):
            labels, remaining = group[0].labels, group[0].value - self._now
            own_dates = [one for one in dates if {**one.labels, "__name__": labels["__name__"]} == labels]
            skipped = max(0, remaining - _LAST_DAYS)
            effects = [
                Effect(view.monitor, view.target, require(series), set_to(date - skipped), healthy=Line(date, 1))
                for view, series, date in group + own_dates
            ]
            yield Failure(
                _name_certificate(group[0]),
                effects,
                targets=list(map(_name_certificate, members)),
                delays={"the certificate's remaining life": skipped},
                deadline=remaining,
                horizon=0.99 * (remaining - skipped),
            )

    def stop_log_backend(self) -> Iterator[Failure]:
        """Yield the end of the backend behind each output of Fluent Bit, or else of each scraped backend."""
        backends = [node for node in self._estate.list_nodes(*_BACKEND_WORDS) if not node.is_down]
        outputs = self._read_outputs()
        if not outputs:
            yield from choose(self._estate, backends, _describe_backend)
        for (job, name), readings in outputs.items():
            failure = _stall_output(job, name, readings)
            if backends:
                failure.condition += ", or if this output sends to a backend that Prometheus scrapes"
            for backend in backends:
                word = "|".join(word for kind, word in _BACKEND_WORDS.items() if kind in backend.kinds)
                namesakes = [other for _job, other in outputs if re.search(word, other)]
                if namesakes == [name]:
                    failure.effects += _stop_backend(backend)
                elif not namesakes or name in namesakes:
                    failure.perhaps += _stop_backend(backend)
            yield failure

    def block_log_output(self, output: str) -> Iterator[Failure]:
        """Yield, for each job, that Fluent Bit cannot reach the backend of an output. The backend keeps running."""
        for (job, name), readings in self._read_outputs().items():
            if name == output:
                # A drill writes lines, so an output that is idle now retries too.
                busy = [reading._replace(value=_RETRIES_PER_SECOND) for reading in readings]
                yield _stall_output(job, name, busy)

    def _read_outputs(self) -> dict[tuple[str, str], list[Reading]]:
        """Return the records per second of Fluent Bit's outputs, by the job and the output's name."""
        rates = self._estate.read(f'rate(fluentbit_output_proc_records_total{{name!~"{_NOT_A_BACKEND}"}}[5m])')
        outputs: dict[tuple[str, str], list[Reading]] = {}
        for reading in rates:
            outputs.setdefault((reading.view.target.job, reading.labels.get("name", "")), []).append(reading)
        return outputs


def _stall_output(job: str, name: str, rates: Sequence[Reading]) -> Failure:
    failure = Failure(f"the output {name} of the job {job}", delays={"Fluent Bit's next flush": 5})
    failure.condition = "the output has a retry limit and so drops records"
    busiest = {one.view.monitor: one for one in sorted(rates, key=lambda reading: reading.value)}
    for view, _labels, rate in busiest.values():
        retry = grow(min(rate, _RETRIES_PER_SECOND))
        stall = {"fluentbit_output_proc_.*": freeze, "fluentbit_output_retrie(s|d_records)_total": retry}
        drop = {"fluentbit_output_(retries_failed|dropped_records)_total": retry}
        failure.effects += change(view, stall, job=job, name=name)
        failure.perhaps += change(view, drop, job=job, name=name)
    return failure


def _name_backup(reading: Reading) -> str:
    return reading.labels.get("vault") or reading.labels.get("cluster") or reading.view.target.instance


def _name_certificate(reading: Reading) -> str:
    names = map(reading.labels.get, ("filepath", "secret_name", "name", "instance"))
    return next(filter(None, names), "").partition("?")[0]


def _is_search_exporter(node: Node) -> bool:
    return "search" in node.kinds and "/_prometheus/" not in node.views[0].target.url


def _describe_backend(node: Node) -> Failure:
    if not _is_search_exporter(node):
        return describe_stop(node)
    job = select_job(node.views[0])
    rule = f"up{job} unless on (job, instance) elasticsearch_cluster_health_status"
    return Failure(node.name, _stop_backend(node), rule=rule, has_our_rule=False)


def _stop_backend(node: Node) -> list[Effect]:
    if _is_search_exporter(node):
        return change_all([node], {"elasticsearch_.*_up": set_to(0), "elasticsearch_.*": end})
    return stop(node.views)


class Row(NamedTuple):
    """A row of the assessment.

    Attributes:
        hint: a pattern for the names of targets that may be this system, although its metrics are missing.
        source: the instruction that makes the system visible.
    """

    id: str
    title: str
    list_failures: Callable[[Failures], Iterable[Failure]]
    hint: str
    source: str


_VAULT = "Scrape /v1/sys/metrics of each node"
_SHIPPER = "Scrape /api/v2/metrics/prometheus of Fluent Bit"
_SHIPPERS = "fluent|promtail|vector|alloy|beat|logstash|otel"
ROWS = (
    Row("prometheus_down", "Prometheus is down", Failures.stop_prometheus, "prometheus", "Scrape its /metrics"),
    Row("alertmanager_down", "Alertmanager is down", Failures.stop_alertmanager, "alertmanager", "Scrape its /metrics"),
    Row("grafana_down", "Grafana is down", Failures.stop_grafana, "grafana", "Scrape its /metrics"),
    Row("vault_down", "A Vault node is down", Failures.stop_vault, "vault|bao", _VAULT),
    Row("vault_sealed", "Vault is sealed", Failures.seal_vault, "vault|bao", _VAULT),
    Row("target_vanishes", "A target vanishes", Failures.remove_target, ".", "Scrape the security systems"),
    Row(
        "backups_stop",
        "The backups stop",
        Failures.stop_backups,
        "backup|snapshot",
        "Scrape node_exporter on the Vault nodes or kube-state-metrics, then run protect_vault",
    ),
    Row("log_backend_down", "A log backend is down", Failures.stop_log_backend, f"{_SHIPPERS}|loki|search", _SHIPPER),
    Row("shipper_stops", "A log shipper stops", Failures.stop_shipper, _SHIPPERS, _SHIPPER),
    Row(
        "scanner_stops",
        "Host detection stops",
        Failures.stop_scanner,
        "falco|wazuh|osquery",
        "Scrape node_exporter on the hosts, then run deploy_host_detection",
    ),
    Row(
        "certificate_not_renewed",
        "A certificate is not renewed",
        Failures.stop_renewal,
        "cert|ssl|spire",
        "Scrape cert-manager, x509-certificate-exporter or an HTTPS probe",
    ),
)
