# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give a node in a sandbox its data as a recovery does: write its database before the server starts."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

from ...base.disk.files import explain, new_file
from ...base.errors import FileError
from ...vault_api.products import can_write_data, parse_version_output
from ...vault_api.sites.stored_votes import DATABASE
from ..snapshot.database import Member, write_database
from .bubblewrap import Sandbox

_VERSION_SECONDS = 60


def accepts_written_data(sandbox: Sandbox, binary: str) -> bool:
    """Return whether the program is known to start on written data. Any other gets its snapshot through the API."""
    # Another user may own the program, so even this command runs in the sandbox.
    command, handles = sandbox.build_command(binary, {}, "version")
    try:
        # pylint: disable-next=ansible-bad-function
        result = subprocess.run(
            command,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            env={"PATH": os.environ.get("PATH", os.defpath), "HOME": sandbox.home},
            pass_fds=handles,
            timeout=_VERSION_SECONDS,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired):
        # The start of the server then reports why the program does not run.
        return False
    server = parse_version_output(result.stdout.decode(errors="replace"))
    return server is not None and can_write_data(*server)


def write_data(sandbox: Sandbox, snapshot: Path, sha256: str, node: Member) -> None:
    """Write the database of a cluster with one node. Raises SnapshotError and FileError."""
    try:
        with new_file(sandbox.data_directory / DATABASE, sync=False) as file:
            write_database(snapshot, sha256, [node], file)
    except OSError as error:
        raise FileError(f"Cannot write the node's data from {snapshot}: {explain(error)}.") from error
