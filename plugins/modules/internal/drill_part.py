#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin that records one part of a drill."""

from __future__ import annotations

DOCUMENTATION = r"""
module: drill_part
short_description: (Internal) Record the start, the results and the verdict of one part of a drill
version_added: 1.0.0
description:
  - Used by C(playbooks/dr_drill.yml), after M(custodes.security_dr.drill_record) has started the drill.
  - If a drill part fails or misses its objective, the module creates a finding.
  - The module runs on the controller, regardless of the task's target host.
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
    support: none
    details: Each run adds to the record.
options:
  directory:
    description: Directory containing the drill records.
    type: path
    required: true
  name:
    description: Name of the drill part.
    type: str
    required: true
  state:
    description:
      - V(started) records the start and decides whether the drill part runs.
      - V(running) adds values to the result of the drill part.
      - V(finished) records the verdict and decides whether the drill continues.
    type: str
    choices: [started, running, finished]
    default: running
  window_end:
    description:
      - End of the maintenance window, such as V(2026-11-27T22:00Z). A drill part that would start
        after this time is skipped.
      - Omit this option if the drill does not affect production. Without this option, the drill part always runs.
    type: str
  firing:
    description: Result of M(custodes.security_dr.alertmanager_alert_info). The drill part is skipped if an alert
      is firing or if the query failed.
    type: dict
    default: {}
  title:
    description:
      - Title of the drill part in the record. Required if O(state=started).
    type: str
  objective:
    description:
      - Objective of the drill part. Required if O(state=started).
    type: dict
    suboptions:
      description:
        description:
          - Description of the measured value, such as C(time until the alert reaches the receiver).
        type: str
        required: true
      maximum:
        description:
          - Maximum value. If the measured value is larger, the drill part fails.
        type: float
        required: true
      unit:
        description:
          - Unit of the measured value and of the maximum.
        type: str
        default: s
  result:
    description:
      - Values to add to the result of the drill part.
    type: dict
    suboptions:
      measured:
        description:
          - Measured value in the unit of the objective.
        type: float
      measurements:
        description:
          - Additional measured values by name, such as C(rto_seconds) and C(rpo_seconds).
        type: dict
        default: {}
      evidence:
        description:
          - Evidence that an auditor can check.
        type: list
        elements: str
        default: []
      deviations:
        description:
          - Deviations from the plan.
        type: list
        elements: str
        default: []
      findings:
        description:
          - Problems that must be resolved even though the drill part passed.
        type: list
        elements: str
        default: []
      failure_reason:
        description:
          - Reason why the drill part failed.
        type: str
      owner:
        description:
          - Owner of the findings from this drill part. Defaults to the operator.
        type: str
      due_days:
        description:
          - Number of days until the findings are due. Defaults to 30.
          - Also accepts a duration, such as V(30d).
        type: raw
  failed_task:
    description: Result of a task that failed. Its messages become the failure reason of the drill part.
    type: dict
  fault_task:
    description: Result of M(custodes.security_dr.drill_fault), with the additional keys C(host) and C(state).
    type: dict
  stop_on_failure:
    description: Whether a failure of this drill part aborts the whole drill.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Add evidence to the running drill part
  custodes.security_dr.drill_part:
    directory: /var/lib/dr-drills
    name: logs
    result:
      evidence: [ticket OPS-4211]
"""

RETURN = r"""
should_run:
  description: Whether the drill part may run.
  returned: when O(state=started)
  type: bool
  sample: true
result:
  description: Result of the drill part so far.
  returned: when O(state=running)
  type: dict
  sample: {measured: 1.2}
summary:
  description: Verdict of the drill part, as one line.
  returned: when O(state=finished)
  type: str
  sample: "logs: passed, 1.2 s of 30"
abort_reason:
  description: Reason to abort the drill. Empty if the drill continues.
  returned: when O(state=finished)
  type: str
  sample: "a real alert is firing: VaultDown"
record_state:
  description: Value for O(custodes.security_dr.drill_record#module:state) if no other part follows.
  returned: when O(state=finished)
  type: str
  sample: aborted
  version_added: 1.1.0
"""
