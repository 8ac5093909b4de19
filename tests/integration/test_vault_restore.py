# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test vault_raft_restore between two real clusters with different unseal keys."""

from __future__ import annotations

import secrets
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base import errors
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import download
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore import upload as restore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from integration.run_ansible import Ansible, task
from lab import Lab
from lab.vault import VaultCluster

pytestmark = [pytest.mark.both_products, pytest.mark.quick]


@pytest.fixture(scope="module")
def origin(lab: Lab) -> Iterator[VaultCluster]:
    yield from _run_cluster(lab, "origin")


@pytest.fixture
def other(lab: Lab) -> Iterator[VaultCluster]:
    yield from _run_cluster(lab, "other")


def _run_cluster(lab: Lab, name: str) -> Iterator[VaultCluster]:
    # Another file uses these fixtures too, and the name is a directory in the shared lab.
    cluster = lab.cluster(f"{name}-{secrets.token_hex(4)}", nodes=1, awskms=False)
    cluster.initialize(wait_voters=False)
    cluster.client().sys.enable_secrets_engine("kv", path="kv1", options={"version": "1"})
    yield cluster
    cluster.stop()


def _as_root(cluster: VaultCluster) -> dict[str, Any]:
    return {"url": cluster.nodes[0].address, "ca_cert": str(cluster.ca_file), "token": cluster.root_token}


def _client(cluster: VaultCluster) -> VaultClient:
    node = cluster.nodes[0]
    return VaultClient(Connection(node.address, ca_cert=str(cluster.ca_file)), cluster.root_token)


def _write_marker(cluster: VaultCluster, marker: str) -> None:
    cluster.client().secrets.kv.v1.create_or_update_secret("marker", secret={"value": marker}, mount_point="kv1")


def _read_marker(cluster: VaultCluster, token: str = "") -> str:
    response = cluster.nodes[0].request("GET", "kv1/marker", token=token or cluster.root_token)
    return str(response.json()["data"]["value"])


def _count_reloads(cluster: VaultCluster) -> int:
    """Return how often the node has logged that it reloaded its state from a snapshot."""
    return cluster.nodes[0].log_file.read_text().count("running post snapshot restore invalidations")


@contextmanager
def _simulate_client_writes(cluster: VaultCluster) -> Iterator[None]:
    """Write continuously, as the clients of a real cluster do, to advance the Raft index."""
    stop_event = threading.Event()

    def write() -> None:
        # Each writer keeps its connection, because a handshake costs much more CPU time than a write.
        adapter = cluster.client(cluster.nodes[0]).adapter
        while not stop_event.wait(0.02):
            adapter.put("v1/kv1/noise", json={"value": "x"}, timeout=60, raise_exception=False)

    with ThreadPoolExecutor() as pool:
        writers = [pool.submit(write) for _unused in range(4)]
        try:
            yield
        finally:
            stop_event.set()
    for writer in writers:
        writer.result()


@pytest.fixture
def snapshot(origin: VaultCluster, tmp_path: Path) -> Path:
    """A snapshot of the source cluster. The marker is `saved` in the snapshot, and `newer` in the running cluster."""
    _write_marker(origin, "saved")
    path = download.take_snapshot(_client(origin), tmp_path / "origin.snap", 60).path
    _write_marker(origin, "newer")
    return path


def test_check_mode_and_invalid_input_restore_nothing(
    ansible: Ansible, origin: VaultCluster, snapshot: Path, tmp_path: Path
) -> None:
    damaged = tmp_path / "damaged.snap"
    damaged.write_bytes(snapshot.read_bytes()[:-1])
    before = origin.nodes[0].request("GET", "sys/leader").json()["raft_applied_index"]
    check_run, *refused = ansible.run(
        [
            task("vault_raft_restore", check=True, path=str(snapshot)),
            task("vault_raft_restore", path=str(damaged)),
            task("vault_raft_restore", check=True, path=str(damaged)),
            task("vault_raft_restore", path=str(tmp_path / "missing.snap")),
            task("vault_raft_restore", path=str(tmp_path)),
            task("vault_raft_restore", path=str(snapshot), nodes=["https://127.0.0.1:1"] * 2, nodes_timeout=1),
        ],
        **_as_root(origin),
    )
    assert check_run["changed"] is True
    assert check_run["leader"] == origin.nodes[0].address
    types = ["SnapshotCorruptError"] * 2 + ["FileError"] * 2 + ["VaultUnreachableError"]
    assert [result["error_type"] for result in refused] == types
    for result, name in zip(refused, (damaged, damaged, tmp_path / "missing.snap", tmp_path), strict=False):
        assert str(name) in result["msg"]
    assert "does not have 2 Raft peers after 1 s: it has 1" in refused[-1]["msg"]
    assert _read_marker(origin) == "newer"
    assert origin.nodes[0].request("GET", "sys/leader").json()["raft_applied_index"] == before


def test_manifest_of_another_snapshot_is_detected(origin: VaultCluster, snapshot: Path) -> None:
    original = snapshot.with_name("kept.snap")
    snapshot.rename(original)
    later = download.take_snapshot(_client(origin), snapshot, 60).path
    original.replace(later)
    with pytest.raises(errors.SnapshotMismatchError, match="One of the files was replaced"):
        restore.restore(_client(origin), later, False, 60, 60)
    assert _read_marker(origin) == "newer"


def test_restore_is_applied_when_the_module_returns(ansible: Ansible, origin: VaultCluster, snapshot: Path) -> None:
    (result,) = ansible.run(
        [task("vault_raft_restore", path=str(snapshot), nodes=origin.addresses)], **_as_root(origin)
    )
    assert (result["changed"], result["sealed"], result["leader"]) == (True, False, origin.nodes[0].address)
    assert sorted(result["seconds"]) == ["nodes", "peers", "reload", "upload", "verify"]
    assert _read_marker(origin) == "saved"
    with _simulate_client_writes(origin):
        for round_number in range(2):
            _write_marker(origin, f"newer-{round_number}")
            before = _count_reloads(origin)
            assert restore.restore(_client(origin), snapshot, False, 60, 60).sealed is False
            # Check immediately. Reading a secret would implicitly wait until Vault has reloaded.
            assert _count_reloads(origin) == before + 1
            assert _read_marker(origin) == "saved"


def test_another_cluster_needs_force_and_then_the_keys_of_the_origin(
    ansible: Ansible, origin: VaultCluster, other: VaultCluster, snapshot: Path
) -> None:
    _write_marker(other, "others")
    ansible.secrets += [*origin.keys, *other.keys, origin.root_token]
    target: dict[str, Any] = {"url": other.nodes[0].address, "ca_cert": str(other.ca_file)}
    (refused,) = ansible.run([task("vault_raft_restore", path=str(snapshot))], **_as_root(other))
    assert refused["error_type"] == "VaultApiError"
    assert other.nodes[0].address in refused["msg"]
    assert "set force" in refused["msg"]
    assert _read_marker(other) == "others"
    forced, wrong_keys, unsealed = ansible.run(
        [
            task("vault_raft_restore", path=str(snapshot), force=True, token=other.root_token),
            task("vault_unseal", key_shares=other.keys[:2]),
            task("vault_unseal", key_shares=origin.keys[:2], reset=True),
        ],
        **target,
    )
    assert (forced["changed"], forced["sealed"]) == (True, True)
    assert wrong_keys["error_type"] == "VaultConfigError"
    assert unsealed["sealed"] is False
    other.wait_active()
    assert _read_marker(other, origin.root_token) == "saved"
    assert other.nodes[0].request("GET", "kv1/marker", token=other.root_token).status_code == 403
