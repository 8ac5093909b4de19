# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Report the audit files of a host's server and of its log pipeline."""

from __future__ import annotations

import socket
from collections.abc import Sequence
from typing import Any

from ...door.marks import FilePath, on_host
from ...door.tasks import HostTask
from ...logs.host import default_inputs, marker_destination
from ...logs.host.installed import read_config_text
from ...logs.host.read_files import describe_tails
from .server import audit_files


@on_host
def list_sources(
    task: HostTask, config_directory: FilePath = "/etc/fluent-bit", inputs: Sequence[dict[str, Any]] = ()
) -> dict[str, Any]:
    """Return an ``observation`` with the fields of `default_inputs.Observation`. `inputs` is fluent_bit_inputs."""
    servers = audit_files.list_services(task.run_program)
    observation = {
        "hostname": socket.gethostname(),
        "product": audit_files.get_product(servers[0]) if servers else "",
        "audit_files": [path for server in servers for path in audit_files.list_audit_files(server)],
        "tails": describe_tails(marker_destination.build_planned(inputs)) if inputs else [],
        **default_inputs.describe_installed(read_config_text(config_directory)),
    }
    return {"observation": observation}
