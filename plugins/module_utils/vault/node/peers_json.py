# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write peers.json, from which Vault builds a new Raft configuration after the loss of the quorum."""

from __future__ import annotations

import json
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from ...base.disk.directories import open_directory
from ...base.disk.files import explain
from ...base.errors import FileError, QuorumError
from .raft_data import DATABASE, PEERS, is_in_use


def write_peers(path: Path, peers: Sequence[dict[str, Any]], writes: bool = True) -> tuple[bool, Path]:
    """Write ``raft/peers.json`` with the owner of its directory. Vault reads the file once, at its next start.

    Returns:
        True if the content has changed, and the path of the file.

    Raises:
        QuorumError: Vault is running with this data, or the directory has no Vault data.
        FileError: The file cannot be written.
    """
    content = (json.dumps(list(peers), indent=2, sort_keys=True) + "\n").encode()
    if not (path / DATABASE).is_file() or not (path / PEERS.parent).is_dir():
        raise QuorumError(
            f"Cannot write {PEERS.name}: {path} contains no Vault Raft data, so this node is not a survivor. Check the "
            "path."
        )
    if writes and is_in_use(path / DATABASE):
        raise QuorumError(
            f"Cannot write {PEERS.name}: Vault is running with the data in {path}, and would read the file only at its "
            "next start. Stop Vault first."
        )
    try:
        with open_directory(path) as data_directory, data_directory.open_subdirectory(PEERS.parts[0]) as raft:
            with suppress(FileNotFoundError), raft.read(PEERS.name) as file:
                if file.read(len(content) + 1) == content:
                    return False, path / PEERS
            if writes:
                raft.replace(PEERS.name, content)
    except OSError as error:
        raise FileError(f"Cannot write {path / PEERS}: {explain(error)}.") from error
    return True, path / PEERS
