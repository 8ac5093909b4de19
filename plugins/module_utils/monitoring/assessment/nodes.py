# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Join the targets that show the same process, and choose which processes stand for the others."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, NamedTuple, Optional
from urllib.parse import parse_qs, urlsplit

from ...base.errors import AlertingError
from ..alertmanager.routing import iter_matchers, iter_silence_matchers
from ..prometheus.api import Target
from ..prometheus.matchers import Labels, Matcher, matches
from .prediction.series import query_bounded
from .relabeling import relabel
from .stack import Monitor, Server, Stack

_GROUPING_LABELS = ("job", "cluster", "namespace")
_Sources = set[tuple[tuple[str, str], ...]]
"""The labels that an inhibit rule compares, for each alert that matches its source."""


class View(NamedTuple):
    """A target of one Prometheus. The target has no URL if its series come by federation or remote write."""

    monitor: Monitor
    target: Target

    @property
    def is_probe(self) -> bool:
        """Return whether blackbox_exporter answers for the process."""
        return (self.target.job, self.target.instance) in self.monitor.systems.instances["probe"]

    def get_parameter(self, name: str) -> str:
        """Return a parameter of the scrape, such as the module of a probe."""
        return parse_qs(urlsplit(self.target.url).query).get(name, [""])[0]

    def get_exported_label(self, name: str) -> str:
        """Return the name under which Prometheus stores a label of the process. A label of the target displaces it."""
        return f"exported_{name}" if name in self.target.labels else name


@dataclass(eq=False)
class Node:
    """A process with its targets on all servers. `server` is set if it is a Prometheus or an Alertmanager."""

    server: Optional[Server]
    views: list[View] = field(default_factory=list)
    kinds: set[str] = field(default_factory=set)

    @property
    def name(self) -> str:
        """Return the instance label, without the query of a probed URL."""
        return self.views[0].target.instance.partition("?")[0]

    @property
    def is_down(self) -> bool:
        """Return whether each of its scrapes fails now."""
        return all(view.target.error for view in self.views)


class Reading(NamedTuple):
    """A series, and the target that it comes from."""

    view: View
    labels: Labels
    value: float


class Chosen(NamedTuple):
    """The series of the one thing that is played, and one series of each thing that it stands for."""

    group: list[Reading]
    members: list[Reading]


