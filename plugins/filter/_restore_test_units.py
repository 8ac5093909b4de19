# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give the role vault_restore_test the same units as protect_vault installs."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

DOCUMENTATION = r"""
name: _restore_test_units
short_description: Return the systemd units of the restore test
description:
  - This filter is private to the role C(vault_restore_test), and can change in any release.
author: the custodes.security_dr authors (@custodes)
positional: documentation
options:
  _input:
    description: Variables of the role, without their prefix.
    type: dict
    required: true
  documentation:
    description: URL of the guide.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Show the units
  ansible.builtin.debug:
    msg: "{{ {'timeout': '1h'} | custodes.security_dr._restore_test_units('https://docs.example.com') }}"
"""

RETURN = r"""
_value:
  description: Content of each unit, by its name.
  type: dict
"""


def restore_test_units(variables: Mapping[str, Any], documentation: str) -> dict[str, str]:
    """Return the units. Raises ConfigError."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.protection.restore_test_settings import (
        PREFIX,
        describe_units,
    )

    return describe_units({PREFIX + name: value for name, value in variables.items()}, documentation).format_all()


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"_restore_test_units": restore_test_units}
