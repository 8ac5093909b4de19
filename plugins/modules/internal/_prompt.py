#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _prompt
short_description: (Internal) Prompt for a confirmation, if an operator can answer
description:
  - This module is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  action:
    support: full
    description: An action plugin with the same name runs on the controller.
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  prompt:
    description: Text of the prompt.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Ask the operator
  custodes.security_dr._prompt:
    prompt: To continue, type yes
  register: answer
"""

RETURN = r"""
user_input:
  description: The answer. It is empty without a terminal, and under ansible-runner.
  returned: success
  type: str
  sample: "yes"
"""
