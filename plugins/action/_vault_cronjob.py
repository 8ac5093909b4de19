# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Apply the CronJob that protect_vault has written, and test it."""

from __future__ import annotations

import tempfile
from collections.abc import Mapping
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import yaml
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import load_json
from ansible_collections.custodes.security_dr.plugins.module_utils.catalog.fetch import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.protection import pod_job
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.pod_target import open_kubectl
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.work import ControllerPlan, CronJob
from ansible_collections.custodes.security_dr.plugins.module_utils.stores import open_store
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import hide, to_plain


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        work = to_plain((task_vars or {})["__vault_protect_prepared"])
        job, plan = CronJob(**work["cronjob"]), ControllerPlan(**work["controller"])
        try:
            return self._apply(job, plan, needs_snapshot=work["needs_snapshot"])
        except (CustodesError, OSError) as error:
            message = hide(str(error), plan.stores[0], [load_json(job.secret)["stringData"]])
            state = "The logins exist, and the kit has them. Fix the cause, and run the playbook again."
            return {"failed": True, "msg": f"Cannot set up the snapshots. {message} {state}"}

    def _apply(self, job: CronJob, plan: ControllerPlan, *, needs_snapshot: bool) -> dict[str, Any]:
        kubectl = open_kubectl(plan.connection["kubernetes"], job.variables)
        manifest = Path(controller_path(job.variables["vault_snapshot_kubernetes_manifest"]))
        objects = [load_json(job.secret), *yaml.safe_load_all(manifest.read_text(encoding="utf-8"))]
        has_changed = pod_job.apply(kubectl, objects, check_mode=self._task.check_mode)
        needs_job = has_changed or needs_snapshot or not pod_job.is_tested(pod_job.read_cronjob(kubectl))
        if self._task.check_mode:
            return {"changed": needs_job, "snapshot": ""}
        snapshot = ""
        if needs_job:
            snapshot = pod_job.run_job(kubectl)
            Display().display(f"A Job has stored {snapshot}.")
            Display().display(_read_back(plan.stores[0], snapshot))
        has_pruned = pod_job.prune(kubectl)
        return {"changed": needs_job or has_pruned, "snapshot": snapshot}


def _read_back(options: Mapping[str, Any], snapshot: str) -> str:
    """Return the result. With a cloud identity, only the pod may have access. Raises CustodesError."""
    if options.get("age_recipients") and not options.get("age_identity"):
        return "The controller cannot read it back without age_identity in vault_store."
    try:
        store = open_store(options)
        store.list_snapshots()
    except StoreError as error:
        return hide(f"The controller cannot read it back. {error}", options, [])
    # Not through base/: the directory is new and private.
    with tempfile.TemporaryDirectory(prefix="custodes-") as directory:
        fetch([store], snapshot, Path(directory), 1, datetime.now(timezone.utc))
    return f"The controller has read it back from {store.label}, and verified it."
