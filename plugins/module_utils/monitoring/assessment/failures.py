# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe the failure of each row by its effects on the series."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, Optional

from ..alerts.budget import OBJECTIVE
from ..prometheus.matchers import Matcher, require
from .discovery import EXPIRIES
from .nodes import Estate, Node, Reading, View
from .outcomes import NOBODY, NOT_SCRAPED, UNKNOWN, Outcome
from .series import Effect, Line
from .stack import Server

_HOUR, _DAY = 3600, 86400
_BACKUP_TIMES = "vault_snapshot_last_(run|success)_timestamp_seconds|.*(vault|bao).*(backup|snapshot).*success.*time.*"
_CRONJOBS = '{cronjob=~".*(vault|bao).*(backup|snapshot).*"}'
_CRONJOB_TIMES = f"kube_cronjob_status_last_successful_time{_CRONJOBS} or kube_cronjob_created{_CRONJOBS}"
_READY_VAULT_PODS = (
    'kube_pod_status_ready{condition="true", namespace!="", pod=~".*-[0-9]{1,2}"} == 1 '
    'and on (namespace, pod) kube_pod_container_info{container=~"vault|openbao"}'
)
_NOT_A_BACKEND = r"local|(file|stdout|null|counter|flowcounter|prometheus_exporter)[.][0-9]+"
_BACKEND_WORDS = {"loki": "loki", "loki-ready": "loki", "search": r"\bes\b|elastic|opensearch"}
_LOGIN = r"(?m)^  (authorization|bearer_token|http_headers)"
_RETRIES_PER_SECOND = 0.2
_PROBE_SECONDS = 13
"""Two failed readiness probes, with the defaults of the charts."""
_LAST_DAYS = 60 * _DAY
"""The part of a certificate's life that is played."""

Change = Callable[[Line], Optional[Line]]


@dataclass
class Failure:
    """One thing that fails. Times are in seconds.

    Attributes:
        effects: the changes that are certain. For each series, the first matching effect counts.
        perhaps: further changes, which happen only under the `condition`.
        dead: the server that evaluates or sends nothing afterwards.
        delays: the time before the first effect, by its reason.
        deadline: the time within which a page is in time.
        horizon: the time for which to look for an alert.
        outcome: the result, if there is nothing to play.
        unseen: the result, if no rule fires.
    """

    subject: str
    effects: list[Effect] = field(default_factory=list)
    perhaps: list[Effect] = field(default_factory=list)
    condition: str = ""
    dead: Optional[Server] = None
    delays: dict[str, float] = field(default_factory=dict)
    deadline: float = OBJECTIVE
    horizon: float = _DAY
    outcome: Optional[Outcome] = None
    unseen: Optional[Outcome] = None


def _end(_line: Line) -> None:
    return None


def _freeze(line: Line) -> Line:
    return Line(line.value)


def _decrement(line: Line) -> Line:
    return Line(max(0, line.value - 1))


def _set(value: float) -> Change:
    return lambda _line: Line(value)


def _grow(slope: float) -> Change:
    return lambda line: Line(line.value, line.slope + slope)


_CRONJOB_EVENTS: dict[str, dict[str, Change]] = {
    "stalled": {},
    "suspended": {"kube_cronjob_spec_suspend": _set(1), "kube_cronjob_next_schedule_time": _end},
    "deleted": {"kube_cronjob_.*": _end},
}


def _name_pod(labels: Mapping[str, str]) -> tuple[Optional[str], Optional[str]]:
    return labels.get("namespace"), labels.get("pod")


def _change(view: View, changes: Mapping[str, Change], **labels: str) -> list[Effect]:
    """Return the effects on one target, or on all series with the `labels`. Each key is a pattern for metrics."""
    own = require(labels or {"instance": view.target.instance, "job": view.target.job})
    return [
        Effect(view.monitor, view.target, (*own, Matcher("__name__", "=~", names)), change)
        for names, change in changes.items()
    ]


def _change_all(nodes: Iterable[Node], changes: Mapping[str, Change]) -> list[Effect]:
    return [effect for node in nodes for view in node.views for effect in _change(view, changes)]


def _stop(node: Node) -> list[Effect]:
    effects = []
    for view in node.views:
        if view.is_probe:
            effects += _change(view, {"probe_success|probe_http_status_code": _set(0), "probe_ssl_.*": _end})
        else:
            effects += _change(view, {"up|scrape_.*": _set(0), ".+": _end})
    return effects


