# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send many optional requests to a cluster, within a time limit. Source: Vault's API documentation."""

from __future__ import annotations

import time
from dataclasses import replace
from typing import Any

from ..base.errors import VaultApiError, VaultUnreachableError
from .client import VaultClient
from .listing import Entries, list_entries


class Survey:
    """Access to the root namespace with the token of a client. Every method raises VaultError.

    Args:
        client: a client with a token.
        time_limit: seconds after which no further request is sent.
    """

    def __init__(self, client: VaultClient, time_limit: float = 30.0) -> None:
        connection = replace(client.connection, namespace=None, timeout=min(client.connection.timeout, 10.0))
        self._client = VaultClient(connection, client.token, self._sleep)
        self._time_limit = time_limit
        self._deadline = time.monotonic() + time_limit

    def read(self, path: str, **query: str) -> dict[str, Any]:
        """Return the ``data`` of a GET request."""
        return self._request("GET", path, params=query)

    def write(self, path: str, **body: str) -> dict[str, Any]:
        """Return the ``data`` of a POST request."""
        return self._request("POST", path, json=body)

    def keys(self, path: str) -> Entries:
        """Return the entries below a path."""
        url = self._client.connection.url
        return list_entries(lambda name, query: self._request("GET", name, params=query), path, url)

    def mounts(self) -> list[dict[str, Any]]:
        """Return all secrets engines and auth methods, each with its full ``path``."""
        tables = {"": self.read("sys/mounts"), "auth/": self.read("sys/auth")}
        return [
            {**mount, "type": mount.get("type") or "", "path": prefix + path}
            for prefix, table in tables.items()
            for path, mount in table.items()
        ]

    def lease_ids(self, path: str) -> list[str]:
        """Return the IDs of the leases that a path has issued."""
        return [f"{path}/{key}" for key in self.keys(f"sys/leases/lookup/{path}") if not key.endswith("/")]

    def lease(self, lease_id: str) -> dict[str, Any] | None:
        """Return the timestamps and the TTL of a lease, or None if it no longer exists."""
        try:
            return self.write("sys/leases/lookup", lease_id=lease_id)
        except VaultApiError as error:
            if "invalid lease" in str(error):
                return None
            raise

    def _sleep(self, seconds: float) -> None:
        """Wait before a request or a retry, unless that exceeds the time limit."""
        if time.monotonic() + seconds > self._deadline:
            raise VaultUnreachableError(f"The time limit of {self._time_limit:g} s was reached.")
        time.sleep(seconds)

    def _request(self, method: str, path: str, **options: Any) -> dict[str, Any]:
        self._sleep(0)
        return dict(self._client.request(method, path, **options).get("data") or {})
