# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Operations on a node: initialize, unseal, step down, promote.

Keys are only arguments and return values. Messages and exceptions never contain a key.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Optional

from ...base import activity
from ...base.errors import (
    Code,
    VaultApiError,
    VaultAuthError,
    VaultConfigError,
    VaultError,
    VaultPermissionError,
    VaultUnreachableError,
)
from ...base.text import shorten_output
from ...base.waiting import attempts, poll
from ..cli import format_command
from ..client import VaultClient
from ..products import OPENBAO, seal_type
from .health import PERMANENT_NON_VOTERS, read_autopilot

_MIGRATING = "does not match expected type"
_REPEAT_PROMOTION_SECONDS = 5.0
"""OpenBao loses an accepted promotion if autopilot reloads the stored list of non-voters at the same moment."""


@activity.waiting("for the first election, which takes 5 to 10 s")
def initialize(
    client: VaultClient,
    shares: int,
    threshold: int,
    pgp_keys: Optional[Sequence[str]] = None,
    root_token_pgp_key: Optional[str] = None,
) -> dict[str, Any]:
    """Initialize the cluster. If it uses auto-unseal, the key shares are recovery key shares.

    Returns:
        The output of ``vault operator init -format=json``, without the hexadecimal copies of the keys.

    Raises:
        VaultConfigError: the threshold is not valid for this number of key shares.
        VaultApiError: the cluster is already initialized, or the request failed.
        VaultUnreachableError: there was no response. The node may be initialized, and its keys are then lost.
    """
    if not 1 <= threshold <= shares or (shares > 1 and threshold == 1):
        raise VaultConfigError(
            f"The threshold {threshold} is not valid for {shares} key shares. It has to be between 2 and the number "
            "of key shares. With a single key share, it has to be 1."
        )
    if pgp_keys and len(pgp_keys) != shares:
        raise VaultConfigError(
            f"There are {len(pgp_keys)} PGP keys for {shares} key shares. Set one PGP key for each key share."
        )
    seal = client.request("GET", "sys/seal-status")
    kind = "secret" if seal_type(seal) == "shamir" else "recovery"
    body: dict[str, Any] = {f"{kind}_shares": shares, f"{kind}_threshold": threshold}
    if pgp_keys:
        body["pgp_keys" if kind == "secret" else "recovery_pgp_keys"] = list(pgp_keys)
    if root_token_pgp_key:
        body["root_token_pgp_key"] = root_token_pgp_key
    try:
        response = client.request("PUT", "sys/init", json=body)
    except VaultUnreachableError as error:
        raise VaultUnreachableError(
            f"{error} No keys were received. If the node is now hung or initialized, kill Vault on it, move its data "
            "directory aside, and start Vault before you try again."
        ) from None
    keys = response.get("recovery_keys_base64") or response.get("keys_base64") or []
    auto_unseal = bool(response.get("recovery_keys_base64"))
    return {
        "unseal_keys_b64": [] if auto_unseal else keys,
        "unseal_shares": 1 if auto_unseal else shares,
        "unseal_threshold": 1 if auto_unseal else threshold,
        "recovery_keys_b64": keys if auto_unseal else [],
        "recovery_keys_shares": shares if auto_unseal else 0,
        "recovery_keys_threshold": threshold if auto_unseal else 0,
        "root_token": response.get("root_token"),
    }


def is_initialized(client: VaultClient) -> bool:
    """Return whether the node belongs to an initialized cluster. Raises VaultError."""
    return bool(client.request("GET", "sys/init").get("initialized"))


@activity.waiting("for a node to join")
def wait_initialized(
    client: VaultClient,
    timeout: float,
    sleep: Callable[[float], None] = time.sleep,
    monotonic: Callable[[], float] = time.monotonic,
) -> None:
    """Wait up to `timeout` seconds for a fresh node to join its cluster. Raises VaultError."""
    poll(lambda: is_initialized(client), timeout, 0.25, sleep, monotonic)


