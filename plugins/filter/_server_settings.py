# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the settings that the role vault_server needs from a server's configuration."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultConfigError

DOCUMENTATION = r"""
name: _server_settings
short_description: (Internal) Read settings from the configuration of a server
description:
  - Parses HCL or JSON as Vault and OpenBao do. The result has no secrets.
  - This filter is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
positional: name
options:
  _input:
    description: Text of the configuration.
    type: str
    required: true
  name:
    description: File or variable that has the text, for the description of a problem.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Show the result
  ansible.builtin.debug:
    msg: "{{ 'seal transit {}' | custodes.security_dr._server_settings('vault.hcl') }}"
"""

RETURN = r"""
_value:
  description:
    - C(seal_types), C(joins_as_non_voter) and C(has_kms_plugin).
    - C(problem) is the reason why the text cannot be read, or is empty.
  type: dict
"""


def server_settings(text: str | None, name: str) -> dict[str, Any]:
    """Return the settings."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.configuration import (
        Configuration,
        is_true,
    )

    try:
        config, problem = Configuration.parse(str(text or ""), name), ""
    except VaultConfigError as error:
        config, problem = Configuration([]), str(error)
    raft = config.raft_options
    return {
        "problem": problem,
        "seal_types": [seal.type for seal in config.list_seals({})],
        "joins_as_non_voter": is_true(raft.get("retry_join_as_non_voter")),
        "has_kms_plugin": bool(config.kms_plugins),
    }


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"_server_settings": server_settings}
