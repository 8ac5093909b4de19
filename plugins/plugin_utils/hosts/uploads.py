# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Copy files to a host that are too large for the options of a module."""

from __future__ import annotations

import hashlib
import shlex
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
    prefix = _get_prefix(host)
    script = shlex.quote(f"rm -rf {prefix}.*; mktemp -d {prefix}.XXXXXXXX")
    status, out, error = connection.exec_command(f"sh -c {script}", sudoable=False)
    if status:
        raise AnsibleError(f"Cannot create a directory in {UPLOAD_DIRECTORY}: {error.decode(errors='replace')}")
    directory = out.decode().split()[-1]
    paths = {key: f"{directory}/{number}" for number, key in enumerate(sources)}
    try:
        for key, source in sources.items():
            transfers.put(connection, host, source, paths[key])
        yield paths
    finally:
        connection.exec_command(f"rm -rf {shlex.quote(directory)}", sudoable=False)


def remove_leftovers(connection: Any, host: str) -> None:
    """Remove the files of a killed run. Raises AnsibleError."""
    script = shlex.quote(f"rm -rf {_get_prefix(host)}.*")
    connection.exec_command(f"sh -c {script}", sudoable=False)


def _get_prefix(host: str) -> str:
    """By this prefix, the next run finds the files of a killed run. Several inventory hosts can be one machine."""
    return f"{UPLOAD_DIRECTORY}/custodes-upload-{hashlib.sha256(host.encode()).hexdigest()[:12]}"
