# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan a rollout of host detection from the hosts' results, and show its progress."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ansible.utils.display import Display

from ...module_utils.base.door.marks import FilePath, on_controller
from ...module_utils.detection.fleet import rollout
from ...module_utils.detection.fleet.rollout import Batch
from .. import run_state
from ..ansible_core import Result, to_plain
from ..door.task import Task

_NO_HOSTS = "!all"


@on_controller
def plan(task: Task, directory: FilePath) -> Result:
    """Return the hosts of the next plays. If no host needs a change, also save the summary in `directory`."""
    results = _read_results(task, task.variables["ansible_play_hosts_all"])
    hosts = rollout.plan(results)
    if not hosts.batched:
        _summarize(task, directory, Batch([], [], results, hosts.broken))
    plays = {
        "deploy": hosts.batched or _NO_HOSTS,
        "batches": rollout.choose_batches(len(hosts.batched)),
        "report": list(hosts.broken) or _NO_HOSTS,
    }
    return {"plays": plays, "settled": hosts.settled, "broken": hosts.broken}


@on_controller
def add_batch(task: Task, directory: FilePath, max_fail_percentage: float) -> Result:
    """Add the current batch to the summary, and return the ``reasons`` of its failures by host.

    The play's max_fail_percentage sees only the current batch. This task fails if only the total exceeds it.
    """
    hosts = [str(host) for host in task.variables["ansible_play_batch"]]
    all_hosts = [str(host) for host in task.variables["ansible_play_hosts_all"]]
    planned = to_plain(task.variables.get("__host_detection_plan", {}))
    tried = [*all_hosts[: all_hosts.index(hosts[-1]) + 1], *planned.get("settled", ())]
    batch = Batch(hosts, all_hosts, _read_results(task, tried), planned.get("broken", ()))
    result = _summarize(task, directory, batch)
    tolerated = max_fail_percentage * len(hosts) / 100
    has_later_batch = hosts[-1] != all_hosts[-1]
    if has_later_batch and len(result["reasons"]) <= tolerated < result["failures"]:
        return {
            "failed": True,
            "msg": f"The rollout stops, because {result['failures']} hosts have failed so far. The table above has "
            "their reasons.",
        }
    return {"table": result["table"], "reasons": result["reasons"]}


def _read_results(task: Task, hosts: Iterable[str]) -> dict[str, Any]:
    """Return the registered result of each host, or None."""
    return {str(host): task.variables["hostvars"][host].get("__host_detection_result") for host in hosts}


def _summarize(task: Task, directory: str, batch: Batch) -> dict[str, Any]:
    """Save the summary, and print the totals or the table."""
    batch = batch._replace(inventory=[str(host) for host in task.variables["groups"]["all"]])
    now = datetime.now(timezone.utc)
    result = rollout.add_batch(Path(directory).absolute(), batch, now, write=not task.check_mode)
    Display().display(result["progress"] or "\n".join(result["table"]))
    run_state.report(*result["remarks"])
    return result
