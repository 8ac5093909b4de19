# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect the entries of a saved server from this host's file system. Each method raises OSError."""

from __future__ import annotations

import grp
import os
import pwd
import stat
from contextlib import suppress
from pathlib import PurePath

from ....base.disk.directories import open_directory, read_trusted_link
from ...streams import open_large
from .large_files import CAPABILITIES, identify, name_version
from .saved import Account, Entry, Kind, make_root_entry


class Tree:
    """The entries by their path, each after its parents.

    Args:
        checksums: the SHA-256 of large files by their inode and time of change. New files are added.
    """

    def __init__(self, account: Account, checksums: dict[str, str]) -> None:
        self.entries: dict[str, Entry] = {}
        self._checksums = checksums
        self._owners = {pwd.getpwnam(account["name"]).pw_uid: account["name"]}
        self._groups = {grp.getgrnam(name).gr_gid: name for name in account["groups"]}

    def describe(self, kind: Kind, path: str) -> Entry:
        """Return an entry, and add only its parents. Root replaces the accounts that a new host will not have."""
        self.add_directory(os.path.dirname(path))
        status = os.stat(path)
        mode = stat.S_IMODE(status.st_mode) if stat.S_ISDIR(status.st_mode) else status.st_mode & 0o777
        owner, group = self._owners.get(status.st_uid, "root"), self._groups.get(status.st_gid, "root")
        return {"kind": kind, "path": path, "owner": owner, "group": group, "mode": f"{mode:04o}"}

    def add(self, kind: Kind, path: str) -> Entry:
        """Add an entry unless the path has one, and return the entry of the path."""
        return self.entries.setdefault(path, self.describe(kind, path))

    def describe_missing(self, path: str) -> Entry:
        """Return the entry of a secret file that only systemd reads, and that this host lacks. Add its parents."""
        for parent in map(str, reversed(PurePath(path).parents)):
            self.add_directory(parent)
            if not os.path.isdir(parent):
                self.entries[parent] = make_root_entry("parent", parent, "0755")
        return make_root_entry("secret", path, "0600")

    def add_directory(self, path: str) -> None:
        """Add a directory without its content, if it exists."""
        if path in self.entries or path in ("/", "/dev") or not os.path.isdir(path):
            return
        if target := _read_link(path):
            self.add_directory(target)
            self.add("link", path)["content"] = target
            return
        entry = self.add("directory", path)
        if entry["owner"] == entry["group"] == "root":
            entry["kind"] = "parent"

    def add_large(self, path: str) -> Entry:
        """Add a program and the link to it. Return the entry of the program."""
        if target := _read_link(path):
            entry = self.add_large(target)
            self.add("link", path)["content"] = target
            return entry
        entry = self.add("large", path)
        with open_large(os.path.realpath(path)) as file:
            key = name_version(os.fstat(file.fileno()))
            entry.update(identify(file, self._checksums.get(key, "")))
            self._checksums[key] = entry["sha256"]
            with suppress(OSError):
                entry["capabilities"] = os.getxattr(file.fileno(), CAPABILITIES).hex()
        return entry


def _read_link(path: str) -> str:
    """Return the final target, or "". A link that root would not follow on the new host is saved as its target."""
    with suppress(OSError), open_directory(os.path.dirname(path)) as directory:
        if read_trusted_link(directory, os.path.basename(path)):
            return os.path.realpath(path)
    return ""
