# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Refuse a recovery while another recovery, from any controller, holds a lock on the same cluster.

The locks are on the nodes and in the snapshot store, because a controller may have access to only one of these places.
The lock in the store is a manifest without a snapshot. A recovery writes its lock, then reads all locks. If two
recoveries start simultaneously, at least one finds the lock of the other and fails. The store does not need to support
atomic operations.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import datetime, timedelta, timezone
from typing import Any

from ....base.errors import FileError, RecoveryError, RefusedError
from ....base.text import escape_line
from ....base.times import parse_datetime
from ....base.untrusted import sanitize
from ...catalog.copies import isolate_store
from ...snapshot.manifest import FORMAT
from ...stores import open_store
from ...stores.base import LOCK, MANIFEST_SUFFIX, Store
from ...stores.spec import PROBE, StoreSpec

EXPIRES_AFTER = timedelta(hours=24)
"""Lifetime of a lock in the snapshot store. An older lock belongs to a previous incident."""
_ADVICE = "This recovery continues. Make sure that no other operator starts a second recovery."


class _ReadOnlyError(RefusedError):
    """The store has shown its locks, and has refused a new one."""


def lock_cluster(
    holder: Mapping[str, Any],
    nodes: Sequence[str],
    results: Sequence[Mapping[str, Any]],
    store: StoreSpec,
    force_unlock: str,
    *,
    writes: bool,
) -> dict[str, Any]:
    """Check the locks of the nodes, and lock the snapshot store.

    Args:
        holder: identity of this recovery.
        nodes: addresses of the nodes to recover.
        results: results of `lock_node`, with the name of the host as ``item``.
        store: the snapshot store, which is empty if there is none.
        force_unlock: ID of another recovery that is no longer running.
        writes: False for check mode, which reads the locks but does not create one.

    Returns:
        A dict. ``store`` is whether the store was locked. ``problem`` explains why the lock is incomplete.

    Raises:
        RecoveryError: another recovery holds a lock.
    """
    conflicts = [result for result in results if result.get("other_holder")]
    if conflicts:
        other = conflicts[0]["other_holder"]
        hosts = [str(result["item"]) for result in conflicts if result["other_holder"]["id"] == other["id"]]
        raise _make_locked_error(other, f"{conflicts[0]['path']} on {', '.join(hosts)}")
    nodes_locked = any(result.get("locked") for result in results)
    if nodes_locked and store and not store.is_directory:
        # Use a short timeout, because the bucket may be lost too. A recovery that reads its snapshot from a directory
        # must not wait for the bucket.
        store = store | PROBE
    failed: dict[str, list[str]] = {}
    for result in results:
        failed.setdefault(result.get("problem") or result.get("msg") or "no response", []).append(str(result["item"]))
    problems = [f"{', '.join(names)}: {problem}" for problem, names in failed.items()]
    reasons = [] if nodes_locked else problems or ["none of the nodes is in the inventory group 'vault'"]
    try:
        if store.get("path") and not os.path.isdir(store["path"]):
            # The path may be a typo, and writing the lock would create that directory.
            reasons.append(f"{store['path']} does not exist")
        elif store:
            opened = open_store(store)
            with isolate_store(opened):
                unread = lock_store(opened, holder, nodes, force_unlock, datetime.now(timezone.utc), writes=writes)
            if unread:
                problem = f"Cannot read a lock in the store: {unread} Another recovery may be running. {_ADVICE}"
                return {"store": writes, "problem": problem}
            return {"store": writes}
    except _ReadOnlyError as error:
        # The key of a kit only reads. It has seen the locks of others, and the nodes have this one.
        reasons += [] if nodes_locked else [str(error)]
    except FileError as error:
        reasons.append(str(error))
    if not reasons:
        return {"store": False}
    source = "A controller without SSH access to the nodes" if nodes_locked else "Another controller"
    explanation = "; ".join(reason.rstrip(".") for reason in reasons)
    return {
        "store": False,
        "problem": f"The lock is incomplete: {explanation}. {source} could still start a recovery. {_ADVICE}",
    }


