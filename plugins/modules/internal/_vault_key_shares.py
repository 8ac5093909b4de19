#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_key_shares
short_description: (Internal) Ask for the key shares of a stored snapshot
description:
  - This module is private to C(recover_vault_secrets), and can change in any release. The task needs C(no_log).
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
  stores:
    description: Stores of the snapshot. If the controller can read them, it knows the threshold and tests the shares.
    type: list
    elements: dict
    required: true
  snapshot:
    description: Name or time of the snapshot, or V(latest).
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Ask for the key shares
  custodes.security_dr._vault_key_shares:
    stores: [{type: s3, bucket: backups}]
    snapshot: latest
  no_log: true
"""

RETURN = r"""
key_shares:
  description: The entered shares. Without a terminal, the list is empty.
  returned: success
  type: list
  elements: str
  sample: []
"""
