# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List all entries below a path. No other file sends a LIST request.

With ``pagination_limit`` in a policy, OpenBao shortens a list and does not report it, but denies a request whose
``limit`` is higher. Vault ignores ``limit`` and ``after``, and so do many paths of OpenBao (tested with 2.6.2).
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Optional
from urllib.parse import urlencode

from ..base.errors import VaultApiError, VaultPermissionError
from ..base.untrusted import DataError, check_types
from .responses import invalid_response_error

if TYPE_CHECKING:
    from .client import VaultClient

Entries = dict[str, dict[str, Any]]
"""The ``key_info`` of each key, or an empty dictionary, in the order of the server."""
Read = Callable[[str, str], Optional[Mapping[str, Any]]]
"""Function that sends a GET request for a path and an encoded query, and returns the ``data`` of the response."""

_ALL = 2**31 - 1
_SECRET_IDS = re.compile(r"(^|/)auth/.+/role/[^/]+/secret-id/?$")


def list_entries(read: Read, path: str, endpoint: str = "the server") -> Entries:
    """Return all entries below a path. `endpoint` is for messages. Raises VaultError."""
    entries: Entries = {}

    def read_page(**query: object) -> list[str]:
        try:
            data = read(path, urlencode({"list": "true", **query})) or {}
            check_types(data, {"keys": [str], "key_info": {str: dict}})
        except DataError as error:
            raise invalid_response_error("LIST", path, endpoint, error) from error
        except VaultApiError as error:
            if error.status != 404 or error.errors:
                raise
            return []
        keys, details = list(data.get("keys") or ()), data.get("key_info") or {}
        entries.update({key: details.get(key, {}) for key in keys})
        return keys

    try:
        read_page(limit=_ALL)
    except VaultPermissionError:
        # The limit 0 selects the limit of the policy, and also satisfies a policy that requires this parameter.
        first = page = read_page(limit=0)
        known = 0
        while page and len(entries) > known:
            known = len(entries)
            page = read_page(limit=0, after=page[-1])
        if _SECRET_IDS.search(path):
            _read_by_hash(lambda after: read_page(limit=0, after=after), first)
    return entries


def _read_by_hash(read_after: Callable[[str], list[str]], first: list[str]) -> None:
    """Read pages until they cover a list of secret IDs.

    AppRole returns accessors, but compares ``after`` with the hexadecimal HMACs of the secret IDs, which it does not
    reveal. So bisect the range of HMACs until each page overlaps the next one.
    """
    low, page = 0, first
    ahead: list[tuple[int, list[str]]] = [(16**12, [])]
    while ahead and page and len(page) >= len(first):
        high, following = ahead[-1]
        if high - low == 1 or (following and following[0] in page):
            low, page = ahead.pop()
        else:
            middle = (low + high) // 2
            ahead.append((middle, read_after(f"{middle:012x}")))


def list_keys(client: VaultClient, path: str) -> list[str]:
    """Return all keys below a path. A mount that does not exist has none. Raises VaultError."""

    def read(name: str, query: str) -> Any:
        return client.request("GET", name, params=query).get("data")

    try:
        return list(list_entries(read, path, client.connection.url))
    except VaultApiError as error:
        if error.status == 404:
            return []
        raise
