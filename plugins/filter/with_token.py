# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replace a login by the token that the operator has typed."""

from __future__ import annotations

DOCUMENTATION = r"""
name: with_token
short_description: (Internal) Replace the login in the options of a Vault module by a token
version_added: 1.1.0
description:
  - The playbooks use this filter after they have prompted for a token.
author: the custodes.security_dr authors (@custodes)
positional: answer
options:
  _input:
    description: Connection and login options.
    type: dict
    required: true
  answer:
    description: Token. If it is empty, the module looks for the user's token. If it is V(none), the login stays.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Show options that log in with VAULT_TOKEN
  ansible.builtin.debug:
    msg: "{{ {'url': 'https://vault-1:8200', 'auth_method': 'approle'} | custodes.security_dr.with_token('') }}"
"""

RETURN = r"""
_value:
  description: The options.
  type: dict
"""

from collections.abc import Callable, Mapping
from typing import Any


def with_token(options: Mapping[str, Any], answer: str | None) -> dict[str, Any]:
    """Return the options with the token as their login."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import auth

    return auth.with_token(options, answer)


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"with_token": with_token}
