# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prove that a restore replaced the data of a cluster.

The server accepts an upload before it loads the snapshot. If the load fails, the server seals itself, as it does after
a successful restore with other Shamir keys. Only the data shows the result.

The marker is a response-wrapping token that is created just before the upload, so no snapshot contains it. Creating it
needs no additional permission, looking it up needs no login, and it outlives the token that created it.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from ....base.disk.files import read_own_json, write_json
from ....base.errors import Code, FileError, RecoveryError, VaultApiError, VaultError
from ....base.formats import check_format
from ....base.untrusted import DataError, check_types
from ....vault_api.client import VaultClient
from ....vault_api.nodes.health import read_health
from ..engine.journal import MARKER_FILE

FORMAT = 1
TTL = 30 * 86400
"""Lifetime of a marker in seconds. It must still exist when an operator resumes the recovery."""

_WRAPPED_REQUESTS = (("POST", "sys/wrapping/wrap", {"marker": "1"}), ("GET", "sys/storage/raft/configuration", None))
"""The default policy allows the first request. A token for a restore may send the second. Neither returns a secret."""


def issue_marker(nodes: Sequence[VaultClient], seconds: int) -> tuple[str, int]:
    """Return a new marker, and its lifetime in seconds. Raises RecoveryError."""
    leader, *others = _find_active(nodes)
    for method, path, body in _WRAPPED_REQUESTS:
        try:
            response = leader.request(method, path, json=body, headers={"X-Vault-Wrap-TTL": str(seconds)})
            check_types(response, {"wrap_info": {"token": str, "ttl": int}})
            token, ttl = ((response.get("wrap_info") or {}).get(name) for name in ("token", "ttl"))
            # The absence of the marker proves something only if the same lookup finds it now.
            # If several nodes claim to be the leader, the first could invent a token that the real one never had.
            if token and ttl and all(has_marker(node, token) for node in (leader, *others)):
                return token, min(ttl, seconds)
            problem = f"{leader.connection.url} returned no valid wrapping token"
        except (VaultError, DataError) as error:
            problem = f"no marker was created: {error}"
    raise RecoveryError(problem)


def create_marker(nodes: Sequence[VaultClient], directory: Path, now: float) -> str:
    """Create a marker and save it. Return the reason if that is not possible, or an empty string. Raises FileError."""
    marker: dict[str, object]
    try:
        token, ttl = issue_marker(nodes, TTL)
        # Half of the lifetime is a margin for clocks that differ.
        marker = {"token": token, "reliable_until": now + ttl / 2}
    except RecoveryError as error:
        marker = {"problem": str(error)}
    # A failure also replaces the file, because the marker of an earlier restore proves nothing about this restore.
    write_json(directory / MARKER_FILE, {"format": FORMAT, **marker})
    return str(marker.get("problem", ""))


def check_marker(nodes: Sequence[VaultClient], directory: Path, now: float) -> str:
    """Return an empty string if the restore removed the marker, or the reason why that is not known.

    Raises:
        RecoveryError: the cluster still has the marker.
    """
    try:
        marker = read_own_json(directory / MARKER_FILE)
        check_format(marker, directory / MARKER_FILE, FORMAT)
        check_types(marker, {"token": str, "reliable_until": float})
    except FileNotFoundError:
        return f"{directory / MARKER_FILE} does not exist"
    except (FileError, DataError) as error:
        return str(error)
    if not marker.get("token"):
        return str(marker.get("problem") or "there is no marker")
    problem = "the marker may have expired" if now > (marker.get("reliable_until") or 0) else ""
    for node in _find_active(nodes):
        try:
            exists = has_marker(node, marker["token"])
        except VaultError as error:
            problem = f"the lookup of the marker failed: {error}"
            continue
        if exists:
            raise RecoveryError(
                f"The snapshot was not restored: {node.connection.url} still has a marker that was created just before "
                "the upload. The cluster serves its previous data. Search the log of the node that received the "
                "snapshot for 'error while restoring raft snapshot'. Possible causes are a full disk, and a damaged or "
                "forged snapshot. The next run uploads the snapshot again. Select another one if the log rejects it."
            ).with_code(Code.NOT_RESTORED)
    return problem


def _find_active(nodes: Sequence[VaultClient]) -> Sequence[VaultClient]:
    """Return the active nodes, or all nodes if none is active. An OpenBao standby may respond from an old cache."""
    return [node for node in nodes if read_health(node).http_status == 200] or nodes


def has_marker(node: VaultClient, token: str) -> bool:
    """Look up a marker on a new connection, without a login. Raises VaultError."""
    try:
        VaultClient(node.connection).request("POST", "sys/wrapping/lookup", json={"token": token})
    except VaultApiError as error:
        if error.status == 400 and "wrapping token is not valid" in " ".join(error.errors):
            return False
        raise
    return True
