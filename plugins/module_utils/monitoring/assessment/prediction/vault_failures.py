# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the failures of Vault's nodes, including those of nodes that Prometheus does not scrape."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property, partial
from typing import Optional

from ..clusters import Cluster, Sight, list_clusters
from ..nodes import Estate, Node
from ..outcomes import NOBODY, NOT_SCRAPED, Outcome
from .effects import change, change_all, decrement, set_to
from .forms import Condition, Failure, Form, choose, describe_stop
from .seal import describe_seal

_READY_VAULT_PODS = (
    'kube_pod_status_ready{condition="true", namespace!="", pod=~".*-[0-9]{1,2}"} == 1 '
    'and on (namespace, pod) kube_pod_container_info{container=~"vault|openbao"}'
)
_PROBE_SECONDS = 13
"""Two failed readiness probes, with the defaults of the charts."""
_ELECTION = {"vault_(.+_)?core_active": set_to(1), "probe_http_status_code": set_to(200)}
_AUTOPILOT = {"vault_autopilot_(node_)?healthy": set_to(0), "vault_autopilot_failure_tolerance": decrement}
_IS_REPORTED = "the leader's autopilot reports the node"
_SCRAPE_EACH = "Scrape /v1/sys/metrics of each node, with unauthenticated_metrics_access, and run deploy_monitoring."


class VaultFailures:
    """Lists the failures at the Unix time `now`. Raises AlertingError."""

    def __init__(self, estate: Estate, now: float) -> None:
        self._estate = estate
        self._now = now

    @cached_property
    def _clusters(self) -> list[Cluster]:
        return list_clusters(self._estate)

    def lose_node(self, *, is_sealed: bool) -> Iterator[Failure]:
        """Yield the seal or the end of a node."""
        nodes = [node for cluster in self._clusters for node in cluster.nodes]
        of_pods = list(self._lose_unscraped_pods(nodes, is_sealed=is_sealed))
        complete = [cluster for cluster in self._clusters if cluster.sight is Sight.EACH_NODE]
        for cluster in self._clusters:
            is_partial = cluster not in complete
            if is_partial and any(map(cluster.may_be, complete)):
                continue
            # The loss of a standby is harder to notice than that of the leader.
            members = sorted(cluster.nodes, key=cluster.leaders.__contains__)
            describe = partial(self._describe, cluster, is_sealed=is_sealed)
            yield from choose(self._estate, members, describe, cluster.gauges)
            has_more_nodes = cluster.sight is Sight.SOME_NODES or cluster.size > len(members)
            if has_more_nodes and not of_pods:
                yield _lose_unscraped_node(cluster)
        yield from of_pods

    def _lose(self, node: Node, *, is_sealed: bool) -> Failure:
        return describe_seal(self._estate, node, self._now) if is_sealed else describe_stop(node)

    def _describe(self, cluster: Cluster, node: Node, *, is_sealed: bool) -> Failure:
        failure = self._lose(node, is_sealed=is_sealed)
        peers = [other for other in cluster.nodes if other is not node and not other.is_down]
        if cluster.sight is Sight.ONE_ADDRESS and "pod" not in node.views[0].target.labels:
            _add_balancer(failure)
        elif node in cluster.leaders and len(peers) > 1:
            failure.effects += change_all(peers[:1], _ELECTION)
        if cluster.size:
            failure.add_hope(change_all(peers, _AUTOPILOT), _IS_REPORTED)
        for twin in filter(cluster.may_be, self._clusters):
            same = self._lose(twin.nodes[-1], is_sealed=is_sealed)
            effects = same.take(same.forms[0]).effects + same.perhaps
            failure.add_hope(effects, f"the job {twin.nodes[-1].views[0].target.job} sees the same node")
        return failure

    def _lose_unscraped_pods(self, nodes: Sequence[Node], *, is_sealed: bool) -> Iterator[Failure]:
        """Yield the loss of a Vault pod that only kube-state-metrics shows."""
        scraped = {_name_pod(view.target.labels) for node in nodes for view in node.views}
        ready = [one for one in self._estate.read_workloads(_READY_VAULT_PODS) if _name_pod(one.labels) not in scraped]
        for group, members in self._estate.choose_groups(ready, "namespace", "pod"):
            namespace, pod = group[0].labels["namespace"], group[0].labels["pod"]
            effects = []
            for view, _labels, _value in group:
                for condition, value in (("true", 0), ("false", 1)):
                    readiness = {"kube_pod_status_ready": set_to(value)}
                    effects += change(view, readiness, namespace=namespace, pod=pod, condition=condition)
                replicas = {"kube_statefulset_status_replicas_(ready|available)": decrement}
                effects += change(view, replicas, namespace=namespace, statefulset=pod.rpartition("-")[0])
            failure = Failure(
                f"{namespace}/{pod}",
                targets=[f"{namespace}/{one.labels['pod']}" for one in members],
                delays={"the readiness probe": _PROBE_SECONDS},
                unseen=Outcome(NOBODY, NOT_SCRAPED, "Run deploy_monitoring, and follow its steps for Vault."),
            )
            if is_sealed:
                failure.add_hope(effects, "a sealed pod fails its readiness probe")
            else:
                failure.effects = effects
            yield failure


def _add_balancer(failure: Failure) -> None:
    """Add the form in which another node answers at the address, so that no series changes."""
    is_node = Condition("address", "the address is that of a node")
    text = f"{failure.subject} is a load balancer. Prometheus sees this one address, and misses a single node behind it"
    forms = [Form(failure.take(form).effects, form.conditions, form.delays).assume(is_node) for form in failure.forms]
    failure.forms = [Form(conditions=[Condition("address", text, _SCRAPE_EACH)]), *forms]
    failure.effects = []
    reason = "no rule fires, and Prometheus sees one address, which may hide a single node behind a load balancer"
    failure.unseen = Outcome(NOBODY, reason, _SCRAPE_EACH)


def _lose_unscraped_node(cluster: Cluster) -> Failure:
    seen = "one address" if len(cluster.nodes) == 1 else f"{len(cluster.nodes)} addresses"
    whole = f"a cluster of {cluster.size} nodes" if cluster.size else "a cluster, but not its leader"
    unseen = Outcome(NOBODY, f"Prometheus sees {seen} of {whole}, and misses the other nodes", _SCRAPE_EACH)
    failure = Failure(f"a peer of {cluster.nodes[0].name}", unseen=unseen)
    failure.add_hope(change_all(cluster.leaders, _AUTOPILOT), _IS_REPORTED)
    return failure


def _name_pod(labels: Mapping[str, str]) -> tuple[Optional[str], Optional[str]]:
    return labels.get("namespace"), labels.get("pod")
