# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The work of prove_vault on a Vault node."""

from __future__ import annotations

from ...base.door.marks import on_host
from ...base.door.tasks import HostTask
from ..node.server.config import read_configuration
from ..node.server.process import find_server_unit
from ..node.server.public_config import PublicConfig, make_public


@on_host
def read_server_configuration(task: HostTask, service: str | None = None, port: int = 8200) -> dict[str, PublicConfig]:
    """Return the files, variables and flags of the running server, without their secrets.

    Args:
        service: the systemd unit. By default, this tries vault, openbao and bao.
        port: finds a server that has another unit.
    """
    server = find_server_unit(task.run_program, service, port)[0]
    return {"configuration": make_public(read_configuration(server), server)}
