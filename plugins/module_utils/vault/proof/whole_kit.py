# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read everything but the snapshot that a recovery from the kit needs: the kit's files, and the saved programs."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from ...base.errors import CustodesError, FileError
from ...base.text import join_names
from ..backup.servers.server_files import download
from ..kit.copies import Edition
from ..kit.directory import list_damaged
from ..kit.servers import SavedServers, read_servers
from ..kit.staleness import check_staleness
from ..node.server.saved import select
from ..stores.spec import StoreSpec
from .checks import FAILED, PROVEN, Check

ID, TITLE = "kit", "The kit and its saved programs are complete"
_PROTECT = "protect_vault"


def check_kit(kit: Path, edition: Edition | None, stores: Sequence[StoreSpec]) -> Check:
    """Compare each file with the kit's checksum of it. The programs are downloaded with the kit's access."""
    try:
        if damaged := list_damaged(kit):
            problem = f"These files of the kit are missing or changed: {join_names(damaged)}."
            return Check(FAILED, f"{problem} Use another copy of the kit, or run protect_vault.", _PROTECT)
        if risks := check_staleness(stores, edition).risks:
            return Check(FAILED, risks[0].text)
        return _check_programs(read_servers(kit), stores)
    except CustodesError as error:
        return Check(FAILED, str(error))


def _check_programs(saved: SavedServers, stores: Sequence[StoreSpec]) -> Check:
    entries = {one["sha256"]: one for server in saved.servers.values() for one in select(server["entries"], "large")}
    stored = [entry for sha256, entry in entries.items() if sha256 in saved.stored]
    for entry in stored:
        try:
            download(stores, entry["sha256"], entry["size"], None)
        except FileError as error:
            problem = f"A recovery on new machines could not install {entry['path']}. {error}"
            return Check(FAILED, f"{problem} Check the lifecycle rules, and run protect_vault.", _PROTECT)
    sentences = ["The kit's files are unchanged."]
    if stored:
        paths = sorted({entry["path"] for entry in stored})
        sentences.append(f"The store has {join_names(paths)}, with the kit's checksums.")
    if unstored := saved.list_unstored():
        sentences.append(f"For new machines, you must bring {join_names(unstored)}.")
    return Check(PROVEN, " ".join(sentences))
