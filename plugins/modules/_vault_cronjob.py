#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_cronjob
short_description: (Internal) Apply the snapshot CronJob, run one Job, and read its snapshot back
description:
  - This module is private to the playbook C(protect_vault), and can change in any release.
  - It also deletes the ConfigMaps of earlier revisions.
  - Its plan has secrets, so it is in the variable C(__vault_protect_prepared), and not an option.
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
"""

EXAMPLES = r"""
- name: Apply the CronJob
  custodes.security_dr._vault_cronjob:
"""

RETURN = r"""
snapshot:
  description: Name of the snapshot that the Job has stored. It is empty if no Job was run.
  returned: success
  type: str
  sample: ""
"""