def seal_status(client: VaultClient) -> dict[str, Any]:
    """Return Vault's seal status without its nonce. Raises VaultError."""
    status = client.request("GET", "sys/seal-status")
    status.pop("nonce", None)
    return status


@activity.waiting("for a node to unseal")
def unseal(
    client: VaultClient, key_shares: Sequence[str], migrate: bool = False, reset: bool = False
) -> dict[str, Any]:
    """Send key shares until the node is unsealed or all are used.

    Args:
        key_shares: unseal key shares. If `migrate` is set, the key shares of the old seal.
        migrate: whether the key shares are for a seal migration that was initiated in the node's configuration.
        reset: discard the key shares that were sent before.

    Returns:
        The seal status after the last key share.

    Raises:
        VaultConfigError: a key share is invalid, or the key shares belong to another cluster.
        VaultError: a request failed.
    """
    status = seal_status(client)
    if not status.get("sealed"):
        return status
    if not status.get("initialized"):
        raise VaultApiError(
            f"{client.connection.url} is not initialized, so it cannot be unsealed. If its cluster exists, do not "
            "initialize this node, because that creates a second cluster. Check retry_join in the node's configuration "
            "and read its log, or run 'vault operator raft join' on it.",
            501,
        )
    if reset and status.get("progress"):
        client.request("PUT", "sys/unseal", json={"reset": True})
    for number, share in enumerate(key_shares, 1):
        try:
            status = client.request("PUT", "sys/unseal", json={"key": share, "migrate": migrate})
        except VaultApiError as error:
            if migrate and _MIGRATING in str(error):
                break
            if not error.errors:
                raise
            raise VaultConfigError(
                f"{client.connection.url} refused key share {number} of {len(key_shares)} ({format_errors(error)}). "
                "Check that the key shares belong to this cluster and to the node's current seal, and that you "
                "supplied enough distinct shares. "
                "After a restore, use the key shares that were valid when the snapshot was taken."
            ).with_code(Code.KEY_SHARE_REFUSED) from None
        # Stop when the progress is 0, which means that Vault has enough key shares. A joining node stays sealed for
        # one more second. A key share sent during that second would start a new unseal attempt.
        if not status.get("sealed") or not status.get("progress"):
            break
    return _wait_for_migration(client) if migrate else seal_status(client)


def _wait_for_migration(client: VaultClient) -> dict[str, Any]:
    """Wait for the seal status. OpenBao cannot report it between the unseal and the migration (tested with 2.6.2)."""
    for _attempt in attempts(client.connection.timeout, 0.1):
        try:
            return seal_status(client)
        except VaultApiError as error:
            if _MIGRATING not in str(error):
                raise
            refusal = error
    raise refusal


def format_errors(error: VaultApiError) -> str:
    """Return Vault's error messages in one line."""
    return shorten_output("; ".join(error.errors)) or f"HTTP {error.status}"


def is_token_valid(client: VaultClient) -> bool:
    """Return whether the client's token is valid. Raises VaultError if the server cannot be queried."""
    try:
        client.request("GET", "auth/token/lookup-self")
    except (VaultAuthError, VaultPermissionError):
        return False
    return True


def find_missing_permissions(client: VaultClient, needed: Mapping[str, str]) -> dict[str, str]:
    """Return the paths, with their capabilities such as ``read sudo``, that the token lacks. Raises VaultError."""
    granted = client.request("POST", "sys/capabilities-self", json={"paths": list(needed)}).get("data") or {}
    return {
        path: allowed
        for path, allowed in needed.items()
        if "root" not in granted.get(path, ()) and not set(allowed.split()) <= set(granted.get(path, ()))
    }


def revoke(client: VaultClient) -> bool:
    """Revoke the client's own token. Return False if it was no longer valid."""
    try:
        client.request("POST", "auth/token/revoke-self")
    except (VaultAuthError, VaultPermissionError):
        return False
    return True


