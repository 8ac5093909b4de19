# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Refuse a recovery while another one, from any controller, holds a lock on the same cluster.

The locks are on the nodes and in the snapshot store, because a controller may have access to only one of them. The lock
in the store is a manifest without a snapshot. A recovery writes its lock, then reads all locks. If two recoveries start
simultaneously, at least one finds the lock of the other and fails. The store does not need to support atomic
operations.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta, timezone
from typing import Any

from ..host.files import FileError
from ..snapshot.stores import open_store
from ..snapshot.stores.base import LOCK, MANIFEST_SUFFIX, Store
from .errors import RecoveryError

EXPIRES_AFTER = timedelta(hours=24)
"""A reboot does not remove a lock from a store. Older locks, like older journals, belong to a previous incident."""


def lock_cluster(
    holder: Mapping[str, Any],
    nodes: Sequence[str],
    results: Sequence[Mapping[str, Any]],
    store: Mapping[str, Any],
    force_unlock: str,
    *,
    writes: bool,
) -> dict[str, Any]:
    """Check the locks of the nodes, and lock the snapshot store.

    Args:
        holder: identity of this recovery.
        nodes: addresses of its nodes.
        results: results of the vault_recovery_lock module, with the name of the host as ``item``.
        store: options of the snapshot store, or empty if there is none.
        force_unlock: ID of another recovery that is known to be dead.
        writes: False for check mode, which reads the locks but does not create one.

    Returns:
        ``store``: whether the lock is in the store. ``warnings``: the reason if there is no lock.

    Raises:
        RecoveryError: another recovery holds a lock.
    """
    held = [result for result in results if result.get("other")]
    if held:
        other = held[0]["other"]
        hosts = [str(result["item"]) for result in held if result["other"]["id"] == other["id"]]
        raise _refusal(other, f"{held[0]['path']} on {', '.join(hosts)}")
    on_nodes = any(result.get("locked") for result in results)
    if on_nodes and store.get("type") == "s3":
        # The bucket may be lost too, and a recovery from a folder must not wait for it.
        store = {**store, "timeout": 5, "retries": 0}
    problems = [f"{result['item']}: {result.get('problem') or result.get('msg') or 'no answer'}" for result in results]
    why = problems[0] if problems else "no node is a host of the inventory group 'vault'"
    try:
        if store.get("path") and not os.path.isdir(store["path"]):
            # Writing the lock would create a mistyped folder.
            why = f"{why.rstrip('.')}; {store['path']} does not exist"
        elif store:
            lock_store(open_store(store), holder, nodes, force_unlock, datetime.now(timezone.utc), writes=writes)
            return {"store": writes}
    except FileError as error:
        why = f"{why.rstrip('.')}; {error}"
    if on_nodes:
        return {"store": False}
    warning = f"Cannot lock the cluster against a recovery from another controller: {why.rstrip('.')}."
    return {"store": False, "warnings": [warning]}


def lock_store(
    store: Store, holder: Mapping[str, Any], nodes: Sequence[str], force_unlock: str, now: datetime, *, writes: bool
) -> None:
    """Lock a cluster in its snapshot store. A recovery of other nodes does not conflict.

    Raises:
        RecoveryError: another recovery holds a lock.
        FileError: the store cannot be read, or the credentials have no write access.
    """
    if writes:
        store.write_manifest(_name(holder), {**holder, "nodes": list(nodes)})
    for name in store.locks():
        other = store.read_manifest(name) or {}
        if other.get("id") in (None, holder["id"], force_unlock) or not set(nodes) & set(other["nodes"]):
            continue
        if now - datetime.fromisoformat(other["since"]) < EXPIRES_AFTER:
            if writes:
                unlock_store(store, holder)
            raise _refusal(other, f"{store.label}/{name}{MANIFEST_SUFFIX}")


def unlock_cluster(holder: Mapping[str, Any], store: Mapping[str, Any], *, writes: bool) -> dict[str, Any]:
    """Remove the lock from the snapshot store. A failure is only a warning, because the recovery has ended."""
    try:
        if writes:
            unlock_store(open_store(store), holder)
    except FileError as error:
        return {"warnings": [f"Cannot remove the lock from the snapshot store. It expires after 24 hours: {error}"]}
    return {}


def unlock_store(store: Store, holder: Mapping[str, Any]) -> None:
    """Remove the recovery's own lock. Raises FileError."""
    try:
        store.delete(_name(holder))
    except FileError:
        # Backup credentials often have write access but cannot delete.
        store.write_manifest(_name(holder), {})


def _name(holder: Mapping[str, Any]) -> str:
    return LOCK.format(holder["id"])


def _refusal(other: Mapping[str, Any], where: str) -> RecoveryError:
    known = {name: other.get(name) or "not known" for name in ("id", "user", "host", "since", "directory")}
    return RecoveryError(
        f"Cannot start: another recovery of this cluster is in progress, by {known['user']} on the controller "
        f"{known['host']}, since {known['since']}. Its lock is {where}. Its progress is in journal.json in "
        f"{known['directory']} on that controller. This run has changed nothing. Wait until that recovery has ended, "
        "then run the playbook again. Only if you know that its ansible-playbook is dead, set "
        f"vault_recovery_force_unlock to the ID of its lock, {known['id']}."
    )
