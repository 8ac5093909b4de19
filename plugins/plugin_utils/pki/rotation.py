# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The tasks of the role ca_rotation, for a root rotation and for the recovery of a CA."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import Any

from ansible.module_utils.basic import missing_required_lib

from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import CaError, CustodesError
from ...module_utils.pki.chain import IMPORT_ERROR
from ...module_utils.pki.rotation.planning import check_settings
from ...module_utils.pki.rotation.state import Host, Rotation
from ...module_utils.vault_api.client import HVAC_IMPORT_ERROR
from ..ansible_core import Result, to_plain
from ..door.task import Task
from ..terminal.progress import showing_progress
from ..values import hide, list_login_secrets
from .rotation_controller import FIRST_SEARCH, LAST_SEARCH, ControllerSteps
from .rotation_hosts import HostSteps, Step, load_host
from .rotation_input import RotationInput, logging_in


@on_controller
def begin(task: Task) -> Result:
    """Check the settings, and read the roots."""
    if IMPORT_ERROR is not None:
        raise CaError(missing_required_lib("cryptography and pyOpenSSL"))
    is_recovery = task.variables["__ca_rotation_is_recovery"]
    rotation = RotationInput(task.templar, task.variables).read_rotation(is_recovery=is_recovery)
    check_settings(rotation, check_mode=task.check_mode)
    with _opening_ca(task, rotation) as steps:
        return steps.begin()


@on_controller
def search(task: Task) -> Result:
    """Find the files and the listeners of the task's host."""
    return _open_host(task).search(RotationInput(task.templar, task.variables).read_host())


@on_controller
def plan(task: Task) -> Result:
    """See `ControllerSteps.plan`."""
    with _opening_ca(task, _load_rotation(task)) as steps:
        return steps.plan()


@on_controller
def record(task: Task) -> Result:
    """See `HostSteps.record`."""
    return {} if task.check_mode else _open_host(task).record(*_load_step(task))


@on_controller
def follow(task: Task) -> Result:
    """See `HostSteps.follow`."""
    return _open_host(task).follow(*_load_step(task), check_mode=task.check_mode)


@on_controller
def compare(task: Task) -> Result:
    """See `ControllerSteps.compare`."""
    if task.check_mode:
        return {}
    with _opening_ca(task, _load_rotation(task)) as steps:
        return steps.compare(_read_step(task))


@on_controller
def keep(task: Task) -> Result:
    """See `HostSteps.keep`."""
    return {} if task.check_mode else _open_host(task).keep(*_load_step(task))


@on_controller
def undo(task: Task) -> Result:
    """See `HostSteps.undo`."""
    # A host whose batch has failed elsewhere has no result of its own.
    cause = str(to_plain(task.variables.get("ansible_failed_result") or {}).get("msg") or "")
    if (task.variables.get("ansible_failed_task") or {}).get("no_log"):
        cause = "A task with no_log has failed."
    if task.check_mode:
        raise CaError(cause)
    _open_host(task).undo(*_load_step(task), cause)


@on_controller
def sign(task: Task) -> Result:
    """See `ControllerSteps.sign`."""
    with _opening_ca(task, _load_rotation(task)) as steps:
        return steps.sign()


@on_controller
def plan_update(task: Task) -> Result:
    """See `ControllerSteps.plan_update`."""
    with _opening_ca(task, _load_rotation(task)) as steps:
        return steps.plan_update()


@on_controller
def check_signing(task: Task) -> Result:
    """See `ControllerSteps.check_signing`."""
    with _opening_ca(task, _load_rotation(task)) as steps:
        return steps.check_signing()


@on_controller
def verify(task: Task) -> Result:
    """See `ControllerSteps.verify`."""
    with _opening_ca(task, _load_rotation(task)) as steps:
        return steps.verify()


@on_controller
def finish(task: Task) -> Result:
    """See `ControllerSteps.finish`."""
    with _opening_ca(task, _load_rotation(task)) as steps:
        return steps.finish()


def _load_rotation(task: Task) -> Rotation:
    return Rotation.from_dict(to_plain(task.variables["hostvars"]["localhost"]["__ca_rotation"]["rotation"]))


@contextmanager
def _opening_ca(task: Task, rotation: Rotation) -> Iterator[ControllerSteps]:
    """The login comes from variables, not from arguments, so the door cannot hide it in an error."""
    given = RotationInput(task.templar, task.variables)
    login: dict[str, Any] = {}
    try:
        with ExitStack() as stack:
            stack.enter_context(showing_progress(task.definition.name))
            vault = None
            if rotation.settings.is_vault:
                if HVAC_IMPORT_ERROR is not None:
                    raise CaError(missing_required_lib("hvac"))
                login = given.read_login()
                vault = stack.enter_context(logging_in(login, rotation))
            ca_cert = login.get("ca_cert") or ""
            yield ControllerSteps(rotation, vault, task.variables, given.locate_kit(), ca_cert, task.consent)
    except CustodesError as error:
        error.args = (hide(str(error), login, list_login_secrets(login)),)
        raise


def _read_step(task: Task) -> Step:
    return Step(str(task.variables["__ca_rotation_step"]))


def _load_step(task: Task) -> tuple[Host, Step]:
    step = _read_step(task)
    found = task.variables[LAST_SEARCH if step is Step.REMOVE else FIRST_SEARCH]
    return load_host(str(task.variables["inventory_hostname"]), found), step


def _open_host(task: Task) -> HostSteps:
    return HostSteps(_load_rotation(task), str(task.variables["inventory_hostname"]), partial(_call, task))


def _call(task: Task, function: str, arguments: Mapping[str, Any]) -> Result:
    result = task.call(function, arguments)
    if result.get("failed"):
        output = str(result.get("module_stderr") or result.get("module_stdout") or "").strip()[-1000:]
        raise CaError(f"{result.get('msg') or f'The host has ended {function} without an answer.'} {output}".strip())
    return dict(to_plain(result))
