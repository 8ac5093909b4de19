# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The work of the playbook back_up_configuration. docs/reference/backup-rules.md lists the files."""

from __future__ import annotations

import glob
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from ....base.door.marks import FilePath, on_host
from ....base.door.tasks import HostTask
from ....base.errors import CustodesError
from ....services.config import read_config
from ...stores.installed import read_destinations
from ...stores.options import lend_key
from ...stores.spec import Stores
from .configuration_files import DEFAULT_PATHS, collect
from .configuration_snapshots import save

_AGENT_CONFIGS = ("/etc/custodes/snapshot.json", "/etc/custodes/snapshot-*/snapshot.json")


@on_host
def read_key() -> dict[str, Any]:
    """Return the store option log_key of this host's agent as ``key``, or {}. The inventory lacks a generated key."""
    stores = []
    for path in (path for pattern in _AGENT_CONFIGS for path in sorted(glob.glob(pattern))):
        with suppress(CustodesError):
            stores += read_destinations(read_config(path, {}))
    return {"key": lend_key(stores)}


@on_host
def pack(dest: FilePath, paths: Sequence[FilePath] = (), include_keys: bool = False) -> dict[str, Any]:
    """Pack the files of this host, also in check mode. A static seal key or an environment file is never packed.

    Args:
        dest: the archive. It is not encrypted, so its directory must be private.
        paths: more files and directories, as absolute glob patterns.
    """
    return collect(dest, [*DEFAULT_PATHS, *paths], include_keys=include_keys)


@on_host
def store(task: HostTask, stores: Stores, directory: FilePath) -> dict[str, Any]:
    """Encrypt and store the archives HOST.tar.gz in `directory`, unless the newest copy has the same content."""
    return save(stores, Path(directory), task.report, check_mode=task.check_mode)
