# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let a role check the units that the operator has named."""

from __future__ import annotations

from collections.abc import Sequence

from ..base.door.marks import on_host
from ..base.door.tasks import HostTask
from ..base.errors import ServiceError
from ..base.host.systemd import Systemd


@on_host
def require_loaded(task: HostTask, names: Sequence[str]) -> dict[str, bool]:
    """Fail if a unit is missing, masked or invalid."""
    for unit in Systemd(task.run_program).read_all(names).values():
        if unit.load_state != "loaded":
            raise ServiceError(f"Cannot use {unit.name}: it is {unit.load_state}. Name an installed service.")
    return {"changed": False}
