#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_recovery_questions
short_description: (Internal) Ask the questions of a recovery
description:
  - This module is private to the role C(vault_recovery), and can change in any release.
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
  questions:
    description: Questions of the request.
    type: list
    elements: dict
    required: true
"""

EXAMPLES = r"""
- name: Ask the operator
  custodes.security_dr._vault_recovery_questions:
    questions: [{name: binary, text: Enter the path of the program, is_secret: false, choices: []}]
  no_log: true
"""

RETURN = r"""
answers:
  description: These and the earlier answers by the name of the question. Each is null without a terminal.
  returned: success
  type: dict
  sample: {takeover: rehearsal}
"""
