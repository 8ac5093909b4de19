#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_assessment
short_description: (Internal) Assess a cluster from the controller
description:
  - This module is private to the playbook C(assess_vault), and can change in any release.
  - It does the work of M(custodes.security_dr.vault_assessment_info), and reaches the nodes through SSH if necessary.
  - It reads the playbook's variables, and shows the report.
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
- name: Show what the cluster would survive
  custodes.security_dr._vault_assessment:
"""

RETURN = r"""
files:
  description: Paths of the page and of the JSON.
  returned: success
  type: list
  elements: str
  sample: [/home/ada/vault-assessment.html, /home/ada/vault-assessment.json]
"""
