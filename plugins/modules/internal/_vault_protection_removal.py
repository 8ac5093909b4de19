#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_protection_removal
short_description: (Internal) Remove the objects of protect_vault from Vault
description:
  - This module is private to the playbook C(protect_vault), and can change in any release.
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
  options:
    description: Options of the step V(prepare) of M(custodes.security_dr.vault_protection).
    type: dict
    required: true
  plan:
    description: Value of RV(plan), to delete its objects. Without it, the module plans, and asks for the confirmation.
    type: dict
"""

EXAMPLES = r"""
- name: Plan the removal
  custodes.security_dr._vault_protection_removal:
    options: {nodes: [vault-1], agents: [vault-1], testers: [], facts: inspection}
"""

RETURN = r"""
plan:
  description: Hosts and objects for which the user has confirmed the removal.
  returned: without O(plan)
  type: dict
  sample: {hosts: {vault-1: ""}, objects: {}, notes: []}
"""
