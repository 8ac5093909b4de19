# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the options of a recovery from the variables that its role declares."""

from __future__ import annotations

DOCUMENTATION = r"""
name: _recovery_options
short_description: (Internal) Read the options of a recovery from its variables
description:
  - This lookup is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
options:
  _terms:
    description: Names of the options to read. By default, all that the role C(vault_recovery) declares.
    type: list
    elements: str
"""

EXAMPLES = r"""
- name: Show the objectives
  ansible.builtin.debug:
    msg: "{{ lookup('custodes.security_dr._recovery_options', 'rto', 'rpo') }}"
"""

RETURN = r"""
_raw:
  description: One dictionary with the options. An option whose variable is not set is null.
  type: list
  elements: dict
"""

from dataclasses import fields
from typing import Any

from ansible.plugins.lookup import LookupBase
from ansible_collections.custodes.security_dr.plugins.filter._pods import pods
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    RestoreOptions,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Settings
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.variables import Reader, list_role_variables

_PREFIX = "vault_recovery_"
_OTHER_VARIABLES = {
    "binary": "vault_binary",
    "previous_auth": "vault_protect_previous_auth",
    "replace_confirm": "vault_replace_confirm",
}


class LookupModule(LookupBase):  # type: ignore[misc]
    """See DOCUMENTATION."""

    def run(self, terms: list[str], variables: Any = None, **kwargs: Any) -> list[dict[str, Any]]:  # noqa: ARG002
        """Return the options."""
        reader = Reader("recover_vault", self._templar, variables)
        options = {}
        for name in terms or _list_options():
            if name in _OTHER_VARIABLES:
                options[name] = reader.get(_OTHER_VARIABLES[name]) or None
            elif name == "store":
                # The step adds vault_store, but only if the run needs a store.
                options[name] = reader.get(_PREFIX + name)
            else:
                options[name] = reader.find(_PREFIX + name)
        if "kubernetes" in options:
            options["kubernetes"] = pods(options["kubernetes"] or {}, reader.get("vault_kubernetes") or "")
        if options.get("rpo") == "":
            options["rpo"] = None
        return [options]


def _list_options() -> list[str]:
    """The role's other variables can differ for each host."""
    of_run = {"drill", "failover", *(field.name for field in (*fields(Settings), *fields(RestoreOptions)))}
    declared = [name.removeprefix(_PREFIX) for name in list_role_variables("vault_recovery")]
    return [name for name in declared if name in of_run] + list(_OTHER_VARIABLES)
