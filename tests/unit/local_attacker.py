# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A local attacker for tests: a real process with another user ID, which owns an application's directory."""

from __future__ import annotations

import os
import struct
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

UID = 65534
SECRET = "only-root-may-read-this"


def run_as(uid: int, directory: Path, script: str) -> None:
    """Run a shell script as another user. The `user` option of subprocess would fork the large test process."""
    switch_user = ["setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups"]
    subprocess.run([*switch_user, "sh", "-ec", script], cwd=directory, check=True)


class Attacker:
    """The user of an application, the directory `home` that it owns, and the file `victim` that only root can read."""

    def __init__(self, directory: Path) -> None:
        self.directory, self.home, self.private = directory, directory / "app", directory / "private"
        self.victim = self.private / "file"
        directory.chmod(0o755)
        self.home.mkdir()
        os.chown(self.home, UID, UID)
        self.private.mkdir(mode=0o700)
        self.victim.write_text(f"{SECRET}\n")
        self.victim.chmod(0o600)
        self._before = self._read_private_state()

    def run(self, script: str) -> None:
        """Run a shell script as the attacker, in its directory."""
        run_as(UID, self.home, script)

    def assert_no_harm(self, output: str = "") -> None:
        """Check that root's files are unchanged, and that the secret is in neither the output nor another file."""
        assert self._read_private_state() == self._before
        assert SECRET not in output
        for path in self.home.iterdir():
            assert path.is_symlink() or not path.is_file() or SECRET.encode() not in path.read_bytes()

    def _read_private_state(self) -> list[object]:
        return [
            (path, status.st_uid, status.st_gid, status.st_mode, path.is_file() and path.read_bytes())
            for path in (self.private, *sorted(self.private.iterdir()))
            for status in [path.lstat()]
        ]


@contextmanager
def start_attacker() -> Iterator[Attacker]:
    """Yield an attacker. Other users cannot enter pytest's `tmp_path`, so the attacker has its own directory."""
    if os.geteuid() != 0:
        pytest.skip("only root can run a process as another user")
    with tempfile.TemporaryDirectory(dir="/tmp") as directory:
        yield Attacker(Path(directory))


def allow_by_acl(path: Path, kind: str = "access") -> None:
    """Give the attacker write access as `setfacl -m u:UID:rwx` does. The mode then appears as 0775.

    If `kind` is "default", new entries of the directory inherit the ACL instead.
    """
    entries = [(0x01, 7, -1), (0x02, 7, UID), (0x04, 5, -1), (0x10, 7, -1), (0x20, 5, -1)]
    value = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)
    try:
        os.setxattr(path, f"system.posix_acl_{kind}", value)
    except OSError as error:
        pytest.skip(f"the file system has no ACLs: {error}")