class Failures:
    """Lists the failures of each row, at the Unix time `now`. Each method raises AlertingError.

    `ignore` has the workloads of Kubernetes that are not to be played, as NAMESPACE or NAMESPACE/NAME.
    """

    def __init__(self, estate: Estate, now: float, ignore: Collection[str] = ()) -> None:
        self._ignore = ignore
        self._estate = estate
        self._now = now
        active = estate.read('vault_core_active == 1 or probe_http_status_code{instance=~".*/sys/health"} == 200')
        nodes = estate.list_nodes("vault", "vault-health")
        self._leaders = [node for node in nodes if any(reading.view in node.views for reading in active)]

    def _read_workloads(self, expression: str) -> Iterator[Reading]:
        for reading in self._estate.read(expression):
            namespace = reading.labels.get("namespace")
            name = reading.labels.get("cronjob") or reading.labels.get("pod", "").rpartition("-")[0]
            if namespace not in self._ignore and f"{namespace}/{name}" not in self._ignore:
                yield reading

    def _choose(self, nodes: Sequence[Node], describe: Callable[[Node], Failure]) -> Iterator[Failure]:
        living = [node for node in nodes if not node.is_down]
        if nodes and not living:
            reason = f"it cannot be scraped now: {nodes[0].views[0].target.error:.200}"
            yield Failure(nodes[0].name, outcome=Outcome(UNKNOWN, reason, "Repair the target, and assess again."))
        # The loss of a standby is harder to notice than that of the leader.
        living.sort(key=self._leaders.__contains__)
        yield from map(describe, self._estate.choose_nodes(living))

    def stop(self, *kinds: str) -> Iterator[Failure]:
        """Yield the end of a process that no other process notices."""
        return self._choose(self._estate.list_nodes(*kinds), lambda node: Failure(node.name, _stop(node)))

    def stop_prometheus(self) -> Iterator[Failure]:
        """Yield the end of each Prometheus."""
        return self._stop_servers("prometheus", self._estate.stack.monitors)

    def stop_alertmanager(self) -> Iterator[Failure]:
        """Yield the end of each Alertmanager."""
        senders, peers = self._estate.list_nodes("prometheus"), self._estate.list_nodes("alertmanager")
        for failure in self._stop_servers("alertmanager", self._estate.stack.notifiers):
            failure.perhaps = _change_all(senders, {"prometheus_notifications_errors_total": _grow(1 / 60)})
            failure.perhaps += _change_all(peers, {"alertmanager_cluster_members": _decrement})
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
                yield Failure(server.url, _stop(scraped[server]), dead=server)
            elif None not in scraped:
                unseen = Outcome(NOBODY, NOT_SCRAPED, "Scrape its /metrics, and run deploy_monitoring.")
                yield Failure(server.url, dead=server, unseen=unseen)

    def lose_vault_node(self, lose: Callable[[Node], Failure]) -> Iterator[Failure]:
        """Yield the loss of a node, with the reaction of its cluster."""
        nodes = self._estate.list_nodes("vault", "vault-health")
        autopilot = {"vault_autopilot_(node_)?healthy": _set(0), "vault_autopilot_failure_tolerance": _decrement}
        condition = "the leader's autopilot reports the node"

        def describe(node: Node) -> Failure:
            failure = lose(node)
            peers = [other for other in _list_cluster(node, nodes) if other is not node and not other.is_down]
            if node in self._leaders and len(peers) > 1:
                election = {"vault_core_active": _set(1), "probe_http_status_code": _set(200)}
                failure.effects += _change_all(peers[:1], election)
            failure.perhaps += _change_all(peers, autopilot)
            failure.condition = f"{failure.condition}, or if {condition}" if failure.condition else condition
            return failure

        yield from self._choose(nodes, describe)
        if of_pods := list(self._lose_unscraped_pods(nodes, is_sealed=lose is _seal_vault)):
            yield from of_pods
            return
        for reading in self._estate.read("count by (job, instance) (vault_autopilot_node_healthy == 1)"):
            leader = next((node for node in self._leaders if reading.view in node.views), None)
            if leader and reading.value > len(nodes):
                reason = f"only {len(nodes)} of {reading.value:.0f} nodes are scraped"
                unseen = Outcome(NOBODY, reason, "Scrape every node, with unauthenticated_metrics_access.")
                perhaps = _change_all([leader], autopilot)
                yield Failure(f"a standby of {leader.name}", perhaps=perhaps, condition=condition, unseen=unseen)

    def _lose_unscraped_pods(self, nodes: Sequence[Node], *, is_sealed: bool) -> Iterator[Failure]:
        """Yield the loss of a Vault pod that only kube-state-metrics shows."""
        scraped = {_name_pod(view.target.labels) for node in nodes for view in node.views}
        ready = [one for one in self._read_workloads(_READY_VAULT_PODS) if _name_pod(one.labels) not in scraped]
        for group in self._estate.choose_groups(ready, "namespace", "pod"):
            namespace, pod = group[0].labels["namespace"], group[0].labels["pod"]
            effects = []
            for view, _labels, _value in group:
                for condition, value in (("true", 0), ("false", 1)):
                    readiness = {"kube_pod_status_ready": _set(value)}
                    effects += _change(view, readiness, namespace=namespace, pod=pod, condition=condition)
                replicas = {"kube_statefulset_status_replicas_(ready|available)": _decrement}
                effects += _change(view, replicas, namespace=namespace, statefulset=pod.rpartition("-")[0])
            unseen = Outcome(NOBODY, NOT_SCRAPED, "Run deploy_monitoring, and follow its steps for Vault.")
            failure = Failure(
                f"{namespace}/{pod}", effects, delays={"the readiness probe": _PROBE_SECONDS}, unseen=unseen
            )
            if is_sealed:
                failure.effects, failure.perhaps = [], effects
                failure.condition = "a sealed pod fails its readiness probe"
            yield failure

    def remove_target(self) -> Iterator[Failure]:
        """Yield the removal of a target from the service discovery, which leaves no ``up == 0``."""

        def describe(node: Node) -> Failure:
            # Prometheus applies a discovery every 5 s, and ends the series 2.1 intervals after the last scrape.
            seconds = 5 + 1.1 * max(view.target.interval for view in node.views)
            return Failure(node.name, _change_all([node], {".+": _end}), delays={"the service discovery": seconds})

        kinds = ("prometheus", "alertmanager", "grafana", "vault", "vault-health", "fluent-bit", "loki", "node")
        return self._choose(self._estate.list_nodes(*kinds), describe)

    def stop_backups(self) -> Iterator[Failure]:
        """Yield the end of a cluster's backups on all nodes, right after a success."""
        times = self._estate.read(f'{{__name__=~"{_BACKUP_TIMES}",__name__!~".*:.*"}} > 0')
        for group in self._estate.choose_groups(times, "cluster", "vault"):
            labels = group[0].labels
            subject = labels.get("vault") or labels.get("cluster") or group[0].view.target.instance
            yield Failure(subject, self._stop_timer(group), deadline=27 * _HOUR, horizon=9 * _DAY)
        for group in self._estate.choose_groups(self._read_workloads(_CRONJOB_TIMES), "namespace", "cronjob"):
            cronjob = {name: group[0].labels.get(name, "") for name in ("namespace", "cronjob")}
            for event, changes in _CRONJOB_EVENTS.items():
                effects = [effect for one in group for effect in _change(one.view, changes, **cronjob)]
                subject = f"the {event} CronJob {'/'.join(cronjob.values())}"
                yield Failure(subject, effects + self._stop_timer(group), deadline=27 * _HOUR, horizon=9 * _DAY)

    def stop_scanner(self) -> Iterator[Failure]:
        """Yield the end of one host's scans."""
        for group in self._estate.choose_groups(self._estate.read("host_detection_last_run_timestamp_seconds")):
            yield Failure(group[0].view.target.instance, self._stop_timer(group), deadline=20 * 60)

    def _stop_timer(self, readings: Iterable[Reading]) -> list[Effect]:
        running = Line(self._now, 1)
        return [Effect(one.view.monitor, one.view.target, require(one.labels), _freeze, running) for one in readings]

    def stop_renewal(self) -> Iterator[Failure]:
        """Yield certificates that are never renewed. Of equal ones, the next to expire stands for all."""
        expiries = self._estate.read(f'{{__name__=~"{EXPIRIES}"}} > time() + 600')
        dates = self._estate.read(
            '{__name__=~"x509_cert_not_before|certmanager_certificate_renewal_timestamp_seconds"}'
        )
        for group in self._estate.choose_groups(sorted(expiries, key=lambda reading: reading.value)):
            labels, remaining = group[0].labels, group[0].value - self._now
            own_dates = [one for one in dates if {**one.labels, "__name__": labels["__name__"]} == labels]
            skipped = max(0, remaining - _LAST_DAYS)
            effects = [
                Effect(view.monitor, view.target, require(series), _set(date - skipped), healthy=Line(date, 1))
                for view, series, date in group + own_dates
            ]
            name = (
                labels.get("filepath") or labels.get("secret_name") or labels.get("name") or labels.get("instance", "")
            )
            yield Failure(
                name.partition("?")[0],
                effects,
                delays={"the certificate's remaining life": skipped},
                deadline=remaining,
                horizon=0.99 * (remaining - skipped),
            )

    def stop_log_backend(self) -> Iterator[Failure]:
        """Yield the end of the backend behind each output of Fluent Bit, or else of each scraped backend."""
        backends = [node for node in self._estate.list_nodes(*_BACKEND_WORDS) if not node.is_down]
        rates = self._estate.read(f'rate(fluentbit_output_proc_records_total{{name!~"{_NOT_A_BACKEND}"}}[5m])')
        outputs: dict[tuple[str, str], list[Reading]] = {}
        for reading in rates:
            outputs.setdefault((reading.view.target.job, reading.labels.get("name", "")), []).append(reading)
        if not outputs:
            yield from self._choose(backends, lambda node: Failure(node.name, _stop_backend(node)))
        for (job, name), readings in outputs.items():
            failure = Failure(f"the output {name} of the job {job}", delays={"Fluent Bit's next flush": 5})
            failure.condition = "the output has a retry limit and so drops records"
            if backends:
                failure.condition += ", or if a scraped backend is the one of this output"
            busiest = {one.view.monitor: one for one in sorted(readings, key=lambda reading: reading.value)}
            for view, _labels, rate in busiest.values():
                retry = _grow(min(rate, _RETRIES_PER_SECOND))
                stall = {"fluentbit_output_proc_.*": _freeze, "fluentbit_output_retrie(s|d_records)_total": retry}
                drop = {"fluentbit_output_(retries_failed|dropped_records)_total": retry}
                failure.effects += _change(view, stall, job=job, name=name)
                failure.perhaps += _change(view, drop, job=job, name=name)
            for backend in backends:
                word = "|".join(word for kind, word in _BACKEND_WORDS.items() if kind in backend.kinds)
                namesakes = [other for _job, other in outputs if re.search(word, other)]
                if namesakes == [name]:
                    failure.effects += _stop_backend(backend)
                elif not namesakes or name in namesakes:
                    failure.perhaps += _stop_backend(backend)
            yield failure


