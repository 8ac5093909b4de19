# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read all services and timers from systemd, also the stopped and the disabled ones."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Sequence

from ...base.host.commands import NOT_STARTED
from ...base.host.units import Unit
from .commands import check_programs, expand_script, list_programs
from .host import Host
from .sources import Sources, get_home, read_sources

_NAME = re.compile(r"\w[\w:.\\-]*(?:@[\w:.\\@-]+)?\.(?:service|timer)")
_INSTANCE_TRACES = ("/etc/systemd/system/*@*", "/etc/systemd/system/*.wants/*@*", "/var/lib/systemd/timers/stamp-*@*")
"""systemd does not list a stopped instance of a template, but these files name it."""
_READ_ONLY = {"yes": ("/usr/",), "full": ("/usr/", "/etc/"), "strict": ("/usr/", "/etc/", "/opt/", "/srv/")}
"""The directories for certificates that each value of ProtectSystem= protects."""


def check_state(unit: Unit) -> str:
    """Return why the unit does not run now or after a reboot, as a predicate such as "is masked", or ""."""
    enablement = unit.file_state
    if unit.load_state == "masked":
        return "is masked"
    if not unit.is_active:
        return f"is not running (state: {unit.active_state}, {enablement or 'no unit file'})"
    is_wanted = bool(unit.get("WantedBy") or unit.get("RequiredBy"))
    needs_no_enabling = enablement in ("static", "generated", "indirect") and is_wanted
    if enablement != "enabled" and not needs_no_enabling:
        return f"is not enabled (state: {enablement or 'no unit file'})"
    return ""


def read_unit_sources(unit: Unit, host: Host, keys: Iterable[str]) -> Sources:
    """Return the texts of the commands in these properties."""
    commands = unit.list_commands(*keys)
    directory = unit.get("WorkingDirectory").lstrip("!-")
    return read_sources(host, "\n".join(commands), _read_environment(unit, host), os.path.join("/", directory))


def check_program(unit: Unit, host: Host) -> str:
    """Return why the service's program cannot start, or ""."""
    # Without the quotes, a later word of the line can be a mere argument.
    programs = [program for command in unit.list_commands("ExecStart") for program in list_programs(command)[:1]]
    return check_programs(host, programs, _read_environment(unit, host).get("PATH", ""))


def check_sandbox(unit: Unit, host: Host, files: Sequence[str]) -> str:
    """Return why the service can write none of these files, or "". It may only read some of them."""
    commands = "".join(unit.get(f"ExecStart{kind}Ex") for kind in ("Pre", "", "Post"))
    if not files or "privileged" in commands:
        return ""
    writable = re.findall(r"/[^\s:]*", f"{unit.get('ReadWritePaths')} {unit.get('BindPaths')}")
    writable += [f"/etc/{name}" for name in unit.get("ConfigurationDirectory").split()]
    level = unit.get("ProtectSystem")
    for file in files:
        if not file.startswith(_READ_ONLY.get(level, ())) or file.startswith(tuple(map(host.resolve, writable))):
            return ""
    return f"ProtectSystem={level} makes {files[0]} read-only for {unit.name}, and ReadWritePaths= lacks it"


def _read_environment(unit: Unit, host: Host) -> dict[str, str]:
    variables = {"HOME": get_home(host, unit.get("User") or "root")}
    variables.update(unit.parse_environment())
    for file in unit.list_environment_files():
        expand_script(host.read(file.path), variables)
    return variables


def get_service_name(timer: Unit) -> str:
    """Return the unit that a timer starts. A masked timer has no properties, so the default applies."""
    return timer.get("Unit") or timer.name.removesuffix(".timer") + ".service"


def read_units(host: Host) -> dict[str, Unit]:
    """Return the services and the timers by name, or none if the host has no systemd. Raises CaError."""
    if host.systemd.attempt("--version").status == NOT_STARTED:
        return {}
    names = []
    for listing in ("list-unit-files", "list-units --all --plain"):
        output = host.systemd.require(f"{listing} --type=service,timer --no-legend --full")
        names += re.findall(r"(?m)^\W*(\S+)", output)
    for pattern in _INSTANCE_TRACES:
        names += [os.path.basename(path).removeprefix("stamp-").removesuffix(".d") for path in host.glob(pattern)]
    units = _show(host, set(names))
    services = {get_service_name(unit) for name, unit in units.items() if name.endswith(".timer")}
    return {**units, **_show(host, services - set(units))}


def _show(host: Host, names: set[str]) -> dict[str, Unit]:
    units = host.systemd.read_all(sorted(filter(_NAME.fullmatch, names)))
    return {name: unit for name, unit in units.items() if unit.load_state != "not-found"}
