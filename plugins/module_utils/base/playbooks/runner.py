# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize a job of ansible-runner, which AWX, Automation Controller and ansible-navigator use."""

from __future__ import annotations

import os
from pathlib import Path

_ARTIFACTS = "AWX_ISOLATED_DATA_DIR"
"""ansible-runner sets this variable in each job, by default to JOB_DIRECTORY/artifacts/ID."""
_JOB_IN_CONTAINER = Path("/runner")


def is_job() -> bool:
    """Return whether ansible-runner has started this process."""
    return bool(os.environ.get(_ARTIFACTS))


def explain_loss(path: Path) -> str:
    """Return why the directory may not outlast the job, or "". Every mounted volume counts as persistent."""
    if not is_job():
        return ""
    if not path.is_absolute():
        return "its path is relative to the job's project"
    job, path = Path(os.environ[_ARTIFACTS]).resolve().parent.parent, path.resolve()
    volume = next(filter(os.path.ismount, (path, *path.parents)))
    has_default_layout = job == _JOB_IN_CONTAINER or os.path.isdir(job / "project")
    is_mounted_into_job = job in volume.parents
    if has_default_layout and path.is_relative_to(job) and not is_mounted_into_job:
        return f"it is in the job's directory {job}, which AWX deletes"
    if job == _JOB_IN_CONTAINER and volume == Path("/"):
        return "it is in the job's container, and not on a mounted volume"
    return ""
