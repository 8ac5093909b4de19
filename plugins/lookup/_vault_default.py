# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give roles and playbooks the connection of the command `vault`."""

from __future__ import annotations

DOCUMENTATION = r"""
name: _vault_default
short_description: (Internal) Read the default of a connection option from the environment
description:
  - This lookup is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
options:
  _terms:
    description: Names of options, such as V(url) and V(ca_cert).
    type: list
    elements: str
    required: true
"""

EXAMPLES = r"""
- name: Show the CA file
  ansible.builtin.debug:
    msg: "{{ lookup('custodes.security_dr._vault_default', 'ca_cert') }}"
"""

RETURN = r"""
_raw:
  description: The value of each option, or an empty string.
  type: list
  elements: str
"""

import os
from typing import Any

from ansible.plugins.lookup import LookupBase
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.environment import read_option


class LookupModule(LookupBase):  # type: ignore[misc]
    """See DOCUMENTATION."""

    def run(self, terms: list[str], variables: Any = None, **kwargs: Any) -> list[str]:  # noqa: ARG002
        """Return the value of each option."""
        return [read_option(os.environ, term) or "" for term in terms]
