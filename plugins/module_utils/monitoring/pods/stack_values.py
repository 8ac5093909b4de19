# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find what keeps kube-prometheus-stack from paging within two minutes, and the Helm values that fix it."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Any

from ...base.errors import AlertingError
from ...net.kubernetes_objects import Object, get_field
from ...report.model import Note, OpenPoint, Remark
from ..alertmanager.config import HEARTBEAT
from ..alertmanager.own import HEARTBEAT_ALERTS
from ..alertmanager.routing import route_alert
from ..alerts.budget import GROUP_WAIT, SCRAPE_INTERVAL
from ..assessment.receivers import Finding, Health
from ..assessment.relabeling import relabel
from ..assessment.stack import Stack
from ..assessment.unrouted import find_route_fix
from ..prometheus.matchers import Labels
from .routes import Routes, is_from_resource
from .selectors import choose_labels
from .servers import GROUP, Pod, Servers

HEARTBEAT_NAME = "custodes-heartbeat"
_ANY_NAMESPACE = "OnNamespaceExceptForAlertmanagerNamespace"
_STRATEGY = "alertmanager.alertmanagerSpec.alertmanagerConfigMatcherStrategy.type"
_MAX_HEARTBEAT_SECONDS = 300
_INTERVALS = (
    ("prometheus_build_info", "prometheus.serviceMonitor", SCRAPE_INTERVAL),
    ("alertmanager_build_info", "alertmanager.serviceMonitor", SCRAPE_INTERVAL),
    ("kube_pod_info", "kube-state-metrics.prometheus.monitor", 30),
    ("node_exporter_build_info", "prometheus-node-exporter.prometheus.monitor", SCRAPE_INTERVAL),
    ("grafana_build_info", "grafana.serviceMonitor", SCRAPE_INTERVAL),
)
"""A metric of a part of the stack, the values of its monitor, and its longest scrape interval in seconds."""


