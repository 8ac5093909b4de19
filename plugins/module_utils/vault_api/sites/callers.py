# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remember the addresses from which the active site reaches the Raft port of a standby.

They show whether a fence would block that site. After its loss, the kernel forgets them within minutes.
"""

from __future__ import annotations

import ipaddress
from contextlib import suppress
from pathlib import Path
from urllib.parse import urlsplit

from ...base.disk.files import read_json, write_json
from ...base.errors import FileError
from ...base.untrusted import DataError, check_types
from ...proc.network import list_tcp_peers
from . import record

_FILE = ".raft-callers"
_RAFT_PORT = 8201


def remember_callers(cluster_address: str) -> None:
    """Store the present callers, if there are any. A failure is left to the failover, which then has a risk."""
    with suppress(OSError, ValueError, FileError):
        callers = _list_connected(cluster_address)
        if callers and callers != _read_remembered():
            write_json(Path(record.STAGE_DIRECTORY, _FILE), {"addresses": callers})


def list_callers(cluster_address: str) -> list[str]:
    """Return the present callers and the remembered ones. `cluster_address` is HOST:PORT, a URL, or empty."""
    return sorted({*_list_connected(cluster_address), *_read_remembered()})


def _list_connected(cluster_address: str) -> list[str]:
    return list_tcp_peers(urlsplit(f"//{cluster_address.rpartition('/')[2]}").port or _RAFT_PORT)


def _read_remembered() -> list[str]:
    with suppress(OSError, ValueError, FileError, DataError):
        content = read_json(Path(record.STAGE_DIRECTORY, _FILE))
        check_types(content, {"addresses": [str]})
        return [str(ipaddress.ip_address(address)) for address in content.get("addresses") or ()]
    return []