@activity.waiting("for a new leader")
def step_down(
    client: VaultClient,
    timeout: float,
    sleep: Callable[[float], None] = time.sleep,
    monotonic: Callable[[], float] = time.monotonic,
) -> str:
    """Make the leader step down, and wait until it reports the new leader.

    Args:
        timeout: seconds to wait for the new leader. Vault excludes the old leader from the election for 10 s.

    Returns:
        The address of the new leader.

    Raises:
        VaultUnreachableError: there was no new leader before the timeout.
        VaultError: the request failed, for example because the token has no permission.
    """
    # If a listener redacts addresses, only a redirect reveals the leader's address. The redirect may briefly point to
    # the old leader.
    old_leader = client.connection.url
    # If api_addr is a load balancer, only the cluster address differs between the nodes.
    old_cluster_address = client.request("GET", "sys/leader").get("leader_cluster_address") or None
    client.request("PUT", "sys/step-down")
    for _attempt in attempts(timeout, 0.1, sleep, monotonic):
        response = client.request("GET", "sys/leader")
        is_old = old_cluster_address and response.get("leader_cluster_address") == old_cluster_address
        if not (response.get("is_self") or is_old):
            address = str(response.get("leader_address") or "") or client.leader_from_redirect()
            if address and address.rstrip("/") != old_leader.rstrip("/"):
                return address
    raise VaultUnreachableError(
        f"{client.connection.url} stepped down, but there is no new leader after {timeout:g} s. Read the logs "
        "of the other nodes: at least one of them must be an unsealed voter."
    )


@activity.waiting("for the nodes to become voters")
def promote(
    client: VaultClient,
    node_ids: Sequence[str],
    timeout: float,
    sleep: Callable[[float], None] = time.sleep,
    monotonic: Callable[[], float] = time.monotonic,
) -> list[str]:
    """Remove nodes from OpenBao's stored list of permanent non-voters, and wait until autopilot reports that.

    Autopilot demotes every node on that list, even if a peers.json has made it a voter. If the token cannot read the
    autopilot state, the function sends the request for every node and does not wait.

    Returns:
        The IDs of the nodes that were on the list.

    Raises:
        VaultError: a request failed, or autopilot did not report the change within `timeout` seconds.
    """
    promoted: dict[str, float] = {}
    for _attempt in attempts(timeout, 0.2, sleep, monotonic):
        autopilot = read_autopilot(client)
        types = {server["id"]: server["node_type"] for server in autopilot["servers"]} if autopilot else {}
        listed = [name for name in node_ids if autopilot is None or types.get(name) in PERMANENT_NON_VOTERS]
        for name in listed:
            try:
                if name not in promoted or monotonic() > promoted[name] + _REPEAT_PROMOTION_SECONDS:
                    client.request("POST", "sys/storage/raft/promote", json={"server_id": name})
                    promoted[name] = monotonic()
            except VaultError as error:
                if error.cause is Code.NOT_RAFT:
                    raise
                if "server is not a non-voter" in str(error):
                    continue
                remaining = (other for other in listed if other not in promoted)
                commands = (format_command("operator raft promote", other, product=OPENBAO) for other in remaining)
                raise VaultError(
                    f"Cannot promote {name}: {str(error).rstrip('.')}. Promoted: {', '.join(promoted) or 'no node'}. "
                    "If a node is a permanent non-voter, autopilot demotes it. With a token that has 'update' on "
                    f"sys/storage/raft/promote, run '{'; '.join(filter(None, commands))}'"
                ) from None
        # A new leader lists no nodes at first.
        pending = [name for name in node_ids if name in listed or name not in types]
        if autopilot is None or not pending:
            return list(promoted)
    raise VaultUnreachableError(
        f"Autopilot does not list {', '.join(pending)} with the node type 'voter' after {timeout:g} s. "
        f"Promoted: {', '.join(promoted) or 'no node'}. Compare the IDs with 'bao operator raft autopilot "
        "state'."
    )
