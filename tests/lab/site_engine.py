# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the procedure of a failover in this process, against the real hosts and servers of two sites.

This module takes the place of the role, as recovery.py does for a restore. A run passes these moments:

- ``request CODE``, when the journal has the request of a step, and no host has got it.
- the code of a step, before the step's function. For a step on hosts, that is after all operations.

A kill at a moment is simulated: the run ends there without any cleanup, and the next one has only the journal.
"""

import json
import os
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import yaml
from ansible.parsing.vault import VaultLib, VaultSecret
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks import playbook_lock
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import procedures
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import opening
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.step import BaseStep
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover.steps import Step
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.files import read_kit

from lab.recovery_settings import name_variables, read_recovery

from .estate import SECRET
from .playbook import Finished
from .recovery import Killed
from .recovery_settings import make_terminal
from .site_hosts import Connection, perform
from .sites import KIT_PASSWORD

KILLED = -9
_AFTER_READING = {
    *("request inspect_sites", "plan_sites", "confirm_sites", "request unblock_clients"),
    *("request inspect", "inspect", "lock", "plan", "check_risks", "run_command", "request unlock_sites"),
}
"""Moments that get no kill, because no node has changed since the previous moment."""


class Controller:
    """The inventory of two sites, and the sessions with their hosts."""

    def __init__(self, sites):
        self.sites = sites
        inventory = yaml.safe_load(sites.inventory.read_text())
        common = inventory.pop("all")["vars"]
        hosts = {name: common | host for group in inventory.values() for name, host in group["hosts"].items()}
        self.product = common["vault_product"]
        groups = {name: [*group["hosts"]] for name, group in inventory.items()}
        self.variables = {"groups": groups, "hostvars": {"localhost": {}, **hosts}}
        self.connections = {name: Connection(host) for name, host in hosts.items()}

    def close(self):
        for connection in self.connections.values():
            connection.close()


def read_kit_login(sites):
    """Return the options with which the kit logs in and proves the result."""
    vault = VaultLib([("default", VaultSecret(KIT_PASSWORD.encode()))])
    variables = read_kit(sites.kit, SimpleNamespace(decrypt=lambda text: vault.decrypt(text).decode()))["variables"]
    return {name: variables[f"vault_recovery_{name}"] for name in ("auth", "canaries")}


@dataclass
class Failover:
    """A change of the active site that can run repeatedly. Most attributes are the variables vault_failover_*.

    Attributes:
        options: variables of the role vault_recovery, without their prefix.
        on_line, on_moment: get each line of the output, and each moment. `on_moment` may raise Killed.
        on_prompt: makes the run ask for the confirmation, and is called before the answer. Without it, nobody answers.
    """

    controller: Controller
    directory: Path
    to: str
    lost: list[str] = field(default_factory=list)
    command: str = ""
    confirm: str = ""
    planned_only: bool = False
    check: bool = False
    vault_store: str = ""
    options: dict = field(default_factory=dict)
    on_line: Callable[[str], None] | None = None
    on_moment: Callable[[str], None] | None = None
    on_prompt: Callable[[], None] | None = None

    def run(self, **changes) -> Finished:
        """Run to the end, with these attributes changed."""
        return _Run(replace(self, **changes)).finish()

    def run_with_kills(self, steps=None):
        """Kill the run at each new moment, or at those of these steps, and start it again until it ends.

        Return the last run and the moments of the kills.
        """
        kills = []

        def kill_once(moment):
            is_new = moment not in kills and moment not in _AFTER_READING
            if is_new and (steps is None or moment.removeprefix("request ") in steps):
                kills.append(moment)
                if self.on_moment:
                    self.on_moment(moment)
                raise Killed

        while (finished := self.run(on_moment=kill_once)).rc == KILLED:
            print(f"killed at: {kills[-1]}")
        return finished, kills


class _Run:
    def __init__(self, failover):
        self._failover, self._controller, self._lines = failover, failover.controller, []
        sites = self._controller.sites
        own = {name: getattr(failover, name) for name in ("to", "lost", "command", "planned_only")}
        own["confirm"] = "" if failover.on_prompt else failover.confirm or f"site-{failover.to}"
        self._options = {
            "ca_cert": sites.environment["VAULT_CACERT"],
            "key_shares": sites.key_shares,
            "canaries": [SECRET],
            "failover": {**own, "directory": str(failover.directory)},
            **failover.options,
        }

    def finish(self):
        directory, perform_step = self._failover.directory, BaseStep.perform

        def watch_step(step, context):
            try:
                self._reach(step.code)
            except Killed:
                context.cleanup.pop_all()
                raise
            perform_step(step, context)

        environment = self._controller.sites.playbook_env
        try:
            with mock.patch.dict(os.environ, environment), mock.patch.object(BaseStep, "perform", watch_step):
                result = self._advance()
        except Killed:
            return Finished(KILLED, "\n".join(self._lines), directory)
        playbook_lock.release(directory, playbook_lock.current_holder(), "recovery")
        for host in result["unlock"]:
            self._answer({"host": host, "name": "unlock", "options": {"id": result["lock_id"]}, "settings": {}})
        return Finished(2 if result.get("failed") else 0, "\n".join([*self._lines, result.get("msg", "")]), directory)

    def _advance(self):
        failover, terminal = self._failover, make_terminal(self._say, confirm=self._confirm)
        settings = read_recovery(self._controller.variables, vault_store=failover.vault_store or [], **self._options)
        context = opening.start(settings, terminal, failover.check)
        result = procedures.advance(context, Step.FINISH.number)
        while not result["ended"]:
            request = json.loads(json.dumps(result["request"]))
            self._reach(f"request {request['step']}")
            with ThreadPoolExecutor(len(settings.production) if request["task"] == "on_sites" else 1) as pool:
                answers = list(pool.map(self._answer, request["operations"]))
            context = opening.resume(replace(settings, typed=context.settings.typed), terminal, result)
            result = procedures.advance(context, Step.FINISH.number, answers)
        return result

    def _confirm(self, question):
        if not self._failover.on_prompt:
            return None
        assert "the active site" in question, question
        self._failover.on_prompt()
        return "yes"

    def _answer(self, operation):
        """Do what the role's on_sites.yml and on_hosts.yml do."""
        controller, check = self._controller, self._failover.check
        connection = controller.connections[operation["host"]]
        host = {
            "service": controller.product,
            "data_path": f"/opt/{controller.product}/data",
            "lock_path": "/run/vault-recovery.lock",
        }
        variables = {**controller.variables, **name_variables(self._options), "inventory_hostname": operation["host"]}
        call = partial(perform, connection, variables, check=check)
        name, options = operation["name"], operation["options"]
        if name == "site":
            answer = call("recovery.site_requests.perform", operations=[operation], host=host)
        elif name == "unlock":
            answer = call("recovery.requests.unlock", lock_path=host["lock_path"], lock_id=options["id"])
        else:
            answer = call("recovery.requests.perform", name=name, options=options, host=host | operation["settings"])
        return {"item": operation, **answer}

    def _say(self, line):
        self._lines.append(line)
        if self._failover.on_line:
            self._failover.on_line(line)

    def _reach(self, moment):
        if self._failover.on_moment:
            self._failover.on_moment(moment)