def _stop_backend(node: Node) -> list[Effect]:
    is_exporter = "search" in node.kinds and "/_prometheus/" not in node.views[0].target.url
    return (
        _change_all([node], {"elasticsearch_.*_up": _set(0), "elasticsearch_.*": _end}) if is_exporter else _stop(node)
    )


def _list_cluster(node: Node, nodes: Sequence[Node]) -> list[Node]:
    def get_cluster(one: Node) -> list[Optional[str]]:
        return [one.views[0].target.labels.get(name) for name in ("job", "cluster", "namespace")]

    return [other for other in nodes if get_cluster(other) == get_cluster(node)]


def _stop_vault(node: Node) -> Failure:
    return Failure(node.name, _stop(node))


def _seal_vault(node: Node) -> Failure:
    failure = Failure(node.name)
    for view in node.views:
        url = view.get_parameter("target") or view.target.instance
        if view.is_probe and "/v1/sys/health" in url:
            chosen = re.search(r"sealedcode=(\d{3})", url)
            status = int(chosen[1]) if chosen else 503
            failure.effects += _change(view, {"probe_http_status_code": _set(status)})
            refusal = _change(view, {"probe_success": _set(0)}) if status >= 300 else []
            if view.get_parameter("module") in ("", "http_2xx"):
                failure.effects += refusal
            else:
                failure.perhaps += refusal
                failure.condition = f"the module of the probe rejects the status {status}"
        elif re.search(_LOGIN, view.monitor.pools.get(view.target.pool, "")) and not view.is_probe:
            # A sealed node cannot check the token.
            failure.effects += _stop(Node(None, [view]))
        else:
            failure.effects += _change(view, {"vault_(.+_)?core_(unsealed|active)": _set(0)})
    return failure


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
    Row("grafana_down", "Grafana is down", lambda one: one.stop("grafana"), "grafana", "Scrape its /metrics"),
    Row("vault_down", "A Vault node is down", lambda one: one.lose_vault_node(_stop_vault), "vault|bao", _VAULT),
    Row("vault_sealed", "Vault is sealed", lambda one: one.lose_vault_node(_seal_vault), "vault|bao", _VAULT),
    Row("target_vanishes", "A target vanishes", Failures.remove_target, ".", "Scrape the security systems"),
    Row(
        "backups_stop",
        "The backups stop",
        Failures.stop_backups,
        "backup|snapshot",
        "Run protect_vault, scrape node_exporter on the Vault nodes or kube-state-metrics",
    ),
    Row("log_backend_down", "A log backend is down", Failures.stop_log_backend, f"{_SHIPPERS}|loki|search", _SHIPPER),
    Row(
        "shipper_stops", "A log shipper stops", lambda one: one.stop("fluent-bit", "other-shipper"), _SHIPPERS, _SHIPPER
    ),
    Row(
        "scanner_stops",
        "A scanner stops",
        Failures.stop_scanner,
        "falco|wazuh|osquery",
        "Run deploy_host_detection, scrape node_exporter on the hosts",
    ),
    Row(
        "certificate_not_renewed",
        "A certificate is not renewed",
        Failures.stop_renewal,
        "cert|ssl|spire",
        "Scrape cert-manager, x509-certificate-exporter or an HTTPS probe",
    ),
)
