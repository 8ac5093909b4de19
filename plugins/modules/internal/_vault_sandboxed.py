#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_sandboxed
short_description: (Internal) Run a module at the place of the sandbox
description:
  - This module is private to the playbooks that restore a snapshot on an isolated node. It can change in any release.
  - For an escrow snapshot and for the objects of two snapshots, it asks for the key shares if the options lack them.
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
  module:
    description: Name of the module. The result is that of this module.
    type: str
    required: true
    choices: [vault_secrets_compare, vault_secrets_restore, vault_snapshot_diff_info, vault_escrow_snapshot]
  options:
    description: Options of the module.
    type: dict
    required: true
  defaults:
    description: Further options of the module, which O(options) overrides.
    type: dict
    default: {}
  key_threshold:
    description: Number of key shares to ask for, if an escrow snapshot gets none. 0 means that it is not known.
    type: int
    default: 0
"""

EXAMPLES = r"""
- name: Compare the last two snapshots
  custodes.security_dr._vault_sandboxed:
    module: vault_snapshot_diff_info
    options:
      stores: [{type: s3, bucket: backups}]
"""

RETURN = r"""
table:
  description: Differences as lines of text.
  returned: if the module compares
  type: list
  elements: str
  sample: ["deleted  secret/app/db"]
"""
