# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The parameter `task` of a function on the controller."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Any, NamedTuple

from ansible.errors import AnsibleConnectionFailure
from ansible.template import Templar

from ...module_utils.base.door.marks import Place
from ...module_utils.base.door.signature import unwrap
from ...module_utils.base.errors import CustodesError
from ...module_utils.base.playbooks.file_names import unpack_names
from ...module_utils.report.commands import COLLECTION
from ...module_utils.report.model import load_remark
from ...module_utils.report.outcome import OPEN_POINTS, REMARKS
from ...module_utils.report.risks import ACCEPTED_OPTION, RISKS, Consent, load_risk
from .. import run_state
from ..ansible_core import Result, name_host, to_plain, without_verbosity
from . import code, functions, removal
from .pipe import PipingAction

_FIELDS_OF_FAILURE = ("failed", "msg", "error_type", "exception")


class Launcher(NamedTuple):
    """Another way to start a function on a host.

    Attributes:
        python: the path of the interpreter.
        wrap: returns a command that runs the given one, for example within limits.
    """

    python: str
    wrap: Callable[[Sequence[str]], Sequence[str]]


class Task(PipingAction):
    """The calling task. It offers the parts of Ansible's action under public names."""

    variables: dict[str, Any]
    """The variables of the task, which are not rendered yet."""
    _launcher: Launcher | None = None

    @property
    def check_mode(self) -> bool:
        """Whether the task must change nothing."""
        return bool(self._task.check_mode)

    @property
    def definition(self) -> Any:
        """Ansible's own task, with keywords such as ``delegate_to`` and ``diff``."""
        return self._task

    @property
    def templar(self) -> Templar:
        """The templar that has `variables`."""
        return self._templar

    @property
    def connection(self) -> Any:
        """The connection plugin for `host`."""
        return self._connection

    @property
    def host(self) -> str:
        """The name of the host on which the task runs modules and commands."""
        return str(self._task.delegate_to or self.variables["inventory_hostname"])

    @property
    def consent(self) -> Consent:
        """The operator's consent to the risks of the whole job. `open_consent` also takes a host."""
        return self.open_consent(self.variables)

    def call(
        self,
        function: str,
        arguments: Mapping[str, Any],
        *,
        check_mode: bool = False,
        launcher: Launcher | None = None,
        needs_pipe: bool = False,
    ) -> Result:
        """Return the result of a function on `host`, also if it has failed. Raises AnsibleError.

        Args:
            function: the dotted name below module_utils.
            check_mode: change nothing, even if this task may.
            needs_pipe: keep the arguments off the disks, even if they have no key shares.
        """
        functions.locate(function, Place.HOST)
        with self._checking(check_mode):
            send = partial(self._launch, launcher, function) if launcher else partial(self._send, function)
            return self.run_with_consent(partial(self._pipe_to, send, always=needs_pipe), arguments)

    def run_module(self, name: str, options: Mapping[str, Any], *, check_mode: bool = False) -> Result:
        """Return the result of a module for users on `host`, by its full name. Raises AnsibleError."""
        with self._checking(check_mode):
            return self.run_with_consent(partial(self._pipe_to, partial(self.execute_plainly, name)), options)

    def run_command(self, command: str, **options: Any) -> Result:
        """Return ``rc``, ``stdout`` and ``stderr`` of a shell command on `host`, which needs no Python for it."""
        return dict(self._low_level_execute_command(command, **options))

    def forget_code(self) -> None:
        """Leave `host` out of the removal of the code, which must not wait for an unreachable host."""
        keeper = self._find_keeper()
        code.forget(keeper)
        if keeper and keeper.host:
            removal.schedule(keeper, None)

    def name_host(self) -> str:
        """Return the host that a remark of this task is about, or "" for the controller."""
        return name_host(self.variables, self._task.delegate_to)

    def execute_plainly(self, name: str | None, options: Mapping[str, Any], **keywords: Any) -> Result:
        """Run a module once, as Ansible's own action does."""
        result = super()._execute_module(name, unwrap(options), task_vars=self.variables, **keywords)
        return dict(unpack_names(result))

    def run_with_consent(self, execute: Callable[[Mapping[str, Any]], Result], options: Mapping[str, Any]) -> Result:
        """Run code on a host, ask about the risks at which it stops, and keep its remarks for the result of the run."""
        host = self.name_host()
        accepted: list[str] = []
        result = execute(options)
        while result.get("failed") and (risks := list(map(load_risk, to_plain(result.get(RISKS, []))))):
            if all(risk.name in accepted for risk in risks):
                break
            try:
                self.open_consent(self.variables, host).require(*risks)
            except CustodesError as error:
                return {"failed": True, "msg": str(error), "error_type": type(error).__name__}
            accepted += [risk.name for risk in risks]
            result = execute({**options, ACCEPTED_OPTION: accepted})
        is_concluded_later = run_state.is_in_job() or self.variables.get("ansible_collection_name") == COLLECTION
        if result.get("error_type") == OPEN_POINTS:
            if not is_concluded_later:
                return result
            result = {name: value for name, value in result.items() if name not in _FIELDS_OF_FAILURE}
        run_state.report(*map(load_remark, to_plain(result.get(REMARKS, []))), host=host)
        return result

    @contextmanager
    def _checking(self, check_mode: bool) -> Iterator[None]:
        of_task = self._task.check_mode
        self._task.check_mode = of_task or check_mode
        try:
            yield
        finally:
            self._task.check_mode = of_task

    def _find_keeper(self) -> code.Keeper | None:
        if self._connection.transport == "local" and not self._connection.become:
            return code.CONTROLLER
        if not removal.is_served():
            return None
        return code.Keeper(to_plain(self.host), removal.Login.describe(self._connection).user)

    def _pipe_to(
        self, execute: Callable[[Mapping[str, Any]], Result], options: Mapping[str, Any], *, always: bool = False
    ) -> Result:
        return self.run_piped(execute, self.pipe_options(options, always=always))

    def _launch(self, launcher: Launcher, function: str, arguments: Mapping[str, Any]) -> Result:
        own, python = self.variables, {"ansible_python_interpreter": launcher.python}
        delegated = {host: {**values, **python} for host, values in own.get("ansible_delegated_vars", {}).items()}
        self.variables, self._launcher = {**own, **python, "ansible_delegated_vars": delegated}, launcher
        try:
            # With -vvv, Ansible would print the result before the caller has masked it.
            with without_verbosity():
                return self._send(function, arguments)
        finally:
            self.variables, self._launcher = own, None

    def _low_level_execute_command(self, cmd: str, sudoable: bool = True, **options: Any) -> Any:
        """Of the commands that Ansible runs for a module, only the module itself is sudoable."""
        if self._launcher and sudoable:
            cmd = shlex.join(self._launcher.wrap(["sh", "-c", cmd]))
        return super()._low_level_execute_command(cmd, sudoable=sudoable, **options)

    def _send(self, function: str, arguments: Mapping[str, Any]) -> Result:
        options = {Place.HOST.value: function, "arguments": dict(arguments)}
        keeper = self._find_keeper()
        shipment = code.Shipment(function, keeper)

        def execute(files: Mapping[str, Any]) -> Result:
            return self.execute_plainly(f"{COLLECTION}._call", {**options, "code": files})

        def upload() -> Result:
            if keeper and keeper.host:
                removal.schedule(keeper, removal.Login.describe(self._connection))
            return execute(shipment.pack())

        try:
            reference = shipment.refer_to_agent()
            result = execute(reference) if reference else upload()
            if result.get("needs_code"):
                # The agent has another version, the host has rebooted, or another run has removed the code.
                code.forget(keeper)
                result = upload()
        except AnsibleConnectionFailure:
            self.forget_code()
            raise
        shipment.confirm()
        # Ansible may report the options of the outer module, in which no secret is masked.
        result.pop("invocation", None)
        return result
