# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess the StatefulSet of a cluster in Kubernetes, with the recovery's own checks."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from ...base.errors import KubectlError, VaultConfigError
from ...net.kubectl import Kubectl
from ...net.kubernetes_objects import get_field
from ...vault_api.pods.next_start import inspect_start
from ...vault_api.pods.server import read_pod_server
from ...vault_api.pods.statefulset import SNAPSHOT_CRONJOB, make_kubectl, open_statefulset, pin_context
from ..catalog.kit_record import KitRecord
from .estate import FAILS, UNKNOWN, Estate, Finding, Verdict
from .facts import MISSING, RUNNING, STOPPED, Pods, Unknown


def observe_pods(options: Mapping[str, Any]) -> Pods:
    """Return the facts for the connection option ``kubernetes``."""
    access = {name: options[name] for name in ("context", "kubeconfig") if options.get(name)}
    pods = Pods(options["namespace"], options["statefulset"], access=access)
    pods = replace(pods, start=inspect_start(make_kubectl(options), pods.name))
    try:
        statefulset = open_statefulset(options)
        is_current = pin_context(Kubectl(pods.namespace)).context == statefulset.kubectl.context
    except KubectlError as error:
        unknown = Unknown(str(error))
        return replace(pods, refusal=unknown, has_retry_join=unknown, cronjob=unknown)
    pods = replace(
        pods,
        refusal=statefulset.find_refusal(),
        quorum_refusal=statefulset.find_refusal(quorum=True),
        container=statefulset.container,
        urls=list(statefulset.urls.values()),
        access={} if is_current else access,
        cronjob=_read_cronjob(statefulset.kubectl),
    )
    try:
        return replace(pods, has_retry_join=read_pod_server(statefulset).has_retry_join)
    except (KubectlError, VaultConfigError) as error:
        return replace(pods, has_retry_join=Unknown(str(error)))


def _read_cronjob(kubectl: Kubectl) -> str | Unknown:
    selector = f"--field-selector=metadata.name={SNAPSHOT_CRONJOB}"
    try:
        if own := kubectl.get("cronjob", SNAPSHOT_CRONJOB, schema=dict):
            return STOPPED if get_field(own, "spec", "suspend") else RUNNING
        others = kubectl.get("cronjobs", "--all-namespaces", selector, schema=dict)
    except KubectlError as error:
        return Unknown(str(error))
    if get_field(others, "items"):
        return Unknown("Only another namespace has one, which may back up another cluster.")
    return MISSING


def find_cronjob_outage(estate: Estate) -> Finding | None:
    """Return the finding for a CronJob that is suspended, or that protect_vault has written and no namespace has."""
    pods = estate.cluster.pods
    if pods is None:
        return None
    if pods.cronjob == STOPPED:
        patch = ("patch", "cronjob", SNAPSHOT_CRONJOB, '--patch={"spec":{"suspend":false}}')
        fix = shlex.join(Kubectl(pods.namespace, **pods.access).build(*patch))
        return Finding("timer_disabled", "The snapshot CronJob is suspended. No scheduled backup runs.", fix)
    was_protected = any(isinstance(store.kit, KitRecord) for store in estate.stores)
    if pods.cronjob == MISSING and was_protected:
        message = f"No namespace has the CronJob {SNAPSHOT_CRONJOB}, which takes the snapshots."
        return Finding("agent_missing", message, estate.fixes.protect())
    return None


def require_pods(estate: Estate, verdict: Verdict) -> Verdict:
    """Return the verdict of a way out that restores a snapshot to pods like the present ones."""
    pods = estate.cluster.pods
    if not pods or not pods.refusal or verdict.verdict == FAILS:
        return verdict
    if isinstance(pods.refusal, Unknown):
        why = f"{verdict.why} The pods were not checked. {pods.refusal.reason}"
        return Verdict(UNKNOWN, UNKNOWN, why, verdict.fix, needs=verdict.needs)
    return Verdict(FAILS, UNKNOWN, f"A recovery would refuse this StatefulSet. {pods.refusal}")


def check_pods(estate: Estate) -> Iterator[Finding]:
    """Yield the findings about the CronJob and the StatefulSet."""
    pods = estate.cluster.pods
    if not pods or estate.has_other_storage:
        return
    if outage := find_cronjob_outage(estate):
        yield outage
    elif isinstance(pods.cronjob, Unknown):
        message = f"The CronJob may be missing or suspended. {pods.cronjob.reason}"
        yield Finding("timer_disabled", message, checked=False)
    elif pods.cronjob == MISSING and estate.snapshots:
        message = f"No namespace has the CronJob {SNAPSHOT_CRONJOB}. The schedule of another tool is not checked."
        yield Finding("agent_missing", message, checked=False)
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
