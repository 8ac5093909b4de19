# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Return the options of the drill_fault module for a part of a drill."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

DOCUMENTATION = r"""
name: drill_fault_options
short_description: (Internal) Return the options of the fault of a drill part
version_added: 1.1.0
description:
  - The P(custodes.security_dr.dr_drill#role) role uses this filter. The options can contain Alertmanager's password.
author: the custodes.security_dr authors (@custodes)
positional: settings, hostvars
options:
  _input:
    description: Name of the drill part.
    type: str
    required: true
  settings:
    description: Same as O(custodes.security_dr.drill_step#module:settings).
    type: dict
    required: true
  hostvars:
    description: Ansible's variable C(hostvars).
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Show the name of the fault
  ansible.builtin.debug:
    msg: "{{ ('logs' | custodes.security_dr.drill_fault_options(drill_settings, hostvars)).name }}"
"""

RETURN = r"""
_value:
  description: Options for M(custodes.security_dr.drill_fault), without the state.
  type: dict
"""


def drill_fault_options(part: str, settings: Mapping[str, Any], hostvars: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.drill.fault_options import fault_options
    from ansible_collections.custodes.security_dr.plugins.plugin_utils.drill.settings import read_drill_settings

    return fault_options(part, read_drill_settings(settings, hostvars))


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"drill_fault_options": drill_fault_options}
