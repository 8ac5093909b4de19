# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the place of a run's sandbox. The decision is in module_utils/vault/protection/proving/sandbox_place.py."""

from __future__ import annotations

import os
import shutil
from typing import Any

from ansible.errors import AnsibleError
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.programs import find_installed
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import escape_line
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.parsers import to_bool
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent.environment import Python
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.proving.placement import ON_NODES
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.proving.sandbox_jobs import (
    SECRETS_DIRECTORY,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.proving.sandbox_place import (
    Candidate,
    choose_place,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.bubblewrap import find_obstacle
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods import selection as pod_selection
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.hosts.uploads import uploaded
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection import wheels
from ansible_collections.custodes.security_dr.plugins.plugin_utils.sandbox.channel import Channel
from ansible_collections.custodes.security_dr.plugins.plugin_utils.sandbox.pod_lender import Lender
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import read_set, to_plain

Result = dict[str, Any]

SPEC: dict[str, dict[str, Any]] = {
    "step": {"type": "str", "required": True, "choices": ["check", "survey", "choose", "equip"]},
}
_CONTROLLER, _SURVEY = "__vault_sandbox_controller", "__vault_sandbox_survey"
_PROGRAMS = {"vault": "vault", "openbao": "bao"}
"""The server's program by vault_product."""
_CRYPTOGRAPHY = ("cryptography==", "cffi==", "pycparser==", "typing-extensions==")


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    _variables: dict[str, Any]

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> Result:
        """Run the task."""
        super().run(tmp, task_vars)
        step, self._variables = self.validate_argument_spec(argument_spec=SPEC)[1]["step"], task_vars or {}
        steps = {"check": self._check, "survey": self._survey, "choose": self._choose, "equip": self._equip}
        try:
            return {"changed": False, **steps[step]()}
        except (CustodesError, AnsibleError) as error:
            return {"failed": True, "msg": escape_line(str(error))}

    def _check(self) -> Result:
        obstacle = find_obstacle()
        has_choice = not obstacle and self._variables["groups"].get("vault_restore_test")
        lender = Lender.find(self._variables) if has_choice else None
        if lender and (reason := lender.loan.find_obstacle(NodeOptions(), os.environ)):
            obstacle = escape_line(f"it {reason}")
        nodes = to_plain(self._variables["groups"].get("vault"))
        if not obstacle and nodes and not self._is_program_named():
            obstacle = self._describe_missing_program(nodes[0])
        return {"obstacle": obstacle}

    def _is_program_named(self) -> bool:
        names = ("vault_binary", "vault_escrow_binary", "vault_secrets_node", *pod_selection.VARIABLES)
        sources = read_set(self._variables["hostvars"]["localhost"], names)
        node = sources.pop("vault_secrets_node", {})
        return "vault_binary" in node or any(sources.values())

    def _describe_missing_program(self, node: str) -> str:
        """Return "" if the controller has the node's program. The other product's command cannot restore its data."""
        if not any(map(shutil.which, _PROGRAMS.values())):
            return "neither vault nor bao is on its PATH"
        product = read_set(self._variables["hostvars"][node], ["vault_product"]).get("vault_product", "")
        program = _PROGRAMS.get(str(product).lower())
        return f"{program} is not on its PATH" if program and not find_installed(program) else ""

    def _survey(self) -> Result:
        channel = self._open_channel()
        try:
            return channel.run("survey", {})
        except CustodesError as error:
            return {"candidate": Candidate(channel.host.name, str(error).rstrip("."))._asdict()}

    def _choose(self) -> Result:
        candidates, allows_nodes = [], True
        for name in to_plain(self._variables["ansible_play_hosts"]):
            variables = read_set(self._variables["hostvars"][name], (_SURVEY, ON_NODES))
            allows_nodes = allows_nodes and to_bool(variables.get(ON_NODES, True))
            if found := variables.get(_SURVEY, {}).get("candidate"):
                # A host's answer must not direct the key shares to another host.
                candidates.append(Candidate(**{**found, "name": name}))
        place = choose_place(self._variables[_CONTROLLER]["obstacle"], candidates, allows_nodes=allows_nodes)
        if place.host is None:
            return {"problem": escape_line(place.problem)}
        Display().display(place.describe())
        return {"host": place.host.name, "secrets_directory": SECRETS_DIRECTORY}

    def _equip(self) -> Result:
        """A ``problem`` stops only the runs that need cryptography. Most restores of a secret work without it."""
        channel, python = self._open_channel(), to_plain(self._variables[_SURVEY]["python"])
        missing = _list_missing(python)
        lack = f"{channel.host.name} lacks the Python package cryptography."
        if self._task.check_mode:
            return {"problem": f"{lack} Run this once without --check, which installs it." if missing else ""}
        bundle, problem = {}, ""
        try:
            bundle = {"wheels": wheels.download(missing, python)} if missing else {}
        except FileError as error:
            problem = escape_line(f"{lack} {str(error).rstrip('.')}. {wheels.advise_download(missing, python)}")
            run_state.report(Note(problem))
        with uploaded(self._connection, channel.host.name, bundle) as uploads:
            return {**channel.run("equip", uploads), "problem": problem}

    def _open_channel(self) -> Channel:
        name = to_plain(self._variables["inventory_hostname"])
        return Channel.open(self._low_level_execute_command, self._variables, name)


def _list_missing(python: Python) -> list[str]:
    """Backups do not need cryptography, so most agents lack it."""
    if "cryptography" in python["packages"]:
        return []
    return [pin for pin in wheels.list_missing(python, needs_optional=True) if pin.startswith(_CRYPTOGRAPHY)]
