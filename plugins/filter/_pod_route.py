# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the connection to the selected pods."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from typing import Any

from ansible.errors import AnsibleFilterError
from ansible_collections.custodes.security_dr.plugins.filter._pods import pods
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import controller_connection

DOCUMENTATION = r"""
name: _pod_route
short_description: (Internal) Find the connection to the selected pods
description:
  - This filter is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
positional: long, short
options:
  _input:
    description: Connection options of a playbook.
    type: raw
    required: true
  long:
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
    msg: "{{ {} | custodes.security_dr._pod_route({}, 'vault/vault') }}"
"""

RETURN = r"""
_value:
  description: The options C(url) and C(kubernetes), or an empty dictionary.
  type: dict
"""


def pod_route(options: Mapping[str, Any], long: object, short: object) -> dict[str, Any]:
    """Return the options to add. Only `short` replaces an address without pods. Raises CustodesError."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.environment import read_options
    from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.route import find_route

    own = options.get("kubernetes")
    selected = pods(own or long, short)
    has_direct_address = options.get("url") and not own and not short
    if not selected or has_direct_address:
        return {}
    given = {name: value for name, value in options.items() if value not in ("", None)}
    return find_route(controller_connection({**read_options(os.environ), **given, "kubernetes": selected}))


def _filter(options: Mapping[str, Any], long: object, short: object) -> dict[str, Any]:
    try:
        return pod_route(options, long, short)
    except CustodesError as error:
        raise AnsibleFilterError(str(error)) from None


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"_pod_route": _filter}
