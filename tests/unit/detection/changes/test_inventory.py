# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The scan records any kind of file as an item, and no file can block, break or mislead the scan."""

from __future__ import annotations

import errno
import hashlib
import os
import socket
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host import budgets
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes import inventory
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes.hashing import CHUNK_BYTES
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes.inventory import (
    Inventory,
    Reader,
    empty_inventory,
    merge,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes.items import Item
from hypothesis import given
from hypothesis import strategies as st
from unit.detection.tree import Tree

RULE = "schedule.cron"


@pytest.fixture
def tree(tmp_path: Path) -> Tree:
    return Tree(tmp_path)


def hash_content(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def scan_file(tree: Tree, path: str, **options: Any) -> Item:
    result = empty_inventory()
    tree.reader().add_file(result, path, RULE, **options)
    assert result.blind_spots == []
    (item,) = result.items.values()
    return item


def scan_directory(tree: Tree, path: str) -> Inventory:
    result = empty_inventory()
    tree.reader().add_directory(result, path, RULE)
    return result


def _locate(target, options):
    """The scan opens the files of an ordinary user through their directory."""
    directory = options.get("dir_fd")
    return target if directory is None else str(Path(f"/proc/self/fd/{directory}").readlink() / target)


def refuse(monkeypatch: pytest.MonkeyPatch, name: str, path: Path, code: int) -> None:
    """Make a function of os fail for one path."""
    real: Callable[..., Any] = getattr(os, name)

    def fail_for_path(target: Any, *rest: Any, **kwargs: Any) -> Any:
        if _locate(target, kwargs) == str(path):
            raise OSError(code, os.strerror(code), target)
        return real(target, *rest, **kwargs)

    monkeypatch.setattr(os, name, fail_for_path)


def swap_after_lstat(monkeypatch: pytest.MonkeyPatch, path: Path, make: Callable[[Path], None]) -> None:
    """Replace a file immediately after the lstat call for it."""
    real = os.lstat

    def swap(target: Any, **kwargs: Any) -> os.stat_result:
        status = real(target, **kwargs)
        if _locate(target, kwargs) == str(path):
            path.unlink()
            make(path)
        return status

    monkeypatch.setattr(os, "lstat", swap)


@pytest.mark.parametrize("size", [0, 1, 5000, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1, 300_000])
def test_file_is_recorded_with_content_owner_and_mode(tree: Tree, size: int) -> None:
    tree.file("/etc/x", b"x" * size, 0o4750)
    assert scan_file(tree, "/etc/x") == Item(
        RULE, "file", hash_content(b"x" * size), os.getuid(), os.getgid(), 0o4750, ""
    )


def test_huge_file_is_recorded_with_a_prefix_hash_and_its_size(tree: Tree) -> None:
    with tree.file("/etc/x").open("r+b") as file:
        file.truncate(2**40)
    item = scan_file(tree, "/etc/x")
    assert item.sha256 == hash_content(bytes(inventory.MAX_HASHED_FILE_BYTES))
    assert item.note == f"{2**40} bytes, changed at {tree.real_path('/etc/x').stat().st_ctime_ns}"
    tree.file("/etc/y", bytes(inventory.MAX_HASHED_FILE_BYTES))
    assert scan_file(tree, "/etc/y").note == ""


def test_hashed_bytes_per_run_are_limited(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(inventory, "MAX_HASHED_BYTES", 1000)
    for name in "abcd":
        tree.file(f"/etc/cron.d/{name}", b"x" * 400)
    result = scan_directory(tree, "/etc/cron.d")
    (blind_spot,) = result.blind_spots
    assert "1000 bytes" in blind_spot
    files = {path for path, item in result.items.items() if item.kind == "file"}
    assert len(files) == 2
    assert all(path in files or result.is_unscanned(path) for path in (f"/etc/cron.d/{name}" for name in "abcd"))


def test_growing_file_is_read_up_to_a_limit(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    tree.file("/etc/x", b"x")
    monkeypatch.setattr(os, "read", lambda _handle, size: b"y" * size)
    assert scan_file(tree, "/etc/x").sha256 == hash_content(b"y" * inventory.MAX_HASHED_FILE_BYTES)


@pytest.mark.skipif(os.geteuid() != 0, reason="only the files of root are opened by their path")
def test_special_file_is_recorded_but_not_opened(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    directory = tree.directory("/etc/cron.d")
    os.mkfifo(directory / "fifo")
    monkeypatch.chdir(directory)
    with socket.socket(socket.AF_UNIX) as server:
        server.bind("socket")
    tree.link("/etc/cron.d/null", "/dev/null")
    tree.link("/etc/cron.d/tofifo", "fifo")
    monkeypatch.setattr(os, "open", lambda *_arguments: pytest.fail("opened"))
    items = {name.rpartition("/")[2]: item for name, item in scan_directory(tree, "/etc/cron.d").items.items()}
    assert {name: (item.kind, item.sha256) for name, item in items.items()} == {
        "cron.d": ("folder", ""),
        "fifo": ("fifo", ""),
        "socket": ("socket", ""),
        "null": ("link", ""),
        "tofifo": ("link", ""),
    }


def test_file_replaced_by_a_fifo_does_not_block(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    path = tree.file("/etc/x", "text")
    swap_after_lstat(monkeypatch, path, os.mkfifo)
    item = scan_file(tree, "/etc/x")
    assert (item.kind, item.sha256) == ("fifo", "")


@pytest.mark.skipif(os.geteuid() != 0, reason="only the files of root are opened by their path")
def test_file_replaced_by_a_link_is_not_followed(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    path = tree.file("/etc/x", "text")
    swap_after_lstat(monkeypatch, path, lambda path: path.symlink_to("passwd"))
    result = empty_inventory()
    tree.reader().add_file(result, "/etc/x", RULE)
    assert result == empty_inventory()


def test_link_is_recorded_with_its_target_and_content(tree: Tree) -> None:
    tree.file("/opt/job", "evil", 0o700)
    tree.link("/etc/cron.d/x", "/opt/job")
    item = scan_file(tree, "/etc/cron.d/x")
    assert (item.kind, item.sha256, item.mode, item.note) == ("link", hash_content(b"evil"), 0o700, "/opt/job")
    item = scan_file(tree, "/etc/cron.d/x", follow=False)
    assert (item.kind, item.sha256, item.note) == ("link", "", "/opt/job")


@pytest.mark.parametrize("target", ["self", "missing", "/etc/passwd/below", "../../../../..", "x/" * 2000])
def test_broken_link_is_recorded(tree: Tree, target: str) -> None:
    tree.link("/etc/cron.d/self", target)
    item = scan_file(tree, "/etc/cron.d/self")
    assert (item.kind, item.sha256, item.note) == ("link", "", target)


def test_links_are_resolved_within_the_root(tree: Tree) -> None:
    tree.file("/usr/lib/systemd/a.d/x", "content")
    tree.link("/lib", "usr/lib")
    tree.link("/usr/lib/here", "/lib/systemd/./b/../a.d")
    tree.directory("/usr/lib/systemd/b")
    reader = tree.reader()
    assert reader.resolve_path("/lib/here/x") == "/usr/lib/systemd/a.d/x"
    assert reader.resolve_path("/../..//lib/") == "/usr/lib"
    assert reader.resolve_path("/") == "/"
    assert list(scan_directory(tree, "/lib/here").items) == ["/usr/lib/systemd/a.d", "/usr/lib/systemd/a.d/x"]


def test_symlink_loop_raises_an_error(tree: Tree) -> None:
    tree.link("/a", "b")
    tree.link("/b", "a")
    with pytest.raises(OSError, match="Too many levels of symbolic links"):
        tree.reader().resolve_path("/a/x")
    assert scan_directory(tree, "/a") == empty_inventory()


def test_missing_file_is_neither_item_nor_blind_spot(tree: Tree) -> None:
    assert scan_directory(tree, "/etc/none") == empty_inventory()
    assert scan_directory(tree, "/etc/passwd") == empty_inventory()


def test_file_that_vanishes_after_the_listing_is_treated_as_missing(tree: Tree) -> None:
    path = tree.file("/etc/cron.d/x")
    reader, result = tree.reader(), empty_inventory()
    directory, (entry,) = reader.list_directory(result, "/etc/cron.d")
    path.unlink()
    reader.add_entry(result, f"{directory}/x", entry, RULE)
    assert result == empty_inventory()


@pytest.mark.parametrize("code", [errno.EACCES, errno.EIO, errno.ESTALE])
def test_unreadable_file_is_a_blind_spot(tree: Tree, monkeypatch: pytest.MonkeyPatch, code: int) -> None:
    path = tree.file("/etc/cron.d/x")
    refuse(monkeypatch, "open", path, code)
    result = scan_directory(tree, "/etc/cron.d")
    assert result.blind_spots == [f"/etc/cron.d/x cannot be read: {os.strerror(code)}."]
    assert list(result.items) == ["/etc/cron.d"]
    assert result.is_unscanned("/etc/cron.d/x")
    assert not result.is_unscanned("/etc/cron.d/y")


def test_unreadable_directory_and_its_content_are_marked_unscanned(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    refuse(monkeypatch, "scandir", tree.directory("/etc/cron.d"), errno.EACCES)
    result = scan_directory(tree, "/etc/cron.d")
    assert result.blind_spots == ["/etc/cron.d cannot be read: Permission denied."]
    assert result.is_unscanned("/etc/cron.d/x/y")
    assert not result.is_unscanned("/etc/cron.data")


def test_entries_are_limited(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    for number in range(5):
        tree.file(f"/etc/cron.d/{number}")
    monkeypatch.setattr(inventory, "MAX_ENTRIES", 3)
    result = scan_directory(tree, "/etc/cron.d")
    assert len(result.items) == 1 + 3
    (blind_spot,) = result.blind_spots
    assert "/etc/cron.d" in blind_spot
    assert result.is_unscanned("/etc/cron.d/4")
    monkeypatch.setattr(inventory, "MAX_ENTRIES_PER_RUN", 3)
    monkeypatch.setattr(budgets, "ROOT_UID", -1)
    reader, combined = tree.reader(), empty_inventory()
    reader.add_directory(combined, "/etc/cron.d", RULE)
    reader.add_directory(combined, "/etc", RULE)
    assert any("3 entries" in text and "/etc/cron.d" not in text for text in combined.blind_spots)
    assert combined.is_unscanned("/etc/passwd")


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can change the owner of a file")
@pytest.mark.parametrize("bound", ["MAX_HASHED_BYTES", "MAX_ENTRIES_PER_RUN"])
def test_user_cannot_prevent_the_scan_of_root_owned_files(
    tree: Tree, monkeypatch: pytest.MonkeyPatch, bound: str
) -> None:
    monkeypatch.setattr(inventory, bound, 60)
    tree.file("/usr/bin/big", b"x" * 50)
    os.chown(tree.real_path("/home/ada"), 1000, 1000)
    for number in range(40):
        os.lchown(tree.link(f"/home/ada/.config/systemd/user/{number}.service", "/usr/bin/big"), 1000, 1000)
        os.chown(tree.file(f"/home/ada/.config/systemd/user/{number}.service.d/x.conf").parent, 1000, 1000)
    for path in ("/etc/ld.so.preload", "/etc/sudoers.d/x", "/root/.ssh/authorized_keys", "/usr/bin/su"):
        tree.file(path, b"x", 0o4755)
    result = tree.scan_all()
    assert result.blind_spots[0].endswith(("the rest was not scanned.", "the rest were not scanned."))
    assert {"/etc/ld.so.preload", "/etc/sudoers.d/x", "/root/.ssh/authorized_keys", "/usr/bin/su"} <= set(result.items)


MOUNTS = """\
22 1 254:0 / / rw - nfs4 server:/root rw
23 22 0:1 / /home rw,relatime shared:1 - nfs4 server:/home rw
24 22 0:2 / /mnt/a\\040b rw - cifs //server/share rw
25 22 0:3 / /srv rw - ext4 /dev/sdb rw
26 22 0:3 / /root/.ssh rw - fuse.sshfs x rw
"""


@pytest.fixture
def mounted(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> Tree:
    """Simulate network mounts with unavailable servers, where any access would block."""
    tree.file("/proc/self/mountinfo", MOUNTS)
    tree.directory("/mnt/a b")
    for name in ("lstat", "open", "scandir", "readlink"):
        real = getattr(os, name)

        def hang(path: Any, *rest: Any, real: Any = real, **kwargs: Any) -> Any:
            if str(path).startswith(
                (str(tree.real_path("/home")), str(tree.real_path("/mnt/a b")), str(tree.real_path("/root/.ssh")))
            ):
                pytest.fail(f"would hang at {path}")
            return real(path, *rest, **kwargs)

        monkeypatch.setattr(os, name, hang)
    return tree


def test_network_file_systems_are_not_touched_and_reported_once(mounted: Tree) -> None:
    mounted.link("/etc/cron.d/x", "/mnt/a b/y")
    mounted.link("/etc/cron.d/z", "../../home/ada/z")
    result = mounted.scan_all()
    mounts = {"/home": "nfs4", "/mnt/a b": "cifs", "/root/.ssh": "fuse.sshfs"}
    for blind_spot, (mount, kind) in zip(sorted(result.blind_spots), mounts.items(), strict=True):
        assert blind_spot.startswith(f"{mount} ")
        assert kind in blind_spot
    for path in ("/home/ada/.bashrc", "/etc/cron.d/x", "/etc/cron.d/z", "/root/.ssh/authorized_keys"):
        assert result.is_unscanned(path)
    assert "/etc/cron.d" in result.items


def test_skipped_directory_is_unscanned_but_not_a_blind_spot(mounted: Tree) -> None:
    result = mounted.persistence(skip=("/home/", "/root/.ssh"))
    assert result.blind_spots == []
    assert result.is_unscanned("/home/ada/.bashrc")


def test_names_with_arbitrary_bytes_are_kept_and_blind_spots_stay_on_one_line(
    tree: Tree, monkeypatch: pytest.MonkeyPatch
) -> None:
    name = os.fsdecode(b"a\xff\n\x1b[31m")
    path = tree.file(f"/etc/cron.d/{name}")
    assert f"/etc/cron.d/{name}" in scan_directory(tree, "/etc/cron.d").items
    refuse(monkeypatch, "open", path, errno.EACCES)
    assert scan_directory(tree, "/etc/cron.d").blind_spots == [
        "/etc/cron.d/a\\xff\\x0a\\x1b[31m cannot be read: Permission denied."
    ]


def test_merge_uses_the_first_item_of_a_path() -> None:
    first, second = empty_inventory(), empty_inventory()
    first.items["/a"] = Item("schedule.cron", "file", "1", 0, 0, 0)
    second.items.update({"/a": first.items["/a"]._replace(rule="persistence.setuid"), "/b": first.items["/a"]})
    first.add_blind_spot("/x", "same")
    second.add_blind_spot("/y", "same")
    merged = merge(first, second)
    assert (merged.items["/a"].rule, set(merged.items)) == ("schedule.cron", {"/a", "/b"})
    assert (merged.blind_spots, merged.unscanned_paths) == (["same"], {"/x", "/y"})


def test_run_once_caches_its_result_per_reader(tree: Tree) -> None:
    calls: list[Reader] = []
    reader = tree.reader()
    assert reader.run_once(calls.append) is None
    assert reader.run_once(calls.append) is None
    assert calls == [reader]


@given(st.lists(st.sampled_from(["", ".", "..", "etc", "self", "up", "passwd", "\udcff", "x" * 300]), max_size=30))
def test_resolved_path_has_no_links_and_is_within_the_root(
    tmp_path_factory: pytest.TempPathFactory, names: list[str]
) -> None:
    base = tmp_path_factory.getbasetemp() / "real"
    tree = Tree(base / "root")
    if not tree.real_path("/etc/up").is_symlink():
        tree.link("/etc/self", ".")
        tree.link("/etc/up", "../../../../etc")
    with suppress(OSError):
        resolved_path = tree.reader().resolve_path("/" + "/".join(names))
        assert os.path.realpath(tree.real_path(resolved_path)) == str(tree.real_path(resolved_path)).rstrip("/")


@pytest.mark.skipif(os.geteuid() != 0, reason="only the files of root are remembered")
def test_a_remembered_file_is_read_again_after_a_change(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    file, reader, inventory = tree.file("/etc/crontab", "one"), tree.reader(), empty_inventory()
    reader.add_file(inventory, "/etc/crontab", "schedule.cron")
    assert not reader.known_files, "a change within the same clock tick would keep the timestamp"
    monkeypatch.setattr(time, "time", lambda: file.stat().st_ctime + 10)
    reader.add_file(inventory, "/etc/crontab", "schedule.cron")
    assert reader.known_files
    before = file.stat()
    while file.stat().st_ctime_ns == before.st_ctime_ns:
        file.write_text("two")
        os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))
    reader.add_file(inventory, "/etc/crontab", "schedule.cron")
    assert inventory.items["/etc/crontab"].sha256 == hashlib.sha256(b"two").hexdigest()
