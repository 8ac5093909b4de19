# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the procedure of a recovery in this process, against real servers.

This module takes the place of the role: it performs the requests of the procedure on the lab's nodes. A variation of a
recovery then costs no CPU time for Ansible.
"""

import json
import subprocess
from dataclasses import dataclass, field, replace
from pathlib import Path
from unittest import mock

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import Code, CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.inspection import Inspection, inspect_node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.origin_query import query_nodes
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.raft_data import (
    back_up_data,
    wait_until_closed,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import (
    data_tasks,
    node_tasks,
    procedures,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import opening
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host, Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.step import BaseStep
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.node_tasks import Peer
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import Step
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.server_log import search_log
from unit.fake_systemd import answer

from .playbook import Finished, Origin
from .recovery_settings import change_settings, make_terminal

_CHANGES = ("stop", "start", "set_aside", "write_data", "withdraw_data")


class Killed(BaseException):
    """Simulates the end of the controller. Raise it in a hook."""


@dataclass(frozen=True)
class Outcome(Finished):
    """The end of a run.

    Attributes:
        action: the planned action, or None if the run ended before it had a plan.
        failed_step, code: the step that failed and the code of its error, or None.
        commands: the operations that changed a node, as (name, host).
    """

    action: str | None = None
    failed_step: BaseStep | None = None
    code: Code | None = None
    commands: tuple[tuple[str, str], ...] = ()

    def details(self, name):
        """Return the values of a detail in the steps of the record."""
        return [step["detail"][name] for step in self.record["steps"] if name in step["detail"]]


def kill():
    """End the run. This is a hook for `Recovery.run`."""
    raise Killed


@dataclass
class Recovery:
    """A recovery that can run repeatedly.

    Attributes:
        variables: the inventory's variables, by host.
        typed: the operator's answers, by the name of the question. ``risks`` answers the question about risks.
    """

    settings: Settings
    variables: dict[str, dict[str, str]]
    typed: dict[str, str] = field(default_factory=dict)

    @classmethod
    def of(cls, origin: Origin, directory: Path, *, hosts=True, **settings):
        """Return the recovery of a lab cluster with its AppRole. Without `hosts`, it has only the API."""
        variables = json.loads(origin.inventory.read_text())["vault"]["hosts"] if hosts else {}
        inventory = [Host(name, host["vault_api_addr"]) for name, host in variables.items()]
        login = origin.seed.recovery
        defaults = Settings(
            directory=str(directory / "recovery"),
            snapshot=str(origin.snapshots),
            nodes=[] if hosts else origin.cluster.addresses,
            hosts=inventory,
            production=inventory,
            ca_cert=str(origin.cluster.ca_file),
            key_shares=list(origin.keys[: origin.threshold]),
            auth={"auth_method": "approle", "role_id": login.role_id, "secret_id": login.secret_id},
            generate_root_enabled=origin.cluster.opens_generate_root,
            canaries=[origin.seed.canary, origin.seed.canary_v1],
            dynamic_canaries=list(origin.seed.dynamic_canaries),
            redundancy_timeout=0,
            method="write",
        )
        return cls(change_settings(defaults, **settings), variables)

    @property
    def directory(self) -> Path:
        return Path(self.settings.directory)

    def set_commands(self, **commands):
        """Replace the stop or the start command on all hosts. Return the same recovery with its previous commands."""
        previous = replace(self)
        changes = {f"vault_recovery_{name}_command": command for name, command in commands.items()}
        self.variables = {name: {**host, **changes} for name, host in self.variables.items()}
        return previous

    @property
    def journal(self):
        return json.loads((self.directory / "journal.json").read_text())

    def run(self, *, check=False, before=None, after=None, **overrides) -> Outcome:
        """Run the recovery to its end. `before` maps a Step to a function that is called before the step's code.

        For a step on hosts, that is after the operations. The functions in `after` follow the step's code. If a
        function raises Killed, the status is -9.
        """
        settings, lines = change_settings(self.settings, **overrides), []
        self._run, self._commands = None, []
        try:
            with mock.patch.object(BaseStep, "perform", _with_hooks(before or {}, after or {})):
                result = self._advance(settings, make_terminal(lines.append, self._type, self._confirm), check)
        except CustodesError as error:
            result = {"failed": True, "msg": str(error)}
        except Killed:
            return self._outcome(-9, "\n".join(lines), settings)
        for host in result.get("unlock", ()):
            lock = Path(self.variables[host]["vault_recovery_lock_path"])
            if (lock / result["lock_id"]).exists():
                (lock / result["lock_id"]).unlink()
                lock.rmdir()
        output = "\n".join([*lines, result.get("msg", "")])
        return self._outcome(2 if result.get("failed") else 0, output, settings)

    def _type(self, question):
        return self.typed.get(question["name"])

    def _confirm(self, _question):
        return self.typed.get("risks")

    def _outcome(self, status, output, settings):
        failure = self._run and self._run.failure
        return Outcome(
            status,
            output,
            Path(settings.directory),
            self._run and self._run.action,
            procedures.choose_procedure(settings).find(failure.step) if failure else None,
            Code(failure.code) if failure and failure.code else None,
            tuple(self._commands),
        )

    def _call(self, context, answers=()):
        self._run = context.run
        return procedures.advance(context, Step.FINISH.number, answers)

    def _advance(self, settings, terminal, check):
        context = opening.start(settings, terminal, check)
        result = self._call(context)
        while not result["ended"]:
            request = result["request"]
            changes = [one for one in request["operations"] if one["name"] in _CHANGES]
            self._commands += [(one["name"], one["host"]) for one in changes]
            answers = [{"item": one, **self.answer(one, terminal, check)} for one in request["operations"]]
            context = opening.resume(replace(settings, typed=context.settings.typed), terminal, result)
            result = self._call(context, answers)
        return result

    def answer(self, operation, terminal, check):
        """Do what recovery.requests.perform does."""
        name, options, host = operation["name"], operation["options"], self.variables[operation["host"]]
        try:
            if name in ("stop", "start"):
                status = subprocess.run(["sh", "-c", host[f"vault_recovery_{name}_command"]], check=False).returncode
                return {"error": f"The command failed with status {status}"} if status else {}
            if name == "inspect":
                own = {"lock_path": host["vault_recovery_lock_path"], "data_path": "/", "service": None}
                return inspect_node(Inspection(**options, **own), answer(127, ""), terminal.report, not check)
            if name == "check_audit":
                return node_tasks.check_audit(mock.Mock(run_program=answer(127, "")), **options)
            if name == "check_backup":
                return {"has_agent": False}
            if name == "query":
                return {"responses": query_nodes(options["urls"], options["ca_certificates"], 3.0)}
            if name == "read_log":
                return search_log(host["vault_recovery_log_command"])
            if name == "write_data":
                return data_tasks.write(**{**options, "peers": [Peer(**peer) for peer in options["peers"]]})
            if name == "inspect_data":
                return data_tasks.inspect(**options)
            if name == "withdraw_data":
                return data_tasks.withdraw(**options)
            assert name == "set_aside", f"the lab cannot perform {name}"
            wait_until_closed(Path(options["path"]), 60)
            return {"backup_path": str(back_up_data(Path(options["path"]), options["timestamp"], move=True)[1])}
        except CustodesError as error:
            return {"error": str(error)}


def _with_hooks(before, after):
    perform = BaseStep.perform

    def run(step, context):
        if step in before:
            before[step]()
        perform(step, context)
        if step in after:
            after[step]()

    return run
