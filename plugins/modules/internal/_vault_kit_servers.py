#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_kit_servers
short_description: (Internal) Write the saved servers to the recovery kit
description:
  - This module is private to the collection's playbooks, and can change in any release.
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
    description: Hosts with a running server.
    type: list
    elements: str
    required: true
"""

EXAMPLES = r"""
- name: Write the saved servers to the kit
  custodes.security_dr._vault_kit_servers:
    hosts: [vault-1]
"""

RETURN = r"""
record:
  description: Option of the module C(_vault_kit_record).
  returned: if the kit is written
  type: dict
  sample: {cluster_id: 45c5a04b, versions: [2.0.1], nodes: {}, obstacle: "", has_program: true}
"""
