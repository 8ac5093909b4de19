# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remove the protection. The decisions are in module_utils/vault/protection/removal.py."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from ansible.errors import AnsibleError
from ansible.module_utils.basic import missing_required_lib

from ...module_utils.base.door.marks import Flat, on_controller
from ...module_utils.base.errors import CustodesError, ProtectionError
from ...module_utils.report.model import load_remark
from ...module_utils.vault.protection.pods import job
from ...module_utils.vault.protection.pods.target import open_for_cronjob
from ...module_utils.vault.protection.removal import plan_removal
from ...module_utils.vault.protection.run import Run
from ...module_utils.vault_api.client import HVAC_IMPORT_ERROR, VaultClient
from ...module_utils.vault_api.connection import Connection
from ...module_utils.vault_api.login import auth
from .. import run_state
from ..door.task import Task
from ..inputs.ssh_hosts import allow_ssh
from ..values import hide, list_login_secrets
from .run_reader import Hosts, RunReader


@on_controller
def plan(task: Task, hosts: Flat[Hosts]) -> dict[str, Any]:
    """Show the removal, and ask for the confirmation. Return the fields of the `Removal` as ``plan``."""
    with _log_in(task, hosts, "Nothing was changed.") as (run, client):
        removal = plan_removal(run, client)
    remarks = [remark.to_dict() for remark in removal.remarks]
    return {"plan": {**vars(removal), "remarks": remarks}}


@on_controller
def delete(
    task: Task,
    hosts: Flat[Hosts],
    objects: Sequence[str],
    resources: Sequence[str],
    remarks: Sequence[Mapping[str, str]],
) -> dict[str, Any]:
    """Delete the confirmed `objects` from Vault, and the `resources` from Kubernetes."""
    with _log_in(task, hosts, "The removal is incomplete. Run this again.") as (run, client):
        if resources and not task.check_mode:
            job.delete(open_for_cronjob(run), resources)
        for path in () if task.check_mode else objects:
            client.request("DELETE", path)
    run_state.report(*map(load_remark, remarks))
    return {"changed": bool(objects or resources)}


@contextmanager
def _log_in(task: Task, hosts: Hosts, state: str) -> Iterator[tuple[Run, VaultClient]]:
    """Each error of the block becomes a ProtectionError without secrets, which ends with `state`."""
    if HVAC_IMPORT_ERROR is not None:
        raise ProtectionError(missing_required_lib("hvac"))
    allow_ssh(task.variables)
    reader, settings = RunReader(task.templar, task.variables), {}
    try:
        settings = reader.read_variables(hosts.nodes)
        run = reader.read_run(hosts, settings, task.consent)
        with auth.session(Connection.from_options(run.admin), run.admin) as client:
            yield run, client
    except (CustodesError, AnsibleError, ValueError) as error:
        message = hide(str(error), settings, list_login_secrets(settings.get("vault_protect_vault", {})))
        raise ProtectionError(f"Cannot remove the protection. {message.removesuffix(f' {state}')} {state}") from None
