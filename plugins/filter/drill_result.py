# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Convert the task results of a drill part to an entry in the drill record."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

DOCUMENTATION = r"""
name: drill_result
short_description: (Internal) Convert task results to the result of a drill part
version_added: 1.0.0
description:
  - The P(custodes.security_dr.dr_drill#role) role uses this filter.
author: the custodes.security_dr authors (@custodes)
options:
  _input:
    description: Result type. One of V(vault), V(logs), V(certificates) or V(alert).
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Show how many seconds an alert took to reach PagerDuty
  ansible.builtin.debug:
    msg: "{{ ('alert' | custodes.security_dr.drill_result(**results)).measured }}"
  vars:
    results: {since: "{{ sent.sent }}", delivery: "{{ receiver_info }}", description: PagerDuty}
"""

RETURN = r"""
_value:
  description: Value for O(custodes.security_dr.drill_part#module:result).
  type: dict
"""


def drill_result(kind: str, **results: Any) -> dict[str, Any]:
    """Return the result of a drill part."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.drill.results import RESULT_BUILDERS

    return RESULT_BUILDERS[kind](**results)


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"drill_result": drill_result}
