#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _fleet
short_description: (Internal) Plan or summarize a run on all hosts with host detection
description:
  - This module is private to the playbooks of the collection, and can change in any release.
  - Run it once, and delegate it to C(localhost). It reads the variable C(__host_detection_reply) of each host.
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
    description: Step of the playbook.
    type: str
    choices: [show_assessment, plan_acceptance, show_acceptance, plan_rollout]
    required: true
  settings:
    description: The playbook's variables, or the settings that the planning step has returned.
    type: dict
    default: {}
"""

EXAMPLES = r"""
- name: Select the hosts for the batches
  custodes.security_dr._fleet:
    step: plan_rollout
  delegate_to: localhost
  run_once: true
"""

RETURN = r"""
settings:
  description: Validated settings for the later steps.
  returned: after planning an acceptance
  type: dict
  sample: {ids: [f3b9d0c4a17e52c8], operator: ada@laptop}
"""
