#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_report
short_description: (Internal) Show the report of a lost window, or of a comparison or restore of secrets
description:
  - This module is private to the collection, and can change in any release.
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
  job:
    description: The job that has returned the result.
    type: str
    required: true
    choices: [lost_window, comparison, restore]
  result:
    description: Result of the job's module.
    type: dict
    required: true
  footer:
    description: Line below the report.
    type: str
    default: ""
  is_plan:
    description: Whether a change follows. The task then asks for its confirmation. Otherwise, it ends the job.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Show the review
  custodes.security_dr._vault_report:
    job: lost_window
    result: "{{ review }}"
"""

RETURN = r"""
confirm:
  description: Value for the option C(confirm) of the module that makes the change.
  returned: with O(is_plan)
  type: str
  sample: 1 prod
confirm_grants:
  description: Paths of the confirmed objects that may grant access.
  returned: with O(is_plan), for a comparison
  type: list
  elements: str
  sample: [sys/policies/acl/app]
"""
