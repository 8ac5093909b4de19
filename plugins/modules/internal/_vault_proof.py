#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_proof
short_description: (Internal) Prove the newest snapshot, the recovery kit, the key shares and a new server program
description:
  - This module is private to the drill and to C(prove_vault), whose variables it reads. It can change in any release.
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
  servers:
    description: The result of the module C(_vault_configuration_info), by the name of each node.
    type: dict
    default: {}
  for_drill:
    description: Whether to return the checks for a drill to judge, without a page and without a second program.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Prove the kit
  custodes.security_dr._vault_proof:
"""

RETURN = r"""
files:
  description: Paths of the page and of the JSON.
  returned: if the checks have run
  type: list
  elements: str
  sample: [/home/me/vault-kit/vault-proof.html, /home/me/vault-kit/vault-proof.json]
"""
