# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Record in the CronJob's stores which cluster the recovery kit describes."""

from __future__ import annotations

import json
import time
from collections.abc import Sequence

from ...base.errors import CustodesError
from ...catalog.kit_record import describe_kit, write_everywhere
from ...kit.namespace import SavedNamespace
from ...kit.servers import SavedServers
from ...net.kubectl import Kubectl
from ...stores import open_store
from .. import saved_servers
from ..declaration import Options
from . import job

_WARNING = "Warning: Cannot record the kit in the store, so assess_vault may misjudge it until protect_vault succeeds."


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


def write_with_job(kubectl: Kubectl, record: Options) -> tuple[bool, list[str]]:
    """Return whether a store has changed, and warnings. With a cloud identity, only a pod can write to the stores."""
    arguments = ["kit-record", f"--record={json.dumps(record)}"]
    try:
        changed = job.run_agent(kubectl, arguments, r'\{"changed": (true|false)', "has not written the record")
    except CustodesError as error:
        return False, [f"{_WARNING} {error}"]
    return changed == "true", []


def write_from_controller(stores: Sequence[Options], record: Options) -> tuple[bool, list[str]]:
    """Return the same as `write_with_job`, for a run that may not start a Job."""
    try:
        has_changed, problems = write_everywhere(map(open_store, stores), describe_kit(**record), time.time())
    except CustodesError as error:
        has_changed, problems = False, [str(error)]
    return has_changed, [f"{_WARNING} {problem}" for problem in problems]
