#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_kit_login
short_description: (Internal) Find the login of a recovery kit that a restored cluster accepts
description:
  - This module is private to the playbooks of a recovery kit. It can change in any release.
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
  vault:
    description: Connection and login options, as in the Vault modules.
    type: dict
    required: true
  previous:
    description: Earlier logins, oldest first.
    type: list
    elements: dict
    required: true
"""

EXAMPLES = r"""
- name: Find the login of a recovery kit that a restored cluster accepts
  custodes.security_dr._vault_kit_login:
    vault: "{{ vault_lost_window_vault }}"
    previous: "{{ vault_protect_previous_auth }}"
"""

RETURN = r"""
position:
  description: Index of the accepted login in O(previous).
  returned: if the cluster refuses the login in O(vault)
  type: int
  sample: 0
"""
