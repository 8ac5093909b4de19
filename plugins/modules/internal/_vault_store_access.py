#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_store_access
short_description: (Internal) Choose the stores and the keys for a playbook of a recovery kit
description:
  - This module is private to C(playbooks/tasks/kit_store.yml). It can change in any release.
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
  old_kit:
    description: What it means if a store says that the backups have moved, or that a newer kit exists.
    type: str
    choices: [risk, note, unchecked]
    default: risk
  required:
    description: Whether the playbook needs the store, unless O(snapshot) is a path.
    type: bool
    default: true
  snapshot:
    description: Snapshot that the operator has selected.
    type: str
    default: ""
"""

EXAMPLES = r"""
- name: Choose the stores and the keys for a playbook of a recovery kit
  custodes.security_dr._vault_store_access:
  no_log: true
"""

RETURN = r"""
variables:
  description: Variables of the kit that change for this run. They contain secrets.
  returned: always
  type: dict
  sample: {}
problem:
  description: Reason why the playbook cannot continue. The task does not fail, because C(no_log) would hide the reason.
  returned: if no store accepts a key, or a variable is invalid
  type: str
  sample: "Cannot use vault_store_credentials: it gives no key."
"""
