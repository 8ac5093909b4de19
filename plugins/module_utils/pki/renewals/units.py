# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read all services and timers from systemd, also the stopped and the disabled ones."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterable, Sequence
from contextlib import suppress

from ...base.errors import CaError
from ...base.text import shorten_output
from ...base.times import find_times
from .commands import check_programs, expand_script, list_programs
from .host import Host
from .sources import Sources, get_home, read_sources

_PROPERTIES = (
    "Id,LoadState,ActiveState,SubState,UnitFileState,WantedBy,RequiredBy,Type,Result,NRestarts,RestartUSec,User,"
    "WorkingDirectory,Environment,EnvironmentFiles,ExecStartPre,ExecStart,ExecStartPost,ActiveEnterTimestamp,"
    "InactiveExitTimestamp,Unit,TimersCalendar,TimersMonotonic,RandomizedDelayUSec,AccuracyUSec,LastTriggerUSec,"
    "Transient,ProtectSystem,ReadWritePaths,BindPaths,ConfigurationDirectory,ExecStartPreEx,ExecStartEx,ExecStartPostEx"
)
_NAME = re.compile(r"\w[\w:.\\-]*(?:@[\w:.\\@-]+)?\.(?:service|timer)")
_INSTANCE_TRACES = ("/etc/systemd/system/*@*", "/etc/systemd/system/*.wants/*@*", "/var/lib/systemd/timers/stamp-*@*")
"""systemd does not list a stopped instance of a template, but these files name it."""
_NOT_INSTALLED = 127
_READ_ONLY = {"yes": ("/usr/",), "full": ("/usr/", "/etc/"), "strict": ("/usr/", "/etc/", "/opt/", "/srv/")}
"""The directories for certificates that each value of ProtectSystem= protects."""


class Unit:
    """The properties of a unit, from a block of `systemctl show`. They can contain secrets."""

    def __init__(self, block: str) -> None:
        self._pairs = [line.partition("=")[::2] for line in block.splitlines()]
        self.name = self.get("Id")
        self.is_active = self.get("ActiveState") in ("active", "reloading")

    def get(self, key: str) -> str:
        """Return a property, with one line for each of its values."""
        return "\n".join(value for name, value in self._pairs if name == key)

    def get_time(self, key: str) -> float:
        """Return a timestamp, or 0."""
        return max(find_times(self.get(key)), default=0)

    def list_commands(self, key: str) -> list[str]:
        """Return the command lines of a property such as ExecStart. systemd prints them without their quotes."""
        return re.findall(r"argv\[\]=(.*?) ; ignore_errors=", self.get(key))

    def check_state(self) -> str:
        """Return why the unit does not run now or after a reboot, as a predicate such as "is masked", or ""."""
        enablement = self.get("UnitFileState")
        if self.get("LoadState") == "masked":
            return "is masked"
        if not self.is_active:
            return f"is not running (state: {self.get('ActiveState')}, {enablement or 'no unit file'})"
        is_wanted = bool(self.get("WantedBy") or self.get("RequiredBy"))
        needs_no_enabling = enablement in ("static", "generated", "indirect") and is_wanted
        if enablement != "enabled" and not needs_no_enabling:
            return f"is not enabled (state: {enablement or 'no unit file'})"
        return ""

    def read_sources(self, host: Host, keys: Iterable[str]) -> Sources:
        """Return the texts of the commands in these properties."""
        commands = [command for key in keys for command in self.list_commands(key)]
        directory = self.get("WorkingDirectory").lstrip("!-")
        return read_sources(host, "\n".join(commands), self._read_environment(host), os.path.join("/", directory))

    def check_program(self, host: Host) -> str:
        """Return why the service's program cannot start, or ""."""
        # Without the quotes, a later word of the line can be a mere argument.
        programs = [program for command in self.list_commands("ExecStart") for program in list_programs(command)[:1]]
        return check_programs(host, programs, self._read_environment(host).get("PATH", ""))

    def check_sandbox(self, host: Host, files: Sequence[str]) -> str:
        """Return why the service can write none of these files, or "". It may only read some of them."""
        commands = "".join(self.get(f"ExecStart{kind}Ex") for kind in ("Pre", "", "Post"))
        if not files or "privileged" in commands:
            return ""
        writable = re.findall(r"/[^\s:]*", f"{self.get('ReadWritePaths')} {self.get('BindPaths')}")
        writable += [f"/etc/{name}" for name in self.get("ConfigurationDirectory").split()]
        level = self.get("ProtectSystem")
        for file in files:
            if not file.startswith(_READ_ONLY.get(level, ())) or file.startswith(tuple(map(host.resolve, writable))):
                return ""
        return f"ProtectSystem={level} makes {files[0]} read-only for {self.name}, and ReadWritePaths= lacks it"

    def _read_environment(self, host: Host) -> dict[str, str]:
        variables = {"HOME": get_home(host, self.get("User") or "root")}
        with suppress(ValueError):
            variables.update(word.partition("=")[::2] for word in shlex.split(self.get("Environment")))
        for path in re.findall(r"(?m)^(/.*) \(ignore_errors", self.get("EnvironmentFiles")):
            expand_script(host.read(path), variables)
        return variables


def get_service_name(timer: Unit) -> str:
    """Return the unit that a timer starts. A masked timer has no properties, so the default applies."""
    return timer.get("Unit") or timer.name.removesuffix(".timer") + ".service"


def read_units(host: Host) -> dict[str, Unit]:
    """Return the services and the timers by name, or none if the host has no systemd. Raises CaError."""
    names = []
    for listing in (["list-unit-files"], ["list-units", "--all", "--plain"]):
        output = _run_systemctl(host, *listing, "--type=service,timer", "--no-legend", "--full")
        names += re.findall(r"(?m)^\W*(\S+)", output)
    for pattern in _INSTANCE_TRACES:
        names += [os.path.basename(path).removeprefix("stamp-").removesuffix(".d") for path in host.glob(pattern)]
    units = _show(host, set(names))
    services = {get_service_name(unit) for name, unit in units.items() if name.endswith(".timer")}
    return {**units, **_show(host, services - set(units))}


def _show(host: Host, names: set[str]) -> dict[str, Unit]:
    valid_names = sorted(filter(_NAME.fullmatch, names))
    if not valid_names:
        return {}
    output = _run_systemctl(host, "show", f"--property={_PROPERTIES}", "--", *valid_names)
    units = map(Unit, output.split("\n\n"))
    return {unit.name: unit for unit in units if unit.name and unit.get("LoadState") != "not-found"}


def _run_systemctl(host: Host, *arguments: str) -> str:
    status, output, error = host.run(["systemctl", *arguments])
    if status not in (0, _NOT_INSTALLED):
        failure = f"systemctl {arguments[0]} exited with {status}: {shorten_output(error)}"
        raise CaError(f"Cannot search for the jobs that renew certificates: {failure} Check systemd on this host.")
    return output
