#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin that reads the snapshot stores for a drill."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _drill_backups
short_description: (Internal) Record the state of the snapshot stores in a drill
description:
  - Adds the recovery point objective, the lag of the log archive and the numbers of restore tests to the drill record.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  action:
    support: full
    description: Has an action plugin of the same name.
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  settings:
    description: Settings of the drill.
    type: dict
    required: true
  variables:
    description: The value of C(vault_store), and the recovery's C(store), C(other_stores), C(age_identity) and C(rpo).
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Read the snapshot stores
  custodes.security_dr._drill_backups:
    settings: "{{ __dr_drill_settings }}"
    variables: {vault_store: /srv/snapshots, store: {}, other_stores: [], age_identity: "", rpo: 1h}
"""

RETURN = r"""
backups:
  description: The field C(backups) of the drill record.
  returned: when the settings are valid
  type: dict
  sample: {rpo_objective_seconds: 1800, restore_tests: {2026 Q4: {passed: 91, failed: 1}}}
"""
