# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask systemd which units and processes stop together with a unit. Sources: systemd.unit(5) and cgroups(7)."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from ...base.errors import DrillError
from .fault_commands import Run, describe_failure

_STOP_PROPAGATES_TO = ("RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf", "PropagatesStopTo")
_COMMANDS = ("ExecStart", "ExecStop", "ExecStopPost")
_PROPERTIES = ("Id", "ActiveState", "ControlGroup", *_COMMANDS, *_STOP_PROPAGATES_TO)


class Unit(NamedTuple):
    """A unit. `commands` is the text of its start and stop commands, and may contain secrets."""

    name: str
    is_active: bool
    control_group: str
    commands: str
    dependents: list[str]

    def contains(self, pid: int) -> bool:
        """Return whether a process is in the unit's control group, or in one below it."""
        if not self.control_group:
            return False
        prefix = self.control_group.rstrip("/") + "/"
        return f"{read_control_group(pid)}/".startswith(prefix)


def read_units(run: Run, names: Sequence[str]) -> list[Unit]:
    """Return the units for names, aliases and patterns. Raises DrillError."""
    if not names:
        return []
    argv = ["systemctl", "show", f"--property={','.join(_PROPERTIES)}", "--", *names]
    status, output = run(argv)
    if status != 0:
        failure = describe_failure(argv, status, output, "systemctl show")
        raise DrillError(f"Cannot read the units {', '.join(names)}: {failure} Check the names, and systemd.")
    units = [_parse_unit(block) for block in output.split("\n\n")]
    return [unit for unit in units if unit.name]


def list_stopping_units(run: Run, names: Sequence[str]) -> list[Unit]:
    """Return the named units, and all that systemd stops or restarts with them. Raises DrillError."""
    found: dict[str, Unit] = {}
    asked: set[str] = set()
    while names:
        asked.update(names)
        found.update({unit.name: unit for unit in read_units(run, names)})
        dependents = {name for unit in found.values() for name in unit.dependents}
        names = sorted(dependents - asked)
    return list(found.values())


def list_processes() -> list[int]:
    """Return the IDs of all processes on this host."""
    return sorted(int(entry.name) for entry in Path("/proc").glob("[0-9]*"))


def read_control_group(pid: int) -> str:
    """Return the control group in which systemd keeps a process, or "" if the process has ended."""
    with suppress(OSError):
        lines = Path(f"/proc/{pid}/cgroup").read_text(errors="replace").splitlines()
        groups = dict(line.split(":", 2)[1:] for line in lines)
        return groups.get("name=systemd") or groups.get("", "")
    return ""


def _parse_unit(block: str) -> Unit:
    pairs = [line.partition("=")[::2] for line in block.splitlines()]
    values = dict(pairs)
    return Unit(
        name=values.get("Id", ""),
        is_active=values.get("ActiveState") in ("active", "reloading"),
        control_group=values.get("ControlGroup", ""),
        commands=" ".join(value for key, value in pairs if key in _COMMANDS),
        dependents=[name for key in _STOP_PROPAGATES_TO for name in _split_names(values.get(key, ""))],
    )


def _split_names(text: str) -> list[str]:
    """systemctl quotes a name with a backslash, such as that of a mount, as a shell would."""
    return [name.strip('"').replace("\\\\", "\\") for name in text.split()]
