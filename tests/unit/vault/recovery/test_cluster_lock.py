# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the locks on the nodes and in the store, which prevent a simultaneous recovery from another controller."""

from __future__ import annotations

import json
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError, RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common import lock_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import cluster_lock
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.cluster_lock import (
    lock_cluster,
    unlock_cluster,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.filesystem import FilesystemStore
from lab.stores import spec

NODES = ["https://vault-1:8200", "https://vault-2:8200"]
LOCKED = {"item": "vault-1", "path": "/run/l", "locked": True, "other_holder": None, "problem": ""}


def make_holder(identity: str, **overrides: Any) -> dict[str, Any]:
    since = datetime.now(timezone.utc).isoformat(timespec="seconds")
    defaults = {"id": identity, "user": "alice", "host": "ops-1", "since": since, "directory": "/home/alice/recovery"}
    return {**defaults, **overrides}


def lock(holder: dict[str, Any], *results: dict[str, Any], **options: Any) -> dict[str, Any]:
    arguments = {"nodes": NODES, "store": {}, "force_unlock": "", "writes": True, **options}
    return lock_cluster(holder, results=results, **arguments | {"store": spec(arguments["store"])})


def test_error_names_the_holder_and_the_nodes_and_suggests_a_solution() -> None:
    other = make_holder("5d0c1f7a", since="2026-11-24T03:00:00+00:00")
    held_locks = [{**LOCKED, "item": host, "locked": False, "other_holder": other} for host in ("vault-2", "vault-3")]
    with pytest.raises(RecoveryError) as caught:
        lock(make_holder("1"), LOCKED, *held_locks)
    for phrase in (
        "started by alice on the controller ops-1 at 2026-11-24T03:00:00+00:00",
        "/run/l on vault-2, vault-3",
        "journal.json in /home/alice/recovery",
        "Wait until that recovery has ended",
        "set vault_recovery_force_unlock to the ID of its lock, 5d0c1f7a.",
    ):
        assert phrase in str(caught.value)
    # A damaged lock has only an ID.
    with pytest.raises(RecoveryError, match="by not known on the controller not known"):
        lock(make_holder("1"), {**held_locks[0], "other_holder": {"id": "2"}})


def test_reports_if_the_nodes_or_the_store_cannot_be_locked() -> None:
    unreachable = {"item": "vault-2", "unreachable": True, "msg": "Failed to connect to the host via ssh."}
    assert lock(make_holder("1"), unreachable, LOCKED) == {"store": False}
    problem = lock(make_holder("1"), LOCKED, store={"type": "filesystem", "path": "/nowhere"})["problem"]
    assert "/nowhere does not exist" in problem
    assert "without SSH" in problem
    problem = lock(make_holder("1"), unreachable)["problem"]
    assert "vault-2: Failed to connect to the host via ssh." in problem
    assert "without SSH" not in problem
    problem = lock(make_holder("1"), store={"type": "filesystem", "path": "/nowhere/store"})["problem"]
    assert "group 'vault'" in problem
    assert "/nowhere" in problem


def test_locks_the_snapshot_store_if_no_node_is_a_host(tmp_path: Path) -> None:
    store = {"type": "filesystem", "path": str(tmp_path)}
    lock(make_holder("1"), store=store, writes=False)
    assert not list(tmp_path.iterdir())
    assert lock(make_holder("1"), store=store) == lock(make_holder("1"), store=store) == {"store": True}
    assert FilesystemStore(str(tmp_path)).list_snapshots() == []
    for writes in (False, True):
        with pytest.raises(RecoveryError, match=f"Its lock is {tmp_path}/recovery-lock-1.snap.json. "):
            lock(make_holder("2"), store=store, nodes=NODES[1:], writes=writes)
    assert [path.name for path in tmp_path.iterdir()] == ["recovery-lock-1.snap.json"]
    # The lock does not apply to another cluster, or after force_unlock.
    assert lock(make_holder("3"), store=store, nodes=["https://other:8200"]) == {"store": True}
    assert lock(make_holder("2"), store=store, force_unlock="1") == {"store": True}
    assert lock(make_holder("2"), store=store) == {"store": True}
    for identity in "23":
        unlock_cluster(make_holder(identity), spec(store))
    assert not list(tmp_path.iterdir())


def test_lock_in_the_store_expires(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    store = {"type": "filesystem", "path": str(tmp_path)}
    old = make_holder("1", since=(datetime.now(timezone.utc) - timedelta(hours=25)).isoformat())
    lock(old, store=store)
    assert lock(make_holder("2"), store=store) == {"store": True}

    def refuse(*_: object) -> None:
        raise FileError("AccessDenied")

    # These credentials can write objects but cannot delete them.
    monkeypatch.setattr(FilesystemStore, "delete", refuse)
    assert unlock_cluster(make_holder("2"), spec(store)) == {}
    assert json.loads((tmp_path / "recovery-lock-2.snap.json").read_text()) == {}
    assert lock(make_holder("3"), store=store) == {"store": True}
    monkeypatch.setattr(FilesystemStore, "write_manifest", refuse)
    assert "expires after 24 hours): AccessDenied" in unlock_cluster(make_holder("3"), spec(store))["problem"]


def test_controllers_with_and_without_ssh_lock_each_other_out(tmp_path: Path) -> None:
    store = {"type": "filesystem", "path": str(tmp_path)}
    for first, second in (([LOCKED], []), ([], [LOCKED])):
        lock(make_holder("1"), *first, store=store)
        with pytest.raises(RecoveryError, match="another recovery of this cluster is in progress"):
            lock(make_holder("2"), *second, store=store)
        unlock_cluster(make_holder("1"), spec(store))


@pytest.mark.parametrize("changed", [{"since": "x"}, {"since": "2999-01-01T00:00:00+00:00"}, {"nodes": 1}, {"id": "y"}])
def test_invalid_lock_in_the_store_does_not_prevent_a_recovery(tmp_path: Path, changed: dict[str, Any]) -> None:
    (tmp_path / "recovery-lock-x.snap.json").write_text(json.dumps({**make_holder("x"), "nodes": NODES, **changed}))
    assert lock(make_holder("1"), store={"type": "filesystem", "path": str(tmp_path)}) == {"store": True}


def test_unreadable_lock_in_the_store_is_reported(tmp_path: Path) -> None:
    (tmp_path / "recovery-lock-z.snap.json").write_text("not JSON")
    result = lock(make_holder("1"), store={"type": "filesystem", "path": str(tmp_path)})
    assert result["store"]
    assert "recovery-lock-z.snap.json is damaged" in result["problem"]


@pytest.mark.parametrize(
    ("options", "is_default", "encryption"),
    [
        ({}, True, "none"),
        ({"server_side_encryption": "AES256"}, True, "AES256"),
        ({"kms_key_id": "key"}, True, None),
        ({"type": "gcs"}, True, None),
        ({}, False, None),
    ],
)
def test_the_lock_in_a_plain_vault_store_needs_no_kms(start, tmp_path, monkeypatch, options, is_default, encryption):
    requested, open_store = [], cluster_lock.open_store

    def open_directory(store):
        requested.append(store.get("server_side_encryption"))
        return open_store({"type": "filesystem", "path": str(tmp_path)})

    monkeypatch.setattr(cluster_lock, "open_store", open_directory)
    context = start(store={"type": "s3", "bucket": "backups", **options}, has_default_store=is_default)
    lock_steps.lock(context, locks_store=True)
    lock_steps.unlock(context)
    assert requested == [encryption, encryption]
