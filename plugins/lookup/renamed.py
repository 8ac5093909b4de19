# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a variable by the name that it had in an earlier release."""

from __future__ import annotations

DOCUMENTATION = r"""
name: renamed
short_description: Read a renamed variable by its earlier name
version_added: 1.1.0
description:
  - The roles use this lookup as the default of each renamed variable, so that the earlier name keeps working.
  - It returns the value of the earlier name with a deprecation warning, or O(default) if that name is not set.
author: the custodes.security_dr authors (@custodes)
options:
  _terms:
    description: Today's name of the variable.
    type: list
    elements: str
    required: true
  default:
    description: Value if the earlier name is not set.
    type: raw
"""

EXAMPLES = r"""
- name: Show the recovery time objective that the earlier variable sets
  ansible.builtin.debug:
    msg: "{{ lookup('custodes.security_dr.renamed', 'vault_recovery_rto', default=900) }}"
"""

RETURN = r"""
_raw:
  description: Value of the earlier variable, or the default.
  type: list
  elements: raw
"""

from typing import Any

from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.renamed import VARIABLES


class LookupModule(LookupBase):  # type: ignore[misc]
    """See DOCUMENTATION."""

    def run(self, terms: list[str], variables: dict[str, Any] | None = None, **kwargs: Any) -> list[Any]:
        """Return one value for each term."""
        return [self._read(name, variables or {}, kwargs.get("default")) for name in terms]

    def _read(self, name: str, variables: dict[str, Any], default: Any) -> Any:
        earlier = next((old for old, new in VARIABLES.items() if new == name), None)
        if earlier is None:
            raise AnsibleLookupError(f"Cannot look up the earlier name of {name}: this variable was never renamed.")
        if earlier not in variables:
            return default
        Display().deprecated(f"The variable {earlier} is deprecated. Use {name}.", date="9999-12-31")
        return self._templar.template(variables[earlier])
