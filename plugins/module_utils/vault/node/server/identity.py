# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the node ID, the cluster address and the data path of a server."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from typing import NamedTuple

from ....base.disk.files import read_regular
from ....vault_api.configuration import Configuration
from ....vault_api.products import read_variable
from .process import ServerProcess, find_data_directory

_MAX_ID_BYTES = 4096
_CLUSTER_URL = re.compile(r"\w+://(?:[^/@]*@)?((?:\[[\w:.]+\]|[\w.-]+)(?::\d+)?)(?:[/?].*)?")


class Identity(NamedTuple):
    """The place of a server in its cluster. An unknown value is "".

    Attributes:
        data_path: the absolute path that its settings name.
        open_path: the directory of the database that it has open, if this host sees it at the same path.
        cluster_address: the host and the port that its peers dial, exactly as Raft stores them. Only the server can
            evaluate an address template.
    """

    node_id: str
    data_path: str
    open_path: str
    cluster_address: str


def read_identity(server: ServerProcess, config: Configuration) -> Identity:
    """Return the identity. A server that does not run has the process ID 0."""
    path = read_variable(server.environment, "RAFT_PATH") or config.raft_options.get("path")
    data_path = os.path.join(server.directory, str(path)) if path else ""
    open_path = find_data_directory(server) or ""
    node_id = read_variable(server.environment, "RAFT_NODE_ID") or config.raft_options.get("node_id")
    node_id = node_id or read_generated_id(open_path or data_path)
    return Identity(str(node_id), data_path, open_path, _read_cluster_address(server, config))


def _read_cluster_address(server: ServerProcess, config: Configuration) -> str:
    """Raft stores the host part of the URL as it is written, without a default port or a change of case."""
    url = read_variable(server.environment, "CLUSTER_ADDR") or config.cluster_addr
    match = _CLUSTER_URL.fullmatch(url)
    return match[1] if match else ""


def read_generated_id(data_path: str) -> str:
    """Return the ID that a server without that setting keeps beside its data, or ""."""
    if not data_path:
        return ""
    with suppress(OSError):
        content = read_regular(os.path.join(data_path, "node-id"), _MAX_ID_BYTES)
        # A line break is a part of the server's ID.
        return content.decode(errors="replace")
    return ""
