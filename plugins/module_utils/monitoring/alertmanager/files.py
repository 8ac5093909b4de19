# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install the configuration of a running Alertmanager: check it first, verify it afterwards, roll back on failure.

Source: Alertmanager's documentation, "Management API"; config/coordinator.go of 0.25 for the metric
alertmanager_config_hash.
"""

from __future__ import annotations

import grp
import hashlib
import json
import os
import re
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, Optional
from urllib.parse import urlsplit

from ...base.disk.directories import Directory, open_directory
from ...base.disk.files import explain
from ...base.disk.install import NOT_OURS, apply_changes, is_pending, roll_back, validation_directory
from ...base.disk.owned_files import Change, Content, put, read
from ...base.disk.paths import remove_empty_directory, set_up_directory
from ...base.disk.service_paths import is_exposed
from ...base.errors import AlertingError, FileError
from ...base.hiding.redaction import hide_url
from ...base.host.commands import Completed
from ...base.untrusted import load_json
from ...base.waiting import attempts
from ...report.model import Note
from ..endpoint import Endpoint

SIGNATURE = b"# Written by custodes.security_dr.alertmanager_config,"
"""Identifies the files of every release, so it must never change. The rest of the line differs between releases."""
HEADER = SIGNATURE + b" which replaces all of it. Previous file: *.orig\n"
SECRETS_DIRECTORY = "alertmanager-secrets"
"""The directory of the secrets and templates, located next to the configuration."""
FILE_MODE = 0o640
DIRECTORY_MODE = 0o750
MAX_FILE_BYTES = 1024 * 1024
"""Maximum size of a configuration or a secret, in bytes."""
RETRY_SECONDS = 0.5
"""Seconds between connection attempts."""
PUBLIC_SECTIONS = ("route", "inhibit_rules", "time_intervals", "mute_time_intervals", "templates")
PUBLIC_OPTION = re.compile(r"name|type|channel|to|(smtp_)?(from|smarthost|hello)|resolve_timeout|\w+_file")


class AlertmanagerServer:
    """A running Alertmanager.

    Args:
        url: the base URL, with the path of a reverse proxy if there is one.
        ca_cert: path to a PEM CA bundle. None uses the system trust store.
        startup_timeout: seconds to wait for a newly started Alertmanager to respond.

    Raises AlertingError.
    """

    def __init__(
        self,
        url: str,
        ca_cert: Optional[str] = None,
        startup_timeout: float = 10.0,
        sleep: Callable[[float], None] = time.sleep,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self._http = Endpoint(url, ca_cert).open_locally(server_name="Alertmanager")
        self.url = self._http.url
        self._startup_timeout = startup_timeout
        self._sleep = sleep
        self._monotonic = monotonic

    def config_hash(self) -> int:
        """Return the hash of the configuration in use, comparable with compute_config_hash(). Raises AlertingError."""
        metrics = self._request("/metrics", "GET")
        match = re.search(r"^alertmanager_config_hash (\S+)$", metrics, re.MULTILINE)
        if not match:
            raise AlertingError(f"{self.url}/metrics has no alertmanager_config_hash. Is this Alertmanager's address?")
        try:
            return int(float(match[1]))
        except (ValueError, OverflowError):
            raise AlertingError(f"{self.url}/metrics has an invalid alertmanager_config_hash.") from None

    def reload(self) -> None:
        """Reload the configuration; return when Alertmanager has loaded it. Raises AlertingError."""
        self._request("/-/reload", "POST")

    def _request(self, path: str, method: str) -> str:
        failure = None
        for _attempt in attempts(self._startup_timeout, RETRY_SECONDS, self._sleep, self._monotonic):
            try:
                status, body = self._http(method, path)
            except AlertingError as error:
                failure = error
                if not isinstance(getattr(error.__cause__, "__cause__", None), ConnectionRefusedError):
                    break
            else:
                if status == 200:
                    return body
                raise AlertingError(
                    f"Alertmanager at {self.url} returned HTTP {status} for {path}: {body[:1000].strip()}."
                )
        advice = "Set 'reload: false' to write the files without contacting Alertmanager."
        raise AlertingError(f"{failure} {advice}") from failure


def compute_config_hash(data: bytes) -> int:
    """Return the alertmanager_config_hash value for this file: the first 48 bits of its MD5, little-endian."""
    return int.from_bytes(hashlib.md5(data, usedforsecurity=False).digest()[:6], "little")


def serialize_config(config: Mapping[str, Any]) -> bytes:
    """Return the content of the configuration file. JSON is valid YAML, except for escaped emoji."""
    return HEADER + json.dumps(config, indent=2, ensure_ascii=False).encode() + b"\n"


def format_for_diff(content: Optional[Content]) -> str:
    """Return a configuration for the diff. Hide possible secrets, and content that the module did not write."""
    if content is None:
        return ""
    if not content.data.startswith(SIGNATURE):
        return NOT_OURS
    try:
        config = load_json(content.data.partition(b"\n")[2])
        config = {key: value if key in PUBLIC_SECTIONS else _hide(value, key) for key, value in config.items()}
    except (ValueError, KeyError, TypeError, AttributeError):
        return "(changed by hand, and not shown: it may hold secrets)\n"
    return json.dumps(config, indent=2) + "\n"


def _hide(value: Any, key: str) -> Any:
    """Hide each string unless its option is known to be public, because any header or text can contain a secret."""
    if isinstance(value, list):
        return [_hide(item, key) for item in value]
    if isinstance(value, dict):
        return {name: _hide(item, name) for name, item in value.items()}
    if not isinstance(value, str) or PUBLIC_OPTION.fullmatch(key):
        return value
    if key.endswith("url") and value.startswith(("http://", "https://")):
        parts = urlsplit(hide_url(value))  # urlsplit alone takes a password with a slash for the port.
        return f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}/(not shown)"
    return "(not shown)"


def _hide_quotations(message: str, public: str) -> str:
    """Hide each quotation that `public` does not contain. Alertmanager quotes parts of values, even of secrets."""
    # The YAML parser puts up to ten characters between backticks, without escaping them. A truncated message may
    # lack the closing quote.
    quotation = r'"(?:[^"\\\n]|\\.)*"?|`(?s:.{0,10})`'
    return re.sub(quotation, lambda match: match[0] if match[0][1:-1] in public else "(not shown)", message)


class ConfigFiles:
    """The configuration, its secrets, and the Alertmanager that reads them.

    Args:
        dest: path of the configuration, as in Alertmanager's --config.file.
        group: the group that Alertmanager runs as.
        check: runs amtool on a file.
        server: the Alertmanager to reload and verify; None skips both steps.

    Its methods raise AlertingError, and FileError if a file cannot be read or written.
    """

    def __init__(
        self, dest: str, group: str, check: Callable[[str], Completed], server: Optional[AlertmanagerServer]
    ) -> None:
        self.dest = dest
        self.secrets_directory = os.path.join(os.path.dirname(dest), SECRETS_DIRECTORY)
        self._original = f"{dest}.orig"
        self._check = check
        self._server = server
        if not os.path.isdir(os.path.dirname(dest)):
            raise AlertingError(f"The directory {os.path.dirname(dest)} does not exist. Install Alertmanager first.")
        try:
            self._gid = grp.getgrnam(group).gr_gid
        except KeyError:
            raise AlertingError(
                f"The group {group} does not exist. Specify the group that Alertmanager runs as."
            ) from None

    def plan_install(self, config: bytes, secrets: Mapping[str, str]) -> list[Change]:
        """Return the changes for state=present: first the secrets, then the configuration, then the files to remove."""
        current = read(self.dest, MAX_FILE_BYTES)
        candidates = [
            self._plan_write(os.path.join(self.secrets_directory, name), text.encode())
            for name, text in secrets.items()
        ]
        if current and not current.data.startswith(SIGNATURE):
            backup = self.find_backup_path(current.data)
            if read(backup, MAX_FILE_BYTES) is None:
                candidates.append(Change(backup, None, current))
        candidates.append(self._plan_write(self.dest, config))
        candidates += self._plan_secret_removal(secrets)
        return list(filter(is_pending, candidates))

    def find_backup_path(self, data: bytes) -> str:
        """Return the first of .orig, .orig.1, .orig.2 and so on that is free or already has this content."""
        path, number = self._original, 0
        while (saved := read(path, MAX_FILE_BYTES)) and saved.data != data:
            number += 1
            path = f"{self._original}.{number}"
        return path

    def find_foreign_config(self) -> Optional[bytes]:
        """Return the content of the configuration if the module did not write it."""
        current = read(self.dest, MAX_FILE_BYTES)
        return current.data if current and current.data.strip() and not current.data.startswith(SIGNATURE) else None

    def plan_removal(self) -> list[Change]:
        """Return the changes for state=absent, which restore the configuration from before the first run."""
        current, original = read(self.dest, MAX_FILE_BYTES), read(self._original, MAX_FILE_BYTES)
        if current is None or not current.data.startswith(SIGNATURE):
            # An interrupted run may have restored the configuration without removing the other files.
            leftovers = [Change(self._original, original, None)] if original and original == current else []
            return [*leftovers, *self._plan_secret_removal(())]
        if original is None:
            raise AlertingError(
                f"Cannot restore the configuration from before the first run: {self._original} does not exist. Replace "
                f"{self.dest} manually, or remove Alertmanager."
            )
        return [
            Change(self.dest, current, original),
            Change(self._original, original, None),
            *self._plan_secret_removal(()),
        ]

    def _plan_write(self, path: str, data: bytes) -> Change:
        return Change(path, read(path, MAX_FILE_BYTES), Content(data, FILE_MODE, os.geteuid(), self._gid))

    def _plan_secret_removal(self, names_to_keep: Sequence[str] | Mapping[str, str]) -> list[Change]:
        try:
            with open_directory(self.secrets_directory) as directory:
                names = [name for name in directory.names() if name not in names_to_keep]
                if names:
                    self._check_secrets_directory(directory)
        except FileNotFoundError:
            return []
        except OSError as error:
            raise AlertingError(f"Cannot read {self.secrets_directory}: {explain(error)}.") from error
        paths = [os.path.join(self.secrets_directory, name) for name in names]
        return [Change(path, read(path, MAX_FILE_BYTES), None) for path in paths]

    def _check_secrets_directory(self, directory: Directory) -> None:
        """Refuse to delete files from a directory that another user may have renamed to the secrets directory."""
        status = directory.status
        with open_directory(os.path.dirname(self.dest)) as parent:
            if parent.protects(status) or status.st_uid == parent.status.st_uid != 0:
                return
        if (status.st_mode & 0o777, status.st_gid) != (DIRECTORY_MODE, self._gid):
            raise AlertingError(
                f"Cannot delete files from {self.secrets_directory}: its mode or group is wrong (expected "
                f"{DIRECTORY_MODE:04o} and Alertmanager's group). Another user could have renamed a different "
                "directory to this path. If it contains only Alertmanager's secrets, set its group and mode manually."
            )

    def _remove(self, path: str) -> None:
        if os.path.dirname(path) != self.secrets_directory:
            put(path, None)
            return
        try:
            with suppress(FileNotFoundError), open_directory(self.secrets_directory) as directory:
                # The directory may have been replaced since the plan was made.
                self._check_secrets_directory(directory)
                os.unlink(os.path.basename(path), dir_fd=directory.handle)
        except OSError as error:
            raise FileError(f"Cannot delete {path}: {explain(error)}.") from error

    def check(self, changes: Sequence[Change]) -> Optional[Note]:
        """Run amtool on the configuration, in a file that no other user can change. Return a note, if any."""
        after = next((change.after for change in changes if change.path == self.dest), None)
        if after is None and any(change.after and change.path.endswith(".tmpl") for change in changes):
            after = read(self.dest, MAX_FILE_BYTES)
        if after is None:
            return None
        if Change(self._original, after, None) in changes:
            return self._check_original(after)
        with validation_directory("custodes-", AlertingError) as directory:
            temp_path = os.path.join(directory, os.path.basename(self.dest))
            put(temp_path, replace(after, data=self._stage_templates(after.data, changes, directory), mode=0o600))
            templates = [item.after.data for item in changes if item.after and item.path.endswith(".tmpl")]
            self._run_amtool(temp_path, self.dest, format_for_diff(after) + b"".join(templates).decode())
        return None

    def _stage_templates(self, data: bytes, changes: Sequence[Change], directory: str) -> bytes:
        """Copy the new templates to `directory`, and return a configuration that names only these copies.

        amtool must not open other templates, see _check_original. Alertmanager checks them when it reloads.
        """
        config = load_json(data.partition(b"\n")[2])
        if "templates" not in config:
            return data
        copies = []
        for change in changes:
            if change.after and change.path in config["templates"]:
                copies.append(os.path.join(directory, os.path.basename(change.path)))
                put(copies[-1], replace(change.after, mode=0o600))
        return serialize_config({**config, "templates": copies})

    def _check_original(self, original: Content) -> Optional[Note]:
        # amtool opens every template that the file names, and quotes the content in its errors. A user who can change
        # the file could therefore expose any other file, even if amtool checked a private copy.
        if original.uid not in (0, os.geteuid()) or original.mode & 0o022 or is_exposed(self._original):
            return Note(
                f"amtool did not check {self._original}, because another user can change that file. Alertmanager "
                "checks the restored configuration when it reloads."
            )
        # Check the file in place, because amtool resolves relative templates from the file's directory.
        self._run_amtool(self._original, self._original)
        return None

    def _run_amtool(self, path: str, label: str, public: str = "") -> None:
        result = self._check(path)
        if result.status:
            output = " ".join(_hide_quotations(result.output.replace(path, label), public).split())[:1500]
            raise AlertingError(f"amtool rejects {label}: {output} Nothing was changed.")

    def needs_reload(self, changes: Sequence[Change]) -> bool:
        """Return whether Alertmanager is running with a configuration other than the desired one."""
        if self._server is None:
            return False
        after = next((change.after for change in changes if change.path == self.dest), None) or read(
            self.dest, MAX_FILE_BYTES
        )
        return after is not None and self._server.config_hash() != compute_config_hash(after.data)

    def apply(self, changes: Sequence[Change]) -> None:
        """Write the files, reload Alertmanager and verify that it uses them. On failure, restore all files."""
        existed = os.path.isdir(self.secrets_directory)
        writes = [change for change in changes if change.after]
        try:
            self._make_directory(writes)
            apply_changes(writes)
            self._reload()
        except (AlertingError, FileError) as error:
            roll_back(writes)
            if not existed:
                self._remove_directory()
            with suppress(AlertingError, FileError):
                self._reload()
            raise AlertingError(f"{error} The previous files were restored.") from error
        # Remove files only after the reload, when Alertmanager no longer reads them.
        for change in changes:
            if change.after is None:
                self._remove(change.path)
        self._remove_directory()

    def _reload(self) -> None:
        if self._server is None:
            return
        current = read(self.dest, MAX_FILE_BYTES)
        try:
            self._server.reload()
        except AlertingError as error:
            raise AlertingError(_hide_quotations(str(error), format_for_diff(current))) from None
        if current is not None and self._server.config_hash() != compute_config_hash(current.data):
            raise AlertingError(
                f"Alertmanager at {self._server.url} was reloaded, but does not use {self.dest}: its --config.file "
                "points to another file, or the address belongs to another Alertmanager."
            )

    def _make_directory(self, changes: Sequence[Change]) -> None:
        if not any(os.path.dirname(change.path) == self.secrets_directory for change in changes):
            return
        try:
            set_up_directory(self.secrets_directory, DIRECTORY_MODE, gid=self._gid)
        except OSError as error:
            raise AlertingError(f"Cannot create {self.secrets_directory}: {explain(error)}.") from error

    def _remove_directory(self) -> None:
        # Keep the directory if it still contains secrets.
        with suppress(OSError):
            remove_empty_directory(self.secrets_directory)
