# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remove the service that archives the Raft log. Unlike the agent's other services, it has no timer."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...base.disk.owned_files import put
from ...base.disk.paths import discard_tree
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from ...services.desired_state import UNITS_DIRECTORY, Host
from ..node.agent.units import name_raft_log_service
from ..raft_log import metrics
from ..raft_log.status import Mailbox


def remove_log_service(config: Mapping[str, Any], run: Runner, host: Host, *, writes: bool = True) -> list[str]:
    """Return the changes. `config` is that of the snapshot agent. Raises ServiceError and FileError."""
    service = name_raft_log_service(config.get("name") or "")
    unit = host.path(f"{UNITS_DIRECTORY}/{service}")
    if not unit.exists():
        return []
    if writes:
        systemd = Systemd(run)
        systemd.require("disable --now", service)
        # The last metrics and the last status would report a lagging archive.
        if config.get("metrics_file"):
            put(str(metrics.locate(host.path(config["metrics_file"]))), None)
        if config.get("state_directory"):
            discard_tree(Mailbox(host.path(config["state_directory"])).directory)
        put(str(unit), None)
        systemd.attempt("daemon-reload")
        systemd.attempt("reset-failed", service)
    return [f"{service} removed"]
