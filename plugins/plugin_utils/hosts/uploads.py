# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Copy files to a host that are too large for the options of a module."""

from __future__ import annotations

import hashlib
import os
import re
import shlex
import socket
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from ansible.errors import AnsibleError

from ...module_utils.vault.node.raft_data import UPLOAD_DIRECTORY
from . import transfers


@contextmanager
def uploaded(connection: Any, host: str, sources: Mapping[str, str]) -> Iterator[dict[str, str]]:
    """Yield the path on the host for each path on the controller, by the same key. Raises AnsibleError."""
    if not sources:
        yield {}
        return
    remove_leftovers(connection, host)
    command = f"mktemp -d {_get_own_prefix(host)}{os.getpid()}.XXXXXXXX"
    status, out, error = connection.exec_command(command, sudoable=False)
    if status:
        raise AnsibleError(f"Cannot create a directory in {UPLOAD_DIRECTORY}: {error.decode(errors='replace')}")
    directory = out.decode().split()[-1]
    paths = {key: f"{directory}/{number}" for number, key in enumerate(sources)}
    try:
        for key, source in sources.items():
            transfers.put(connection, host, source, paths[key])
        _share(connection, directory)
        yield paths
    finally:
        connection.exec_command(f"rm -rf {shlex.quote(directory)}", sudoable=False)


def _share(connection: Any, directory: str) -> None:
    """Let the task read the files if it becomes another user than root. Ansible shares its own files that way."""
    user = connection.become.get_option("become_user") if connection.become else None
    if user in (None, "", "root") or user == connection.get_options().get("remote_user"):
        return
    command = shlex.join(["setfacl", "-R", "-m", f"u:{user}:rX", directory])
    status, _out, error = connection.exec_command(command, sudoable=False)
    if status:
        reason = error.decode(errors="replace").strip()
        raise AnsibleError(f"Cannot let {user} read {directory}: {reason}. Install acl, or connect as that user.")


def remove_leftovers(connection: Any, host: str) -> None:
    """Remove the files of killed runs, but not those of a run that still works. Raises AnsibleError.

    Only this controller's processes can be checked, so the files of another controller stay for a day.
    """
    own = _get_own_prefix(host)
    script = f"find {_get_prefix(host)}.* -maxdepth 0 -mtime +0 -exec rm -rf {{}} +; ls -d {own}*"
    _status, out, _error = connection.exec_command(f"sh -c {shlex.quote(script)}", sudoable=False)
    found = re.findall(rf"({own}([0-9]{{1,9}})\.\w+)", out.decode(errors="replace"))
    if abandoned := [path for path, pid in found if not _is_running(int(pid))]:
        connection.exec_command(shlex.join(["rm", "-rf", *abandoned]), sudoable=False)


def _is_running(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except OSError:
        # A process of another user has only inherited the ID.
        return False
    return True


def _get_prefix(host: str) -> str:
    """By this prefix, the next run finds the files of a killed run. Several inventory hosts can be one machine."""
    return f"{UPLOAD_DIRECTORY}/custodes-upload-{_abbreviate(host)}"


def _get_own_prefix(host: str) -> str:
    """Return the prefix for this user of this controller. The ID of the process that uploads follows it."""
    return f"{_get_prefix(host)}.{_abbreviate(f'{os.getuid()}@{socket.gethostname()}')}-"


def _abbreviate(name: str) -> str:
    return hashlib.sha256(name.encode()).hexdigest()[:12]
