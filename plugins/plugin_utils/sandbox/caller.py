# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Call a job at the place of its sandbox: on the task's host, with what a host with the agent or a pod lends to it."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from ansible.errors import AnsibleError

from ...module_utils.base.door import signature
from ...module_utils.base.errors import KubectlError, RestoredNodeError, VaultConfigError
from ...module_utils.net.addresses import normalize_address
from ...module_utils.report.model import Note
from ...module_utils.settings.declaration import Basis
from ...module_utils.vault.node.agent.environment import INTERPRETER
from ...module_utils.vault.protection.for_kit.saved_agent import SavedAgent
from ...module_utils.vault.protection.hosts.jobs import describe_test_units
from ...module_utils.vault.protection.settings import RestoreTestSettings
from ...module_utils.vault.sandbox.place import HERE, Place, SandboxHost
from ...module_utils.vault.sandbox.pod_loan import Loan, copy_programs, open_program_directory
from ...module_utils.vault_api.pods.selection import VARIABLES
from ...module_utils.vault_api.pods.server import PodServer, read_pod_server
from ...module_utils.vault_api.pods.statefulset import open_statefulset
from ...module_utils.vault_api.sites.record import GROUPS
from .. import run_state
from ..ansible_core import Result, is_controller
from ..door.task import Launcher, Task
from ..hosts.uploads import uploaded
from ..inputs.pods import read_pods
from ..inputs.variables import read_set
from ..values import to_plain

_LIMITS = ("vault_restore_test_memory_max", "vault_restore_test_io_class")
_NEEDS_AGENT = "The host needs the agent of protect_vault."


@dataclass(frozen=True)
class Caller:
    """The way to a sandbox. On a host with the agent, the task must become root.

    Attributes:
        limits: the settings of the restore test's unit, which also apply to a job on such a host.
    """

    task: Task
    place: Place = HERE
    limits: Sequence[str] = ()

    @classmethod
    def to_host(cls, task: Task, name: str, kit: Mapping[str, Any] | None = None) -> Caller:
        """Return the way to a host with the agent. `kit` is one that the run is not inside of. Raises CustodesError."""
        names = ("vault_snapshot_name", "vault_protect_agent", "vault_recovery_service", "vault_api_addr", *_LIMITS)
        variables = read_set(task.variables["hostvars"][name], names)
        variables = SavedAgent.from_kit(kit or variables).variables | variables
        sites = (task.variables["groups"].get(group, ()) for group in GROUPS.values())
        peers = next((site for site in sites if name in site), ())
        host = SandboxHost(
            name,
            is_node=bool(peers),
            is_only_node=len(peers) == 1,
            agent=variables.get("vault_snapshot_name", ""),
            service=variables.get("vault_recovery_service", ""),
            port=urlsplit(normalize_address(variables.get("vault_api_addr", ""))).port or 8200,
        )
        units = describe_test_units(RestoreTestSettings.read(Basis(variables)), is_on_node=host.is_node)
        return cls(task, Place(host), units.limits)

    @property
    def is_here(self) -> bool:
        """Whether the sandbox is on the controller."""
        return not self.place.host and is_controller(self.task.variables, self.task.host)

    def borrow(self, stack: ExitStack, server: PodServer, loan: Loan) -> Caller:
        """Return the way with the program and the seal of a pod, until `stack` ends. Raises CustodesError, OSError."""
        directory = stack.enter_context(open_program_directory())
        programs = copy_programs(server, directory) if self.place.host or loan.runs_here else []
        place = replace(self.place, loan=loan, programs=str(directory), secrets=loan.secrets)
        return replace(self, place=place).send(stack, programs if place.host else [])

    def send(self, stack: ExitStack, paths: Iterable[str]) -> Caller:
        """Return the way with those files of the controller that exist, until `stack` ends. Raises AnsibleError."""
        if self.is_here:
            return self
        files = {path: path for path in paths if Path(path).is_file()}
        uploads = stack.enter_context(uploaded(self.task.connection, self.task.host, files))
        return replace(self, place=replace(self.place, uploads={**self.place.uploads, **uploads}))

    def call(self, function: str, arguments: Mapping[str, Any], *, check_mode: bool = False) -> Result:
        """Return the result of a function with the parameter ``place``, also if it has failed. Raises AnsibleError."""
        host = self.place.host
        launcher = Launcher(INTERPRETER, partial(limit_command, limits=self.limits)) if host else None
        arguments = {**arguments, "place": signature.dump(self.place)}
        # A loan has the credentials of the seal, which may open each snapshot.
        needs_pipe = bool(host or self.place.loan)
        result = self.task.call(function, arguments, check_mode=check_mode, launcher=launcher, needs_pipe=needs_pipe)
        if host and result.get("failed"):
            advice = "" if "error_type" in result else f" {result.get('module_stderr', ''):.400} {_NEEDS_AGENT}"
            result["msg"] = f"On {host.name}: {result.get('msg')}{advice}"
        return result

    def require(self, function: str, arguments: Mapping[str, Any]) -> Result:
        """Return the result of `call`. Raises RestoredNodeError if it has failed, and AnsibleError."""
        result = self.call(function, arguments)
        if result.get("failed"):
            raise RestoredNodeError(result["msg"])
        return result


@contextmanager
def open_caller(task: Task, *, needs_node: bool = True) -> Iterator[Caller]:
    """Yield the way to the place that playbooks/tasks/choose_sandbox.yml has chosen. Raises CustodesError."""
    host = to_plain(task.variables.get("__vault_sandbox", {}).get("host", ""))
    try:
        with ExitStack() as stack:
            caller = Caller.to_host(task, host) if host else Caller(task)
            lender = find_lender(task.variables) if needs_node and (host or caller.is_here) else None
            yield caller.borrow(stack, *lender) if lender else caller
    except (AnsibleError, OSError, ValueError) as error:
        raise RestoredNodeError(str(error)) from error


def require_equipment(caller: Caller) -> None:
    """Raise RestoredNodeError if the chosen host lacks the Python package cryptography."""
    variables = caller.task.variables["hostvars"][caller.place.host.name] if caller.place.host else {}
    if problem := to_plain(variables.get("__vault_sandbox_equipment", {}).get("problem")):
        raise RestoredNodeError(f"No isolated node was started: {problem}")


def find_lender(task_vars: Mapping[str, Any]) -> tuple[PodServer, Loan] | None:
    """Return a selected pod and its seal, or None. A kit must also work when its pods are lost."""
    if not (pods := read_pods(read_set(task_vars["hostvars"]["localhost"], VARIABLES))):
        return None
    try:
        server = read_pod_server(open_statefulset(pods))
        return server, Loan.read(server)
    except (KubectlError, VaultConfigError) as error:
        run_state.report(Note(f"This run uses neither the program nor the seal of a pod. {error}"))
        return None


def limit_command(command: Sequence[str], limits: Sequence[str]) -> list[str]:
    """Return a command that runs within the restore test's `limits`."""
    values = dict(limit.split("=", 1) for limit in limits)
    # The job has key shares, which must not reach the swap space.
    values["MemorySwapMax"] = "0"
    # A scope takes only the settings of its control group.
    properties = [f"--property={name}={value}" for name, value in values.items() if name.startswith(("CPU", "Memory"))]
    priority = ["nice", "-n", values["Nice"], "ionice", "-t", "-c", values["IOSchedulingClass"]]
    script = f"echo {values['OOMScoreAdjust']} > /proc/self/oom_score_adj; exec {shlex.join([*priority, *command])}"
    return ["systemd-run", "--scope", "--quiet", "--collect", *properties, "sh", "-c", script]
