# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lock a cluster against other controllers, and unlock it."""

from __future__ import annotations

from typing import Any

from ....base.errors import CustodesError
from ....report.model import Fact
from ....vault_api.pods.statefulset import make_kubectl
from ...stores.s3_encryption import is_chosen
from ...stores.spec import StoreSpec
from ..engine import cluster_lock, pod_locks
from ..engine.context import Context
from . import one_plan


def note_host_locks(context: Context, locks: list[dict[str, Any]]) -> None:
    """Keep the answers of the hosts to a request for their lock, each with its host in ``item``."""
    run = context.run
    run.locks = locks
    for lock in locks:
        if lock.get("locked") and lock["item"] not in run.locked_hosts:
            run.locked_hosts.append(lock["item"])


def lock(context: Context, *, locks_store: bool = False) -> None:
    """Fail if another controller is recovering this cluster. Lock the pods, and on request the store."""
    run = context.run
    force_unlock = context.settings.force_unlock
    writes = not run.check_mode
    # In a rehearsal, the store belongs to production.
    store = context.settings.store if locks_store and context.takes_over is not False else StoreSpec()
    if run.kubernetes:
        run.locks = pod_locks.lock_pods(context.statefulset, run.holder, force_unlock, writes=writes)
    store = _choose_encryption(context, store)
    result = cluster_lock.lock_cluster(run.holder, context.nodes, run.locks, store, force_unlock, writes=writes)
    run.store_locked = result["store"]
    if problem := result.get("problem"):
        # The operator must know it before the change.
        one_plan.add(context, [Fact(one_plan.NOTE, context.hide(problem))])
        context.record("The lock is incomplete", reason=context.hide(problem))


def unlock(context: Context) -> None:
    """Remove the locks from the pods and from the store. The playbook removes those on the hosts."""
    run = context.run
    if run.kubernetes and not run.check_mode:
        try:
            pod_locks.release_lease(make_kubectl(run.kubernetes), run.kubernetes["statefulset"], run.holder["id"])
        except CustodesError as error:
            context.note(f"Cannot remove the lock from the pods: {error}")
    if run.store_locked:
        store = _choose_encryption(context, context.settings.store)
        result = cluster_lock.unlock_cluster(run.holder, store)
        if problem := result.get("problem"):
            context.note(problem)


def _choose_encryption(context: Context, store: StoreSpec) -> StoreSpec:
    """Leave the encryption of the lock to the bucket, unless vault_store sets one. The lock has no secret.

    The default of a store is aws:kms, but protect_vault also accepts a plain URL of a service without a KMS.
    """
    is_common_bucket = context.settings.has_default_store and store.get("type") == "s3"
    if is_common_bucket and not is_chosen(store):
        return store | {"server_side_encryption": "none"}
    return store
