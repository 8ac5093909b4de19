#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_protection_summary
short_description: (Internal) Write the recovery kit, and show what protect_vault has achieved
description:
  - This module is private to the playbook C(protect_vault), and can change in any release.
  - It ends with an assessment, and fails if the run has an open point.
  - After a plan or a removal, it only shows the remarks.
  - Its plan has secrets, so it is in the variable C(__vault_protect_controller_plan), and not an option.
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
  hosts:
    description: Hosts that have run the steps of the agent's installation.
    type: list
    elements: str
    required: true
  proof:
    description: Result of the step C(prove) of M(custodes.security_dr.vault_protection).
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Write the kit
  custodes.security_dr._vault_protection_summary:
    hosts: [vault-1]
    proof: {text: Proven., has_failed: false}
"""

RETURN = r"""
files:
  description: Paths of the assessment's page and JSON.
  returned: success
  type: list
  elements: str
  sample: [/home/me/vault-assessment.html, /home/me/vault-assessment.json]
"""
