# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test atomic file writes, including on a full disk and after a killed run."""

from __future__ import annotations

import errno
import fcntl
import json
import os
import signal
import stat
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk import files
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import (
    RESERVED_BYTES,
    new_file,
    read_json,
    reserved_json,
    write_json,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError


def get_mode(path: Path) -> int:
    return stat.S_IMODE(path.stat().st_mode)


def raise_disk_full(*_arguments: object) -> None:
    raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))


@pytest.fixture
def dest(tmp_path: Path) -> Path:
    return tmp_path / "directory" / "x.snap"


@pytest.fixture(autouse=True)
def directory(dest: Path) -> None:
    dest.parent.mkdir()


class TestNewFile:
    def test_file_is_renamed_into_place_at_the_end(self, dest: Path) -> None:
        dest.write_bytes(b"old")
        with new_file(dest) as file:
            file.write(b"new")
            file.flush()
            assert dest.read_bytes() == b"old"
        assert dest.read_bytes() == b"new"
        assert get_mode(dest) == 0o600
        assert list(dest.parent.iterdir()) == [dest]

    def test_file_is_synced_before_the_rename(self, dest: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        existed_at_sync = []
        monkeypatch.setattr(os, "fsync", lambda _handle: existed_at_sync.append(dest.exists()))
        with new_file(dest) as file:
            file.write(b"new")
        # The file, then the directory.
        assert existed_at_sync == [False, True]

    @pytest.mark.parametrize("raised", [ValueError("it does not verify"), KeyboardInterrupt()])
    def test_exception_in_the_with_block_keeps_the_old_file(self, dest: Path, raised: BaseException) -> None:
        dest.write_bytes(b"old")
        with pytest.raises(type(raised)), new_file(dest) as file:  # noqa: PT012 - the block is what is tested
            file.write(b"new")
            raise raised
        assert dest.read_bytes() == b"old"
        assert list(dest.parent.iterdir()) == [dest]

    @pytest.mark.parametrize("content", [b"old", None])
    def test_full_disk_keeps_the_old_file(
        self, dest: Path, monkeypatch: pytest.MonkeyPatch, content: bytes | None
    ) -> None:
        if content is not None:
            dest.write_bytes(content)
        monkeypatch.setattr(os, "fsync", raise_disk_full)
        with pytest.raises(FileError, match=f"Cannot write {dest}: No space left on device.*Free disk space"):
            write_json(dest, {"a": 1})
        assert [path.read_bytes() for path in dest.parent.iterdir()] == ([content] if content else [])

    def test_full_disk_during_a_write(self, dest: Path) -> None:
        with pytest.raises(FileError, match="No space left"), new_file(dest) as file:  # noqa: PT012 - as above
            file.write(b"new")
            raise_disk_full()
        assert list(dest.parent.iterdir()) == []

    def test_error_about_another_file_propagates_unchanged(self, dest: Path) -> None:
        with pytest.raises(FileNotFoundError), new_file(dest):
            Path("/no/such/file").read_bytes()

    def test_missing_directory(self, dest: Path) -> None:
        with pytest.raises(FileError, match=r"Cannot write to .*/none: No such file.*Create the directory"):
            write_json(dest.parent / "none" / "x", {})

    def test_destination_is_a_directory(self, dest: Path) -> None:
        dest.mkdir()
        with pytest.raises(FileError, match=r"Cannot write .*Is a directory"):
            write_json(dest, {})
        assert list(dest.parent.iterdir()) == [dest]


class TestPartialFileOfAKilledRun:
    def test_is_deleted(self, dest: Path) -> None:
        (dest.parent / ".x.snap.killed.partial").write_bytes(b"half")
        write_json(dest, {})
        assert list(dest.parent.iterdir()) == [dest]

    def test_is_kept_while_a_process_writes_it(self, dest: Path) -> None:
        other = dest.parent / ".x.snap.running.partial"
        with other.open("wb") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            write_json(dest, {})
            assert other.exists()
        write_json(dest, {})
        assert not other.exists()

    def test_pipe_in_its_place_does_not_block(self, dest: Path) -> None:
        """The directory of the metrics may belong to another user, who can create a pipe there."""
        os.mkfifo(dest.parent / ".x.snap.1.partial")
        (dest.parent / ".x.snap.2.partial").symlink_to("/dev/zero")
        before = signal.signal(signal.SIGALRM, lambda *_args: pytest.fail("It waits."))
        signal.alarm(60)
        try:
            write_json(dest, {})
        finally:
            signal.alarm(0)
            signal.signal(signal.SIGALRM, before)
        assert dest.exists()

    def test_partial_file_with_another_name_is_kept(self, dest: Path) -> None:
        others = [dest.parent / name for name in (".y.snap.1.partial", "x.snap.1.partial", ".x.snap.1.part")]
        for other in others:
            other.write_bytes(b"")
        write_json(dest, {})
        assert all(other.exists() for other in others)

    def test_name_is_not_treated_as_a_pattern(self, dest: Path) -> None:
        leftover = dest.parent / ".[x].snap.killed.partial"
        leftover.write_bytes(b"half")
        write_json(dest.parent / "[x].snap", {})
        assert not leftover.exists()


class TestReserved:
    def test_space_is_reserved_before_the_with_block(self, dest: Path) -> None:
        with reserved_json(dest) as write:
            assert dest.stat().st_size == RESERVED_BYTES
            assert get_mode(dest) == 0o600
            write({"b": 1, "a": "é"})
        assert json.loads(dest.read_text()) == {"a": "é", "b": 1}
        assert dest.stat().st_size < 100

    def test_content_larger_than_the_reserved_space(self, dest: Path) -> None:
        with reserved_json(dest) as write:
            write({"a": "x" * RESERVED_BYTES})
        assert len(read_json(dest)["a"]) == RESERVED_BYTES

    @pytest.mark.parametrize("content", ['{"root_token": "hvs.t"}', "   x", "0"])
    def test_file_with_content_is_not_overwritten(self, dest: Path, content: str) -> None:
        dest.write_text(content)
        dest.chmod(0o600)
        with pytest.raises(FileError, match=f"{dest} exists and was not overwritten"), reserved_json(dest):
            pytest.fail("the block ran")
        assert dest.read_text() == content

    def test_reserved_file_of_a_killed_run_is_used(self, dest: Path) -> None:
        dest.write_bytes(b" " * RESERVED_BYTES)
        dest.chmod(0o600)
        with reserved_json(dest) as write:
            assert get_mode(dest) == 0o600
            write({})
        assert dest.read_text() == "{}\n"

    @pytest.mark.parametrize("planted", ["link", "dangling link", "second name", "open to others", "pipe", "directory"])
    def test_keys_are_not_written_to_a_file_prepared_by_another_user(
        self, dest: Path, tmp_path: Path, planted: str
    ) -> None:
        elsewhere = tmp_path / "elsewhere"
        if planted != "dangling link":
            elsewhere.touch(0o600)
        if "link" in planted:
            dest.symlink_to(elsewhere)
        elif planted == "second name":
            dest.hardlink_to(elsewhere)
        elif planted == "open to others":
            dest.touch()
            dest.chmod(0o620)
        elif planted == "pipe":
            os.mkfifo(dest, 0o600)
        else:
            dest.mkdir()
        with pytest.raises(FileError, match=f"Cannot write keys to {dest}: it already exists"), reserved_json(dest):
            pytest.fail("the block ran")
        assert elsewhere.exists() is (planted != "dangling link")
        assert not elsewhere.exists() or elsewhere.read_bytes() == b""

    @pytest.mark.skipif(os.geteuid() != 0, reason="another user trusts only the directories of root")
    def test_keys_are_not_written_to_a_file_owned_by_another_user(
        self, dest: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        dest.touch(0o600)
        monkeypatch.setattr(os, "geteuid", lambda: dest.stat().st_uid + 1)
        with pytest.raises(FileError, match=f"Cannot write keys to {dest}: it already exists"), reserved_json(dest):
            pytest.fail("the block ran")

    @pytest.mark.parametrize("failing", ["fsync", "fchmod"])
    def test_full_disk_is_reported_before_the_with_block(
        self, dest: Path, monkeypatch: pytest.MonkeyPatch, failing: str
    ) -> None:
        monkeypatch.setattr(os, failing, raise_disk_full)
        with pytest.raises(FileError, match=f"Not enough space for {dest}.*Nothing was changed"), reserved_json(dest):
            pytest.fail("the block ran")
        assert not dest.exists()

    def test_missing_directory(self, dest: Path) -> None:
        with pytest.raises(FileError, match="Choose a directory"), reserved_json(dest.parent / "none" / "x"):
            pytest.fail("the block ran")

    @pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
    def test_signal_is_delayed_until_the_keys_are_written(self, dest: Path, number: signal.Signals) -> None:
        contents_at_signal: list[str] = []
        before = signal.signal(number, lambda *_: contents_at_signal.append(dest.read_text()))
        try:
            with reserved_json(dest) as write:
                signal.raise_signal(number)
                assert contents_at_signal == []
                write({"a": 1})
            assert contents_at_signal == ['{\n  "a": 1\n}\n']
        finally:
            signal.signal(number, before)

    def test_signals_are_unblocked_after_an_exception_in_the_with_block(self, dest: Path) -> None:
        with pytest.raises(ValueError, match="refused"), reserved_json(dest):
            raise ValueError("refused")
        assert not signal.pthread_sigmask(signal.SIG_BLOCK, []) & {signal.SIGINT, signal.SIGTERM, signal.SIGHUP}


class TestReadJson:
    def test_reads_back_a_written_file(self, dest: Path) -> None:
        write_json(dest, {"b": [1], "a": None})
        assert read_json(dest) == {"a": None, "b": [1]}
        assert dest.read_text().startswith('{\n  "a": null')

    @pytest.mark.parametrize("content", [b"", b"{", b"[]", b"1", b"\xff\xfe", b'{"a": ' + b"[" * 10**5])
    def test_damaged_file(self, dest: Path, content: bytes) -> None:
        dest.write_bytes(content)
        with pytest.raises(FileError, match=f"{dest} is damaged"):
            read_json(dest)

    def test_missing_file_has_its_own_error(self, dest: Path) -> None:
        with pytest.raises(FileNotFoundError):
            read_json(dest)

    def test_unreadable_file(self, dest: Path) -> None:
        dest.mkdir()
        with pytest.raises(FileError, match=f"Cannot read {dest}: it is not a regular file"):
            read_json(dest)

    def test_pipe_without_a_writer_does_not_block(self, dest: Path) -> None:
        os.mkfifo(dest)
        with pytest.raises(FileError, match=f"Cannot read {dest}: it is not a regular file"):
            read_json(dest)

    def test_oversized_file(self, dest: Path) -> None:
        write_json(dest, {})
        assert read_json(dest, 3) == {}
        with pytest.raises(FileError, match=f"Cannot read {dest}: it is larger than 2 bytes"):
            read_json(dest, 2)


@pytest.mark.parametrize(
    ("error", "message"),
    [(OSError(errno.EACCES, "Permission denied", "/x"), "Permission denied"), (OSError("odd"), "odd")],
)
def test_explain_function_describes_os_errors(error: OSError, message: str) -> None:
    explain: Callable[[Any], str] = files.explain
    assert explain(error) == message
