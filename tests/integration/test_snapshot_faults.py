# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test failures while a snapshot is taken from a real cluster, stored and restored."""

from __future__ import annotations

import gzip
import json
import shutil
import subprocess
import sys
import tarfile
from collections.abc import Callable, Iterator
from io import BytesIO
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    FileError,
    SnapshotCorruptError,
    SnapshotError,
    VaultUnreachableError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import download
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore import upload as restore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot import archive
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from integration.run_ansible import Ansible, task
from lab import Lab
from lab.processes import wait_for
from lab.seed import fill, seed
from lab.vault import VaultCluster, VaultNode

LARGE_SNAPSHOT_BYTES = 12 * 2**20
"""Minimum size in bytes of a snapshot of the large cluster, more than a new connection buffers."""


@pytest.fixture(scope="module")
def large(lab: Lab) -> Iterator[VaultCluster]:
    """Return a cluster of three nodes for the tests that kill its leader."""
    cluster = lab.cluster("large")
    cluster.initialize(wait_voters=False)
    cluster.client().sys.enable_secrets_engine("kv", path="kv1", options={"version": "1"})
    cluster.client().write("sys/storage/raft/autopilot/configuration", server_stabilization_time="1s")
    fill(cluster, LARGE_SNAPSHOT_BYTES // 2**20)
    cluster.wait_voters()
    yield cluster
    cluster.destroy()


@pytest.fixture
def healthy_cluster(large: VaultCluster) -> VaultCluster:
    """Return the large cluster with all nodes running."""
    for node in large.nodes:
        node.resume()
    large.start()
    large.wait_ready_all()
    return large


@pytest.fixture
def directory(tmp_path: Path) -> Path:
    directory = tmp_path / "snapshots"
    directory.mkdir()
    return directory


@pytest.fixture(scope="module")
def small(lab: Lab) -> Iterator[VaultCluster]:
    cluster = lab.cluster("snapshotted", nodes=1, awskms=False)
    cluster.initialize(wait_voters=False)
    seed(cluster)
    yield cluster
    cluster.destroy()


@pytest.fixture(scope="module")
def real_snapshot(small: VaultCluster, tmp_path_factory: pytest.TempPathFactory) -> bytes:
    """Return the content of a snapshot of the small cluster."""
    path = tmp_path_factory.mktemp("real") / "real.snap"
    download.take_snapshot(_client(small, small.leader()), path, 60)
    return path.read_bytes()


def _client(cluster: VaultCluster, node: VaultNode, **options: Any) -> VaultClient:
    return VaultClient(Connection(node.address, ca_cert=str(cluster.ca_file), **options), cluster.root_token)


def _standby(cluster: VaultCluster) -> VaultNode:
    leader = cluster.leader()
    return next(node for node in cluster.nodes if node is not leader)


def _names(directory: Path) -> list[str]:
    return sorted(path.name for path in directory.iterdir())


def _is_valid(data: bytes) -> bool:
    reader = archive.SnapshotReader()
    try:
        reader.feed(data)
        reader.finish()
    except SnapshotCorruptError:
        return False
    return True


# ---- damaged files


def test_detects_a_truncation_between_members(real_snapshot: bytes) -> None:
    tar_bytes = gzip.decompress(real_snapshot)
    assert _is_valid(gzip.compress(tar_bytes))
    with tarfile.open(fileobj=BytesIO(tar_bytes)) as tar:
        members = tar.getmembers()
    assert [member.name for member in members] == list(archive.ORDER)
    ends = [member.offset for member in members]
    ends += [member.offset_data for member in members]
    ends += [member.offset_data + member.size for member in members]
    ends += [-(-(member.offset_data + member.size) // 512) * 512 for member in members]
    trailer = bytes(1024)
    cuts = [tar_bytes[:end] + tail for end in sorted(set(ends)) for tail in (b"", trailer[:512], trailer)]
    # The snapshot is only complete at the last boundary, with both end-of-archive blocks.
    assert [len(cut) for cut in cuts if _is_valid(gzip.compress(cut))] == [ends[-1] + 1024]


def test_modules_skip_damaged_snapshots(ansible: Ansible, real_snapshot: bytes, directory: Path) -> None:
    empty = directory / "empty"
    empty.mkdir()
    good, cut, flipped = (directory / f"prod-2026112{day}T020000Z.snap" for day in (1, 2, 3))
    good.write_bytes(real_snapshot)
    cut.write_bytes(real_snapshot[:-100])
    flipped.write_bytes(real_snapshot[:-500] + bytes([real_snapshot[-500] ^ 1]) + real_snapshot[-499:])
    chosen, too_few, none, damaged, intact, missing = ansible.run(
        [
            task("vault_raft_snapshot_find", path=str(directory)),
            task("vault_raft_snapshot_find", path=str(directory), candidates=2),
            task("vault_raft_snapshot_find", path=str(empty)),
            task("vault_raft_snapshot_info", path=str(cut)),
            task("vault_raft_snapshot_info", path=str(good)),
            task("vault_raft_snapshot_info", path=str(directory / "missing.snap")),
        ]
    )
    assert (chosen["path"], chosen["verified"]) == (str(good), True)
    assert [entry["name"] for entry in chosen["rejected"]] == [flipped.name, cut.name]
    assert chosen["taken_at"] == intact["taken_at"] != "2026-11-21T02:00:00+00:00"
    assert [too_few["error_type"], none["error_type"]] == [SnapshotError.__name__] * 2
    assert "Not tried: " in too_few["msg"]
    assert str(empty) in none["msg"]
    assert (damaged["verified"], damaged["changed"]) == (False, False)
    assert "truncated" in damaged["problem"]
    assert (intact["verified"], intact["size"]) == (True, len(real_snapshot))
    assert missing["error_type"] == FileError.__name__


# ---- the leader fails during a snapshot


def _at_first_data(monkeypatch: pytest.MonkeyPatch, callback: Callable[[], object]) -> None:
    """Call `callback` for each chunk of a snapshot that arrives, starting with the first chunk."""

    class HookedReader(archive.SnapshotReader):
        def feed(self, data: bytes) -> None:
            callback()
            super().feed(data)

    monkeypatch.setattr(download, "SnapshotReader", HookedReader)


def _wait_for_successor(cluster: VaultCluster, standby: VaultNode) -> VaultNode:
    """Wait until a node is active and the standby knows the new leader. Return the active node."""
    successor = cluster.wait_active()

    def knows_leader() -> bool:
        return bool(standby.request("GET", "sys/leader").json().get("leader_address") == successor.address)

    wait_for(f"{standby.name} knows its leader", knows_leader)
    return successor


def test_snapshot_fails_if_the_leader_is_killed(
    healthy_cluster: VaultCluster, directory: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    leader, standby, dest = healthy_cluster.leader(), _standby(healthy_cluster), directory / "x.snap"
    dest.write_bytes(b"previous content")
    with monkeypatch.context() as patch:
        _at_first_data(patch, leader.kill)
        with pytest.raises(VaultUnreachableError) as excinfo:
            download.take_snapshot(_client(healthy_cluster, standby), dest, 60)
    assert f"at {leader.address}: the connection was lost" in str(excinfo.value)
    assert _names(directory) == ["x.snap"]
    assert dest.read_bytes() == b"previous content"
    successor = _wait_for_successor(healthy_cluster, standby)
    assert successor is not leader
    snapshot = download.take_snapshot(_client(healthy_cluster, standby), dest, 60)
    assert snapshot.manifest["node"] == successor.address
    assert archive.verify_file(dest).size > LARGE_SNAPSHOT_BYTES
    assert _names(directory) == ["x.snap", "x.snap.json"]


def test_snapshot_fails_if_the_leader_hangs(
    ansible: Ansible, healthy_cluster: VaultCluster, directory: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    leader, standby, dest = healthy_cluster.leader(), _standby(healthy_cluster), directory / "x.snap"
    with monkeypatch.context() as patch:
        _at_first_data(patch, leader.pause)
        with pytest.raises(VaultUnreachableError) as excinfo:
            download.take_snapshot(_client(healthy_cluster, standby), dest, first_byte_timeout=10)
    assert f"at {leader.address}: connected, but no response within 10 s" in str(excinfo.value)
    options: dict[str, Any] = {
        "ca_cert": str(healthy_cluster.ca_file),
        "token": healthy_cluster.root_token,
        "dest": str(dest),
    }
    (frozen,) = ansible.run([task("vault_raft_snapshot", url=leader.address, connect_timeout=1, **options)])
    assert frozen["error_type"] == "VaultUnreachableError"
    assert f"at {leader.address}: connected, but no TLS handshake within 1 s" in frozen["msg"]
    assert _names(directory) == []
    leader.kill()
    _wait_for_successor(healthy_cluster, standby)
    (snapshot,) = ansible.run([task("vault_raft_snapshot", url=standby.address, **options)])
    assert snapshot["size"] == archive.verify_file(dest).size > LARGE_SNAPSHOT_BYTES


# ---- the leader fails during a restore


def _after_upload(monkeypatch: pytest.MonkeyPatch, callback: Callable[[], object]) -> None:
    original = VaultClient.upload

    def upload(self: VaultClient, path: str, body: Any, timeout: float) -> None:
        original(self, path, body, timeout)
        callback()

    monkeypatch.setattr(VaultClient, "upload", upload)


@pytest.fixture
def stored(healthy_cluster: VaultCluster, directory: Path) -> Path:
    return download.take_snapshot(
        _client(healthy_cluster, healthy_cluster.leader()), directory / "stored.snap", 60
    ).path


def test_fails_if_the_leader_is_killed_after_the_upload(
    healthy_cluster: VaultCluster, stored: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    leader = healthy_cluster.leader()
    _after_upload(monkeypatch, leader.kill)
    with pytest.raises(VaultUnreachableError) as excinfo:
        restore.restore(_client(healthy_cluster, leader), stored, False, 60, reload_timeout=1)
    assert f"{leader.address} received the snapshot, but has not loaded it after 1 s" in str(excinfo.value)
    assert "Read its log before you restore again" in str(excinfo.value)


def test_fails_if_the_leader_restarts_as_a_standby(
    healthy_cluster: VaultCluster, stored: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    leader = healthy_cluster.leader()
    successors: list[VaultNode] = []

    def lose_leadership() -> None:
        leader.kill()
        successors.append(healthy_cluster.wait_active())
        leader.start()

    _after_upload(monkeypatch, lose_leadership)
    with pytest.raises(VaultUnreachableError) as excinfo:
        restore.restore(_client(healthy_cluster, leader), stored, False, 60, reload_timeout=60)
    assert f"The leadership changed from {leader.address} to {successors[0].address}" in str(excinfo.value)
    assert "It is unknown whether the new leader has the snapshot" in str(excinfo.value)


def test_fails_if_the_leader_is_killed_during_the_upload(
    healthy_cluster: VaultCluster, stored: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    leader = healthy_cluster.leader()
    original = VaultClient.upload

    def upload(self: VaultClient, path: str, body: Any, timeout: float) -> None:
        def cut_off() -> Iterator[bytes]:
            yield body.read(2**20)
            leader.kill()
            while piece := body.read(2**20):
                yield piece

        original(self, path, cut_off(), timeout)

    monkeypatch.setattr(VaultClient, "upload", upload)
    with pytest.raises(VaultUnreachableError) as excinfo:
        restore.restore(_client(healthy_cluster, leader), stored, False, 60, 60)
    assert f"at {leader.address}" in str(excinfo.value)
    assert "It is unknown whether the snapshot was restored" in str(excinfo.value)
    assert healthy_cluster.wait_active() is not leader


# ---- full disk


def test_full_disk_keeps_the_existing_snapshot(
    ansible: Ansible, small: VaultCluster, real_snapshot: bytes, tiny: Path, directory: Path
) -> None:
    old = tiny / "old.snap"
    old.write_bytes(real_snapshot)
    (tiny / "fill").write_bytes(bytes(shutil.disk_usage(tiny).free - 4096))
    replaced, new, elsewhere = ansible.run(
        [
            task("vault_raft_snapshot", dest=str(old)),
            task("vault_raft_snapshot", dest=str(tiny)),
            task("vault_raft_snapshot", dest=str(directory)),
        ],
        url=small.leader().address,
        ca_cert=str(small.ca_file),
        token=small.root_token,
    )
    for result in (replaced, new):
        assert result["error_type"] == "FileError"
        assert "No space left on device" in result["msg"]
        assert str(tiny) in result["msg"]
        assert "Free disk space or choose another directory" in result["msg"]
    assert _names(tiny) == ["fill", "old.snap"]
    assert old.read_bytes() == real_snapshot
    assert archive.verify_file(elsewhere["path"]).size > 4096


def test_reports_a_file_size_limit(small: VaultCluster, directory: Path) -> None:
    dest = directory / "x.snap"
    options = {"url": small.addresses[0], "ca_cert": str(small.ca_file), "token": small.root_token, "dest": str(dest)}
    arguments = json.dumps({"ANSIBLE_MODULE_ARGS": options})
    # The limit applies to all files of a process, so it must not be that of pytest.
    name = "ansible_collections.custodes.security_dr.plugins.modules.vault_raft_snapshot"
    command = ["prlimit", "--fsize=4096", sys.executable, "-Bm", name]
    result = json.loads(subprocess.run(command, input=arguments, capture_output=True, text=True, check=False).stdout)
    assert (result["error_type"], "File too large" in result["msg"]) == ("FileError", True), result
    assert _names(directory) == []
