# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the hosts, the tags and the variables of a run. See base/playbooks/selection.py and settings/near_misses.py."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from ansible import context

from ...module_utils.base.door.marks import Place, on_controller
from ...module_utils.base.errors import ConfigError
from ...module_utils.base.playbooks.inventory_files import find_problems
from ...module_utils.base.playbooks.selection import Needs, Selection, find_refusal, has_no_host
from ...module_utils.report.model import Note
from ...module_utils.report.risks import Risk
from ...module_utils.settings.cut_values import check_cut_values
from ...module_utils.settings.near_misses import find_near_misses
from ...module_utils.vault.kit.location import find_kit
from ...module_utils.vault.kit.masking import describe_masking
from ...module_utils.vault_api.pods.selection import LONG, SHORT, parse_pods
from .. import run_state
from ..ansible_core import Result, masks_secrets, match_hosts
from ..door import functions
from ..door.task import Task
from .conflicts import iter_conflicts, iter_unused
from .hosts import LEFT_OUT
from .variables import load_registry, render_variable


@on_controller
def check(
    task: Task,
    playbook: str,
    any_host_in: Sequence[str],
    all_hosts_in: Sequence[str] = (),
    needs_nodes: bool = False,
    allow_tags: bool = False,
    preload: Sequence[str] = (),
    optional: bool = False,
) -> Result:
    """Begin a job. An inventory file that Ansible misreads and a misspelled variable are risks.

    Run this once, with the tag always, in a play for all:localhost, and register the result as ``__custodes_start``.
    Delegate it to localhost. Otherwise, Ansible evaluates the connection settings of an unrelated host.

    Args:
        playbook: the name in meta/variables.yml.
        any_host_in: host patterns, of each of which at least one host must be selected.
        all_hosts_in: host patterns, of each of which every host must be selected.
        needs_nodes: fail if a misread inventory has no hosts, unless a variable names the Vault nodes.
        allow_tags: accept --tags.
        preload: functions that a later task calls for many hosts. Its first workers would each compile them.
        optional: return ``is_left_out`` if another playbook imports this one, and selects none of its hosts or tasks.
    """
    for function in preload:
        functions.announce(function, Place.CONTROLLER)
    # Not through base/: the directory is private to this run.
    LEFT_OUT.unlink(missing_ok=True)
    needs = Needs(any_host_in=any_host_in, all_hosts_in=all_hosts_in, needs_nodes=needs_nodes, allow_tags=allow_tags)
    variables = task.variables
    registry = load_registry()
    problems = find_problems(map(str, variables["ansible_inventory_sources"]))
    names_nodes = any(name in variables for name in ("vault_recovery_nodes", LONG, SHORT))
    selection = Selection(
        hosts=set(variables["ansible_play_hosts_all"]),
        match=partial(match_hosts, task.templar),
        limit=variables.get("ansible_limit"),
        tags=variables["ansible_run_tags"],
        knows_nodes=bool(variables["groups"]["all"]) or names_nodes,
        inventory_problems=problems,
        import_tags=set(task.definition.tags) - {"always"},
    )
    if optional and _is_imported(playbook):
        if not selection.has_all_tasks:
            # Not through base/: the directory is private to this run.
            LEFT_OUT.touch()
            return {"is_left_out": True}
        if has_no_host(needs, selection):
            run_state.report(Note(f"{playbook} did nothing, because none of its hosts is selected."))
            return {"is_left_out": True}
    try:
        cut_values = check_cut_values(variables, registry.list_read_by(playbook))
        # In a role's variables, Ansible would bury this error in the text of the template.
        parse_pods(render_variable(task.templar, SHORT), SHORT)
    except ConfigError as error:
        return {"failed": True, "msg": f"{error} Nothing was changed."}
    of_hosts, of_controller = _collect_names(variables), variables["hostvars"]["localhost"]
    meant = find_near_misses({*map(str, variables), *of_hosts}, playbook, registry)
    ignored = _explain_misses(meant)
    ignored.update(iter_unused(playbook, of_controller, of_hosts))
    risks = [Risk(f"ignored:{name}", message) for name, message in ignored.items()]
    risks += [Risk("cut_value", message) for message in cut_values]
    risks += [Risk("misread_inventory", message) for message in problems]
    if refusal := find_refusal(needs, selection):
        run_state.report(*(Note(risk.text, risk.fix) for risk in risks if risk.text not in refusal))
        return {"failed": True, "msg": refusal}
    run_state.begin_job()
    run_state.report(*map(Note, [*iter_conflicts(playbook, of_controller), *_check_kit(playbook, variables)]))
    if playbook.startswith("assess_"):
        # An assessment fails only by its fail_on, so only the loss of that variable can cause a wrong success.
        gates = [f"ignored:{name}" for name in meant if meant[name].endswith("_fail_on")]
        run_state.report(*(Note(risk.text, risk.fix) for risk in risks if risk.name not in gates))
        risks = [risk for risk in risks if risk.name in gates]
    hosts = [variables["hostvars"][name] for name in selection.hosts] if risks else []
    task.consent.with_hosts(hosts).require(*risks)
    return {"time": time.time()}


def _is_imported(playbook: str) -> bool:
    """A file with the playbook's name, such as the kit's protect-vault.yml, stands for the playbook itself."""
    names = (Path(argument).name.removesuffix(".yml").replace("-", "_") for argument in context.CLIARGS["args"])
    return playbook not in (name.removeprefix("custodes.security_dr.") for name in names)


def _explain_misses(meant: Mapping[str, str]) -> dict[str, str]:
    return {name: f"{name} is not a variable of this collection. Did you mean {meant[name]}?" for name in meant}


@on_controller
def check_role(task: Task) -> None:
    """Stop at a removed variable, which a role in a user's own playbook would ignore. Our playbooks have `check`."""
    if run_state.is_in_job():
        return
    role = task.variables["role_name"].rpartition(".")[2]
    removed = load_registry().removed
    meant = {name: removed[name] for name in removed if name.startswith(role) and name in task.variables}
    task.consent.require(*(Risk(f"ignored:{name}", text) for name, text in _explain_misses(meant).items()))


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
