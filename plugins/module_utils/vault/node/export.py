# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Put a snapshot where the controller can copy it from: the staged copy of a standby, or the last one of a leader.

The file belongs to the user of the connection, because Ansible copies root's files only through memory.
"""

from __future__ import annotations

import shutil
import socket
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO, Any

from ...base.disk.files import explain, new_file, read_json
from ...base.disk.paths import discard_tree, make_temporary_directory, open_for_reading, set_owner, set_up_directory
from ...base.errors import FileError, RecoveryError
from ...base.untrusted import DataError, check_types
from ...net import transport
from ...net.tls import create_tls_context
from ...vault_api.sites.record import STAGE_DIRECTORY

LAST_SNAPSHOT = "last.snap"
_PARENT = "/var/tmp"  # noqa: S108 - the name of the directory in it is random
_CONNECT_SECONDS = 30
_STAGED = {"taken_at": str, "index": int, "cluster_id": str, "passport": {"key_id": str}}


def find_staged() -> dict[str, Any] | None:
    """Return the name and the main facts of the newest staged snapshot, or None."""
    found = []
    for file in Path(STAGE_DIRECTORY).glob("*.json"):
        with suppress(OSError, FileError, DataError):
            check_types(manifest := read_json(file), _STAGED)
            if manifest.get("taken_at") and file.with_suffix("").is_file():
                facts = {"key_id": (manifest.get("passport") or {}).get("key_id"), "encrypted": "age" in manifest}
                if manifest.get("archives_log") is False:
                    facts["lacks_log"] = True
                found.append({"name": file.stem, **facts, **{name: manifest.get(name) for name in _STAGED}})
    newest = max(found, key=lambda one: str(one["taken_at"]), default=None)
    return newest and {name: value for name, value in newest.items() if name != "passport"}


@contextmanager
def _export(uid: int, files: list[str]) -> Iterator[Callable[[str, IO[bytes]], None]]:
    directory = make_temporary_directory(_PARENT, "custodes-export-")

    def add(name: str, source: IO[bytes]) -> None:
        with new_file(Path(directory, name), sync=False) as file:
            shutil.copyfileobj(source, file, 2**20)
            set_owner(file, uid)
        files.append(f"{directory}/{name}")

    try:
        set_up_directory(directory, 0o711)
        yield add
    except BaseException:
        discard_tree(directory)
        raise


def export_staged(name: str, uid: int) -> list[str]:
    """Return the paths of copies of a staged snapshot and its manifest. Raises FileError."""
    files: list[str] = []
    try:
        with _export(uid, files) as add:
            for file in (name, f"{name}.json"):
                with open_for_reading(Path(STAGE_DIRECTORY, file)) as source:
                    add(file, source)
    except OSError as error:
        raise FileError(f"Cannot copy {name} from {STAGE_DIRECTORY} to {_PARENT}: {explain(error)}.") from error
    return files


def export_last(
    url: str,
    token: str,
    ca_certificates: str | None,
    tls_server_name: str | None,
    uid: int,
    block_others: Callable[[int], object],
) -> list[str]:
    """Take a snapshot of this node, and return its path. The controller verifies it. Raises CustodesError.

    Args:
        block_others: blocks every client but the connection from the given local port.
    """
    files: list[str] = []
    peer = transport.parse_url(f"{url}/v1/sys/storage/raft/snapshot", "url")

    def download(sock: transport.TimedSocket, _peer: transport.Url) -> transport.Response:
        response = transport.start_request(sock, peer, "GET", {"X-Vault-Token": token})
        if response.status == 200:
            with _export(uid, files) as add:
                add(LAST_SNAPSHOT, response)
        return transport.Response(response.status)

    context = create_tls_context(pem=ca_certificates) if peer.scheme == "https" else None
    deadline = transport.Deadline(3600, 600)
    try:
        connection = socket.create_connection((peer.host, peer.port), _CONNECT_SECONDS)
    except OSError as error:
        raise RecoveryError(f"Cannot connect to {peer.address}: {explain(error)}") from error
    with connection:
        block_others(connection.getsockname()[1])
        status = transport.exchange(peer, download, context, deadline, None, tls_server_name, connection).status
    if status != 200:
        raise RecoveryError(f"{url} answered the request for a snapshot with HTTP {status}")
    return files
