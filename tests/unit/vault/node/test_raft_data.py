# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test Vault's data directory: reading peers from a bbolt file, copying or moving data aside, writing peers.json."""

from __future__ import annotations

import fcntl
import json
import os
import socket
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError, QuorumError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import raft_data as directory
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.peers_json import write_peers
from unit.formats.bolt_pages import with_configurations
from unit.modules.runner import Runner

# Vault 1.21.0 wrote this data. In the older entry, the third peer is still a non-voter.
NEW_CONFIG = b"\x08\xaa\x02\x12\x13\x12\x03q-1\x1a\x0c10.0.0.1:820\x12\x14\x12\x03q-2\x1a\x0d10.0.0.2:8201"
OLD_CONFIG = b"\x08)\x12\x16\x08\x01\x12\x03q-3\x1a\x0d10.0.0.3:8201"


@pytest.fixture
def data(tmp_path: Path) -> Path:
    path = tmp_path / "data"
    (path / "raft" / "snapshots").mkdir(parents=True)
    (path / "vault.db").write_bytes(with_configurations(NEW_CONFIG, OLD_CONFIG))
    (path / "raft" / "raft.db").write_bytes(b"log")
    (path / "vault.db").chmod(0o600)
    return path


def test_the_configuration_of_the_newest_transaction_is_used(data: Path) -> None:
    index, peers = directory.read_peers(data / "vault.db")
    assert index == 0x12A
    assert [(peer["id"], peer["address"], peer["non_voter"]) for peer in peers] == [
        ("q-1", "10.0.0.1:820", False),
        ("q-2", "10.0.0.2:8201", False),
    ]


def test_a_higher_index_in_a_free_page_does_not_count(tmp_path: Path) -> None:
    (tmp_path / "vault.db").write_bytes(with_configurations(OLD_CONFIG, outdated=NEW_CONFIG))
    assert directory.read_peers(tmp_path / "vault.db")[1] == [
        {"id": "q-3", "address": "10.0.0.3:8201", "non_voter": True}
    ]


