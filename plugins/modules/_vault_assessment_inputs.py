#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_assessment_inputs
short_description: (Internal) Find the cluster and the stores for assess_vault
description:
  - This module is private to the playbook C(assess_vault), and can change in any release.
  - It reads the variables of the playbook and of a kit, and each node's inspection in C(__assess_agent).
  - Its result has secrets, so the task needs C(no_log).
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
  directory:
    description: Directory for the CA files of the agents' stores.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Find the cluster and its stores
  custodes.security_dr._vault_assessment_inputs:
    directory: .
  no_log: true
"""

RETURN = r"""
problem:
  description: Error message, or an empty string.
  returned: always
  type: str
  sample: ""
vault:
  description: Connection and login options.
  returned: if there is no problem
  type: dict
  sample: {url: "https://vault.example.com:8200"}
stores:
  description: Stores with their credentials.
  returned: if there is no problem
  type: list
  elements: dict
  sample: [{type: s3, bucket: backups}]
rpo:
  description: Objective of the backup that was found, or null.
  returned: if there is no problem
  type: raw
  sample: 30m
"""
