# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Normalize an address that the operator pasted."""

from __future__ import annotations

DOCUMENTATION = r"""
name: server_address
short_description: (Internal) Remove the path of a web page or an API endpoint from an address
version_added: 1.1.0
description:
  - The filter removes blanks, a trailing slash, and a path such as C(/ui) or C(/v1/sys/health). A path prefix stays.
author: the custodes.security_dr authors (@custodes)
positional: server
options:
  _input:
    description: Address of the server.
    type: str
    required: true
  server:
    description: Type of the server.
    type: str
    choices: [vault, prometheus, alertmanager]
    default: vault
"""

EXAMPLES = r"""
- name: Show the address of a node
  ansible.builtin.debug:
    msg: "{{ 'https://vault.example.com:8200/ui/' | custodes.security_dr.server_address }}"
"""

RETURN = r"""
_value:
  description: Address without a trailing slash.
  type: str
"""

from collections.abc import Callable
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.net.addresses import normalize_address


def server_address(address: str, server: str = "vault") -> str:
    """Return the address without a trailing slash."""
    return normalize_address(str(address), server).rstrip("/")


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"server_address": server_address}
