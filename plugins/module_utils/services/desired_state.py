# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the expected and existing files for an agent command, and build diffs that hide secrets."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple, Optional

from ..base.disk.directories import RefusedPathError
from ..base.disk.files import read_own_json
from ..base.disk.install import is_pending, read_masked_as_empty
from ..base.disk.owned_files import Change, Content, put
from ..base.errors import FileError, ServiceError
from ..base.hiding.redaction import find_inline_secrets
from . import program
from .config import CREDENTIAL_SUFFIX, SECRET_OPTIONS

CONFIG_DIRECTORY, UNITS_DIRECTORY = "/etc/custodes", "/etc/systemd/system"
MASK = "(hidden)"
PYTHON = "/usr/bin/python3"
"""Interpreter to use if none is configured and no agent is installed."""

_PROXY_OPTIONS = ("proxy", "proxies", "agent_proxies")
_WEBHOOK_SECTIONS = ("destinations", "heartbeat")
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.-]*\Z")


class DesiredState(NamedTuple):
    """The expected state.

    Attributes:
        command: the agent command, such as "detect".
        path: path to the agent executable.
        interpreter: the Python interpreter for the agent. None keeps the installed agent's interpreter.
        config: content of the command's configuration file.
        credentials: secrets by name.
        units: content of the systemd units by name: services, and at least one timer. The first service is verified.
        directory: directory of the configuration and of the credentials.
    """

    command: str
    path: str
    interpreter: Optional[str]
    config: Mapping[str, Any]
    credentials: Mapping[str, str]
    units: Mapping[str, str]
    directory: str = CONFIG_DIRECTORY

    @property
    def service(self) -> str:
        return next(name for name in self.units if name.endswith(".service"))

    @property
    def timers(self) -> list[str]:
        return [name for name in self.units if name.endswith(".timer")]

    @property
    def config_file(self) -> str:
        return f"{self.directory}/{self.command}.json"

    def credential_path(self, name: str) -> str:
        """Return the path of a credential."""
        return f"{self.directory}/credentials/{name}"

    def validate(self) -> None:
        """Raise ServiceError if a name is invalid or the units are not services and timers."""
        for name in (self.command, *self.credentials, *self.units):
            if not _NAME.match(name):
                raise ServiceError(f"{name!r:.100} is not a valid name. Use letters, digits, '_', '.' and '-'.")
        if {name.rpartition(".")[2] for name in self.units} != {"service", "timer"}:
            raise ServiceError("The 'units' option must contain at least one service and one timer, and no other unit.")
        empty = sorted(name for name, value in self.credentials.items() if not str(value).strip())
        if empty:
            raise ServiceError(f"The credential {empty[0]} is empty. Set its value in the credentials option.")
        if exposed := find_inline_secrets(self.units):
            raise ServiceError(
                f"Cannot install {', '.join(exposed)}: the unit contains a secret, and every user can read a unit. "
                "Nothing was changed. Move the secret to the credentials option."
            )


class File(NamedTuple):
    """An expected file, owned by root.

    Attributes:
        description: the label in the list of changes.
        before, after: the old and new text for the diff.
    """

    path: str
    content: bytes
    mode: int
    description: str
    before: str
    after: str
    gid: int = -1


class Host:
    """Access to a host's files. `root` is the directory to use as "/"."""

    def __init__(self, root: str = "/") -> None:
        self.root = root

    def path(self, path: str) -> Path:
        """Return the real location of a host path."""
        return Path(self.root, path.lstrip("/"))

    def read(self, path: str) -> bytes:
        """Return the content of a file, empty if it does not exist. Raises ServiceError."""
        content = self._read_content(path)
        return content.data if content else b""

    def _read_content(self, path: str) -> Optional[Content]:
        try:
            return read_masked_as_empty(str(self.path(path)))
        except FileError as error:
            is_planted = isinstance(error.__cause__, RefusedPathError)
            advice = "Find out who created this path." if is_planted else "This task needs root (become)."
            raise ServiceError(f"{error} {advice}") from error

    def read_config(self, path: str) -> dict[str, Any]:
        """Return a parsed configuration. A missing or invalid file is treated as empty because it will be replaced."""
        with suppress(FileNotFoundError, FileError):
            return read_own_json(self.path(path))
        return {}

    def is_up_to_date(self, file: File) -> bool:
        """Return whether a file has the expected content, owner and mode."""
        change = Change(
            file.path, self._read_content(file.path), Content(file.content, file.mode, os.geteuid(), file.gid)
        )
        return not is_pending(change) and not self.path(file.path).is_symlink()

    def write(self, file: File) -> None:
        """Write the file atomically. Raises FileError."""
        put(str(self.path(file.path)), Content(file.content, file.mode, gid=file.gid))

    def list_other_configs(self, command: str) -> list[str]:
        """Return the configurations of the agent's other commands."""
        return sorted(
            f"{CONFIG_DIRECTORY}/{path.name}"
            for path in self.path(CONFIG_DIRECTORY).glob("*.json")
            if path.name != f"{command}.json"
        )


