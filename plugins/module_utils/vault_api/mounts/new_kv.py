# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write to a KV mount that may just have been enabled."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...base.errors import VaultApiError
from ...base.waiting import attempts
from ..client import VaultClient

_UPGRADE_SECONDS = 30


def write_when_ready(client: VaultClient, path: str, body: Mapping[str, Any]) -> dict[str, Any]:
    """Return the response to a POST request, which a new KV mount refuses for a while. Raises VaultError."""
    for _attempt in attempts(_UPGRADE_SECONDS, 0.1):
        try:
            return client.request("POST", path, json=dict(body))
        except VaultApiError as error:
            if error.status != 400:
                raise
            refusal = error
    raise refusal
