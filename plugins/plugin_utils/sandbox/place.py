# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the place of a run's sandbox. The decision is in module_utils/vault/protection/proving/sandbox_place.py.

Each function reads the results that playbooks/tasks/choose_sandbox.yml has registered before.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Mapping
from contextlib import ExitStack
from typing import Any

from ansible.errors import AnsibleError
from ansible.utils.display import Display

from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import CustodesError, FileError
from ...module_utils.base.host.programs import find_installed
from ...module_utils.base.text import escape_line
from ...module_utils.report.model import Note
from ...module_utils.settings.parsers import to_bool
from ...module_utils.vault.node.agent.environment import Python
from ...module_utils.vault.protection.proving.placement import ON_NODES
from ...module_utils.vault.protection.proving.sandbox_place import Candidate, choose_place
from ...module_utils.vault.sandbox.bubblewrap import find_obstacle
from ...module_utils.vault.sandbox.node_options import NodeOptions
from ...module_utils.vault.sandbox_operations import SECRETS_DIRECTORY
from ...module_utils.vault_api.pods import selection as pod_selection
from .. import run_state
from ..ansible_core import Result
from ..door.task import Task
from ..inputs.variables import read_set
from ..protection import wheels
from ..values import to_plain
from .caller import Caller, find_lender

_CONTROLLER, _SURVEY = "__vault_sandbox_controller", "__vault_sandbox_survey"
_PROGRAMS = {"vault": "vault", "openbao": "bao"}
"""The server's program by vault_product."""
_CRYPTOGRAPHY = ("cryptography==", "cffi==", "pycparser==", "typing-extensions==")


@on_controller
def check_controller(task: Task) -> Result:
    """Return the ``obstacle`` to a sandbox on the controller, or ""."""
    obstacle = find_obstacle()
    has_choice = not obstacle and task.variables["groups"].get("vault_restore_test")
    lender = find_lender(task.variables) if has_choice else None
    if lender and (reason := lender[1].find_obstacle(NodeOptions(), os.environ)):
        obstacle = escape_line(f"it {reason}")
    nodes = to_plain(task.variables["groups"].get("vault"))
    hostvars = task.variables["hostvars"]
    if not obstacle and nodes and not _is_program_named(hostvars["localhost"]):
        obstacle = _describe_missing_program(hostvars[nodes[0]])
    return {"obstacle": obstacle}


def _is_program_named(variables: Mapping[str, Any]) -> bool:
    names = ("vault_binary", "vault_escrow_binary", "vault_secrets_node", *pod_selection.VARIABLES)
    sources = read_set(variables, names)
    node = sources.pop("vault_secrets_node", {})
    return "vault_binary" in node or any(sources.values())


def _describe_missing_program(node_variables: Mapping[str, Any]) -> str:
    """Return "" if the controller has the node's program. The other product's command cannot restore its data."""
    if not any(map(shutil.which, _PROGRAMS.values())):
        return "neither vault nor bao is on its PATH"
    product = read_set(node_variables, ["vault_product"]).get("vault_product", "")
    program = _PROGRAMS.get(str(product).lower())
    return f"{program} is not on its PATH" if program and not find_installed(program) else ""


@on_controller
def survey_host(task: Task) -> Result:
    """Return the task's host as a ``candidate``, also if it cannot run the sandbox."""
    try:
        return Caller.to_host(task, task.host).require("vault.protection.proving.tasks.survey", {})
    except (CustodesError, AnsibleError) as error:
        return {"candidate": Candidate(task.host, str(error).rstrip("."))._asdict()}


@on_controller
def choose_host(task: Task) -> Result:
    """Return the inventory name of the sandbox's ``host``, or else the ``problem``."""
    candidates, allows_nodes = [], True
    for name in to_plain(task.variables["ansible_play_hosts"]):
        variables = read_set(task.variables["hostvars"][name], (_SURVEY, ON_NODES))
        allows_nodes = allows_nodes and to_bool(variables.get(ON_NODES, True))
        if found := variables.get(_SURVEY, {}).get("candidate"):
            # A host's answer must not direct the key shares to another host.
            candidates.append(Candidate(**{**found, "name": name}))
    place = choose_place(task.variables[_CONTROLLER]["obstacle"], candidates, allows_nodes=allows_nodes)
    if place.host is None:
        return {"problem": escape_line(place.problem)}
    Display().display(place.describe())
    return {"host": place.host.name, "secrets_directory": SECRETS_DIRECTORY}


@on_controller
def equip_host(task: Task) -> Result:
    """Install bubblewrap and cryptography.

    A ``problem`` stops only the runs that need cryptography. Most restores of a secret work without it.
    """
    python = to_plain(task.variables[_SURVEY]["python"])
    missing = _list_missing(python)
    lack = f"{task.host} lacks the Python package cryptography."
    if task.check_mode:
        return {"problem": f"{lack} Run this once without --check, which installs it." if missing else ""}
    bundle, problem = [], ""
    try:
        bundle = [wheels.download(missing, python)] if missing else []
    except FileError as error:
        problem = escape_line(f"{lack} {str(error).rstrip('.')}. {wheels.advise_download(missing, python)}")
        run_state.report(Note(problem))
    with ExitStack() as stack:
        return {
            **Caller.to_host(task, task.host).send(stack, bundle).call("vault.protection.proving.tasks.equip", {}),
            "problem": problem,
        }


def _list_missing(python: Python) -> list[str]:
    """Backups do not need cryptography, so most agents lack it."""
    if "cryptography" in python["packages"]:
        return []
    return [pin for pin in wheels.list_missing(python, needs_optional=True) if pin.startswith(_CRYPTOGRAPHY)]
