# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The door for templates: call a marked function as a filter."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.door.marks import Place
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door import functions
from jinja2 import pass_context
from jinja2.runtime import Context

DOCUMENTATION = r"""
name: _call
short_description: (Internal) Pass a value to a Python function of the collection
description:
  - This filter is private to the roles and playbooks of the collection, and can change in any release.
  - The function gets the value and all further arguments. Its parameter C(variables) gets those of the template.
author: the custodes.security_dr authors (@custodes)
positional: function
options:
  _input:
    description: First argument of the function.
    type: raw
    required: true
  function:
    description: Dotted name below C(plugin_utils) or C(module_utils).
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Show a number of seconds
  ansible.builtin.debug:
    msg: "{{ '1h30m' | custodes.security_dr._call('inputs.texts.duration') }}"
"""

RETURN = r"""
_value:
  description: Result of the function.
  type: raw
"""


@pass_context
def call(context: Context, value: Any, function: str, /, *arguments: Any, **named: Any) -> Any:
    """Return the result of the function."""
    marked = functions.load(function, Place.FILTER)
    if "variables" in inspect.signature(marked).parameters:
        named["variables"] = context
    return marked(value, *arguments, **named)


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"_call": call}
