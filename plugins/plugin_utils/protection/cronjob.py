# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the snapshot CronJob. For protect_vault, also apply it and test it."""

from __future__ import annotations

import json
import tempfile
from contextlib import suppress
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.utils.display import Display

from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.door.signature import load
from ...module_utils.base.errors import CustodesError, StoreError
from ...module_utils.report.model import Note
from ...module_utils.vault.catalog.fetch import fetch
from ...module_utils.vault.catalog.request import Request
from ...module_utils.vault.protection.merge import drop_role_defaults
from ...module_utils.vault.protection.pods import job
from ...module_utils.vault.protection.pods.manifest import read_deployed
from ...module_utils.vault.protection.pods.plan import CronJob, specify_for_role
from ...module_utils.vault.protection.pods.target import open_kubectl
from ...module_utils.vault.protection.settings import PodSettings
from ...module_utils.vault.protection.work import ControllerPlan
from ...module_utils.vault.stores import open_store
from ...module_utils.vault.stores.spec import StoreSpec
from .. import run_state
from ..ansible_core import Result
from ..door.task import Task
from ..inputs.variables import read_task_variables
from ..values import hide, to_plain
from .manifest_file import build_objects, format_manifest, read_manifest, write_file


@on_controller
def deploy(task: Task) -> Result:
    """Write the manifest of protect_vault's plan and its Secret, or else apply both and test them with one Job."""
    work = to_plain(task.variables["__vault_protect_prepared"])
    cronjob, plan = load(CronJob, work["cronjob"]), load(ControllerPlan, work["controller"])
    try:
        return _protect(cronjob, plan, needs_snapshot=work["needs_snapshot"], check_mode=task.check_mode)
    except (CustodesError, OSError) as error:
        message = hide(str(error), plan.stores[0], [cronjob.secret["stringData"]])
        state = "The logins exist, and the kit has them. Fix the cause, and run the playbook again."
        return {"failed": True, "msg": f"Cannot set up the snapshots. {message} {state}"}


@on_controller
def write_for_role(task: Task) -> Result:
    """Write the manifest for the variables of the role vault_snapshot."""
    variables = read_task_variables(task.templar, task.variables, [*PodSettings.list_variables(), "vault_api_addr"])
    # If the role has other destinations, this value may refer to secrets that only other playbooks get.
    with suppress(AnsibleError):
        variables.update(read_task_variables(task.templar, task.variables, ["vault_store"]))
    of_inventory = list(task.variables["hostvars"][task.variables["inventory_hostname"]])
    try:
        deployed = read_deployed(read_manifest(variables["vault_snapshot_kubernetes_manifest"]))
        cronjob = specify_for_role(drop_role_defaults(PodSettings, variables, of_inventory), deployed)
        return {"changed": _write_manifest(cronjob, build_objects(cronjob.settings), check_mode=task.check_mode)}
    except (CustodesError, ValueError) as error:
        return {"failed": True, "msg": hide(str(error), variables, [])}


def _write_manifest(cronjob: CronJob, objects: list[dict[str, Any]], *, check_mode: bool) -> bool:
    run_state.report(*map(Note, cronjob.notes))
    return write_file(cronjob.settings.manifest, format_manifest(objects), 0o644, check_mode=check_mode)


def _protect(cronjob: CronJob, plan: ControllerPlan, *, needs_snapshot: bool, check_mode: bool) -> Result:
    objects = build_objects(cronjob.settings)
    secret = None if cronjob.applies else json.dumps(cronjob.secret, indent=2, sort_keys=True) + "\n"
    changes = [
        _write_manifest(cronjob, objects, check_mode=check_mode),
        write_file(cronjob.secret_file, secret, 0o600, check_mode=check_mode),
    ]
    if not cronjob.applies:
        return {"changed": any(changes)}
    kubectl = open_kubectl(plan.connection["kubernetes"], cronjob.settings.namespace)
    has_changed = job.apply(kubectl, [cronjob.secret, *objects], check_mode=check_mode)
    is_untested = has_changed or needs_snapshot or not job.is_tested(job.read_cronjob(kubectl))
    needs_job = is_untested and cronjob.settings.verify
    changes += [has_changed, needs_job]
    if check_mode:
        return {"changed": any(changes)}
    if needs_job:
        snapshot = job.run_job(kubectl)
        Display().display(f"A Job has stored {snapshot}.")
        _read_back(plan.stores[0], snapshot)
    elif has_changed:
        job.mark_untested(kubectl)
    changes.append(job.prune(kubectl))
    return {"changed": any(changes)}


def _read_back(options: StoreSpec, snapshot: str) -> None:
    """Verify the snapshot. With a cloud identity, only the pod may have access. Raises CustodesError."""
    if options.lacks_age_identity:
        run_state.report(Note("The controller cannot read the snapshot back without age_identity in vault_store."))
        return
    try:
        store = open_store(options)
        store.list_snapshots()
    except StoreError as error:
        run_state.report(Note(hide(f"The controller cannot read the snapshot back. {error}", options, [])))
        return
    # Not through base/: the directory is new and private.
    with tempfile.TemporaryDirectory(prefix="custodes-") as directory:
        fetch([store], Request.named(snapshot), Path(directory), 1, datetime.now(timezone.utc))
    Display().display(f"The controller has read it back from {store.label}, and verified it.")
