#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin that reads a recovery kit."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_recovery_kit_info
short_description: (Internal) Read the variables of a recovery kit
version_added: 1.1.0
description:
  - Fails in the cases in which M(custodes.security_dr.vault_recovery_kit) would refuse the directory.
  - With O(password), the result has secrets. Set C(no_log) on the task.
  - No role or playbook uses this module any more, but it keeps working. Its successor is the playbook C(protect_vault),
    which reads the kit itself.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  action:
    support: full
    description: An action plugin with the same name does all work on the controller.
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  path:
    description: Directory on the controller. A relative path begins in the directory in which you started Ansible.
    type: str
    required: true
  password:
    description: Password of the kit. Without it, the task only reports whether a kit exists.
    type: str
  cluster_id:
    description: ID of the cluster to which the kit must belong.
    type: str
"""

EXAMPLES = r"""
- name: Read the recovery kit
  custodes.security_dr.vault_recovery_kit_info:
    path: vault-kit
    password: "{{ vaulted_kit_password }}"
  no_log: true
  register: kit
"""

RETURN = r"""
exists:
  description: Whether the directory has a kit with variables.
  returned: success
  type: bool
  sample: true
variables:
  description: Variables of the kit, with the absolute paths of its CA files. Empty without a kit or a password.
  returned: success
  type: dict
  sample: {vault_recovery_canaries: [custodes/canary]}
"""
