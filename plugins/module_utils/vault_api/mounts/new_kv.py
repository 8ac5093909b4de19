# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write to a KV mount that may just have been enabled."""

from __future__ import annotations

import time
from collections.abc import Mapping
from typing import Any

from ...base.errors import VaultApiError
from ..client import VaultClient

_UPGRADE_SECONDS = 30


def write_when_ready(client: VaultClient, path: str, body: Mapping[str, Any]) -> None:
    """Send a POST request. A new KV mount refuses requests until it has prepared its storage. Raises VaultError."""
    deadline = time.monotonic() + _UPGRADE_SECONDS
    while True:
        try:
            client.request("POST", path, json=dict(body))
        except VaultApiError as error:
            if error.status != 400 or time.monotonic() > deadline:
                raise
            time.sleep(0.1)
        else:
            return