class StackValues:
    """The changes for a stack with these alerting rules, for pods in these namespaces. Raises AlertingError.

    `switch` is the state of the dead man's switch, if the heartbeat has a route to one.

    Attributes:
        values, purposes: the Helm values, and what they change. They repeat the settings that are right already,
            because they may replace the values of an earlier run.
        heartbeat: the AlertmanagerConfig for a dead man's switch, if the stack needs one.
        remarks: the steps that no values can take.
    """

    def __init__(
        self,
        servers: Servers,
        stack: Stack,
        alerts: Sequence[Object],
        namespaces: Collection[str],
        switch: Finding | None,
    ) -> None:
        self._servers, self._monitor = servers, stack.monitors[0]
        self.values: Object = {}
        self.purposes: list[str] = []
        self.heartbeat: Object = {}
        unread = [f"Repair an Alertmanager that cannot be read: {one}" for one in self._monitor.unread_notifiers]
        self.remarks: list[Remark] = [OpenPoint(text) for text in (*servers.list_rejections(), *unread)]
        self._add_replicas()
        self._shorten_intervals()
        if not self._monitor.notifiers:
            self.remarks.append(OpenPoint("Connect Prometheus to an Alertmanager. No alert is known to reach anyone."))
            return
        self._config = self._monitor.notifiers[0].config
        self._speed_up_routes(Routes(self._config, self._iter_labels(alerts, namespaces)))
        if _ANY_NAMESPACE in map(_get_strategy, servers.alertmanagers):
            self._set(_STRATEGY, _ANY_NAMESPACE, "the heartbeat", is_new=False)
        if switch:
            self._check_heartbeat(switch)
        else:
            try:
                self._add_heartbeat()
            except AlertingError as error:
                self._open(f"Route the alert Watchdog to a dead man's switch outside of the cluster. {error}")

    def _note(self, text: str) -> None:
        self.remarks.append(Note(text))

    def _open(self, text: str) -> None:
        self.remarks.append(OpenPoint(text))

    def _set(self, path: str, value: Any, purpose: str, *, is_new: bool) -> None:
        *parents, name = path.split(".")
        section = self.values
        for parent in parents:
            section = section.setdefault(parent, {})
        section[name] = value
        if is_new and purpose not in self.purposes:
            self.purposes.append(purpose)

    def _add_replicas(self) -> None:
        for kind, pods in (("prometheus", self._servers.prometheus), ("alertmanager", self._servers.alertmanagers)):
            count = sum(pod.owner == pods[0].owner for pod in pods)
            if count:
                self._set(
                    f"{kind}.{kind}Spec.replicas", max(2, count), f"a second {kind.title()}", is_new=len(pods) == 1
                )

    def _shorten_intervals(self) -> None:
        for metric, path, limit in _INTERVALS:
            keys = self._monitor.api.find_instances(metric) & self._monitor.targets.keys()
            targets = [self._monitor.targets[key] for key in keys]
            own = [one for one in targets if one.labels.get("namespace") == self._servers.kubectl.namespace]
            for target in own:
                # The operator rejects a monitor whose own timeout is longer than its interval.
                for name, seconds in (("interval", target.interval), ("scrapeTimeout", target.timeout)):
                    if seconds >= limit:
                        self._set(f"{path}.{name}", f"{limit}s", "shorter scrape intervals", is_new=seconds > limit)

    def _iter_labels(self, alerts: Sequence[Object], namespaces: Collection[str]) -> Iterator[Labels]:
        for rule in (one for one in alerts if one["alert"] not in HEARTBEAT_ALERTS):
            for namespace in sorted({"", self._servers.kubectl.namespace, *namespaces}):
                labels = {**rule["labels"], "alertname": rule["alert"], "namespace": namespace}
                if sent := relabel(self._monitor.config, labels):
                    yield sent

    def _speed_up_routes(self, routes: Routes) -> None:
        if routes.lone:
            self._note(
                f"If the receiver {routes.lone} fails, nobody else gets AlertmanagerDeliveryFailing. Route critical "
                "alerts to a second receiver."
            )
        if routes.unrouted:
            name = max(routes.unrouted)
            fix = find_route_fix(self._config, routes.unrouted[name])
            self._open(f"Critical alerts such as {name} can reach nobody, in at least one namespace. {fix}")
        obstacle = self._explain_foreign_config()
        manual = routes.slow if obstacle else set(filter(is_from_resource, routes.slow))
        if manual:
            self._note(
                f"Let the routes to {', '.join(sorted(manual))} group by ['...'] and wait {GROUP_WAIT}s. They are in "
                f"{obstacle or 'an AlertmanagerConfig'}, so Helm values cannot change them."
            )
        if not obstacle:
            path, wanted = "alertmanager.config.route.routes", routes.build_list()
            self._set(path, wanted, "faster routes", is_new=bool(routes.slow - manual))

    def _explain_foreign_config(self) -> str:
        """Return where the root route is, or "" if the chart's values may have it."""
        if not self._servers.alertmanagers:
            return "an Alertmanager outside of the stack"
        owner = self._servers.alertmanagers[0].owner
        if name := get_field(owner, "spec", "alertmanagerConfiguration", "name"):
            return f"the AlertmanagerConfig {name}"
        secret = owner["spec"].get("configSecret")
        return f"the Secret {secret}" if secret and secret != f"alertmanager-{owner['metadata']['name']}" else ""

    def _check_heartbeat(self, switch: Finding) -> None:
        """The values do not speed it up, because its receiver may be a chat."""
        if switch.health > Health.UNPROVEN:
            self._open(
                f"Check the heartbeat's URL and Alertmanager's log. No ping is known to arrive. {switch.evidence}"
            )
        labels = relabel(self._monitor.config, {"alertname": "Watchdog", "severity": "none"}) or {}
        routes = [route for route in route_alert(self._config, labels) if route.integrations]
        if routes and all(route.repeat_interval > _MAX_HEARTBEAT_SECONDS for route in routes):
            timing = ", ".join(f"{name}: {value}" for name, value in HEARTBEAT.items())
            self._note(f"Send Watchdog to {routes[0].receiver} every minute. Give its route {timing}.")

    def _add_heartbeat(self) -> None:
        """Values cannot add a receiver, because they would replace the list that has the user's secrets."""
        if not self._servers.alertmanagers:
            raise AlertingError("Its Alertmanager is outside of the stack.")
        pod = self._servers.alertmanagers[0]
        labels = choose_labels(pod.owner, "alertmanagerConfig", self._servers.read_namespace_labels(pod.namespace), {})
        # By default, an AlertmanagerConfig gets only the alerts of its namespace, and Watchdog has none.
        if _get_strategy(pod) not in ("None", _ANY_NAMESPACE):
            for name in (one["name"] for one in self._config["receivers"]):
                if name.startswith(f"{pod.namespace}/") and f"/{HEARTBEAT_NAME}/" not in name:
                    raise AlertingError(f"The values for that would also change which alerts {name} gets.")
            self._set(_STRATEGY, _ANY_NAMESPACE, "the heartbeat", is_new=True)
        route = {
            "receiver": "heartbeat",
            "matchers": [{"name": "alertname", "matchType": "=", "value": "Watchdog"}],
            "groupWait": HEARTBEAT["group_wait"],
            "groupInterval": HEARTBEAT["group_interval"],
            "repeatInterval": HEARTBEAT["repeat_interval"],
        }
        webhook = {"urlSecret": {"name": HEARTBEAT_NAME, "key": "url"}, "sendResolved": False}
        self.heartbeat = {
            "apiVersion": f"{GROUP}/v1alpha1",
            "kind": "AlertmanagerConfig",
            "metadata": {"name": HEARTBEAT_NAME, "namespace": pod.namespace, "labels": labels},
            "spec": {"route": route, "receivers": [{"name": "heartbeat", "webhookConfigs": [webhook]}]},
        }


def _get_strategy(alertmanager: Pod) -> str:
    return get_field(alertmanager.owner, "spec", "alertmanagerConfigMatcherStrategy", "type") or ""