@pytest.mark.parametrize(
    "content",
    [b"", b"latest_config" + NEW_CONFIG, *map(with_configurations, [NEW_CONFIG[:17], b"\x12\x00"])],
    ids=range(4),
)
def test_a_damaged_file_has_no_peers_and_is_an_error_while_in_use(tmp_path: Path, content: bytes) -> None:
    database = tmp_path / "vault.db"
    database.write_bytes(content)
    assert directory.read_peers(database) == (0, [])
    with database.open("rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        with pytest.raises(FileError):
            directory.read_peers(database)


def test_inspects_a_data_directory(data: Path) -> None:
    result = directory.inspect_data(data)
    assert (result["present"], result["in_use"], len(result["peers"])) == (True, False, 2)
    size = (data / "vault.db").stat().st_size + 3
    assert result["data_bytes"] == size
    directory.back_up_data(data, "timestamp", move=False)
    (data / "custodes-backup-killed.partial").mkdir()
    second_result = directory.inspect_data(data)
    assert (second_result["data_bytes"], second_result["backups"]) == (size, ["custodes-backup-timestamp"])
    assert directory.inspect_data(data / "raft")["present"] is False
    with pytest.raises(FileError, match=r"Cannot read Vault's data directory .*/nowhere: No such file or directory"):
        directory.inspect_data(data / "nowhere")


def test_addresses_that_accept_a_connection() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server, socket.create_server(("127.0.0.1", 0)) as closed:
        reachable, refused = (f"127.0.0.1:{listener.getsockname()[1]}" for listener in (server, closed))
        closed.close()
        peers = [{"address": reachable}, {"address": refused}, {"address": "[broken"}]
        urls = [f"https://{reachable}", f"https://{refused}"]
        assert directory.reachable_addresses(peers, urls) == [f"https://{reachable}", reachable]


def test_a_running_vault_is_detected_by_its_lock(data: Path) -> None:
    with (data / "vault.db").open("rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        assert directory.is_in_use(data / "vault.db")
        ticks = iter(range(100))
        with pytest.raises(QuorumError, match=r"Vault still has .* open, 5 s after it was stopped"):
            directory.wait_until_closed(data, 5, sleep=lambda _seconds: None, monotonic=lambda: float(next(ticks)))
        with pytest.raises(QuorumError, match=r"Cannot write peers\.json: Vault is running with the data in"):
            write_peers(data, [])
    assert not directory.is_in_use(data / "vault.db")
    directory.wait_until_closed(data, 0)


# ---- copy or move data aside


def read_files(path: Path) -> dict[str, bytes]:
    return {str(file.relative_to(path)): file.read_bytes() for file in path.rglob("*") if file.is_file()}


def test_a_copy_is_complete_and_is_made_only_once(data: Path) -> None:
    before = read_files(data)
    assert directory.back_up_data(data, "s", move=False) == (True, data / "custodes-backup-s")
    assert read_files(data / "custodes-backup-s") == before
    assert (data / "custodes-backup-s" / "vault.db").stat().st_mode & 0o777 == 0o600
    (data / "vault.db").write_bytes(b"later")
    assert directory.back_up_data(data, "s", move=False) == (False, data / "custodes-backup-s")
    assert read_files(data / "custodes-backup-s") == before


def test_an_interrupted_copy_starts_from_the_beginning(data: Path) -> None:
    before = read_files(data)
    (data / "custodes-backup-s.partial").mkdir()
    (data / "custodes-backup-s.partial" / "rest").write_bytes(b"half")
    directory.back_up_data(data, "s", move=False)
    assert read_files(data / "custodes-backup-s") == before
    assert not (data / "custodes-backup-s.partial").exists()


def test_move_preserves_all_data(data: Path) -> None:
    before = read_files(data)
    (data / "lost+found").mkdir()
    assert directory.back_up_data(data, "s", move=True)[0]
    assert sorted(entry.name for entry in data.iterdir()) == ["custodes-backup-s", "lost+found"]
    assert read_files(data / "custodes-backup-s") == before
    assert not directory.back_up_data(data, "s", move=True)[0]
    # Vault was restarted in between, so its new data is kept next to the data that was moved earlier.
    (data / "vault.db").write_bytes(b"second")
    assert directory.back_up_data(data, "s", move=True)[0]
    assert read_files(data / "custodes-backup-s") == {**before, "vault.db.1": b"second"}
    with pytest.raises(FileError, match="No such file or directory"):
        directory.back_up_data(data / "nowhere", "s", move=True)


@pytest.mark.parametrize("move", [False, True])
def test_directory_without_vault_data_is_not_changed(tmp_path: Path, move: bool) -> None:
    (tmp_path / "passwd").write_bytes(b"of root")
    with pytest.raises(
        QuorumError, match=r"Cannot find Vault's Raft data in .*: the directory contains passwd\. Nothing was moved"
    ):
        directory.back_up_data(tmp_path, "s", move=move)
    # An interrupted run has already moved the database.
    (tmp_path / "custodes-backup-s").mkdir()
    assert directory.back_up_data(tmp_path, "s", move=move)[0] is False
    assert (tmp_path / "passwd").exists()


@pytest.mark.parametrize("move", [False, True])
def test_only_the_entries_of_the_server_are_set_aside(data: Path, move: bool) -> None:
    (data / "node-id").write_bytes(b"generated")
    (data / "raft" / "wal").mkdir()
    (data / "raft" / "wal" / "wal-meta.db").write_bytes(b"wal")
    of_server = read_files(data)
    of_operator = {"tls/tls.key": b"key", "plugins/engine": b"program", "NOTES.txt": b"notes"}
    for name, content in of_operator.items():
        (data / name).parent.mkdir(exist_ok=True)
        (data / name).write_bytes(content)
    assert directory.inspect_data(data)["data_bytes"] == sum(map(len, of_server.values()))
    directory.back_up_data(data, "s", move=move)
    assert read_files(data / "custodes-backup-s") == of_server
    assert read_files(data).items() >= of_operator.items()
    # A later recovery accepts the directory, even if only the operator's files are left.
    assert directory.back_up_data(data, "t", move=move)[0] is not move


def test_does_not_follow_a_link_that_replaces_the_backup_directory(data: Path, tmp_path: Path) -> None:
    elsewhere, before = tmp_path / "elsewhere", read_files(data)
    elsewhere.mkdir(mode=0o711)
    (data / "custodes-backup-s").symlink_to(elsewhere)
    with pytest.raises(
        FileError, match=f"Cannot back up the data in {data} to {data}/custodes-backup-s: .* is a link, which is not"
    ):
        directory.back_up_data(data, "s", move=True)
    (data / "custodes-backup-t.partial").symlink_to(elsewhere)
    directory.back_up_data(data, "t", move=False)
    assert read_files(data / "custodes-backup-t") == before
    assert (list(elsewhere.iterdir()), elsewhere.stat().st_mode & 0o777) == ([], 0o711)


@pytest.mark.parametrize("planted", ["vault.db", "raft"])
def test_the_copy_does_not_write_through_a_planted_link(
    data: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, planted: str
) -> None:
    elsewhere, before, mkdir = tmp_path / "elsewhere", read_files(data), os.mkdir
    elsewhere.mkdir()
    (elsewhere / "file").write_bytes(b"of root")

    def mkdir_and_plant(name: str, mode: int, *, dir_fd: int) -> None:
        mkdir(name, mode, dir_fd=dir_fd)
        if name == "custodes-backup-s.partial":
            (data / name / planted).symlink_to(elsewhere / "file" if planted == "vault.db" else elsewhere)

    monkeypatch.setattr(os, "mkdir", mkdir_and_plant)
    with pytest.raises(FileError, match=r"Cannot back up the data in .* to .*partial was replaced"):
        directory.back_up_data(data, "s", move=False)
    assert read_files(elsewhere) == {"file": b"of root"}
    assert read_files(data) == before


def test_the_copy_does_not_follow_a_link_in_the_data(data: Path, tmp_path: Path) -> None:
    (tmp_path / "secret").write_bytes(b"of root")
    (data / "raft" / "link").symlink_to(tmp_path / "secret")
    with pytest.raises(FileError, match="raft/link is a link, which is not followed"):
        directory.back_up_data(data, "s", move=False)
    assert not list(data.glob("custodes-backup-s*"))


# ---- peers.json and the modules


def test_peers_json(data: Path) -> None:
    peers = [{"id": "q-1", "address": "10.0.0.1:8201", "non_voter": False}]
    assert write_peers(data, peers) == (True, data / "raft" / "peers.json")
    assert json.loads((data / "raft" / "peers.json").read_text()) == peers
    assert (data / "raft" / "peers.json").stat().st_mode & 0o777 == 0o600
    assert write_peers(data, peers)[0] is False
    with pytest.raises(QuorumError, match="so this node is not a survivor"):
        write_peers(data / "raft", peers)


def test_raft_modules_write_peers_json_and_back_up_the_data(data: Path, capsys: pytest.CaptureFixture[str]) -> None:
    peers = [{"id": "q-1", "address": "10.0.0.1:8201"}]
    Runner(capsys, "vault.recovery.node_tasks.write_peers", path=str(data), peers=peers).check_and_apply_twice()
    assert json.loads((data / "raft" / "peers.json").read_text())[0]["non_voter"] is False
    non_voters = [{**peers[0], "non_voter": True}]
    refusal = Runner(capsys, "vault.recovery.node_tasks.write_peers", path=str(data), peers=non_voters).fails()
    assert refusal["error_type"] == "QuorumError"
    backup = Runner(capsys, "vault.recovery.node_tasks.back_up_data", path=str(data), timestamp="20261124T053000Z")
    backup.check_and_apply_twice()
    assert "The timestamp '../../etc' is invalid" in backup.fails(timestamp="../../etc")["msg"]
    backup.check_and_apply_twice(move=True)
    info = Runner(capsys, "vault.recovery.node_tasks.read_peers", path=str(data))()
    assert (info["changed"], info["present"]) == (False, False)


def test_data_is_deleted_only_after_vault_has_closed_it(data: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (data / "tls").mkdir()
    absent = Runner(capsys, "vault.recovery.node_tasks.remove_data", path=str(data), wait_timeout=0)
    with (data / "vault.db").open("rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        assert "Vault still has" in absent.fails()["msg"]
    assert [result["deleted"] for result in absent.check_and_apply_twice()][1] == ["raft", "vault.db"]
    assert [entry.name for entry in data.iterdir()] == ["tls"]