def build_desired_files(host: Host, desired: DesiredState, agent: bytes, new_agent: bytes) -> list[File]:
    """Return all expected files in write order. The units come last, because they use the other files.

    Unchanged credentials are included. The diffs do not contain the credentials.
    """
    expected_files = [
        File(desired.path, new_agent, program.MODE, "agent", program.describe(agent), program.describe(new_agent))
    ]
    for name, value in sorted(desired.credentials.items()):
        path = desired.credential_path(name)
        existing = MASK if host.path(path).exists() else ""
        expected_files.append(File(path, str(value).encode(), 0o600, f"credential {name}", existing, f"{MASK}, new"))
    config = (json.dumps(desired.config, indent=2, sort_keys=True, ensure_ascii=False) + "\n").encode()
    before = format_for_diff(host.read_config(desired.config_file))
    expected_files.append(
        File(desired.config_file, config, 0o600, "configuration", before, format_for_diff(desired.config))
    )
    for name, content in sorted(desired.units.items()):
        path = f"{UNITS_DIRECTORY}/{name}"
        text = content if content.endswith("\n") else f"{content}\n"
        before = host.read(path).decode(errors="replace")
        expected_files.append(File(path, text.encode(), 0o644, f"unit {name}", before, text))
    return expected_files


def credential_names(config: Any) -> set[str]:
    """Return the valid credential names in a configuration (``X_credential: NAME``)."""
    if isinstance(config, list):
        return set().union(*map(credential_names, config))
    if not isinstance(config, Mapping):
        return set()
    names = {
        value
        for name, value in config.items()
        if name.endswith(CREDENTIAL_SUFFIX) and isinstance(value, str) and _NAME.match(value)
    }
    return names.union(*map(credential_names, config.values()))


def find_unused_credentials(host: Host, desired: DesiredState, needed_names: set[str]) -> list[str]:
    """Return this command's installed credentials that are no longer needed by any command."""
    command_credentials = credential_names(host.read_config(desired.config_file)) | set(desired.credentials)
    other_credentials = set().union(
        *(credential_names(host.read_config(path)) for path in host.list_other_configs(desired.command))
    )
    return sorted(
        name
        for name in command_credentials - needed_names - other_credentials
        if host.path(desired.credential_path(name)).is_file()
    )


def inline_secrets(config: Any, *, webhook: bool = False) -> Iterator[str]:
    """Yield the secrets stored inline in the configuration, including webhook URLs."""
    if isinstance(config, list):
        for item in config:
            yield from inline_secrets(item, webhook=webhook)
    elif isinstance(config, Mapping):
        for name, value in config.items():
            if isinstance(value, str) and value and _is_secret(name, webhook=webhook):
                yield value
            else:
                yield from inline_secrets(value, webhook=webhook or name in _WEBHOOK_SECTIONS)


def format_for_diff(config: Mapping[str, Any]) -> str:
    """Format a configuration for a diff as JSON with secrets masked. Return "" if it is empty."""
    return json.dumps(_mask_secrets(config), indent=2, sort_keys=True, ensure_ascii=False) + "\n" if config else ""


def _is_secret(name: str, *, webhook: bool) -> bool:
    return name in SECRET_OPTIONS or (webhook and name in ("url", "proxy"))


def _mask_secrets(value: Any, *, webhook: bool = False) -> Any:
    if isinstance(value, list):
        return [_mask_secrets(item, webhook=webhook) for item in value]
    if not isinstance(value, Mapping):
        return value
    return {
        name: MASK
        if item and (name in _PROXY_OPTIONS or (isinstance(item, str) and _is_secret(name, webhook=webhook)))
        else _mask_secrets(item, webhook=webhook or name in _WEBHOOK_SECTIONS)
        for name, item in value.items()
    }
