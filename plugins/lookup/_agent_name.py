# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Name the snapshot agent that protect_vault inspects on a host."""

from __future__ import annotations

DOCUMENTATION = r"""
name: _agent_name
short_description: (Internal) Return C(vault_snapshot_name), or else the name that the recovery kit remembers
description:
  - This lookup is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
"""

EXAMPLES = r"""
- name: Show the name
  ansible.builtin.debug:
    msg: "{{ lookup('custodes.security_dr._agent_name') }}"
"""

RETURN = r"""
_raw:
  description: The name, or an empty string.
  type: list
  elements: str
"""

from pathlib import Path
from typing import Any

from ansible.plugins.lookup import LookupBase
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.for_kit.saved_agent import (
    SavedAgent,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.locked_kit import (
    choose_directory,
    read_agent_settings,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import read_task_variables


class LookupModule(LookupBase):  # type: ignore[misc]
    """See DOCUMENTATION."""

    def run(self, terms: list[str], variables: Any = None, **kwargs: Any) -> list[str]:  # noqa: ARG002
        """Return the name."""
        given = read_task_variables(self._templar, variables, ["vault_snapshot_name", "vault_kit_directory"])
        directory = choose_directory(variables, given.get("vault_kit_directory", ""))
        kit = read_agent_settings(Path(controller_path(directory)))
        return [str((SavedAgent.from_kit(kit).variables | given).get("vault_snapshot_name", ""))]
