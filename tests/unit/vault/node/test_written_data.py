# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write and withdraw the database of a data directory. The files are real, and a lock simulates the server."""

import errno
import fcntl
import os
from contextlib import contextmanager, nullcontext

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    CustodesError,
    FileError,
    RecoveryError,
    SnapshotError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.formats.protobuf import encode_number
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import written_data
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.raft_data import read_peers
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import data_tasks
from lab.databases import MEMBERS, make_snapshot
from unit.vault.snapshot.test_database import write_buckets


@pytest.fixture
def snapshot(tmp_path):
    return make_snapshot(tmp_path, [("core/keyring", b"keys"), ("logical/secret", b"value" * 1000)])


@pytest.fixture
def data(tmp_path):
    """Return the data directory of a server that has started once, and was never initialized."""
    path = tmp_path / "data"
    (path / "raft").mkdir(parents=True)
    (path / "raft/raft.db").write_text("log")
    (path / "node-id").write_text("generated")
    write_buckets(path / "vault.db", config=[], data=[]).chmod(0o640)
    return path


def read_files(path):
    return {str(file.relative_to(path)): file.read_bytes() for file in path.rglob("*") if file.is_file()}


def fill(data):
    write_buckets(data / "vault.db", config=[], data=[(b"core/keyring", b"own keys")])


def apply_entry(data):
    old, new = (encode_number(1, 1) + encode_number(2, index) for index in (4712, 4713))
    content = (data / "vault.db").read_bytes()
    assert content.count(old) == 1
    (data / "vault.db").write_bytes(content.replace(old, new))


@contextmanager
def serving(data):
    with (data / "vault.db").open("rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


def test_the_database_keeps_its_owner_and_mode_and_the_node_its_id(data, snapshot):
    if os.geteuid() == 0:
        for path in (data, data / "vault.db"):
            os.chown(path, 4242, 4243)
    before = (data / "vault.db").stat()
    (data / ".vault.db.partial").write_text("from a killed run")
    written_data.write(data, *snapshot, MEMBERS)
    after = (data / "vault.db").stat()
    assert (after.st_uid, after.st_gid, after.st_mode) == (before.st_uid, before.st_gid, before.st_mode)
    assert sorted(path.name for path in data.iterdir()) == ["node-id", "raft", "vault.db"]
    assert read_files(data / "raft") == {"raft.db": b""}
    assert (data / "node-id").read_text() == "generated"
    assert [peer["id"] for peer in read_peers(data / "vault.db")[1]] == ["vault-1", "vault-2"]
    assert written_data.inspect(data) == (snapshot[1], True)


@pytest.mark.parametrize("content", ["own", "written", "damaged"])
def test_a_node_with_data_is_never_overwritten(data, snapshot, content):
    if content == "own":
        fill(data)
    elif content == "written":
        written_data.write(data, *snapshot, MEMBERS)
    else:
        (data / "vault.db").write_bytes(b"damaged" * 4096)
    before = read_files(data)
    with pytest.raises(CustodesError, match=r"vault\.db"):
        written_data.write(data, *snapshot, MEMBERS[:1])
    assert read_files(data) == before


def test_a_node_that_gets_data_during_the_write_keeps_it(data, snapshot, monkeypatch):
    monkeypatch.setattr(written_data, "write_database", lambda *_arguments: fill(data))
    with pytest.raises(RecoveryError, match="now has data"):
        written_data.write(data, *snapshot, MEMBERS)
    assert b"own keys" in (data / "vault.db").read_bytes()
    assert read_files(data).keys() == {"node-id", "raft/raft.db", "vault.db"}


def test_the_database_of_a_running_server_is_not_replaced(data, snapshot):
    with serving(data), pytest.raises(RecoveryError, match="has the file open"):
        written_data.write(data, *snapshot, MEMBERS)
    assert written_data.inspect(data) is None


def test_a_damaged_snapshot_leaves_the_empty_node(data, snapshot):
    before, (path, sha256) = read_files(data), snapshot
    path.write_bytes(path.read_bytes().replace(b"valuevalue", b"VALUEVALUE", 1))
    with pytest.raises(SnapshotError):
        written_data.write(data, path, sha256, MEMBERS)
    assert read_files(data) == before


def test_a_full_disk_leaves_the_empty_node(data, snapshot, monkeypatch):
    before = read_files(data)

    def fail(_descriptor):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr(os, "fsync", fail)
    with pytest.raises(FileError, match=r"(?i)no space"):
        written_data.write(data, *snapshot, MEMBERS)
    assert read_files(data) == before


@pytest.mark.parametrize("name", ["vault.db", ".vault.db.partial", "raft/raft.db", "raft/wal"])
def test_no_link_is_followed(data, snapshot, tmp_path, name):
    outside = tmp_path / "outside"
    outside.mkdir()
    (data / ".vault.db.partial").write_text("other")
    (data / "raft/wal").mkdir()
    (data / "raft/wal/segment").write_text("log")
    (data / name).rename(outside / "target")
    (data / name).symlink_to(outside / "target")
    before = read_files(outside)
    if name != ".vault.db.partial":
        with pytest.raises(FileError, match="is a link"):
            written_data.write(data, *snapshot, MEMBERS)
    else:
        written_data.write(data, *snapshot, MEMBERS)
    assert read_files(outside) == before


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
@pytest.mark.parametrize("owner", [4242, 0, 4243])
def test_a_linked_log_is_emptied_only_if_it_belongs_to_the_servers_user(data, snapshot, tmp_path, owner):
    disk = (data / "raft").rename(tmp_path / "disk")
    (data / "raft").symlink_to(disk)
    os.chown(data, 4242, -1)
    os.chown(disk, owner, -1)
    with nullcontext() if owner == 4242 else pytest.raises(FileError, match="another user"):
        written_data.write(data, *snapshot, MEMBERS)
    assert (data / "raft").is_symlink()
    assert read_files(disk) == {"raft.db": b"" if owner == 4242 else b"log"}


@pytest.mark.parametrize("timestamp", ["1", None])
def test_unused_data_is_moved_aside_or_deleted(data, snapshot, timestamp):
    written_data.write(data, *snapshot, MEMBERS)
    (data / "raft/raft.db").write_text("a vote")
    (data / ".vault.db.partial").write_text("from a killed run")
    assert written_data.withdraw(data, timestamp) == (timestamp and data / "custodes-backup-1")
    copies = {"custodes-backup-1/vault.db"} if timestamp else set()
    assert read_files(data).keys() == {"node-id", "raft/raft.db", *copies}
    assert (data / "raft/raft.db").read_bytes() == b""
    assert written_data.withdraw(data, timestamp) is None


@pytest.mark.parametrize("is_used", [True, False], ids=["used", "the server's own"])
def test_other_data_is_never_withdrawn(data, snapshot, is_used):
    written_data.write(data, *snapshot, MEMBERS)
    (apply_entry if is_used else fill)(data)
    before = read_files(data)
    assert data_tasks.inspect(str(data)) == {"is_used": is_used}
    assert (written_data.withdraw(data, None), read_files(data)) == (None, before)


def test_a_running_server_keeps_its_written_data(data, snapshot):
    written_data.write(data, *snapshot, MEMBERS)
    assert data_tasks.inspect(str(data)) == {"is_used": False}
    with serving(data):
        assert data_tasks.inspect(str(data), 0, is_running=True) == {"is_used": True}
        with pytest.raises(RecoveryError, match="has the file open"):
            written_data.withdraw(data, None)
    assert (data / "vault.db").exists()
