# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Look at a host that becomes a target of Prometheus."""

from __future__ import annotations

from typing import Any

from ..base.door.marks import on_host
from ..base.door.tasks import HostTask
from ..monitoring.login import exporter
from . import node_exporter, servers


@on_host
def observe(task: HostTask) -> dict[str, Any]:
    """Return the state of node_exporter, and the servers that the host has already."""
    facts = {**servers.observe(task.run_program), "is_own_exporter": exporter.is_ours()}
    return {"observation": node_exporter.observe()._asdict(), "servers": facts}
