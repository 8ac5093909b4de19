# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let a playbook ask whether its host is the controller."""

from __future__ import annotations

DOCUMENTATION = r"""
name: _is_controller
short_description: (Internal) Test whether the task's host is the controller
description:
  - This lookup is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
"""

EXAMPLES = r"""
- name: Greet from the controller
  ansible.builtin.debug:
  when: lookup('custodes.security_dr._is_controller')
"""

RETURN = r"""
_raw:
  description: One boolean.
  type: list
  elements: bool
"""

from typing import Any

from ansible.plugins.lookup import LookupBase
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import is_controller


class LookupModule(LookupBase):  # type: ignore[misc]
    """See DOCUMENTATION."""

    def run(self, terms: list[str], variables: Any = None, **kwargs: Any) -> list[bool]:  # noqa: ARG002
        """Return the answer."""
        return [is_controller(variables)]
