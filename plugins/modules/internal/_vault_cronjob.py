#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_cronjob
short_description: (Internal) Write or apply the snapshot CronJob
description:
  - This module is private to the role C(vault_snapshot) and the playbook C(protect_vault), and can change in any
    release.
  - The plan of C(protect_vault) has secrets, so it is in the variable C(__vault_protect_prepared), and not an option.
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
    description:
      - V(role) writes the manifest for the variables of the role.
      - V(protect) writes that of the plan. It then writes the Secret, or else applies both, runs one Job, reads its
        snapshot back, and deletes the ConfigMaps of earlier revisions.
    type: str
    required: true
    choices: [role, protect]
"""

EXAMPLES = r"""
- name: Apply the CronJob
  custodes.security_dr._vault_cronjob:
    step: protect
"""

RETURN = r"""
snapshot:
  description: Name of the snapshot that the Job has stored. It is empty if no Job was run.
  returned: success
  type: str
  sample: ""
"""
