# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Merge a role's default into a dictionary as ``hash_behaviour=merge`` does, unless the dictionary is empty."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

DOCUMENTATION = r"""
name: _merged_default
short_description: (Internal) Merge a default into a dictionary that is not empty
description:
  - With C(hash_behaviour=merge), Ansible merges an empty dictionary with a role's default, so it cannot turn the
    default off. Ansible does not merge a default that is a template. The role uses this filter instead.
  - This filter is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
positional: default, hash_behaviour
options:
  _input:
    description: Value of the variable.
    type: dict
    required: true
  default:
    description: Default of the variable, without nested dictionaries.
    type: dict
    required: true
  hash_behaviour:
    description: Value of Ansible's setting.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Show the result
  ansible.builtin.debug:
    msg: "{{ {'a': 1} | custodes.security_dr._merged_default({'b': 2}, 'merge') }}"
"""

RETURN = r"""
_value:
  description: Value for the role.
  type: dict
"""


def merged_default(value: object, default: Mapping[str, Any], hash_behaviour: str) -> object:
    """Return the value for the role."""
    if hash_behaviour == "merge" and value and isinstance(value, Mapping):
        return {**default, **value}
    return value


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"_merged_default": merged_default}
