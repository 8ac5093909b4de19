# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the endpoints of production, which a DR cluster must not reach."""

from __future__ import annotations

import socket
from collections.abc import Iterable, Mapping
from typing import Any
from urllib.parse import urlsplit

from ansible.errors import AnsibleFilterError

from ...module_utils.base.door.marks import as_filter
from ...module_utils.base.hiding.redaction import hide_url
from ...module_utils.net.addresses import normalize_address


@as_filter
def list_vault_ports(addresses: Iterable[str]) -> list[dict[str, Any]]:
    """Return the API port and the cluster port of each address."""
    found: list[dict[str, Any]] = []
    for address in addresses:
        parts = urlsplit(normalize_address(address))
        if not parts.hostname:
            raise AnsibleFilterError(
                f"{address!r} is not a valid address of a Vault node: it has no https:// and host. Set vault_api_addr "
                "to https://HOST:PORT."
            )
        ports = (parts.port, parts.port + 1) if parts.port else (80 if parts.scheme == "http" else 443, 8200, 8201)
        found += [{"host": parts.hostname, "port": port} for port in ports]
    return found


@as_filter
def resolve(targets: Iterable[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Return each target with its name as the ``address``, and once more with each of its IP addresses.

    The controller resolves the names, because a DR host may use other name servers or have no DNS.
    """
    found: list[dict[str, Any]] = []
    for target in targets:
        host = str(target["host"])
        try:
            answers = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
        except (OSError, UnicodeError) as error:
            raise AnsibleFilterError(
                f"Cannot resolve {hide_url(host)} on the controller: {error}. Set a name that resolves, or an "
                "address. Otherwise, a failed connection would prove nothing."
            ) from error
        addresses = dict.fromkeys([host, *(str(answer[4][0]) for answer in answers)])
        found += [{**target, "address": address} for address in addresses]
    return found
