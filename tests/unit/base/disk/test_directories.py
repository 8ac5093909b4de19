# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that root can safely use a directory in which another user plants symlinks, directories and pipes."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.directories import open_directory
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import raft_data as raft
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.peers_json import write_peers

VAULT, MALLORY = 65534, 65533

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to another user")


def test_a_directory_is_written_through_its_file_descriptor(tmp_path: Path) -> None:
    with open_directory(tmp_path) as directory:
        (tmp_path / "file").write_bytes(b"old")
        directory.replace("file", b"new")
        with directory.read("file") as file:
            assert file.read() == b"new"
        with directory.create("sub") as sub, sub.write("one") as new_file:
            new_file.write(b"1")
        assert directory.names() == ["file", "sub"]
        with pytest.raises(FileExistsError):
            directory.write("file")
        directory.rename("file", directory, "moved")
        for name in ("moved", "sub", "nowhere"):
            directory.remove(name)
    assert list(tmp_path.iterdir()) == []


def test_planted_links_and_pipes_are_not_opened(tmp_path: Path) -> None:
    directory, elsewhere = tmp_path / "directory", tmp_path / "elsewhere"
    directory.mkdir()
    elsewhere.mkdir()
    (elsewhere / "file").write_bytes(b"of root")
    (directory / "link").symlink_to(elsewhere)
    (directory / "file").symlink_to(elsewhere / "file")
    os.mkfifo(directory / "pipe")
    with open_directory(directory) as opened:
        with (
            pytest.raises(PermissionError, match="link is a link, which is not followed"),
            opened.open_subdirectory("link"),
        ):
            pass
        with pytest.raises(PermissionError, match="file is a link, which is not followed"):
            opened.read("file")
        with pytest.raises(PermissionError, match="pipe is not a regular file"):
            opened.read("pipe")
        opened.replace("file", b"new")
        opened.remove("link")
    assert (elsewhere / "file").read_bytes() == b"of root"
    assert (directory / "file").read_bytes() == b"new"


@needs_root
def test_symlinks_in_a_path_are_followed_only_if_root_created_them(tmp_path: Path) -> None:
    """Follow a link such as /opt to another disk, but not a link that the Vault user could have created."""
    disk, home = tmp_path / "disk", tmp_path / "vault"
    (disk / "data").mkdir(parents=True)
    home.mkdir()
    os.chown(home, VAULT, VAULT)
    (tmp_path / "opt").symlink_to("disk")
    (tmp_path / "loop").symlink_to("loop")
    with open_directory(tmp_path / "opt" / "data") as directory:
        assert os.fstat(directory.handle).st_ino == (disk / "data").stat().st_ino
    shared = tmp_path / "shared"
    shared.mkdir()
    shared.chmod(0o1777)
    for name in ("of-root", "of-mallory"):
        (shared / name).symlink_to(disk)
    os.chown(shared / "of-mallory", MALLORY, MALLORY, follow_symlinks=False)
    with open_directory(shared / "of-root"):
        pass
    (home / "data").symlink_to(disk / "data")
    os.chown(home / "data", VAULT, VAULT, follow_symlinks=False)
    (home / "of-root").symlink_to(disk / "data")
    (home / "of-mallory").mkdir()
    os.chown(home / "of-mallory", MALLORY, MALLORY)
    for path, message in (
        (home / "data", "is a link, which is not followed"),
        (home / "of-root", "is a link, which is not followed"),
        (shared / "of-mallory", "is a link, which is not followed"),
        (home / "of-mallory", f"belongs to another user \\(ID {MALLORY}\\)"),
        (tmp_path / "loop", "Too many levels"),
    ):
        with pytest.raises(OSError, match=message), open_directory(path):
            pass


@needs_root
@pytest.mark.parametrize("linked", ["data", "raft"])
def test_raft_data_behind_a_symlink_planted_by_the_vault_user(tmp_path: Path, linked: str) -> None:
    home, victim = tmp_path / "vault", tmp_path / "victim"
    data = home / "data"
    (victim / "raft").mkdir(parents=True)
    (victim / "vault.db").write_bytes(b"of root")
    (victim / "raft" / "peers.json").write_bytes(b"of root")
    home.mkdir()
    if linked == "data":
        data.symlink_to(victim)
    else:
        data.mkdir()
        (data / "vault.db").touch()
        (data / "raft").symlink_to(victim / "raft")
    for path in (home, *home.rglob("*")):
        os.chown(path, VAULT, VAULT, follow_symlinks=False)
    message = f"{linked} is a link, which is not followed"
    with pytest.raises(raft.FileError, match=message):
        write_peers(data, [])
    if linked == "data":
        for move in (False, True):
            with pytest.raises(raft.FileError, match=message):
                raft.back_up_data(data, "s", move=move)
    assert sorted(entry.name for entry in victim.iterdir()) == ["raft", "vault.db"]
    assert (victim / "raft" / "peers.json").read_bytes() == b"of root"
