# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find secrets inside ordinary variables."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import find_inline_secrets

DOCUMENTATION = r"""
name: inline_secrets
short_description: (Internal) List the locations of secrets in a value
version_added: 1.0.0
description:
  - Roles use this filter to refuse a secret before they write it to a file that other users can read.
  - The filter recognizes keys such as C(password) and C(secret_id), credentials in URLs and headers, private keys, and
    command arguments such as C(--token VALUE), also inside escaped JSON. It does not recognize a secret that has an
    ordinary name.
author: the custodes.security_dr authors (@custodes)
options:
  _input:
    description: Dictionary to search. Its values may be text, commands, lists and dictionaries.
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Fail if the settings contain a secret
  ansible.builtin.assert:
    that: settings | custodes.security_dr.inline_secrets | length == 0
"""

RETURN = r"""
_value:
  description: Locations of the secrets, such as C(vault.secret_id), without their values.
  type: list
  elements: str
"""


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[[Any], list[str]]]:
        """Return the filter by its name."""
        return {"inline_secrets": find_inline_secrets}
