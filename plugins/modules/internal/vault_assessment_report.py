#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_assessment_report
short_description: (Internal) Show an assessment, and write it as a page and as JSON
version_added: 1.1.0
description:
  - Prints the table, and writes C(vault-assessment.html) and C(vault-assessment.json). It runs in the ansible-playbook
    process and does not connect to any host.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - Prints the table and writes nothing.
  diff_mode:
    support: none
  idempotent:
    support: full
    details:
      - The module never reports a change, because it changes no host.
options:
  assessment:
    description: Result C(assessment) of M(custodes.security_dr.vault_assessment_info).
    type: dict
    required: true
  directory:
    description: Existing directory on the controller for both files.
    type: path
    required: true
  fail_on:
    description:
      - Verdict that fails the task after it has written the files. V(unknown) includes V(fails).
      - With both values, the task also fails if the cluster serves no requests.
    type: str
    choices: [never, fails, unknown]
    default: never
"""

EXAMPLES = r"""
- name: Fail if the cluster would not survive a disaster
  custodes.security_dr.vault_assessment_report:
    assessment: "{{ result.assessment }}"
    directory: /var/lib/reports
    fail_on: fails
"""

RETURN = r"""
files:
  description: Paths of the page and of the JSON file. Empty in check mode.
  returned: success
  type: list
  elements: str
  sample: [/var/lib/reports/vault-assessment.html, /var/lib/reports/vault-assessment.json]
"""
