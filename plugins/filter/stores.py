# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Convert snapshot stores to dictionaries."""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import Any

from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path

DOCUMENTATION = r"""
name: stores
short_description: (Internal) Convert snapshot stores to a list of dictionaries
version_added: 1.1.0
description:
  - Roles and playbooks use this filter before they read or add an option of a store.
  - C(docs/reference/snapshot-stores.md) lists the forms of a store.
author: the custodes.security_dr authors (@custodes)
positional: name
options:
  _input:
    description: URL, path or dictionary of a store, or a list of them.
    type: raw
    required: true
  name:
    description: Name of the variable, for error messages.
    type: str
    default: stores
  controller:
    description: Whether paths are on the controller. If so, the filter makes them absolute.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Show the bucket and the prefix
  ansible.builtin.debug:
    msg: "{{ 's3://example-vault-backups/production' | custodes.security_dr.stores }}"
"""

RETURN = r"""
_value:
  description: Options of each store. The list is empty if the input is empty.
  type: list
  elements: dict
"""


def stores(value: object, name: str = "stores", controller: bool = False) -> list[dict[str, Any]]:
    """Return the options of each store."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
    from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.options import parse_stores
    from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.prefixes import (
        describe_stray_character,
    )
    from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state

    found = parse_stores(value, name, (lambda path: controller_path(os.path.expandvars(path))) if controller else None)
    for store in found:
        if problem := describe_stray_character(store, name):
            run_state.report(Note(problem))
    return found


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., list[dict[str, Any]]]]:
        """Return the filter by its name."""
        return {"stores": stores}
