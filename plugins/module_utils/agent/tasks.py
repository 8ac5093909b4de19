# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install an agent command as a service with a timer, in one task. The agent itself must not import this file."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Literal

from ..base.door.marks import EMPTY, FilePath, Private, Secret, on_host
from ..base.door.tasks import HostTask
from ..detection.fleet.rollout import summarize_report
from ..detection.state import records
from ..notify.receivers import list_notes
from ..services.desired_state import DesiredState, inline_secrets
from ..services.service import Service
from . import zipapp

# Tests replace the root directory.
ROOT = "/"


@on_host
def ensure_service(
    task: HostTask,
    command: str,
    units: Mapping[str, str],
    config: Private[Mapping[str, Any]] = EMPTY,
    credentials: Secret[Mapping[str, str]] = EMPTY,
    path: FilePath = "/usr/local/bin/custodes",
    interpreter: FilePath | None = None,
    verify: bool = True,
    state: Literal["present", "absent"] = "present",
    purge: bool = False,
) -> dict[str, Any]:
    """Install or remove the service, and return a summary of its last run. `DesiredState` describes the files.

    Args:
        verify: run the service once if something has changed, or if its last run has failed.
        purge: a removal also deletes the baseline, the recorded findings and the logs.
    """
    # Otherwise Ansible would mask every configuration value in the findings.
    task.mask_only([*map(str, credentials.values()), *inline_secrets(config)])
    desired = DesiredState(command, path, interpreter, config, credentials, units)
    service = Service(desired, task.run_program, ROOT, check_mode=task.check_mode)
    if state == "absent":
        outcome = service.uninstall(purge=purge, job_files=records.BY_DIRECTORY)
    else:
        outcome = service.install(zipapp.build, verify=verify)
        task.report(*outcome.remarks, *list_notes(config))
    result = {"changed": bool(outcome.changes), "changes": outcome.changes, "diff": outcome.diff, "ran": outcome.ran}
    return {**result, **summarize_report(outcome.report)}
