# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fail if the hosts of the play do not run tasks in lockstep.

This is an action plugin because only the ansible-playbook process knows the strategy.
"""

from __future__ import annotations

from typing import Any

from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        self.validate_argument_spec(argument_spec={})
        # Count all hosts, including failed ones. Otherwise, the last host would pass this check
        # after all other hosts have failed it.
        hosts = (task_vars or {})["ansible_play_hosts_all"]
        # Ansible renders the strategy only in a copy of the play.
        strategy = str(self._templar.template(self._task.get_play().strategy))
        # The debug and mitogen_linear strategies are also linear.
        if len(hosts) == 1 or strategy.endswith(("linear", "debug")):
            return {"changed": False, "strategy": strategy}
        return {
            "failed": True,
            "strategy": strategy,
            "msg": (
                f"Cannot run on {len(hosts)} hosts with the strategy '{strategy}': the hosts would not wait for each "
                "other, and steps that must run on one host at a time would overlap. Set 'strategy: linear' in the "
                "play. Nothing was changed."
            ),
        }
