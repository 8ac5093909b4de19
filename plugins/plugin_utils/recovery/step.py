# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run steps of a recovery on the controller. The procedures are in module_utils/vault/recovery."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ansible.module_utils.basic import missing_required_lib

from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import CustodesError
from ...module_utils.base.hiding.redaction import list_named_secrets
from ...module_utils.module import register_secrets
from ...module_utils.vault.kit.location import find_kit
from ...module_utils.vault.kit.namespace import read_namespace
from ...module_utils.vault.recovery import procedures
from ...module_utils.vault.recovery.engine import opening
from ...module_utils.vault.recovery.engine.context import Context, Terminal, hide_secrets
from ...module_utils.vault.recovery.engine.inventory import Inventory
from ...module_utils.vault.recovery.engine.procedure_options import ReplaceOptions
from ...module_utils.vault.recovery.engine.settings import Settings
from ...module_utils.vault_api.client import HVAC_IMPORT_ERROR
from ..ansible_core import Result
from ..door.task import Task
from ..inputs.selection import check_role
from ..inputs.ssh_hosts import allow_ssh
from ..inputs.variables import read_environment
from ..kit import this_run
from ..kit.files import read_kit_hosts
from ..kit.locked_kit import find_edition, read_former_records
from ..protection.manifest_file import parse_manifest
from ..terminal.progress import showing_progress
from ..values import to_plain
from .options import read_settings
from .terminal import open_terminal
from .typed_answers import add_answers, read_answers

if TYPE_CHECKING:
    from ..kit.current_kit import CurrentKit


@on_controller
def advance(
    task: Task,
    through: int | None = None,
    previous: dict[str, Any] | None = None,
    answers: Sequence[dict[str, Any]] = (),
) -> Result:
    """Run steps until the playbook's step `through` is finished, or until a step has a request for the hosts.

    Args:
        through: the default is that of the previous call.
        previous: the result of the previous call in this run.
        answers: the results of that call's request.
    """
    if HVAC_IMPORT_ERROR is not None:
        return {"failed": True, "msg": missing_required_lib("hvac")}
    if previous and previous.get("ended"):
        return {**previous, "changed": False, "skipped": True}
    last_step = through or (previous or {}).get("through", 0)
    # Each task has its own process.
    os.environ.update(read_environment(task.templar, task.definition.environment))
    settings = Settings(directory="")
    try:
        if previous is None and "role_name" in task.variables:
            check_role(task)
        settings = read_settings(task)
        _register_secrets(settings)
        allow_ssh(task.variables, settings.list_node_hosts())
        with showing_progress(task.definition.name) as progress:
            context = _open(task, settings, open_terminal(progress, task.consent), previous)
            try:
                result = procedures.advance(context, last_step, answers)
            finally:
                # The messages below must also hide the secrets that the operator has typed.
                settings = context.settings
        return add_answers(result, settings.typed)
    except CustodesError as error:
        return {"failed": True, "msg": hide_secrets(settings, str(error)), "error_type": type(error).__name__}
    except Exception as error:
        # Ansible prints the message of an unexpected exception without masking anything.
        error.args = tuple(hide_secrets(settings, item) if isinstance(item, str) else item for item in error.args)
        raise


def _open(task: Task, settings: Settings, terminal: Terminal, previous: Mapping[str, Any] | None) -> Context:
    variables = task.variables
    inventories = to_plain(variables.get("ansible_inventory_sources", []))
    if not variables["groups"]["all"]:
        # Without -i, Ansible names its default file, even if that does not exist.
        inventories = [source for source in inventories if Path(source).exists()]
    is_in_kit = "vault_kit_url" in variables["hostvars"]["localhost"]
    settings = replace(settings, inventories=inventories, is_in_kit=is_in_kit, typed=read_answers(previous))
    if isinstance(settings.procedure, ReplaceOptions):
        # With a common journal, a later recovery would take the new node for a server that it may overwrite.
        settings = replace(settings, directory=f"{settings.directory}/replace-node")
    if previous is None:
        context = opening.prepare(settings, terminal, task.check_mode)
    else:
        context = opening.resume(settings, terminal, previous)
    kit = find_kit(inventories)
    context.inventory = Inventory(
        hostvars=variables["hostvars"],
        kit=kit,
        earlier_kit=this_run.find_earlier(),
        read_kit_hosts=read_kit_hosts,
        find_edition=partial(find_edition, variables),
        read_former_records=partial(read_former_records, variables),
        ask_takeover_keys=lambda has_agents: _open_kit(task).ask_takeover_keys(
            lambda text: context.say([text]), has_agents=has_agents
        ),
    )
    context.decrypt = lambda content: _open_kit(task, str(kit)).decrypt(content)
    context.parse = parse_manifest
    if settings.is_quorum and settings.kubernetes:
        context.check_cronjob = partial(_check_cronjob, context)
    return context


def _open_kit(task: Task, directory: str = "") -> CurrentKit:
    # Ansible compiles each import in every run, and few recoveries need the code of protect_vault.
    from ..kit.current_kit import CurrentKit  # noqa: PLC0415

    return CurrentKit(task.templar, task.variables, directory)


def _register_secrets(settings: Settings) -> None:
    """The variables with these secrets also have ordinary values, so the role's argument spec cannot mark them."""
    register_secrets([*settings.shares, *settings.target_key_shares])
    for login in (settings.auth, *settings.previous_auth):
        register_secrets(list_named_secrets(login))


def _check_cronjob(context: Context) -> tuple[bool | None, str]:
    from ...module_utils.vault.protection.pods.check import check_cronjob  # noqa: PLC0415 - see _open_kit

    kit, saved = context.inventory.kit, None
    # The kit only knows whether the CronJob is in another namespace.
    with suppress(CustodesError):
        saved = read_namespace(kit) if kit else None
    return check_cronjob(context.run.kubernetes or {}, saved)