class Estate:
    """The watched processes. Raises AlertingError.

    `ignore` has the workloads of Kubernetes that are not to be played, as NAMESPACE or NAMESPACE/NAME.
    """

    def __init__(self, stack: Stack, ignore: Collection[str] = ()) -> None:
        self.stack = stack
        self._ignore = ignore
        self._inhibitions = list(_iter_inhibitions(stack))
        self._matchers: dict[str, set[Matcher]] = {}
        for matcher in _iter_all_matchers(stack):
            self._matchers.setdefault(matcher.name, set()).add(matcher)
        addresses = {get_address(View(*key)): server for key, server in stack.identities.items()}
        nodes: dict[object, Node] = {}
        for monitor in stack.monitors:
            users = Counter((target.job, get_address(View(monitor, target))) for target in monitor.targets.values())
            for kind, instances in monitor.systems.instances.items():
                for job, instance in sorted(instances):
                    view = _find_view(monitor, job, instance)
                    address = get_address(view)
                    is_behind_proxy = users[job, address] > 1 and not view.is_probe
                    server = addresses.get(address) if view.is_probe else stack.identities.get(view)
                    node = nodes.setdefault(server or (instance if is_behind_proxy else address), Node(server))
                    node.kinds.add(kind)
                    if view not in node.views:
                        node.views.append(view)
        self._nodes = list(nodes.values())

    def list_nodes(self, *kinds: str) -> list[Node]:
        """Return the processes that have one of these kinds."""
        return [node for node in self._nodes if node.kinds.intersection(kinds)]

    def read(self, expression: str) -> list[Reading]:
        """Return the result of a query on all servers."""
        readings = []
        for monitor in self.stack.monitors:
            for labels, value in query_bounded(monitor, expression):
                view = _find_view(monitor, labels.get("job", ""), labels.get("instance", ""))
                readings.append(Reading(view, labels, value))
        return sorted(readings, key=lambda reading: sorted(reading.labels.items()))

    def read_workloads(self, expression: str) -> Iterator[Reading]:
        """Yield the series of the CronJobs and pods that are not ignored."""
        for reading in self.read(expression):
            namespace = reading.labels.get("namespace")
            name = reading.labels.get("cronjob") or reading.labels.get("pod", "").rpartition("-")[0]
            if namespace not in self._ignore and f"{namespace}/{name}" not in self._ignore:
                yield reading

    def classify_nodes(self, nodes: Sequence[Node], traits: Mapping[Node, object]) -> list[list[Node]]:
        """Return the nodes of each class."""
        members: dict[object, list[Node]] = {}
        for node in nodes:
            classes = frozenset(self._classify(view, view.target.labels) for view in node.views)
            members.setdefault((node.server, classes, traits.get(node)), []).append(node)
        return list(members.values())

    def choose_groups(self, readings: Iterable[Reading], *names: str) -> list[Chosen]:
        """Group the series by these labels or by all labels, and return the first group of each class."""
        groups: dict[object, list[Reading]] = {}
        for reading in readings:
            key = tuple(reading.labels.get(name) for name in names or sorted(reading.labels))
            groups.setdefault(key, []).append(reading)
        chosen: dict[object, Chosen] = {}
        for group in groups.values():
            classes = frozenset(self._classify(one.view, one.labels) for one in group)
            chosen.setdefault(classes, Chosen(group, [])).members.append(group[0])
        return list(chosen.values())

    def _classify(self, view: View, labels: Labels) -> object:
        """Return a key that is equal for targets that no rule, route, silence or inhibition tells apart."""
        accepted: set[object] = set()
        for name in labels:
            for matcher in self._matchers.get(name, ()):
                with suppress(AlertingError):
                    if matcher.accepts(labels):
                        accepted.add(matcher)
        with suppress(AlertingError):
            sent = relabel(view.monitor.config, labels) or {}
            accepted.update(one for name in sent for one in self._matchers.get(name, ()) if one.accepts(sent))
            accepted.add(bool(sent))
            accepted.add(tuple(_may_inhibit(sources, sent) for sources in self._inhibitions))
        group = tuple(labels.get(name) for name in _GROUPING_LABELS)
        return view.monitor, view.target.pool, view.target.interval, bool(view.target.error), group, frozenset(accepted)


def _find_view(monitor: Monitor, job: str, instance: str) -> View:
    elsewhere = Target(job, instance, "", "", 0, labels={"job": job, "instance": instance})
    return View(monitor, monitor.targets.get((job, instance), elsewhere))


def get_address(view: View) -> str:
    """Return HOST:PORT of the process."""
    url = (view.target.probed_url if view.is_probe else view.target.url) or view.target.instance
    resolved = view.monitor.resolve(url if "://" in url else f"tcp://{url}")
    return re.sub(":(80|443)$", "", resolved.partition("://")[2].partition("/")[0])


def _iter_all_matchers(stack: Stack) -> Iterator[Matcher]:
    for monitor in stack.monitors:
        for rule in monitor.rulebook.rules:
            yield from (matcher for selector in rule.inputs.selectors for matcher in selector)
    for notifier in stack.notifiers:
        yield from _iter_route_matchers(notifier.config.get("route", {}))
        for silence in notifier.silences:
            yield from iter_silence_matchers(silence)
        for inhibition in notifier.config.get("inhibit_rules", []):
            yield from iter_matchers(inhibition, "target_")


def _iter_inhibitions(stack: Stack) -> Iterator[_Sources]:
    """Yield the present sources of each inhibit rule. However many they are, they split the targets only in two."""
    for notifier in stack.notifiers:
        for inhibition in notifier.config.get("inhibit_rules", []):
            equal = inhibition.get("equal", [])
            if "alertname" in equal:
                continue
            with suppress(AlertingError):
                source_side = list(iter_matchers(inhibition, "source_"))
                sources = [alert for alert in notifier.alerts if matches(source_side, alert)]
                yield {tuple((name, alert.get(name, "")) for name in equal) for alert in sources}


def _may_inhibit(sources: _Sources, labels: Labels) -> bool:
    # A rule can add the labels that the target lacks.
    return any(all(labels.get(name, value) == value for name, value in source) for source in sources)


def _iter_route_matchers(route: Mapping[str, Any]) -> Iterator[Matcher]:
    yield from iter_matchers(route)
    for child in route.get("routes", []):
        yield from _iter_route_matchers(child)
