#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _piped_options
short_description: (Internal) Give a module its key shares through a pipe
description:
  - This action is private to the collection, and can change in any release.
  - No task names it. Ansible runs it for each module that takes key shares.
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
    support: full
  idempotent:
    support: full
"""

EXAMPLES = r"""
- name: Unseal a node, without writing the key shares to a file
  custodes.security_dr.vault_unseal:
    url: https://vault-1:8200
    key_shares: "{{ vault_key_shares }}"
"""

RETURN = r"""
changed:
  description: The result of the module that the task names, like all other return values.
  returned: always
  type: bool
  sample: true
"""
