# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the snapshot CronJob. For protect_vault, also apply it and test it."""

from __future__ import annotations

import json
import tempfile
from collections.abc import Mapping
from contextlib import suppress
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.merge import drop_role_defaults
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods import job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods.manifest import read_deployed
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods.plan import (
    CronJob,
    specify_for_role,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods.target import open_kubectl
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.settings import PodSettings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import open_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.manifest_file import (
    build_objects,
    format_manifest,
    read_manifest,
    write_file,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import hide, read_task_variables, to_plain

Result = dict[str, Any]
SPEC: dict[str, dict[str, Any]] = {"step": {"type": "str", "required": True, "choices": ["role", "protect"]}}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> Result:
        """Run the task."""
        super().run(tmp, task_vars)
        step, variables = self.validate_argument_spec(argument_spec=SPEC)[1]["step"], task_vars or {}
        if step == "role":
            return self._write_for_role(variables)
        work = to_plain(variables["__vault_protect_prepared"])
        cronjob = CronJob.from_dict(work["cronjob"])
        try:
            return self._protect(cronjob, work)
        except (CustodesError, OSError) as error:
            message = hide(str(error), work["controller"]["stores"][0], [cronjob.secret["stringData"]])
            state = "The logins exist, and the kit has them. Fix the cause, and run the playbook again."
            return {"failed": True, "msg": f"Cannot set up the snapshots. {message} {state}"}

    def _write_for_role(self, task_vars: Mapping[str, Any]) -> Result:
        variables = read_task_variables(self._templar, task_vars, [*PodSettings.list_variables(), "vault_api_addr"])
        # If the role has other destinations, this value may refer to secrets that only other playbooks get.
        with suppress(AnsibleError):
            variables.update(read_task_variables(self._templar, task_vars, ["vault_store"]))
        of_inventory = list(task_vars["hostvars"][task_vars["inventory_hostname"]])
        try:
            deployed = read_deployed(read_manifest(variables["vault_snapshot_kubernetes_manifest"]))
            cronjob = specify_for_role(drop_role_defaults(PodSettings, variables, of_inventory), deployed)
            return {"changed": self._write_manifest(cronjob, build_objects(cronjob.settings)), "snapshot": ""}
        except (CustodesError, ValueError) as error:
            return {"failed": True, "msg": hide(str(error), variables, [])}

    def _write_manifest(self, cronjob: CronJob, objects: list[dict[str, Any]]) -> bool:
        run_state.report(*map(Note, cronjob.notes))
        return self._write(cronjob.settings.manifest, format_manifest(objects), 0o644)

    def _write(self, path: str, text: str | None, mode: int) -> bool:
        return write_file(path, text, mode, check_mode=self._task.check_mode)

    def _protect(self, cronjob: CronJob, work: Mapping[str, Any]) -> Result:
        objects = build_objects(cronjob.settings)
        secret = None if cronjob.applies else json.dumps(cronjob.secret, indent=2, sort_keys=True) + "\n"
        changes = [self._write_manifest(cronjob, objects), self._write(cronjob.secret_file, secret, 0o600)]
        if not cronjob.applies:
            return {"changed": any(changes), "snapshot": ""}
        kubectl = open_kubectl(work["controller"]["connection"]["kubernetes"], cronjob.settings.namespace)
        has_changed = job.apply(kubectl, [cronjob.secret, *objects], check_mode=self._task.check_mode)
        is_untested = has_changed or work["needs_snapshot"] or not job.is_tested(job.read_cronjob(kubectl))
        needs_job = is_untested and cronjob.settings.verify
        changes += [has_changed, needs_job]
        if self._task.check_mode:
            return {"changed": any(changes), "snapshot": ""}
        snapshot = ""
        if needs_job:
            snapshot = job.run_job(kubectl)
            Display().display(f"A Job has stored {snapshot}.")
            _read_back(StoreSpec(work["controller"]["stores"][0]), snapshot)
        elif has_changed:
            job.mark_untested(kubectl)
        changes.append(job.prune(kubectl))
        return {"changed": any(changes), "snapshot": snapshot}


def _read_back(options: StoreSpec, snapshot: str) -> None:
    """Verify the snapshot. With a cloud identity, only the pod may have access. Raises CustodesError."""
    if options.lacks_age_identity:
        run_state.report(Note("The controller cannot read the snapshot back without age_identity in vault_store."))
        return
    try:
        store = open_store(options)
        store.list_snapshots()
    except StoreError as error:
        run_state.report(Note(hide(f"The controller cannot read the snapshot back. {error}", dict(options), [])))
        return
    # Not through base/: the directory is new and private.
    with tempfile.TemporaryDirectory(prefix="custodes-") as directory:
        fetch([store], Request.named(snapshot), Path(directory), 1, datetime.now(timezone.utc))
    Display().display(f"The controller has read it back from {store.label}, and verified it.")
