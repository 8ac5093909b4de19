# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The work of the role vault_server on a node."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ...base.door.marks import FilePath, Flat, Private, Seconds, on_host
from ...base.door.tasks import HostTask
from ...vault_api.sites.stored_votes import wait_for_votes
from . import living_node
from .server import audit_rotation, files

Result = dict[str, Any]


@dataclass(frozen=True, repr=False)
class Certificate:
    """A certificate or a key in PEM. Without `content`, the file stays. The validation knows it by `name`."""

    path: FilePath
    name: str
    mode: str = "0640"
    content: Private[str] = ""


@dataclass(frozen=True)
class Directory:
    """A directory of the server's group. Root owns it, unless it is `user_owned`."""

    path: FilePath
    mode: str = "0750"
    user_owned: bool = False


@dataclass(frozen=True, repr=False)
class Server:
    """The files of a server. `files.DesiredState` describes them. The group of `user` has the same name."""

    program: FilePath
    user: str
    config_file: FilePath
    config: str
    validation_config: str
    environment_file: FilePath
    unit_file: FilePath
    unit: str
    environment_content: Private[str] = ""
    certificates: Sequence[Certificate] = ()
    directories: Sequence[Directory] = ()
    backup_directory: FilePath = ""
    former_environment_file: FilePath = ""


@on_host
def check_node(task: HostTask, deployment: Flat[living_node.Deployment]) -> None:
    """Fail if the deployment would harm a node with data."""
    living_node.check(task.run_program, deployment)


@on_host
def configure(task: HostTask, server: Flat[Server], started_file: FilePath, protect_data: bool = False) -> Result:
    """Let Vault and systemd validate the files, also in check mode, and write them. Vault is not restarted.

    Args:
        started_file: a file that the unit touches as root. ``newer_than_start`` is true if Vault's files are newer.
        protect_data: whether to refuse a configuration that removes the static seal key or changes an audit stanza.
    """

    desired = files.DesiredState(
        program=server.program,
        user=files.account(server.user, check=task.check_mode),
        directories=[
            files.Directory(one.path, files.parse_mode(one.mode), one.user_owned) for one in server.directories
        ],
        certificates=[
            files.Certificate(one.name, one.path, one.content, files.parse_mode(one.mode))
            for one in server.certificates
            if one.content
        ],
        environment=files.TextFile(server.environment_file, server.environment_content),
        config=files.TextFile(server.config_file, server.config),
        validation_config=server.validation_config,
        unit=files.TextFile(server.unit_file, server.unit),
        backup_directory=server.backup_directory,
        former_environment=server.former_environment_file,
    )
    on_disk = files.ServerFiles(desired, task.run_program, check=task.check_mode)
    outcome = on_disk.apply(protect_data)
    return {
        "changed": bool(outcome.changed),
        "changed_paths": outcome.changed,
        "diff": outcome.diff,
        "newer_than_start": on_disk.newer_than(started_file),
    }


@on_host
def rotate_audit_file(task: HostTask, path: str, user: str, service: str) -> Result:
    """Let logrotate rotate the file that `user` writes in the unit `service`."""
    result = audit_rotation.set_up(audit_rotation.AuditFile(path, user, service), check_mode=task.check_mode)
    task.report(*result.pop("remarks"))
    return result


@on_host
def read_votes(path: FilePath, index: int, wait_timeout: Seconds) -> Result:
    """Return the ``votes`` in OpenBao's data directory, once the node has applied `index`. OpenBao may be running."""
    return {"votes": wait_for_votes(Path(path), index, wait_timeout)}
