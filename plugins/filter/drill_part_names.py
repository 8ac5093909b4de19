# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replace earlier names of drill parts with today's names."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.renamed import DRILL_PARTS

DOCUMENTATION = r"""
name: drill_part_names
short_description: (Internal) Replace earlier names of drill parts with today's names
version_added: 1.1.0
description:
  - The P(custodes.security_dr.dr_drill#role) role uses this filter.
  - It prints a deprecation warning for an earlier name.
author: the custodes.security_dr authors (@custodes)
options:
  _input:
    description: Names of drill parts, or tags.
    type: list
    elements: str
    required: true
"""

EXAMPLES = r"""
- name: Show the drill parts that a list selects
  ansible.builtin.debug:
    msg: "{{ ['logs', 'monitoring'] | custodes.security_dr.drill_part_names }}"
"""

RETURN = r"""
_value:
  description: Today's names, without duplicates.
  type: list
  elements: str
"""


def drill_part_names(names: list[str]) -> list[str]:
    """Return today's names."""
    for name in DRILL_PARTS.keys() & names:
        Display().deprecated(f"The drill part {name} is deprecated. Use {DRILL_PARTS[name]}.", date="9999-12-31")
    return list(dict.fromkeys(DRILL_PARTS.get(name, name) for name in names))


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"drill_part_names": drill_part_names}
