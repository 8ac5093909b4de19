# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the containers of a pod that run a Vault or OpenBao server."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

CONTAINERS = [{"name": str, "image": str, "command": [str], "args": [str]}]
STATUS_SCRIPT = 'exec "$(command -v bao || command -v vault)" status -format=json'
"""Prints the seal status in the container. The exit status is 2 if the server is sealed."""

_SERVER_COMMAND = re.compile(r"(vault|bao)\S*\s+server\b|\bserver\s+(\S+\s+)*-(config|dev)\b")
_SERVER_IMAGE = re.compile(r"(^|/)(vault|openbao)(-enterprise|-ubi|-hsm|-fips)*([:@][^/]*)?$")
_CLIENT_COMMAND = re.compile(r"(^|(vault|bao)\s+)(agent|proxy)\b")


def runs_server(container: Mapping[str, Any]) -> bool:
    """Return whether a container can run a server. The server's image also runs Vault Agent and Vault Proxy."""
    command = " ".join([*(container.get("command") or ()), *(container.get("args") or ())])
    if _SERVER_COMMAND.search(command):
        return True
    return bool(_SERVER_IMAGE.search(container.get("image") or "")) and not _CLIENT_COMMAND.search(command)
