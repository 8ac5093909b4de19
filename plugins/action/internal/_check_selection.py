# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the hosts, the tags and the variables of a run. See base/playbooks/selection.py and settings/near_misses.py."""

from __future__ import annotations

import time
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError, CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.inventory_files import find_problems
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.selection import (
    Needs,
    Selection,
    find_refusal,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Risk
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.cut_values import check_cut_values
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.near_misses import find_near_misses
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.location import find_kit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.masking import describe_masking
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.selection import (
    LONG,
    SHORT,
    parse_pods,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import (
    Action,
    masks_secrets,
    match_hosts,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.conflicts import iter_conflicts, iter_unused
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.variables import load_registry

SPEC: dict[str, dict[str, Any]] = {
    "playbook": {"type": "str", "required": True},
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
        options = self.validate_argument_spec(argument_spec=SPEC)[1]
        playbook = options.pop("playbook")
        needs = Needs(**options)
        variables = task_vars or {}
        registry = load_registry()
        try:
            cut_values = check_cut_values(variables, registry.list_read_by(playbook))
            # In a role's variables, Ansible would bury this error in the text of the template.
            parse_pods(self._templar.template(variables.get(SHORT, "")), SHORT)
        except ConfigError as error:
            return {"failed": True, "msg": f"{error} Nothing was changed."}
        problems = find_problems(map(str, variables["ansible_inventory_sources"]))
        names_nodes = any(name in variables for name in ("vault_recovery_nodes", LONG, SHORT))
        selection = Selection(
            hosts=set(variables["ansible_play_hosts_all"]),
            match=partial(match_hosts, self._templar),
            limit=variables.get("ansible_limit"),
            tags=variables["ansible_run_tags"],
            knows_nodes=bool(variables["groups"]["all"]) or names_nodes,
            inventory_problems=problems,
        )
        of_hosts, of_controller = _collect_names(variables), variables["hostvars"]["localhost"]
        meant = find_near_misses({*map(str, variables), *of_hosts}, playbook, registry)
        ignored = {name: f"{name} is not a variable of this collection. Did you mean {meant[name]}?" for name in meant}
        ignored.update(iter_unused(playbook, of_controller, of_hosts))
        risks = [Risk(f"ignored:{name}", message) for name, message in ignored.items()]
        risks += [Risk("cut_value", message) for message in cut_values]
        risks += [Risk("misread_inventory", message) for message in problems]
        if refusal := find_refusal(needs, selection):
            run_state.report(*(Note(risk.text) for risk in risks if risk.text not in refusal))
            return {"failed": True, "msg": refusal}
        run_state.begin_job()
        run_state.report(*map(Note, [*iter_conflicts(playbook, of_controller), *_check_kit(playbook, variables)]))
        if playbook.startswith("assess_"):
            # An assessment fails only by its fail_on, so only the loss of that variable can cause a wrong success.
            gates = [f"ignored:{name}" for name in meant if meant[name].endswith("_fail_on")]
            run_state.report(*(Note(risk.text) for risk in risks if risk.name not in gates))
            risks = [risk for risk in risks if risk.name in gates]
        try:
            self.open_consent(variables).require(*risks)
        except CustodesError as error:
            return {"failed": True, "msg": str(error)}
        return {"changed": False, "time": time.time()}


def _check_kit(playbook: str, variables: Mapping[str, Any]) -> list[str]:
    """Return a notice if Ansible would mask ordinary words of the kit that this run reads."""
    renews_kit = playbook == "protect_vault"
    if renews_kit or not masks_secrets():
        return []
    kit = find_kit(variables["ansible_inventory_sources"])
    if kit is None and playbook == "assess_vault":
        kit = Path(variables["hostvars"]["localhost"].get("vault_kit_directory") or "vault-kit").expanduser()
    return describe_masking(kit) if kit else []


def _collect_names(variables: Mapping[str, Any]) -> set[str]:
    """Iterating over the variables of a host renders none of them."""
    names: set[str] = set()
    for host in variables["ansible_play_hosts_all"]:
        names.update(variables["hostvars"][host])
    return set(map(str, names))
