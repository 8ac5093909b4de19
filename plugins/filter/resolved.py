# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A filter that resolves host names on the controller, for hosts that use different name servers or have no DNS."""

from __future__ import annotations

DOCUMENTATION = r"""
name: resolved
short_description: (Internal) Resolve host names on the controller
version_added: 1.0.0
description:
  - For each target, returns one entry for the host name and one for each resolved address.
  - Fails if the controller cannot resolve a name, because a failed connection to that name would not prove isolation.
author: the custodes.security_dr authors (@custodes)
options:
  _input:
    description: List of dictionaries with C(host) and C(port).
    type: list
    elements: dict
    required: true
"""

EXAMPLES = r"""
- name: List the addresses that a host must not reach
  ansible.builtin.debug:
    msg: "{{ [{'host': 'db-1.example.com', 'port': 5432}] | custodes.security_dr.resolved }}"
"""

RETURN = r"""
_value:
  description: Copies of the input dictionaries, with an added C(address) key. Each target appears once with its host
    name and once for each resolved address.
  type: list
  elements: dict
  sample:
    - {host: db-1.example.com, port: 5432, address: db-1.example.com}
    - {host: db-1.example.com, port: 5432, address: 192.0.2.7}
"""

import socket
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from ansible.errors import AnsibleFilterError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import hide_url


def resolved(targets: Iterable[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Return one entry for the host name of each target, and one entry for each resolved address."""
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


class FilterModule:
    """The filter plugin."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filters by name."""
        return {"resolved": resolved}
