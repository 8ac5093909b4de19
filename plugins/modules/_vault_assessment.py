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
  vault:
    description: Connection and login options of that module.
    type: dict
    required: true
  options:
    description: Its other options.
    type: dict
    required: true
  hosts:
    description: Raft ID of each host, and the state of its agent.
    type: list
    elements: dict
    default: []
  free_bytes:
    description: Free disk space in the server's data directory, or null, by host.
    type: dict
    default: {}
  rto:
    description: Recovery time objective, in seconds or as a duration. By default, that of the recovery.
    type: raw
"""

EXAMPLES = r"""
- name: Read the cluster and its stores
  custodes.security_dr._vault_assessment:
    vault: {}
    options: {rpo: 30m}
"""

RETURN = r"""
assessment:
  description: As in M(custodes.security_dr.vault_assessment_info).
  returned: success
  type: dict
  sample: {format: 1}
"""
