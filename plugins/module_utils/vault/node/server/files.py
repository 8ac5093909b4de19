# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the files of a Vault server on its host, after Vault and systemd have validated them.

A second server tries the new files from a temporary directory. It does not affect the running server.
"""

from __future__ import annotations

import grp
import json
import os
import pwd
import re
import stat
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import NamedTuple, Optional

from ....base.disk.files import explain
from ....base.disk.install import NOT_OURS, apply_changes, build_diff
from ....base.disk.owned_files import Change, Content, put, read
from ....base.disk.paths import set_up_directory
from ....base.door.marks import FilePath, Private
from ....base.errors import VaultConfigError
from ....base.hiding.redaction import find_inline_secrets
from ....base.host.commands import Runner
from ....base.host.credentials import encrypt_for_host
from ....base.host.staging import staging_directory
from ....base.host.systemd import Systemd
from ....base.untrusted import DataError, load_json
from ....formats.pem import has_private_key
from ....vault_api.configuration import Configuration
from ..start.check import Scope, check_start
from .config_changes import find_harmful_changes, hash_key_files, hide_in_text, hide_secrets

STAGE = "@STAGE@"
"""Placeholder for the temporary directory, which contains the certificate files."""
MAX_FILE_BYTES = 1024 * 1024
"""Maximum number of bytes to read from an existing file."""
HIDDEN = "(hidden)\n"
_KEY_RECORD = "seal-keys.sha256"
"""The file beside the configuration that has the result of `hash_key_files`."""
_MARKER = b"# Managed by Ansible (role custodes.security_dr.vault_server)."


class Account(NamedTuple):
    """The user that runs Vault. In check mode, `uid` and `gid` are -1 if the user does not exist."""

    name: str
    uid: int
    gid: int


@dataclass(frozen=True)
class Directory:
    """A directory of Vault's group. Root owns it, unless it is `user_owned`. `mode` is octal."""

    path: FilePath
    mode: str = "0750"
    user_owned: bool = False


@dataclass(frozen=True, repr=False)
class Certificate:
    """A certificate or a key in PEM, owned by root and Vault's group. Without `content`, the file stays.

    `name` is its file name in the temporary directory, and `mode` is octal.
    """

    path: FilePath
    name: str
    mode: str = "0640"
    content: Private[str] = ""


@dataclass(frozen=True, repr=False)
class DesiredState:
    """The desired files and directories.

    Attributes:
        program: path to the Vault binary. If it does not exist, validation is skipped.
        user: the user that runs Vault. Its group has the same name.
        directories: directories to create, in this order.
        certificates: the CA certificate, the server's certificate and its private key.
        environment_file, environment_content: environment file for systemd, with secrets. Only root can read it.
        config_file, config: configuration of Vault.
        validation_config: configuration for the validation, with `STAGE` as the path of the temporary directory.
        unit_file, unit: systemd unit.
        backup_directory: gets a private copy of each replaced file, unless it is empty. systemd-creds encrypts it.
        former_environment_file: the environment file of a package or of an earlier release. It describes the installed
            server until `environment_file` exists, and is removed if the role has written it.
    """

    program: FilePath
    user: str
    config_file: FilePath
    config: str
    validation_config: str
    environment_file: FilePath
    unit_file: FilePath
    unit: str
    environment_content: Private[str] = ""
    certificates: Sequence[Certificate] = ()
    directories: Sequence[Directory] = ()
    backup_directory: FilePath = ""
    former_environment_file: FilePath = ""


class Outcome(NamedTuple):
    """The paths that were or would be changed, and a diff of each file with secrets hidden."""

    changed: list[str]
    diff: list[dict[str, str]]


