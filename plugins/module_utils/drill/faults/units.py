# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask systemd which units and processes stop together with a unit. Sources: systemd.unit(5) and cgroups(7)."""

from __future__ import annotations

from collections.abc import Sequence

from ...base.errors import DrillError
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from ...base.host.units import Unit
from ...proc.procfs import Proc

_STOP_PROPAGATES_TO = ("RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf", "PropagatesStopTo")


def list_stopping_units(run: Runner, names: Sequence[str]) -> list[Unit]:
    """Return the named units, and all that systemd stops or restarts with them. Raises DrillError."""
    found: dict[str, Unit] = {}
    asked: set[str] = set()
    while names:
        asked.update(names)
        found.update(Systemd(run, DrillError).read_all(names))
        dependents = {name for unit in found.values() for name in unit.list_words(*_STOP_PROPAGATES_TO)}
        names = sorted(dependents - asked)
    return list(found.values())


def has_process(unit: Unit, pid: int) -> bool:
    """Return whether a process is in the unit's control group, or in one below it."""
    group = unit.get("ControlGroup")
    return bool(group) and f"{Proc().read_cgroup(str(pid))}/".startswith(group.rstrip("/") + "/")
