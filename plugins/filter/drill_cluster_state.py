# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the state file that a drill keeps while the DR cluster holds restored data."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

DOCUMENTATION = r"""
name: drill_cluster_state
short_description: (Internal) Read the state of the DR cluster that a drill has saved
version_added: 1.1.0
description:
  - The P(custodes.security_dr.dr_drill#role) role keeps this file while the DR cluster may hold restored data.
author: the custodes.security_dr authors (@custodes)
positional: initial
options:
  _input:
    description: Path to the state file on the controller.
    type: str
    required: true
  initial:
    description: State to return if the file does not exist.
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Show the hosts on which a killed drill left restored data
  ansible.builtin.debug:
    msg: "{{ ('dr-drills/dr-cluster.restored' | custodes.security_dr.drill_cluster_state({'hosts': ''})).hosts }}"
"""

RETURN = r"""
_value:
  description: The C(hosts) of the DR cluster, the C(cluster_id) of the restored copy, and the C(recovery) directory.
  type: dict
"""


def drill_cluster_state(path: str, initial: Mapping[str, Any]) -> dict[str, Any]:
    """Return the saved state. Raises FileError if the file is damaged or has an unknown version."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.drill.dr_cluster import read_state

    return dict(read_state(Path(path)) or initial)


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"drill_cluster_state": drill_cluster_state}
