# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Report the audit files of a host's server and of its log pipeline."""

from __future__ import annotations

import os
import re
import socket
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from ...base.disk.paths import open_for_reading
from ...base.door.marks import FilePath, on_host
from ...base.door.tasks import HostTask
from ...logs.host import default_inputs, marker_destination
from ...logs.host.installed import read_config_text
from ...logs.host.read_files import describe_tails
from .server import audit_files

_RECENT_BYTES = 64_000_000
"""The size of the end of an audit file in which a new entry is searched. A busy server writes megabytes a second."""
_REQUEST_ID = re.compile(rb'"id":"([0-9a-f-]{36})"')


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


@on_host
def find_audit_entry(task: HostTask, word: str) -> dict[str, Any]:
    """Return the server's audit ``files``, and the ``request_id`` of a recent entry with this word, or ""."""
    servers = audit_files.list_services(task.run_program)
    files = [path for server in servers for path in audit_files.list_audit_files(server)]
    request_ids = (find_request_id(path, word) for path in files)
    return {"files": files, "request_id": next(filter(None, request_ids), "")}


def find_request_id(path: str, word: str) -> str:
    """Return the ID of the request with this word near the end of an audit file, or ""."""
    with suppress(OSError), open_for_reading(path) as file:
        file.seek(max(0, file.seek(0, os.SEEK_END) - _RECENT_BYTES))
        for line in file.readlines(_RECENT_BYTES):
            if word.encode() in line and (match := _REQUEST_ID.search(line)):
                return match[1].decode()
    return ""
