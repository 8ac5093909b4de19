# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the token of the operator's shell away from a cluster, if the shell is set up for another one."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from ...base.errors import CustodesError, VaultConfigError
from ...net.addresses import normalize_address
from ..client import VaultClient
from ..connection import Connection
from ..environment import read_options
from ..nodes.health import read_health
from .auth import Options, find_token

TOKEN_OPTIONS = ("token", "token_path", "token_file")


def read_cluster_id(options: Mapping[str, Any]) -> str | None:
    """Return the ID of the cluster at an address, or None if that serves no requests. The request has no token."""
    with suppress(CustodesError):
        health = read_health(VaultClient(Connection.from_options({"timeout": 5, **options, "retries": 0})))
        if health.serving:
            return health.cluster_id or ""
    return None


def is_shell_elsewhere(connection: Options, addresses: Sequence[str], environ: Mapping[str, str]) -> bool:
    """Return whether VAULT_ADDR may name another cluster than `connection`, so that the shell's token is for that one.

    Args:
        addresses: further addresses of the cluster, which need not work.
    """
    shell = {name: value for name, value in read_options(environ).items() if value}
    known = [normalize_address(url).rstrip("/") for url in (connection["url"], *addresses)]
    if "url" not in shell or normalize_address(shell["url"]).rstrip("/") in known:
        return False
    cluster_id = read_cluster_id({"ca_cert": connection.get("ca_cert"), **shell})
    return not cluster_id or cluster_id != read_cluster_id(connection)


def require_own_token(connection: Options, addresses: Sequence[str], environ: Mapping[str, str]) -> None:
    """Raise VaultConfigError if a login with these options would take the shell's token to another cluster."""
    uses_shell = connection.get("auth_method", "token") == "token" and not any(map(connection.get, TOKEN_OPTIONS))
    if uses_shell and find_token({}, environ) and is_shell_elsewhere(connection, addresses, environ):
        raise VaultConfigError(
            f"Cannot send your token to {connection['url']}: VAULT_ADDR does not lead to this cluster, so the token "
            "may be for another one. If it is for this cluster, unset VAULT_ADDR. Otherwise, log in to this cluster."
        )


def find_own_token(given: str, node: VaultClient, addresses: Sequence[str], environ: Mapping[str, str]) -> str | None:
    """Return `given`, or else the shell's token for a node that the shell has not chosen. Raises VaultError."""
    options = {**vars(node.connection), "token": given or None}
    require_own_token(options, addresses, environ)
    return find_token(options, environ, node)
