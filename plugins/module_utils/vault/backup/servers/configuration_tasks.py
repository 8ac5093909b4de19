# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The work of the playbook back_up_configuration. docs/reference/backup-rules.md lists the files."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Annotated, Any

from ....door.marks import FilePath, on_host
from ....door.tasks import HostTask
from ...stores import STORES_SPEC
from .configuration_files import DEFAULT_PATHS, collect
from .configuration_snapshots import save


@on_host
def pack(dest: FilePath, paths: Sequence[FilePath] = (), include_keys: bool = False) -> dict[str, Any]:
    """Pack the files of this host, also in check mode. A static seal key or an environment file is never packed.

    Args:
        dest: the archive. It is not encrypted, so its directory must be private.
        paths: more files and directories, as absolute glob patterns.
    """
    return collect(dest, [*DEFAULT_PATHS, *paths], include_keys=include_keys)


@on_host
def store(
    task: HostTask, stores: Annotated[list[dict[str, Any]], STORES_SPEC["stores"]], directory: FilePath
) -> dict[str, Any]:
    """Encrypt and store the archives HOST.tar.gz in `directory`, unless the newest copy has the same content."""
    return save(stores, Path(directory), task.report, check_mode=task.check_mode)
