# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The door for templates: call a marked function as a lookup."""

from __future__ import annotations

DOCUMENTATION = r"""
name: _call
short_description: (Internal) Return the result of a Python function of the collection
description:
  - This lookup is private to the roles and playbooks of the collection, and can change in any release.
  - Use it with C(lookup), which returns exactly the result of the function.
  - The parameters C(variables) and C(templar) of the function get those of the template.
author: the custodes.security_dr authors (@custodes)
options:
  _terms:
    description: Dotted name of the function below C(plugin_utils), and its arguments.
    type: list
    elements: raw
    required: true
"""

EXAMPLES = r"""
- name: Show whether this host is the controller
  ansible.builtin.debug:
    msg: "{{ lookup('custodes.security_dr._call', 'inputs.hosts.is_controller') }}"
"""

RETURN = r"""
_raw:
  description: Result of the function.
  type: raw
"""

import inspect
from typing import Any

from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door.marks import Place
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door import functions


class LookupModule(LookupBase):  # type: ignore[misc]
    """See DOCUMENTATION."""

    def run(self, terms: list[Any], variables: Any = None, **kwargs: Any) -> list[Any]:
        """Return the result of the function as the only item."""
        name, *arguments = terms
        offered = {"variables": variables, "templar": self._templar}
        try:
            function = functions.load(name, Place.LOOKUP)
            wanted = {key: offered[key] for key in inspect.signature(function).parameters if key in offered}
            return [function(*arguments, **kwargs, **wanted)]
        except CustodesError as error:
            raise AnsibleLookupError(str(error)) from None
