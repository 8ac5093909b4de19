# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The earlier name and arguments of the drill_result filter."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ansible.utils.display import Display

DOCUMENTATION = r"""
name: drill_told
short_description: (Internal) Convert task results to the result of a drill part (deprecated)
version_added: 1.0.0
description:
  - Deprecated. Use P(custodes.security_dr.drill_result#filter).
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
    msg: "{{ ('alert' | custodes.security_dr.drill_told(**results)).measured }}"
  vars:
    results: {since: 100, arrived: {arrived_at: 103, alert_id: Q1}, what: PagerDuty}
"""

RETURN = r"""
_value:
  description: Value for O(custodes.security_dr.drill_part#module:result).
  type: dict
"""

_ARGUMENTS = {
    "arrived": "delivery",
    "name": "backend",
    "refused": "failed_renewal",
    "seen": "searches",
    "tried": "attempts",
    "what": "description",
}


def drill_told(kind: str, **results: Any) -> dict[str, Any]:
    """Return the result of a drill part."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.drill.results import RESULT_BUILDERS

    Display().deprecated("The filter drill_told is deprecated. Use drill_result.", date="9999-12-31")
    arguments = {_ARGUMENTS.get(name, name): value for name, value in results.items()}
    if kind != "certificates":
        return RESULT_BUILDERS[kind](**arguments)
    # These certificates need only a serial number, and they include the ones that were not renewed.
    serials = {entry["serial"] for entry in arguments.pop("after")} - {entry["serial"] for entry in results["before"]}
    result = RESULT_BUILDERS[kind](**arguments, renewed=[])
    return {**result, "evidence": [*result["evidence"], f"new serial {', '.join(sorted(serials))}"]}


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"drill_told": drill_told}
