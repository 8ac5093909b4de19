# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect the hosts' results in a rollout of host detection, and show its progress."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet.rollout import Batch, add_batch
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state

RESULT = "__host_detection_result"


def read_results(variables: Mapping[str, Any], hosts: Iterable[str], name: str = RESULT) -> dict[str, Any]:
    """Return the registered result of each host, or None."""
    return {str(host): variables["hostvars"][host].get(name) for host in hosts}


def summarize(variables: Mapping[str, Any], directory: str, batch: Batch, *, check_mode: bool) -> dict[str, Any]:
    """Save the summary, and print the totals or the table. Return the result of add_batch."""
    batch = batch._replace(inventory=[str(host) for host in variables["groups"]["all"]])
    result = add_batch(Path(directory).absolute(), batch, datetime.now(timezone.utc), write=not check_mode)
    if result["progress"]:
        Display().display(result["progress"])
    else:
        Display().display("\n".join(result["table"]))
    run_state.report(*result["remarks"])
    return result
