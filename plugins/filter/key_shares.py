# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the key shares that the operator pasted."""

from __future__ import annotations

DOCUMENTATION = r"""
name: key_shares
short_description: (Internal) Read key shares from a list, a line, or the output of operator init
version_added: 1.1.0
description:
  - The filter accepts the output of C(operator init) as text, JSON or YAML. It ignores the root token.
  - An invalid share is an error, which names its position and not its value.
author: the custodes.security_dr authors (@custodes)
positional: source
options:
  _input:
    description: Key shares in a string, a list or a dictionary.
    type: raw
    required: true
  source:
    description: Name of the variable, for the error message.
    type: str
    default: key_shares
"""

EXAMPLES = r"""
- name: Read the key shares from the saved output
  ansible.builtin.set_fact:
    shares: "{{ init_output | custodes.security_dr.key_shares('init_output') }}"
  no_log: true
"""

RETURN = r"""
_value:
  description: Distinct key shares.
  type: list
  elements: str
"""

from collections.abc import Callable
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.key_shares import parse_key_shares


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"key_shares": parse_key_shares}
