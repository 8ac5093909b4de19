# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep Ansible from reading the name of a host as a pattern."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.patterns import protect_names
from jinja2 import pass_context
from jinja2.runtime import Context

DOCUMENTATION = r"""
name: _hosts
short_description: (Internal) Turn host names and patterns into patterns
description:
  - This filter is private to the collection, and can change in any release.
  - The name of an inventory host means only that host, even if it has a blank, a colon or a wildcard.
author: the custodes.security_dr authors (@custodes)
options:
  _input:
    description: A name or a pattern, or a list of them.
    type: raw
    required: true
"""

EXAMPLES = r"""
- name: Show the result
  ansible.builtin.debug:
    msg: "{{ ['Web Server 1', 'vault:!vault-1'] | custodes.security_dr._hosts }}"
"""

RETURN = r"""
_value:
  description: Patterns for the keyword C(hosts), or for the lookup C(inventory_hostnames).
  type: list
  elements: str
"""


@pass_context
def hosts(context: Context, terms: object) -> list[str]:
    """Return the patterns."""
    listed = terms if isinstance(terms, Iterable) and not isinstance(terms, str) else [terms]
    return protect_names(map(str, listed), context["groups"]["all"])


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"_hosts": hosts}
