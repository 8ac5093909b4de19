# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fail if --limit or --tags excludes required hosts or steps. The decision is in module_utils/base/selection.py."""

from __future__ import annotations

from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.inventory_files import find_problems
from ansible_collections.custodes.security_dr.plugins.module_utils.base.selection import Needs, Selection, find_refusal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.pod_selection import LONG, SHORT, parse_pods
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, evaluate

SPEC: dict[str, dict[str, Any]] = {
    "any_host_in": {"type": "list", "elements": "str", "required": True},
    "all_hosts_in": {"type": "list", "elements": "str", "default": []},
    "needs_nodes": {"type": "bool", "default": False},
    "allow_tags": {"type": "bool", "default": False},
}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        needs = Needs(**self.validate_argument_spec(argument_spec=SPEC)[1])
        variables = task_vars or {}
        try:
            # In a role's variables, Ansible would bury this error in the text of the template.
            parse_pods(self._templar.template(variables.get(SHORT, "")), SHORT)
        except ConfigError as error:
            return {"failed": True, "msg": f"{error} Nothing was changed."}
        problems = find_problems(map(str, variables["ansible_inventory_sources"]))
        for problem in problems:
            Display().warning(problem)
        names_nodes = any(name in variables for name in ("vault_recovery_nodes", LONG, SHORT))
        selection = Selection(
            hosts=set(variables["ansible_play_hosts_all"]),
            match=self._match,
            limit=variables.get("ansible_limit"),
            tags=variables["ansible_run_tags"],
            knows_nodes=bool(variables["groups"]["all"]) or names_nodes,
            inventory_problems=problems,
        )
        refusal = find_refusal(needs, selection)
        return {"failed": True, "msg": refusal} if refusal else {"changed": False}

    def _match(self, pattern: str) -> list[str]:
        """Only this lookup offers Ansible's host patterns as a public interface."""
        lookup = "q('ansible.builtin.inventory_hostnames', pattern)"
        return list(evaluate(self._templar, lookup, pattern=pattern))
