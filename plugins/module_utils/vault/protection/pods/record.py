# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Record in the CronJob's stores which cluster the recovery kit describes.

A Job writes the record, or the controller if the run starts no Jobs. A new version or Raft member outdates it, but
other Helm values do not.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from ....base.errors import CustodesError
from ....base.untrusted import DataError, load_json, sanitize
from ....net.kubectl import Kubectl
from ....settings.declaration import Options
from ...kit.namespace import SavedNamespace
from ...kit.servers import SavedServers
from ..destinations.moves import NO_RECORD
from ..for_kit import saved_servers
from . import job


def observe(login: Options, *, may_log_in: bool) -> tuple[str, dict[str, str]]:
    """Return the version and the Raft members of the cluster. An unreadable fact is empty."""
    record = saved_servers.complete(SavedServers(), login, may_log_in=may_log_in)[1]
    return next(filter(None, record["versions"]), ""), record["nodes"]


def describe(saved: SavedNamespace, nodes: dict[str, str]) -> Options:
    """Return the arguments of `describe_kit`. The release names an image, so no program is missing."""
    record = {"cluster_id": saved.kit["cluster_id"], "versions": [saved.version], "nodes": nodes}
    # The reason can quote kubectl, and neither a Job nor the record is encrypted.
    obstacle = "it cannot install the Helm release, as its README.md explains" if saved.obstacle else ""
    return {**record, "obstacle": obstacle, "has_program": True}


def put_with_job(kubectl: Kubectl, content: Mapping[str, Any]) -> tuple[bool, list[str]]:
    """Let a Job call `kit_upkeep.put_everywhere`, and return the result."""
    request = {name: value for name, value in content.items() if name != "token"}
    return write_with_job(kubectl, {"content": request}, content.get("token", ""))


def write_with_job(kubectl: Kubectl, record: Options, token: str = "") -> tuple[bool, list[str]]:
    """Return whether a store has changed, and problems. With a cloud identity, only a pod can write to the stores."""
    arguments = ["kit-record", f"--record={json.dumps(record)}"]
    # The Job also fails with an open point, and the error then quotes its log.
    failure = "has not written the kit's content, its record or the note of a move"
    try:
        line = job.run_agent(kubectl, arguments, r'(\{"changed": .*)', failure, token)
        answer = sanitize(load_json(line), {"changed": int})
    except (CustodesError, DataError) as error:
        return False, [f"{NO_RECORD} {error}"]
    return bool(answer["changed"]), []
