# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that install the snapshot agent and the restore test on a host. node/agent/jobs.py describes `job`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, TypeVar

from ..base.door.marks import Private, on_host
from ..base.door.tasks import HostTask
from ..base.errors import CustodesError
from ..services.desired_state import inline_secrets
from ..vault.catalog.history import read_history
from ..vault.deployment import first_runs
from ..vault.deployment.job import Deployment
from ..vault.node.agent.files import SavedFile
from ..vault.node.agent.jobs import FirstRuns, Job
from ..vault.stores import open_store
from ..vault.stores.spec import StoreSpec
from ..vault_api.sites.record import STAGE_DIRECTORY
from . import zipapp

Result = dict[str, Any]
_Work = TypeVar("_Work")


@on_host
def check(task: HostTask, job: Private[Job]) -> Result:
    """Fail if the host cannot run the snapshot agent."""
    return _deploy(task, Deployment.check, job)


@on_host
def prepare(task: HostTask, job: Private[Job]) -> Result:
    """Install only the packages, and compile the agent."""
    return _deploy(task, Deployment.prepare, job)


@on_host
def install(task: HostTask, job: Private[Job]) -> Result:
    """Do the job. Even after a failure, ``is_installed`` says whether the host has the job's secret ID."""
    return _deploy(task, Deployment.install, job)


@on_host
def roll_back(task: HostTask, files: Private[Mapping[str, SavedFile]]) -> Result:
    """Put the files of an earlier inspection back."""
    return _deploy(task, Deployment.roll_back, files)


@on_host
def remove(task: HostTask, name: str = "") -> Result:
    """Remove the restore test, and the agent with this name."""
    return _deploy(task, Deployment.remove, name)


@on_host
def verify(task: HostTask, job: FirstRuns) -> Result:
    """Start the services that need a snapshot."""
    result: Result = {"changed": job.proves}
    if job.standby_service:
        first_runs.stage(task.run_program, job.standby_service)
    if job.inspects_standby:
        result["host"] = {
            "directories": {STAGE_DIRECTORY: read_history(open_store(StoreSpec.of_directory(STAGE_DIRECTORY)))}
        }
    if job.lock_config:
        result["lock_check"] = first_runs.check_lock(task.run_program, job.host, job.lock_config)._asdict()
    if job.log_config:
        result["log_proof"] = first_runs.prove_log(task.run_program, job.host, job.log_config)._asdict()
    if job.proves:
        prove = first_runs.prove_again if job.is_forced else first_runs.prove
        result["proof"] = prove(task.run_program, job.host)._asdict()
    return result


def _deploy(task: HostTask, step: Callable[[Deployment, _Work], None], work: _Work) -> Result:
    job = work if isinstance(work, Job) else Job()
    # Otherwise Ansible would mask every path and name in the messages.
    task.mask_only(_list_secrets(job))
    deployment = Deployment(task.run_program, zipapp.build, task.check_mode)
    try:
        step(deployment, work)
    except CustodesError as error:
        is_installed = deployment.has_secret_id(job)
        error.fields = {**error.fields, "changed": bool(deployment.changes), "is_installed": is_installed}
        raise
    task.report(*deployment.remarks)
    return {
        "changed": bool(deployment.changes),
        "changes": deployment.changes,
        "diff": deployment.diff,
        "has_changed_test": deployment.has_changed_test,
        "sandbox_obstacle": deployment.sandbox_obstacle,
        "snapshot": deployment.snapshot,
        "is_installed": True,
    }


def _list_secrets(job: Job) -> set[str]:
    secrets: set[str] = set()
    for service in (job.snapshot, job.restore_test):
        if service:
            secrets |= {*service["credentials"].values(), *inline_secrets(service["config"])}
    return secrets
