#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _reporting
short_description: (Internal) Pass on the risks, the open points and the notes of a module
description:
  - This action is private to the collection, and can change in any release.
  - No task names it. Ansible runs it for each module that has any of them.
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
- name: List a store, and keep the notes for the end of the run
  custodes.security_dr.vault_snapshot_store_info:
    stores: [/var/backups/vault]
"""

RETURN = r"""
changed:
  description: The result of the module that the task names, like all other return values.
  returned: always
  type: bool
  sample: true
"""
