# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the stores and the name of a snapshot that a variable names."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path

DOCUMENTATION = r"""
name: snapshot_source
short_description: (Internal) Find the stores and the name of a snapshot
version_added: 1.1.0
description:
  - A URL or a path brings its own store. A name, such as V(latest) or V(2026-12-01/node.snap), uses O(stores).
  - With O(controller), a name is a local file if that exists and O(stores) lack the name.
    The filter reads the stores only if the file exists.
author: the custodes.security_dr authors (@custodes)
positional: name, stores
options:
  _input:
    description: Name, time, URL or path of a snapshot, or the URL or path of a store.
    type: str
    required: true
  name:
    description: Name of the variable, for error messages.
    type: str
    required: true
  stores:
    description: Configured stores, from the filter P(custodes.security_dr.stores#filter).
    type: list
    elements: dict
    required: true
  controller:
    description: Whether paths are on the controller. If so, a path may be relative, and must exist.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Show the store and the name
  ansible.builtin.debug:
    msg: "{{ 's3://example-vault-backups/prod/node.snap' | custodes.security_dr.snapshot_source('snapshot', []) }}"
"""

RETURN = r"""
_value:
  description: The list C(stores) and the name C(snapshot), which is V(latest) if the input is a store.
  type: dict
"""


def snapshot_source(
    value: object, name: str, stores: Sequence[Mapping[str, Any]], controller: bool = False
) -> dict[str, Any]:
    """Return the stores and the name of the snapshot."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.sources import find_source
    from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state

    resolve = controller_path if controller else None
    found, snapshot = find_source(str(value or ""), name, stores, resolve, run_state.report)
    return {"stores": found, "snapshot": snapshot}


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., dict[str, Any]]]:
        """Return the filter by its name."""
        return {"snapshot_source": snapshot_source}
