# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lock a node and collect what the plan of a recovery needs from its host."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from ...base.errors import RecoveryError
from ...report.model import Remark
from .agent.status import find_agent
from .checks import inspect_server
from .lock import lock_node
from .origin_query import query_nodes
from .server.process import find_data_directory, find_server, read_main_pid


def inspect_node(
    options: Mapping[str, Any],
    run: Callable[[Sequence[str]], tuple[int, str]],
    report: Callable[[Remark], None],
    writes: bool,
) -> dict[str, Any]:
    """Return the result of the module vault_recovery_node_inspect, which documents the options."""
    server, directory = None, None
    checks: dict[str, Any] = {}
    try:
        server = find_server(read_main_pid(run, options["service"]), options["port"])
        directory = find_data_directory(server)
    except RecoveryError as error:
        checks = {"msg": str(error)}
    space = Path(directory or options["data_path"])
    lock = lock_node(options["lock_path"], options["holder"], options["force_unlock"], space, writes)
    try:
        if server and not lock["other_holder"]:
            directories = options["create_directories"], options["directory_prefixes"]
            checks = inspect_server(server, options["snapshot"], *directories, writes, report)
    except RecoveryError as error:
        checks = {"msg": str(error)}
    return {
        "changed": lock["changed"] or checks.get("changed", False),
        "lock": lock,
        "server": checks,
        "data_directory": directory,
        "has_agent": find_agent() is not None,
        "origin_responses": query_nodes(options["origin_urls"], options["ca_certificates"], 3.0),
    }
