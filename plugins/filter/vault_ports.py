# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Return the ports of Vault nodes from their API addresses."""

from __future__ import annotations

DOCUMENTATION = r"""
name: vault_ports
short_description: (Internal) Return the API port and the cluster port of Vault nodes
version_added: 1.0.0
description:
  - The cluster port is the API port plus one, as in Vault's default configuration.
  - For an address without a port, returns the port of its scheme, which clients use, and Vault's default ports.
author: the custodes.security_dr authors (@custodes)
options:
  _input:
    description: API addresses.
    type: list
    elements: str
    required: true
"""

EXAMPLES = r"""
- name: Show the addresses that a restored copy of Vault must not reach
  ansible.builtin.debug:
    msg: "{{ ['https://vault-1.example.com:8200'] | custodes.security_dr.vault_ports }}"
"""

RETURN = r"""
_value:
  description: Ports of the nodes, each with C(host) and C(port).
  type: list
  elements: dict
  sample: [{host: vault-1.example.com, port: 8200}, {host: vault-1.example.com, port: 8201}]
"""

from collections.abc import Callable, Iterable
from typing import Any
from urllib.parse import urlsplit

from ansible.errors import AnsibleFilterError
from ansible_collections.custodes.security_dr.plugins.module_utils.net.addresses import normalize_address


def vault_ports(addresses: Iterable[str]) -> list[dict[str, Any]]:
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


class FilterModule:
    """The filter plugin."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filters by name."""
        return {"vault_ports": vault_ports}
