#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_sandbox
short_description: (Internal) Find a host for the sandbox if the controller has none
description:
  - This module is private to the playbooks that restore a snapshot on an isolated node. It can change in any release.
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
  step:
    description: Part of the work. Each step reads the registered results of the earlier ones.
    type: str
    required: true
    choices: [check, survey, choose, equip]
"""

EXAMPLES = r"""
- name: Check whether the controller has a sandbox
  custodes.security_dr._vault_sandbox:
    step: check
"""

RETURN = r"""
host:
  description: Inventory name of the host.
  returned: if the step V(choose) has found a host
  type: str
  sample: vault-2
"""
