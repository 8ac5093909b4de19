# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize the cluster that has the data of a snapshot, if no manifest and no journal has its ID.

The cluster ID is encrypted in a snapshot, but the storage keys are readable. They contain the random UUID of each
mount that has data. Any token can read the UUIDs of the mounts that it may use.
"""

from __future__ import annotations

import re
from pathlib import Path

from ....base.errors import FileError, RecoveryError
from ....base.untrusted import DataError, check_types
from ....vault_api.client import VaultClient
from ....vault_api.mounts.consistency import avoid_standby_reads
from ....vault_api.nodes.health import read_health
from ...snapshot.rewrite import open_snapshot

_UUID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")


def identify(client: VaultClient, snapshot: Path) -> str | None:
    """Return the ID of the client's cluster if it has the data of the snapshot. Raises CustodesError."""
    node = avoid_standby_reads(client)
    return read_health(node).cluster_id if has_mount_of(node, snapshot) else None


def has_mount_of(client: VaultClient, snapshot: Path) -> bool:
    """Return whether a secrets engine of the cluster has data in the verified snapshot. Raises CustodesError."""
    response = client.request("GET", "sys/internal/ui/mounts")
    try:
        check_types(response, {"data": {"secret": {str: {"uuid": str}}}})
    except DataError as error:
        raise RecoveryError(f"Cannot read the mounts in the response of {client.connection.url}: {error}.") from error
    mounts = ((response.get("data") or {}).get("secret") or {}).values()
    uuids = [mount.get("uuid") or "" for mount in mounts]
    prefixes = [f"logical/{uuid}/".encode() for uuid in uuids if _UUID.fullmatch(uuid)]
    try:
        with open_snapshot(snapshot) as opened:
            return any(prefix in key for key, _value, _size in opened.iter_entries() for prefix in prefixes)
    except OSError as error:
        raise FileError(f"Cannot read the snapshot {snapshot}: {error}.") from error
