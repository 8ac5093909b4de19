# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Warn about inventory files that Ansible misreads."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.inventory_files import find_problems

DOCUMENTATION = r"""
name: _inventory_problems
short_description: Warn about inventory files that Ansible misreads
description:
  - Finds a byte order mark, UTF-16 and invisible characters, and shows a warning for each file.
  - This filter is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
options:
  _input:
    description: Inventory sources.
    type: list
    elements: str
    required: true
"""

EXAMPLES = r"""
- name: Show the result
  ansible.builtin.debug:
    msg: "{{ ['hosts.ini'] | custodes.security_dr._inventory_problems }}"
"""

RETURN = r"""
_value:
  description: Text of the warnings.
  type: list
  elements: str
"""


def inventory_problems(sources: Iterable[str]) -> list[str]:
    """Show and return the problems."""
    problems = find_problems(map(str, sources))
    for problem in problems:
        Display().warning(problem)
    return problems


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"_inventory_problems": inventory_problems}
