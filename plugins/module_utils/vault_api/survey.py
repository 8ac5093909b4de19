# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send many optional requests to a cluster, within a time limit. Source: Vault's API documentation."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any, TypeVar

from ..base.errors import VaultApiError, VaultUnreachableError
from ..net.deadline import TIMEOUTS_PER_REQUEST, SlowResponseError, finish_in_time
from .client import VaultClient
from .listing import Entries, list_entries

_Result = TypeVar("_Result")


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

    def read_start(self, path: str) -> bytes:
        """Return the first chunk of a response that is not JSON, and discard the rest."""

        def read() -> bytes:
            with self._client.download(path, self._client.connection.timeout) as chunks:
                return next(filter(None, chunks), b"")

        return self._send(read)

    def write(self, path: str, **body: str) -> dict[str, Any]:
        """Return the ``data`` of a POST request."""
        return self._request("POST", path, json=body)

    def keys(self, path: str) -> Entries:
        """Return the entries below a path."""
        url = self._client.connection.url
        return list_entries(lambda name, query: self._request("GET", name, params=query), path, url)

    def mounts(self, namespace: str = "") -> list[dict[str, Any]]:
        """Return all secrets engines and auth methods, each with its full ``path``. A `namespace` ends with a slash."""
        tables = {
            namespace: self.read(f"{namespace}sys/mounts"),
            f"{namespace}auth/": self.read(f"{namespace}sys/auth"),
        }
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
        response = self._send(partial(self._client.request, method, path, **options))
        return dict(response.get("data") or {})

    def _send(self, request: Callable[[], _Result]) -> _Result:
        self._sleep(0)
        return request()


class StrictSurvey(Survey):
    """A survey that also abandons a running request at its time limit."""

    def _send(self, request: Callable[[], _Result]) -> _Result:
        self._sleep(0)
        remaining = self._deadline - time.monotonic()
        try:
            return finish_in_time(request, remaining / TIMEOUTS_PER_REQUEST)
        except SlowResponseError as error:
            raise VaultUnreachableError(f"The time limit of {self._time_limit:g} s was reached.") from error
        except OSError as error:
            raise VaultUnreachableError(f"A request failed: {error}.") from error
