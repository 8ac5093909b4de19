# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find a server program for an isolated node on the controller, when no node is left to lend one."""

from __future__ import annotations

import os
import platform
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

from ...base.disk.paths import open_for_reading
from ...base.errors import RecoveryError, RestoredNodeError, StoreError
from ...base.host.programs import find_installed
from ..backup.servers import server_files
from ..kit.servers import SavedServers
from ..node.server.program import find_program_problem, read_binary
from ..node.server.saved import get_program_entry
from ..sandbox.node import choose_binary
from ..sandbox.node_options import NodeOptions
from ..snapshot.manifest import Manifest
from ..stores.spec import StoreSpec


def provide_program(
    saved: SavedServers,
    manifest: Manifest,
    stores: Sequence[StoreSpec],
    directory: Path,
    note: Callable[[str], None],
) -> str:
    """Return the kit's program, or else the one on PATH, which may have any version. Raises CustodesError."""
    name, version = choose_binary(NodeOptions(), manifest), manifest.get("vault_version")
    installed = find_installed(name) or ""
    if program := fetch_saved_program(saved, manifest, stores, directory, installed, note) or installed:
        return program
    raise RestoredNodeError(
        f"Cannot find {name} on PATH. Nothing was started. Install {version or 'the version of the cluster'} or a "
        "newer one, or add -e vault_binary=FILE."
    )


def fetch_saved_program(
    saved: SavedServers,
    manifest: Manifest,
    stores: Sequence[StoreSpec],
    directory: Path,
    installed: str,
    note: Callable[[str], None],
) -> str:
    """Return the path to the kit's program, or "". An `installed` program with the same bytes saves the download."""
    for server in {get_program_entry(one)["sha256"]: one for one in saved.servers.values()}.values():
        entry = get_program_entry(server)
        with suppress(RecoveryError):
            if installed and read_binary(installed)["sha256"] == entry["sha256"]:
                return installed
        version = manifest.get("vault_version") or ""
        if problem := find_program_problem(server, platform.machine(), version, saved.stored):
            note(f"Cannot use the kit's program: {problem}.")
            continue
        try:
            path = str(server_files.download(stores, entry["sha256"], entry["size"], directory))
        except StoreError as error:
            note(f"Cannot use the kit's program. {error}")
            continue
        with open_for_reading(path, own=True) as file:
            os.fchmod(file.fileno(), 0o700)
        return path
    return ""