def lock_store(
    store: Store, holder: Mapping[str, Any], nodes: Sequence[str], force_unlock: str, now: datetime, *, writes: bool
) -> str:
    """Lock a cluster in its snapshot store. A recovery of other nodes does not conflict.

    Returns:
        The error of the first lock that cannot be read, or an empty string.

    Raises:
        RecoveryError: another recovery holds a lock.
        FileError: the store cannot be read, or the credentials have no write access.
    """
    # Read before writing too, so that credentials without write access still see the lock of another recovery.
    unread = _refuse_if_locked(store, holder, nodes, force_unlock, now)
    if not writes:
        return unread
    if force_unlock and LOCK.format(force_unlock) in store.list_locks():
        # The retention policy of a bucket can keep the lock. This run ignores it anyway.
        with suppress(FileError):
            unlock_store(store, {"id": force_unlock})
    try:
        store.write_manifest(_get_lock_name(holder), {**holder, "format": FORMAT, "nodes": list(nodes)})
    except RefusedError as error:
        if unread:
            raise
        raise _ReadOnlyError(str(error)) from error
    try:
        return _refuse_if_locked(store, holder, nodes, force_unlock, now)
    except RecoveryError:
        unlock_store(store, holder)
        raise


def _refuse_if_locked(
    store: Store, holder: Mapping[str, Any], nodes: Sequence[str], force_unlock: str, now: datetime
) -> str:
    unread = ""
    for name in store.list_locks():
        try:
            other: Mapping[str, Any] = store.read_manifest(name) or {}
        except FileError as error:
            unread = unread or escape_line(error)
            continue
        # Ignore invalid lock files. Anyone with the backup credentials can write one, and it must not block a recovery.
        with suppress(LookupError, TypeError, ValueError):
            valid = name == _get_lock_name(other) and abs(now - parse_datetime(other["since"])) < EXPIRES_AFTER
            # Ignore a lock without a usable ID, because the operator could not remove it with force_unlock.
            valid = valid and _is_lock_id(other["id"])
            if valid and other["id"] not in (holder["id"], force_unlock) and set(nodes) & set(other["nodes"]):
                raise _make_locked_error(other, f"{store.label}/{name}{MANIFEST_SUFFIX}")
    return unread


def unlock_cluster(holder: Mapping[str, Any], store: StoreSpec) -> dict[str, Any]:
    """Remove the lock from the snapshot store. A failure is returned as ``problem``, because the lock expires."""
    try:
        opened = open_store(store)
        with isolate_store(opened):
            unlock_store(opened, holder)
    except FileError as error:
        return {"problem": f"Cannot remove the lock from the snapshot store (the lock expires after 24 hours): {error}"}
    return {}


def unlock_store(store: Store, holder: Mapping[str, Any]) -> None:
    """Remove the lock of a recovery. Raises FileError."""
    try:
        store.delete(_get_lock_name(holder))
    except FileError:
        # Backup credentials can often write but not delete, so overwrite the lock with an empty manifest.
        store.write_manifest(_get_lock_name(holder), {})


def _is_lock_id(value: object) -> bool:
    # The operator pastes the ID into a shell and into a variable, which would both evaluate special characters.
    return isinstance(value, str) and re.fullmatch(r"[\w.-]+", value) is not None


def _get_lock_name(holder: Mapping[str, Any]) -> str:
    return LOCK.format(holder["id"])


def _make_locked_error(other: Mapping[str, Any], location: str) -> RecoveryError:
    details = {
        name: sanitize(other.get(name), str) or "not known" for name in ("id", "user", "host", "since", "directory")
    }
    if not _is_lock_id(details["id"]):
        details["id"] = "not known"
    return RecoveryError(
        f"Cannot start: another recovery of this cluster is in progress. It was started by {details['user']} on the "
        f"controller {details['host']} at {details['since']}. Its lock is {location}. Its progress is in journal.json "
        f"in {details['directory']} on that controller. This run has changed nothing. Wait until that recovery has "
        "ended, then run the playbook again. If you are certain that its ansible-playbook process has exited, set "
        f"vault_recovery_force_unlock to the ID of its lock, {details['id']}."
    )
