# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The work of the role vault_server on a node."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ...base.door.marks import FilePath, Flat, Seconds, on_host
from ...base.door.tasks import HostTask
from ...base.errors import VaultConfigError
from ...report.model import Note
from ...vault_api.sites.stored_votes import wait_for_votes
from . import living_node
from .check_results import FAILED, NOT_CHECKED
from .server import audit_rotation, files
from .start.check import Scope, check_start

Result = dict[str, Any]


@on_host
def check_node(task: HostTask, deployment: Flat[living_node.Deployment]) -> Result:
    """Fail if the deployment would harm a node with data. Return whether it ``keeps_old_log``."""
    living_node.check(task.run_program, deployment)
    return {"keeps_old_log": living_node.keeps_old_log(deployment)}


@on_host
def configure(
    task: HostTask, server: Flat[files.DesiredState], started_file: FilePath, protect_data: bool = False
) -> Result:
    """Let Vault and systemd validate the files, also in check mode, and write them. Vault is not restarted.

    Args:
        started_file: a file that the unit touches as root. ``newer_than_start`` is true if Vault's files are newer.
        protect_data: whether to refuse a configuration that removes the static seal key or changes an audit stanza.
    """

    user = files.account(server.user, check=task.check_mode)
    on_disk = files.ServerFiles(server, user, task.run_program, check=task.check_mode)
    outcome = on_disk.apply(protect_data)
    return {
        "changed": bool(outcome.changed),
        "changed_paths": outcome.changed,
        "diff": outcome.diff,
        "newer_than_start": on_disk.newer_than(started_file),
    }


@on_host
def check_restart(task: HostTask, service: str, protect_data: bool = True) -> None:
    """Fail if the server would not start with its files. With `protect_data`, it must also unseal its data."""
    scope = Scope(reboots=False, entries=None if protect_data else {}, may_migrate=True)
    outcome = check_start(task.run_program, service, scope)
    if outcome.result == FAILED:
        raise VaultConfigError(
            f"Cannot restart {service}, because it would not start again. {outcome.detail} Neither this node nor a "
            "later one was restarted. Fix the cause before the next reboot, and run this again."
        )
    if outcome.result == NOT_CHECKED:
        task.report(Note(f"The restart of {service} was not fully tried in advance. {outcome.detail}"))


@on_host
def rotate_audit_file(task: HostTask, path: str, user: str, service: str) -> Result:
    """Let logrotate rotate the file that `user` writes in the unit `service`."""
    return audit_rotation.set_up(audit_rotation.AuditFile(path, user, service), check_mode=task.check_mode)


@on_host
def read_votes(path: FilePath, index: int, wait_timeout: Seconds) -> Result:
    """Return the ``votes`` in OpenBao's data directory, once the node has applied `index`. OpenBao may be running."""
    return {"votes": wait_for_votes(Path(path), index, wait_timeout)}
