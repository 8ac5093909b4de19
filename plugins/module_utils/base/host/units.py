# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The state of a systemd unit. The source of the properties is org.freedesktop.systemd1(5)."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import NamedTuple

from ..times import find_times


class EnvironmentFile(NamedTuple):
    """A file of ``EnvironmentFile=``. Its `path` can have wildcards, and may be missing if it `is_optional`."""

    path: str
    is_optional: bool


class Unit(NamedTuple):
    """A unit at one moment. ``Unit()`` is that of a host without systemd.

    Attributes:
        name: the full name, such as vault.service, also if the caller has used an alias.
        load_state: loaded, not-found, masked, bad-setting or error.
        active_state: active, reloading, activating, deactivating, inactive or failed.
        sub_state: depends on the unit's type, such as running, exited or auto-restart, or elapsed for a timer.
        file_state: enabled, disabled, static, masked or another answer of is-enabled. It is "" without a unit file.
        result: success, or the way in which the last run has failed, such as exit-code.
        main_pid: the main process of a service, or 0.
        invocation: the ID of the last run, which changes with each start.
        can_reload: whether the unit has a command for a reload.
        is_stale: whether its files have changed since systemd has read them.
        properties: all properties as text, with one line for each value of a list. They can contain secrets.
    """

    name: str = ""
    load_state: str = ""
    active_state: str = ""
    sub_state: str = ""
    file_state: str = ""
    result: str = ""
    main_pid: int = 0
    invocation: str = ""
    can_reload: bool = False
    is_stale: bool = False
    properties: Mapping[str, str] = {}

    @property
    def is_active(self) -> bool:
        """The answer of is-active. A oneshot service that still works is only activating."""
        return self.active_state in ("active", "reloading", "refreshing")

    @property
    def is_started(self) -> bool:
        """Whether it is active or on its way there."""
        return self.is_active or self.active_state == "activating"

    @property
    def has_ended(self) -> bool:
        """Whether it stays down until something starts it."""
        return self.active_state in ("inactive", "failed")

    @property
    def is_enabled(self) -> bool:
        """Whether it is enabled permanently."""
        return self.file_state == "enabled"

    def get(self, key: str) -> str:
        """Return a property that has no field, or ""."""
        return self.properties.get(key, "")

    def get_time(self, key: str) -> float:
        """Return a timestamp as Unix time, or 0."""
        return max(find_times(self.get(key)), default=0)

    def list_words(self, *keys: str) -> list[str]:
        """Return the items of lists, such as Wants. systemd quotes an item with a space or a backslash."""
        # Example: a.service "mnt-a\\x2db.mount"
        words = re.findall(r'"((?:[^"\\]|\\.)*)"|(\S+)', " ".join(map(self.get, keys)))
        return [plain or re.sub(r'\\(["\\$`])', r"\1", quoted) for quoted, plain in words]

    def list_commands(self, *keys: str) -> list[str]:
        """Return the command lines of properties such as ExecStart. systemd prints them without their quotes."""
        return re.findall(r"(?s)argv\[\]=(.*?) ; ignore_errors=", "\n".join(map(self.get, keys)))

    def list_calendars(self) -> list[str]:
        """Return the expressions of a timer's ``OnCalendar=``."""
        return re.findall(r"OnCalendar=(.+?) ;", self.get("TimersCalendar"))

    def list_environment_files(self) -> list[EnvironmentFile]:
        """Return the files in the order in which systemd reads them."""
        found = re.findall(r"(?m)^(.+) \(ignore_errors=(yes|no)\)$", self.get("EnvironmentFiles"))
        return [EnvironmentFile(path, ignores == "yes") for path, ignores in found]

    def parse_environment(self) -> dict[str, str]:
        """Return the variables of ``Environment=``."""
        return dict(word.partition("=")[::2] for word in self.list_words("Environment"))


def parse_units(output: str) -> list[Unit]:
    """Return the units in systemctl's list of properties, in which an empty line separates two units."""
    # A script in a command can have line breaks, empty lines, and lines that look like a property.
    # Example: ExecStart={ path=/bin/sh ; argv[]=/bin/sh -c A=1 ; ignore_errors=no ; pid=0 ; status=0/0 }
    line_pattern = r"(?m)^(?:(\w+)=(\{ path=(?s:.*?) ; (?:ignore_errors|flags)=.*|.*))?$"
    blocks: list[dict[str, str]] = [{}]
    for key, value in re.findall(line_pattern, output):
        block = blocks[-1]
        if key:
            block[key] = f"{block[key]}\n{value}" if key in block else value
        else:
            blocks.append({})
    return [_build_unit(block) for block in blocks if block]


def _build_unit(properties: Mapping[str, str]) -> Unit:
    return Unit(
        name=properties.get("Id", ""),
        load_state=properties.get("LoadState", ""),
        active_state=properties.get("ActiveState", ""),
        sub_state=properties.get("SubState", ""),
        file_state=properties.get("UnitFileState", ""),
        result=properties.get("Result", ""),
        main_pid=int(properties.get("MainPID") or 0),
        invocation=properties.get("InvocationID", ""),
        can_reload=properties.get("CanReload") == "yes",
        is_stale=properties.get("NeedDaemonReload") == "yes",
        properties=properties,
    )
