# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Answer a task's questions about its host and its play."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...module_utils.base.door.marks import as_lookup, on_controller
from ...module_utils.base.errors import ConfigError
from .. import ansible_core
from ..door.task import Task
from ..inputs.variables import render


@as_lookup
def is_controller(*, variables: Mapping[str, Any]) -> bool:
    """Return whether the host of the task is the controller."""
    return ansible_core.is_controller(variables)


@on_controller
def require_linear_strategy(task: Task) -> None:
    """Raise ConfigError if the hosts of the play do not run tasks in lockstep."""
    # Count all hosts, including failed ones. Otherwise, the last host would pass this check
    # after all other hosts have failed it.
    hosts = task.variables["ansible_play_hosts_all"]
    # Ansible renders the strategy only in a copy of the play.
    strategy = str(render(task.templar, task.definition.get_play().strategy))
    # The debug and mitogen_linear strategies are also linear.
    if len(hosts) > 1 and not strategy.endswith(("linear", "debug")):
        raise ConfigError(
            f"Cannot run on {len(hosts)} hosts with the strategy '{strategy}': the hosts would not wait for each "
            "other, and steps that must run on one host at a time would overlap. Set 'strategy: linear' in the "
            "play. Nothing was changed."
        )
