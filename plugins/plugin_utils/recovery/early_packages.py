# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Put the agent's packages on a new host while the nodes join. The takeover adds missing ones."""

from __future__ import annotations

import fcntl
from contextlib import suppress
from pathlib import Path

from ansible import constants
from ansible.errors import AnsibleError

from ...module_utils.vault.node.agent.environment import Python
from ..door.task import Task
from ..hosts import background
from ..hosts.uploads import uploaded

_OWN_CHOICES = ("vault_snapshot_python", "vault_snapshot_requirements", "vault_snapshot_wheels")


def send(task: Task, python: Python, *, needs_optional: bool) -> None:
    """Schedule the download, the upload and the installation, and return immediately."""
    host, variables = task.host, task.variables
    has_own_choice = any(name in variables or name in variables["hostvars"][host] for name in _OWN_CHOICES)
    # Other connection plugins keep a session, which two processes cannot share.
    if has_own_choice or task.connection.transport != "ssh":
        return

    def download() -> str:
        from ..protection import wheels  # noqa: PLC0415 - the task must not wait for this import

        missing = wheels.list_missing(python, needs_optional=needs_optional)
        # Not through base/: the directory is private to this run.
        with Path(constants.DEFAULT_LOCAL_TMP, "custodes-download.lock").open("wb") as lock:
            # The other hosts then find the file of the first one.
            fcntl.flock(lock, fcntl.LOCK_EX)
            return wheels.download(missing, python)

    def install(path: str) -> None:
        try:
            with uploaded(task.connection, host, {"wheels": path}) as job:
                task.call("agent.snapshot_tasks.prepare", {"job": job})
        finally:
            task.cleanup(force=True)

    with suppress(OSError, AnsibleError):
        # Each process needs its own temporary directory on the host.
        task.cleanup(force=True)
        background.start(background.locate_permit(host), download, install)


def note_operation(name: str) -> None:
    """Begin the scheduled work when a server has started on its data. Earlier, it would delay the first secret."""
    if name == "start":
        for permit in background.list_permits():
            background.release(permit)
