# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess the StatefulSet of a cluster in Kubernetes, with the recovery's own checks."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from ..base.errors import KubectlError, VaultConfigError
from ..net.kubectl import Kubectl
from ..net.kubernetes_objects import get_field
from ..vault.pod_server import read_pod_server
from ..vault.statefulset import SNAPSHOT_CRONJOB, open_statefulset, pin_context
from .estate import FAILS, UNKNOWN, Estate, Finding, Verdict
from .facts import Pods, Unknown


def observe_pods(options: Mapping[str, Any]) -> Pods:
    """Return the facts for the connection option ``kubernetes``."""
    access = {name: options[name] for name in ("context", "kubeconfig") if options.get(name)}
    pods = Pods(options["namespace"], options["statefulset"], access=access)
    try:
        statefulset = open_statefulset(options)
        is_current = pin_context(Kubectl(pods.namespace)).context == statefulset.kubectl.context
    except KubectlError as error:
        return replace(pods, refusal=Unknown(str(error)), has_retry_join=Unknown(str(error)))
    pods = replace(
        pods,
        refusal=statefulset.find_refusal(),
        quorum_refusal=statefulset.find_refusal(quorum=True),
        container=statefulset.container,
        urls=list(statefulset.urls.values()),
        access={} if is_current else access,
        is_suspended=_is_suspended(statefulset.kubectl),
    )
    try:
        return replace(pods, has_retry_join=read_pod_server(statefulset).has_retry_join)
    except (KubectlError, VaultConfigError) as error:
        return replace(pods, has_retry_join=Unknown(str(error)))


def _is_suspended(kubectl: Kubectl) -> bool | Unknown:
    try:
        return bool(get_field(kubectl.get("cronjob", SNAPSHOT_CRONJOB, schema=dict), "spec", "suspend"))
    except KubectlError as error:
        return Unknown(str(error))


def require_pods(estate: Estate, verdict: Verdict) -> Verdict:
    """Return the verdict of a way out that restores a snapshot to pods like the present ones."""
    pods = estate.cluster.pods
    if not pods or not pods.refusal or verdict.verdict == FAILS:
        return verdict
    if isinstance(pods.refusal, Unknown):
        why = f"{verdict.why} The pods were not checked. {pods.refusal.reason}"
        return Verdict(UNKNOWN, UNKNOWN, why, verdict.fix, needs=verdict.needs)
    return Verdict(FAILS, UNKNOWN, f"A recovery refuses pods like the present ones. {pods.refusal}")


def check_pods(estate: Estate) -> Iterator[Finding]:
    """Yield the findings pods_refused and no_retry_join."""
    pods = estate.cluster.pods
    if not pods or estate.has_other_storage:
        return
    if isinstance(pods.is_suspended, Unknown):
        yield Finding("timer_disabled", f"The CronJob may be suspended. {pods.is_suspended.reason}", checked=False)
    elif pods.is_suspended:
        patch = ("patch", "cronjob", SNAPSHOT_CRONJOB, '--patch={"spec":{"suspend":false}}')
        fix = shlex.join(Kubectl(pods.namespace, **pods.access).build(*patch))
        yield Finding("timer_disabled", "The snapshot CronJob is suspended. No scheduled backup runs.", fix)
    if pods.quorum_refusal:
        yield Finding("pods_refused", pods.quorum_refusal)
    if isinstance(pods.has_retry_join, Unknown):
        yield Finding("no_retry_join", f"The pods may lack retry_join. {pods.has_retry_join.reason}", checked=False)
    elif not pods.has_retry_join and len(pods.urls) > 1:
        yield Finding(
            "no_retry_join",
            "The pods have no retry_join, so a pod with a new volume does not join the others. In the Helm value "
            'server.ha.raft.config, add a stanza for each pod to storage "raft", such as retry_join { leader_api_addr '
            f'= "{pods.urls[0]}" }}. Then restart the pods.',
        )
