# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Select the pods of a Vault cluster."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.selection import (
    VARIABLES,
    select_pods,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import controller_kubeconfig

DOCUMENTATION = r"""
name: _pods
short_description: (Internal) Select the pods of a Vault cluster
description:
  - This filter is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
positional: short
options:
  _input:
    description: Value of C(vault_recovery_kubernetes).
    type: raw
    required: true
  short:
    description: Value of C(vault_kubernetes).
    type: raw
    required: true
"""

EXAMPLES = r"""
- name: Show the result
  ansible.builtin.debug:
    msg: "{{ {} | custodes.security_dr._pods('vault/vault') }}"
"""

RETURN = r"""
_value:
  description: The option C(kubernetes) of the Vault modules, or an empty dictionary.
  type: dict
"""


def pods(long: object, short: object) -> dict[str, Any]:
    """Return the selection with an absolute kubeconfig. Raises ConfigError and ValueError."""
    return controller_kubeconfig(select_pods(long, short))


def read_pods(variables: Mapping[str, Any]) -> dict[str, Any]:
    """Return `pods` for the evaluated variables of a host."""
    return pods(*map(variables.get, VARIABLES))


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"_pods": pods}
