# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A filter that makes equivalent URLs comparable as text."""

from __future__ import annotations

DOCUMENTATION = r"""
name: spelled_as
short_description: (Internal) Replace URLs with their spelling in another list
version_added: 1.0.0
description:
  - Use this filter before you compare two lists of URLs.
  - Ignores the case of the scheme and the host, a trailing dot of the host, the notation of an IPv6 address, the
    default port of the scheme, and trailing slashes.
  - Does not resolve names, because a name can have different addresses on different hosts.
author: the custodes.security_dr authors (@custodes)
positional: known
options:
  _input:
    description: URLs.
    type: list
    elements: str
    required: true
  known:
    description: URLs in the preferred spelling.
    type: list
    elements: str
    required: true
"""

EXAMPLES = r"""
- name: Show an address as the list of nodes spells it
  ansible.builtin.debug:
    msg: "{{ ['https://Vault.example.com:443/'] | custodes.security_dr.spelled_as(['https://vault.example.com']) }}"
"""

RETURN = r"""
_value:
  description: The input in the same order. A URL without an equivalent in O(known) is unchanged.
  type: list
  elements: str
  sample: [https://vault.example.com]
"""

from collections.abc import Callable
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.addresses import spelled_as


class FilterModule:
    """The filter plugin."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filters by name."""
        return {"spelled_as": spelled_as}
