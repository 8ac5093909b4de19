# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create the account, the directories and the files of a server. Each change is atomic, and can be repeated."""

from __future__ import annotations

import base64
import grp
import os
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress

from ....base.disk import service_paths
from ....base.disk.directories import open_directory
from ....base.disk.files import MAX_SECRET_BYTES, explain, new_file
from ....base.disk.owned_files import Content
from ....base.disk.service_paths import Permissions
from ....base.errors import FileError
from ....base.host import receipts
from ....base.host.commands import Runner, require
from ....base.host.credentials import encrypt_for_host
from ....base.host.staging import staging_directory
from ....base.host.user import find_user
from ...streams import hash_chunks, iter_chunks, open_large
from ..new_host import fapolicyd, system_cas
from .large_files import CAPABILITIES
from .saved import Account, Entry, select


def has_checksum(path: str, sha256: str) -> bool:
    """Return whether a file exists with this content."""
    with suppress(OSError), open_large(path) as file:
        return hash_chunks(iter_chunks(file)) == sha256
    return False


class Installer:
    """Changes this host. Each method raises ServiceError and FileError.

    Attributes:
        changes: the paths and the accounts that have changed.
        plain_copies: each ``boot_copy`` that may have a secret, and that this host cannot encrypt.
    """

    def __init__(self, run: Runner, *, check_mode: bool = False) -> None:
        self._run, self._check_mode = run, check_mode
        self.changes: list[str] = []
        self.plain_copies: list[str] = []

    def add_account(self, account: Account, *, corrects: bool = False) -> None:
        """Create the user and its groups. With `corrects`, an existing user also gets the shell.

        Its home stays, because usermod refuses to change that while the server runs.
        """
        name, (primary, *others) = account["name"], account["groups"]
        for group in account["groups"]:
            if _find_gid(group) < 0:
                self._change(f"group {group}", "groupadd", "--system", group)
        login = ("-d", account["home"], "-s", account["shell"])
        user = find_user(name)
        if user is None:
            self._change(f"user {name}", "useradd", "--system", "--no-create-home", *login, "-g", primary, name)
        elif corrects and user.pw_shell != account["shell"]:
            self._change(f"user {name}", "usermod", "-s", account["shell"], name)
        current = os.getgrouplist(name, user.pw_gid) if user else []
        if missing := [group for group in others if _find_gid(group) not in current]:
            self._change(f"groups of {name}", "usermod", "--append", "--groups", ",".join(missing), name)

    def _change(self, change: str, *command: str) -> None:
        if not self._check_mode:
            require(self._run, command)
        self.changes.append(change)

    def add_entries(self, entries: Iterable[Entry], uploads: Mapping[str, str]) -> None:
        """Install the entries in their order. `uploads` has the path of a copy of each new large file by checksum."""
        entries = list(entries)
        authorities = select(entries, "system_ca")
        self.changes += system_cas.add(authorities, self._run, check_mode=self._check_mode)
        for entry in entries:
            try:
                if entry not in authorities and self._add(entry, uploads):
                    self.changes.append(entry["path"])
            except OSError as error:
                raise FileError(
                    f"Cannot install {entry['path']}: {explain(error)}. Fix the cause, and run this again."
                ) from error

    def allow_programs(self, entries: Sequence[Entry], user: str, program: str) -> None:
        """Let the server's user run the installed programs, as their package would."""
        if fapolicyd.is_running() and not self._check_mode:
            fapolicyd.trust(entries, self._run)
            fapolicyd.await_trust(self._run, entries, user, program)

    def _add(self, entry: Entry, uploads: Mapping[str, str]) -> bool:
        kind, path, user = entry["kind"], entry["path"], find_user(entry["owner"])
        permissions = Permissions(int(entry["mode"], 8), user.pw_uid if user else -1, _find_gid(entry["group"]))
        if kind in ("parent", "link", "certificate", "empty") and os.path.lexists(path) and self._keeps(entry):
            return False
        if kind in ("parent", "directory"):
            return service_paths.ensure_directory(path, permissions, self._check_mode)
        if kind == "link":
            return self._add_link(path, entry["content"])
        if kind == "large":
            return self._add_large(entry, permissions, uploads.get(entry["sha256"], path))
        if kind == "empty":
            entry = {**entry, "content": ""}
        return self._add_file(entry, permissions)

    @staticmethod
    def _keeps(entry: Entry) -> bool:
        path = entry["path"]
        if "boot_copy" in entry:
            return False
        if entry["kind"] == "link":
            return os.path.isdir(path) or os.path.realpath(path) == os.path.realpath(entry["content"])
        # A killed run can leave a new directory before it has its mode.
        is_unfinished = os.path.isdir(path) and os.stat(path).st_mode & 0o777 == 0o700 and not os.listdir(path)
        return not is_unfinished

    def _add_link(self, path: str, target: str) -> bool:
        if not self._check_mode:
            service_paths.put(path, None)
            with open_directory(os.path.dirname(path)) as directory:
                # Not through base/: the directory is already open, and this call follows no link.
                os.symlink(target, os.path.basename(path), dir_fd=directory.handle)
        return True

    def _add_file(self, entry: Entry, permissions: Permissions) -> bool:
        old = service_paths.read(entry["path"], MAX_SECRET_BYTES)
        if "content" in entry:
            data = base64.b64decode(entry["content"]) if entry["kind"] == "secret" else entry["content"].encode()
        elif old:
            # The operator has put this file here before its owner existed.
            data = old.data
        else:
            raise OSError(0, "it is no longer on the host")
        new = Content(data, *permissions)
        if "boot_copy" in entry and not self._check_mode:
            self._add_boot_copy(entry, Content(data, 0o600))
        if new != old and not self._check_mode:
            service_paths.put(entry["path"], new)
        return new != old

    def _add_boot_copy(self, entry: Entry, plain: Content) -> None:
        copy = entry["boot_copy"]
        with staging_directory("boot-copy", FileError) as stage:
            service_paths.put(f"{stage}/plain", plain)
            encrypted = encrypt_for_host(self._run, f"{stage}/plain")
        service_paths.put(f"{copy}.cred", Content(encrypted, 0o600) if encrypted else None)
        service_paths.put(copy, None if encrypted else plain)
        if not encrypted and entry["kind"] != "certificate":
            self.plain_copies.append(copy)

    def _add_large(self, entry: Entry, permissions: Permissions, source: str) -> bool:
        path, capabilities = entry["path"], bytes.fromhex(entry.get("capabilities", ""))
        if has_checksum(path, entry["sha256"]):
            lacks_capabilities = capabilities and CAPABILITIES not in os.listxattr(path)
            if permissions.matches(os.stat(path)) and not lacks_capabilities:
                return False
        if self._check_mode:
            return True
        with open_large(source) as upload, new_file(path) as file:
            sha256 = hash_chunks(iter_chunks(upload), file.write)
            if sha256 != entry["sha256"]:
                raise FileError(
                    f"Cannot install {path}: its copy on the host has the SHA-256 {sha256}, not {entry['sha256']}. "
                    "The file was not installed. Run this again."
                )
            # A write or a new owner would remove the capabilities.
            file.flush()
            # Not through base/: this is the descriptor of a new file.
            os.fchown(file.fileno(), permissions.uid, permissions.gid)
            # Not through base/: this is the descriptor of a new file.
            os.fchmod(file.fileno(), permissions.mode)
            if capabilities:
                # Not through base/: this is the descriptor of a new file.
                os.setxattr(file.fileno(), CAPABILITIES, capabilities)
        receipts.record(path)
        return True


def _find_gid(name: str) -> int:
    with suppress(KeyError):
        return grp.getgrnam(name).gr_gid
    return -1