class ServerFiles:
    """The Vault server files on this host.

    Args:
        desired: the desired files and directories.
        user: the account of `desired.user`.
        run: function that runs a program.
        root: uid and gid of root.
        check: True for check mode, which validates the files but changes nothing.
    """

    def __init__(
        self, desired: DesiredState, user: Account, run: Runner, root: tuple[int, int] = (0, 0), *, check: bool = False
    ) -> None:
        self._desired, self._user, self._root, self._check = desired, user, root, check
        self._certificates = [one for one in desired.certificates if one.content]
        self._run, self._systemd = run, Systemd(run, VaultConfigError)

    def apply(self, protect_data: bool = False) -> Outcome:
        """Validate everything, then write the files that differ. The systemd unit is written after its files.

        If `protect_data` is set, refuse changes that would harm a node with data.
        Raises VaultConfigError and FileError.
        """
        if find_inline_secrets({"unit": self._desired.unit}):
            raise VaultConfigError(
                f"Cannot write {self._desired.unit_file}: the unit contains a secret, and every user can read a unit. "
                "Nothing was changed. Move the secret to the environment_content option."
            )
        for certificate in self._certificates:
            if int(certificate.mode, 8) & stat.S_IROTH and has_private_key(certificate.content):
                raise VaultConfigError(
                    f"Cannot write {certificate.path}: the content includes a private key, and every user can read "
                    "the file. Nothing was changed. Provide only the certificates."
                )
        files = self._files()
        for directory in self._desired.directories:
            self._check_exposure(directory, set(files))
        changes = [Change(path, read(path, MAX_FILE_BYTES), content) for path, content in files.items()]
        former_file = self._desired.former_environment_file
        former = read(former_file, MAX_FILE_BYTES) if former_file else None
        if protect_data:
            self._check_changes(changes, _decode(former))
        if former and former.data.startswith(_MARKER):
            changes.append(Change(former_file, former, None))
        # The group of a user that check mode has not created is -1, which must count as a difference here.
        pending = [change for change in changes if change.before != change.after]
        if self._user.uid >= 0 and os.path.exists(self._desired.program):
            with self._stage() as stage:
                self._check_config(stage, protect_data=protect_data)
                if any(change.path == self._desired.unit_file for change in pending):
                    self._check_unit(stage)
        changed = [directory.path for directory in self._desired.directories if self._differs(directory)]
        if not self._check:
            for directory in self._desired.directories:
                self._create_directory(directory)
            # Until now, the previous owner of a directory could replace a file that was up to date.
            pending = [one for one in changes if one in pending or read(one.path, MAX_FILE_BYTES) != one.after]
            self._keep_replaced(pending)
            apply_changes(pending)
        return Outcome(changed + [change.path for change in pending], [self._diff(change) for change in pending])

    def _keep_replaced(self, changes: Sequence[Change]) -> None:
        """The files may have the only copy of a seal's token or of a key."""
        replaced = {path: old.data for path, old, new in changes if old and (not new or old.data != new.data)}
        if not (replaced and self._desired.backup_directory):
            return
        now = datetime.now(timezone.utc).strftime("%Y%m%dT%H%M%S.%fZ")
        directory = os.path.join(self._desired.backup_directory, now)
        try:
            set_up_directory(directory, 0o700, *self._root)
        except OSError as error:
            raise VaultConfigError(
                f"Cannot keep the current files in {directory}: {explain(error)}. No file was replaced. Fix the "
                "cause, then run this again."
            ) from error
        for path, data in replaced.items():
            copy = os.path.join(directory, path.strip("/").replace("/", "_"))
            put(copy, Content(data, 0o600, *self._root))
            if encrypted := encrypt_for_host(self._run, copy):
                put(f"{copy}.cred", Content(encrypted, 0o600, *self._root))
                put(copy, None)

    def newer_than(self, started_file: str) -> bool:
        """Return whether the program, or a file that it reads only at startup, is newer than `started_file`.

        The timestamp of `started_file` is ignored unless root owns it. Otherwise Vault's user could prevent restarts.
        """
        desired = self._desired
        paths = (desired.program, desired.environment_file, desired.config_file, desired.unit_file)
        changed = max((status.st_ctime for status in map(_lstat, paths) if status), default=0.0)
        started = _lstat(started_file)
        return changed > (started.st_mtime if started and started.st_uid == self._root[0] else 0.0)

    def _files(self) -> dict[str, Content]:
        desired, (uid, gid) = self._desired, self._root
        vault_gid = self._user.gid
        return {
            **{one.path: Content(one.content.encode(), int(one.mode, 8), uid, vault_gid) for one in self._certificates},
            desired.environment_file: Content(desired.environment_content.encode(), 0o600, uid, gid),
            **self._record_key_files(),
            desired.config_file: Content(desired.config.encode(), 0o640, uid, vault_gid),
            desired.unit_file: Content(desired.unit.encode(), 0o644, uid, gid),
        }

    @property
    def _key_record(self) -> str:
        return os.path.join(os.path.dirname(self._desired.config_file), _KEY_RECORD)

    def _record_key_files(self) -> dict[str, Content]:
        digests = {}
        # The validation reports an invalid configuration.
        with suppress(VaultConfigError):
            config = Configuration.parse(self._desired.config)
            digests = hash_key_files(config, self._desired.environment_content)
        return {self._key_record: Content(json.dumps(digests).encode(), 0o600, *self._root)} if digests else {}

    def _diff(self, change: Change) -> dict[str, str]:
        path, old, new = change
        if new is None or path not in (self._desired.config_file, self._desired.unit_file):
            return build_diff(path, HIDDEN if old else "", f"{HIDDEN}new\n" if new else "")
        hide = hide_secrets if path == self._desired.config_file else hide_in_text
        # Hide a file that this collection did not write, because it may have secrets that `hide_secrets` does not know.
        if old and (old.uid != new.uid or (_MARKER in new.data and _MARKER not in old.data)):
            return build_diff(path, NOT_OURS, hide(_decode(new)))
        return build_diff(path, hide(_decode(old)), hide(_decode(new)))

    def _check_exposure(self, directory: Directory, managed: set[str]) -> None:
        """Raise VaultConfigError if opening a private directory would let every user read its other files."""
        status, mode = _lstat(directory.path), int(directory.mode, 8)
        if not status or not stat.S_ISDIR(status.st_mode) or not mode & ~status.st_mode & stat.S_IXOTH:
            return
        managed = managed | {one.path for one in self._desired.directories}
        for name in sorted(os.listdir(directory.path)):
            entry = _lstat(path := os.path.join(directory.path, name))
            if entry and path not in managed and not stat.S_ISLNK(entry.st_mode) and entry.st_mode & 0o005:
                raise VaultConfigError(
                    f"Cannot set the mode of {directory.path} to {mode:04o}: every user could then read "
                    f"{name!r:.100} in it. Nothing was changed. Run chmod o-rwx on the entries of this directory."
                )

    def _differs(self, directory: Directory) -> bool:
        status = _lstat(directory.path)
        if status is None or not stat.S_ISDIR(status.st_mode):
            return True
        owner = (status.st_uid, status.st_gid)
        return owner != self._owner(directory) or stat.S_IMODE(status.st_mode) != int(directory.mode, 8)

    def _owner(self, directory: Directory) -> tuple[int, int]:
        return (self._user.uid if directory.user_owned else self._root[0]), self._user.gid

    def _create_directory(self, directory: Directory) -> None:
        try:
            set_up_directory(directory.path, int(directory.mode, 8), *self._owner(directory))
        except OSError as error:
            raise VaultConfigError(
                f"Cannot create the directory {directory.path}: {explain(error)}. Fix the cause, then run this again."
            ) from error

    @contextmanager
    def _stage(self) -> Iterator[str]:
        """Create the temporary directory for the validation. Root can write to it; Vault's user can only read it."""
        desired, user = self._desired, self._user
        with staging_directory("vault-check", VaultConfigError) as stage:
            set_up_directory(stage, 0o750, self._root[0], user.gid)
            texts = {one.name: (one.content, user.gid, 0o640) for one in self._certificates}
            texts["vault.hcl"] = (desired.validation_config.replace(STAGE, stage), user.gid, 0o640)
            texts["vault.env"] = (desired.environment_content, self._root[1], 0o600)
            # On a new host, the directories do not exist yet.
            unit = re.sub(r"(?m)^ReadWritePaths=.*", lambda line: re.sub(r"(?<=[= ])/", "-/", line[0]), desired.unit)
            texts["unit"] = (unit, self._root[1], 0o600)
            for name, (text, gid, mode) in texts.items():
                put(f"{stage}/{name}", Content(text.encode(), mode, self._root[0], gid))
            yield stage

    def _check_changes(self, files: Sequence[Change], former_environment: str) -> None:
        desired = self._desired
        old = {file.path: _decode(file.before) for file in files}
        try:
            before = Configuration.parse(old[desired.config_file], "the installed file")
            after = Configuration.parse(desired.config, "the new file")
            recorded = load_json(_decode(read(self._key_record, MAX_FILE_BYTES)) or "{}", {str: str})
            installed = old[desired.environment_file] or former_environment
            problems = " ".join(find_harmful_changes(before, installed, after, desired.environment_content, recorded))
        except DataError as error:
            problems = f"Cannot read {self._key_record}: {error}."
        except VaultConfigError as error:
            problems = str(error)
        if problems:
            raise VaultConfigError(
                f"Cannot change {desired.config_file} on a node with data. {problems} The current configuration was "
                "not touched. If the change is intended, set vault_server_protect_data to false for one run."
            )

    def _check_config(self, stage: str, *, protect_data: bool) -> None:
        desired = self._desired
        replacements = {
            desired.unit_file: f"{stage}/unit",
            desired.config_file: f"{stage}/vault.hcl",
            desired.environment_file: f"{stage}/vault.env",
        }
        scope = Scope(reboots=False, entries=None if protect_data else {}, replacements=replacements, may_migrate=True)
        outcome = check_start(self._run, os.path.basename(desired.unit_file), scope)
        # The server only warns about an unknown option, but that may be a typo.
        if outcome.has_failed or outcome.ignored_options:
            reason = outcome.detail if outcome.has_failed else f"{outcome.ignored_options}."
            raise VaultConfigError(
                f"The server rejected the new configuration {desired.config_file}: {reason.replace(stage, 'STAGE')} "
                "The current configuration was not touched."
            )

    def _check_unit(self, stage: str) -> None:
        # Keep the file name, because systemd derives the unit type from its suffix.
        name = os.path.basename(self._desired.unit_file)
        put(f"{stage}/{name}", Content(self._desired.unit.encode(), 0o644, *self._root))
        self._systemd.verify(stage, [name])


def account(name: str, *, check: bool = False) -> Account:
    """Return the user and the group with this name.

    Raises VaultConfigError if they do not exist, except in check mode.
    """
    try:
        return Account(name, pwd.getpwnam(name).pw_uid, grp.getgrnam(name).gr_gid)
    except KeyError:
        if check:
            return Account(name, -1, -1)
        raise VaultConfigError(
            f"The user {name} or the group {name} does not exist on this host. Nothing was changed. Create both."
        ) from None


def _lstat(path: str) -> Optional[os.stat_result]:
    try:
        return os.lstat(path)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise VaultConfigError(f"Cannot read {path}: {explain(error)}. Run the task as root (become).") from error


def _decode(content: Optional[Content]) -> str:
    return content.data.decode(errors="replace") if content else ""
