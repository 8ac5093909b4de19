#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin that decides and runs the steps of a drill."""

from __future__ import annotations

DOCUMENTATION = r"""
module: drill_step
short_description: (Internal) Decide and run the steps of a drill
version_added: 1.1.0
description:
  - The P(custodes.security_dr.dr_drill#role) role uses this module on the controller. It keeps its state in the journal
    of the drill, and returns the steps that touch a host to the role.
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
    details: Each part runs as in a rehearsal, and no journal is written.
  diff_mode:
    support: none
  idempotent:
    support: none
    details: Each run adds to the record.
options:
  settings:
    description: Variables of the role, as its C(vars/main.yml) collects them.
    type: dict
    required: true
  phase:
    description:
      - V(check) checks the settings before the drill starts.
      - V(start) starts a part and returns its steps. V(step) runs one of them. V(end) returns the steps of the cleanup.
      - V(conclude) decides what the playbook reports after the record is written.
    type: str
    choices: [check, start, step, end, conclude]
    default: step
  part:
    description: Name of the drill part. Required if O(phase) is V(start), V(step) or V(end).
    type: str
  step:
    description: Element of RV(steps). Required if O(phase=step).
    type: dict
  outcome:
    description: Results of the tasks that the role ran for this step.
    type: dict
    default: {}
"""

EXAMPLES = r"""
- name: Check the drill settings
  custodes.security_dr.drill_step:
    settings: "{{ drill_settings }}"
    phase: check
"""

RETURN = r"""
scope:
  description: Drill parts that the variables and the tags select.
  returned: when O(phase=check)
  type: list
  elements: str
  sample: [vault, logs]
failover_hosts:
  description: Hosts of the play that runs the failover part.
  returned: when O(phase=check) and that part is selected
  type: list
  elements: str
  sample: [localhost, vault-1, vault-b-1]
steps:
  description: Steps to run, each with its task file.
  returned: when O(phase) is V(start) or V(end)
  type: list
  elements: dict
  sample: [{code: INJECT, name: Inject the fault, tasks: fault, host: loki-1}]
failure:
  description: Reason why the playbook fails. Empty if it succeeds.
  returned: when O(phase=conclude)
  type: str
  sample: The drill completed and has not passed.
"""
