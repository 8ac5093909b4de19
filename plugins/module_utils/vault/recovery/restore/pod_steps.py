# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps for pods. If they start in order (OrderedReady), Kubernetes creates one when all before it are unsealed.

With auto-unseal, retry_join lets a pod join at any moment, so all pods join before the restore. With a Shamir seal, a
pod joins only when it gets key shares, so all pods join after the restore. Neither order depends on retry_join.
"""

from __future__ import annotations

import time

from ....base.errors import RecoveryError
from ....base.waiting import attempts
from ....vault_api.nodes.cluster import wait_for
from ....vault_api.nodes.health import read_health
from ....vault_api.nodes.join import join_empty_nodes
from ....vault_api.nodes.operator import is_initialized
from ....vault_api.pods.restart import plan_restart, restart_statefulset
from ....vault_api.pods.statefulset import NOT_CREATED, StatefulSet
from ..common.join_steps import get_join_pause, unseal_node
from ..engine.context import Context
from ..quorum.pods import read_database
from .planning.action import INITIALIZE, REPLACE
from .progress import RestoreRun

POD_SECONDS = 300.0
"""Seconds for Kubernetes to start a pod, which may need a volume and an image."""


def find_absent(context: Context) -> list[str]:
    """Return the nodes that Kubernetes has yet to start. The plan refuses any other node that does not respond."""
    if not _starts_in_order(context):
        return []
    statefulset = context.statefulset
    absent = []
    for url in context.nodes[1:]:
        phase = statefulset.read_phase(statefulset.find_pod(url))
        is_new = url in context.state.get("unchecked_pods", ())
        if phase == NOT_CREATED or (is_new and not _responds(context, url)):
            absent.append(url)
    return absent


def check_absent(context: Context) -> None:
    """Fail if an absent pod would never start, or could start with data. Note the pods to check when they start."""
    if not _starts_in_order(context):
        return
    statefulset = context.statefulset
    absent = context.state["absent_pods"]
    pods = list(statefulset.urls)
    listed = [statefulset.find_pod(url) for url in context.nodes]
    if absent and listed != pods[: len(listed)]:
        raise RecoveryError(
            f"Cannot recover {', '.join(listed)}: Kubernetes starts the pods in the order {', '.join(pods)}. This run "
            "has changed nothing. List them in that order in vault_recovery_nodes, or remove that variable."
        )
    # Kubernetes also starts the pods that are not listed.
    missing = [pod for pod in pods if statefulset.read_phase(pod) == NOT_CREATED]
    with_volume = [pod for pod in missing if statefulset.has_volume(pod)]
    # In a resumed recovery, these volumes were created after its first run had passed this check.
    if with_volume and context.run.action in (INITIALIZE, REPLACE):
        raise RecoveryError(
            f"Cannot recover this cluster: Kubernetes would start {', '.join(with_volume)} with existing volumes, "
            "which the playbook cannot inspect before that. They may have newer data than the snapshot. This run has "
            f"changed nothing. To use these volumes, let all pods start. {statefulset.advise_parallel()} "
            f"{_advise_new_volumes(statefulset, with_volume)}"
        )
    new = [url for url in absent if statefulset.find_pod(url) not in with_volume]
    unchecked = {*context.state.get("unchecked_pods", ()), *new}
    context.save({"unchecked_pods": [url for url in context.nodes if url in unchecked]})


def join_in_order(context: Context) -> None:
    """Let each pod join and unseal, so that Kubernetes creates the next one."""
    statefulset = context.statefulset
    timeout = context.settings.wait_timeout
    leader = context.journal.get(RestoreRun).plan.leader or context.nodes[0]
    for url in context.nodes:
        pod = statefulset.find_pod(url)
        if url in context.state["absent_pods"]:
            context.say([f"Waiting until Kubernetes starts the pod {pod}."])
        statefulset.wait_running(pod, max(POD_SECONDS, timeout))
        context.save({"absent_pods": [other for other in context.state["absent_pods"] if other != url]})
        wait_for(context.pollers([url]), "reachable", timeout)
        if context.run.is_shamir:
            _join_with_shares(context, url, leader)
        else:
            _join_with_seal(context, url, leader)
    context.record("Join the pods in order")


def restart_pods(context: Context) -> None:
    """Restart the pods one at a time. Each unseals before the next, which Kubernetes might otherwise not create."""
    statefulset = context.statefulset
    if not context.run.is_shamir:
        restart_statefulset(statefulset, context.connection, context.nodes, "unsealed", [], POD_SECONDS)
        return
    unchecked = context.state.get("unchecked_pods", ())
    checked = {url: context.client(url) for url in context.running if url not in unchecked}
    members = {url: client for url, client in checked.items() if is_initialized(client)}
    # Until it restarts, a pod can report the threshold from before the restore, so only the unsealing counts shares.
    for url in plan_restart(members, "reachable", []):
        restart_statefulset(statefulset, context.connection, [url], "reachable", [], POD_SECONDS)
        unseal_node(context, url, None)


def _starts_in_order(context: Context) -> bool:
    return bool(context.run.kubernetes) and context.statefulset.starts_in_order


def _responds(context: Context, url: str) -> bool:
    return read_health(context.pollers([url])[0]).reachable


def _join_with_shares(context: Context, url: str, leader: str) -> None:
    """The key shares would also unseal old data of the same cluster, so the check comes first."""
    if url in context.state["unchecked_pods"]:
        if _has_own_data(context, url, leader):
            raise _refuse_data(context, url, "its volume already has Raft data")
        _note_checked(context, url)
        time.sleep(get_join_pause(context, len(context.nodes) - 1))
    unseal_node(context, url, None if url == leader else leader)
    wait_for(context.pollers([url]), "unsealed", context.settings.wait_timeout + context.load_seconds)


def _has_own_data(context: Context, url: str, leader: str) -> bool:
    if not is_initialized(context.client(url)):
        return False
    # The operator may have joined the pod between two runs.
    followed = read_health(context.client(url)).leader_address
    if followed and followed == read_health(context.client(leader)).leader_address:
        return False
    # With retry_join, an empty node reports that it is initialized as soon as it has found a leader.
    statefulset = context.statefulset
    index, peers, _applied = read_database(statefulset, statefulset.find_pod(url), statefulset.data_path)
    return bool(index or peers)


def _join_with_seal(context: Context, url: str, leader: str) -> None:
    """Only an empty pod joins. A pod with data unseals itself, and then reports the ID of another cluster."""
    for problem in join_empty_nodes(context.client(leader), context.pollers([url]), context.settings.wait_timeout):
        context.note(problem)
    if url in context.state["unchecked_pods"]:
        cluster_id = _wait_for_cluster_id(context, url)
        if cluster_id != _wait_for_cluster_id(context, leader):
            raise _refuse_data(context, url, f"it has the data of another cluster, with the ID {cluster_id}")
        _note_checked(context, url)


def _wait_for_cluster_id(context: Context, url: str) -> str:
    (node,) = context.pollers([url])
    timeout = context.settings.wait_timeout + context.load_seconds
    for _attempt in attempts(timeout, 0.5):
        health = read_health(node)
        if health.cluster_id:
            return health.cluster_id
    raise RecoveryError(
        f"Cannot confirm that {url} has joined: it reports no cluster ID after {timeout:g} s (sys/health: "
        f"{health.http_status or 'no response'}). Read the log of the pod, and check that it can use the seal "
        "and has started with an empty volume."
    )


def _note_checked(context: Context, url: str) -> None:
    context.save({"unchecked_pods": [other for other in context.state["unchecked_pods"] if other != url]})


def _refuse_data(context: Context, url: str, finding: str) -> RecoveryError:
    pod = context.statefulset.find_pod(url)
    return RecoveryError(
        f"Cannot join the pod {pod}: {finding}. The playbook has not changed that data, which may be newer than the "
        f"snapshot. {_advise_new_volumes(context.statefulset, [pod])}"
    )


def _advise_new_volumes(statefulset: StatefulSet, pods: list[str]) -> str:
    objects = " ".join(f"pvc/{statefulset.volume}-{pod} pod/{pod}" for pod in pods)
    return (
        "To recover without that data, first set the persistentVolumeReclaimPolicy of each volume to Retain. Then run "
        f"'kubectl --namespace {statefulset.kubectl.namespace} delete --ignore-not-found {objects}', and run the "
        "playbook again."
    )
