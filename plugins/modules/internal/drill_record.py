#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin that keeps drill records."""

from __future__ import annotations

DOCUMENTATION = r"""
module: drill_record
short_description: (Internal) Keep tamper-evident records of disaster recovery drills
version_added: 1.0.0
description:
  - Used by C(playbooks/dr_drill.yml). The module takes a lock, so that only one drill runs at a time.
  - For each drill, the module writes one record to the file C(drill-ID.json), with mode 0600.
    M(custodes.security_dr.drill_part) adds the drill parts to this record.
  - Each record contains the hash of the previous record. If O(state=verified), the module fails if a record was
    modified, removed, added or reordered.
  - If a drill is killed, the next drill writes the missing record, with the outcome C(aborted).
  - The module runs on the controller, regardless of the task's target host. The lock is released when ansible-playbook
    ends.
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
    description: Directory containing the drill records. It is created with mode 0700. A drill refuses a directory that
      another user can write to.
    aliases: [folder]
    type: path
    required: true
  state:
    description:
      - V(started) takes the lock and starts a record. The record includes the open findings of the previous drill.
      - V(finished) writes the record of a completed drill. V(aborted) writes the record of an aborted drill.
      - V(verified) verifies the hashes of all records, but not their signatures.
      - V(begun), V(phase_begun) and V(phase_ended) are deprecated.
        Use V(started) and M(custodes.security_dr.drill_part).
    type: str
    choices: [started, finished, aborted, verified, begun, phase_begun, phase_ended]
    required: true
  drill:
    description: Details of the drill. Required if O(state=started).
    aliases: [about]
    type: dict
    suboptions:
      mode:
        description: Run mode. A V(rehearsal) injects no fault and measures nothing.
        type: str
        choices: [drill, rehearsal]
        required: true
      scope:
        description: Names of the drill parts to run.
        type: list
        elements: str
        required: true
      operator:
        description: Name of the operator.
        type: str
        required: true
      approver:
        description: Name of the person who approved the drill.
        type: str
        default: ""
      participants:
        description: Names of the other people who take part.
        type: list
        elements: str
        default: []
      not_drilled:
        description: List of the missing variables or systems, for each drill part that is not configured. An empty list
          means that a search of all hosts found no such system.
        type: dict
        default: {}
      reason:
        description: Reason for the drill.
        type: str
        default: ""
      versions:
        description: Software versions by name. The version of this collection is added.
        type: dict
        default: {}
      environment:
        description: Name of the environment, such as C(production).
        type: str
        default: ""
      window:
        description: Maintenance window of the drill.
        type: str
        default: ""
  closed_findings:
    description:
      - Findings from previous drills to close. Used only if O(state=started).
    aliases: [closed]
    type: list
    elements: dict
    default: []
    suboptions:
      id:
        description:
          - ID of the finding, such as C(F-20261127T221500Z-1).
        type: str
        required: true
      by:
        description:
          - Name of the person who resolved the finding.
        type: str
        required: true
      text:
        description:
          - Description of the resolution.
        type: str
        required: true
  abort_reason:
    description: Reason why the drill was aborted. Required if O(state=aborted).
    aliases: [problem]
    type: str
  known_sha256:
    description:
      - Hash of a record, from a copy of RV(newest_sha256) that you stored elsewhere. Used only if O(state=verified). If
        this option is not set, the module cannot detect that the newest records were removed.
    aliases: [head]
    type: str
  metrics_file:
    description:
      - Metrics file for the node_exporter textfile collector. The metrics show when each drill part last passed. Used
        only if O(state=finished) or O(state=aborted).
    type: path
  finding_owner:
    description:
      - Owner of the findings about drill parts that could not run. Defaults to the operator.
      - This option is private to the role C(dr_drill), and can change in any release.
    type: str
  finding_days:
    description:
      - Days until those findings are due. Also accepts a duration, such as V(30d). Defaults to 30 days.
      - This option is private to the role C(dr_drill), and can change in any release.
    type: raw
  phase:
    description: Deprecated. Use O(custodes.security_dr.drill_part#module:name).
    type: str
  title:
    description: Deprecated. Use O(custodes.security_dr.drill_part#module:title).
    type: str
  objective:
    description: Deprecated. Use O(custodes.security_dr.drill_part#module:objective).
    type: dict
    suboptions:
      what:
        description: Description of the measured value.
        type: str
        required: true
      at_most:
        description: Maximum value.
        type: float
        required: true
      unit:
        description: Unit of the value.
        type: str
        default: s
  told:
    description: Deprecated. Use O(custodes.security_dr.drill_part#module:result).
    type: dict
    suboptions:
      measured:
        description: Measured value.
        type: float
      measurements:
        description: Additional values by name.
        type: dict
        default: {}
      fault:
        description: Fault that M(custodes.security_dr.drill_fault) returned.
        type: dict
      evidence:
        description: Evidence for an auditor.
        type: list
        elements: str
        default: []
      deviations:
        description: Deviations from the plan.
        type: list
        elements: str
        default: []
      findings:
        description: Problems to resolve.
        type: list
        elements: str
        default: []
      problem:
        description: Reason why the part failed.
        type: str
      skipped:
        description: Reason why the part was skipped.
        type: str
      owner:
        description: Owner of new findings.
        type: str
      due_days:
        description:
          - Days until new findings are due.
          - Also accepts a duration, such as V(30d).
        type: raw
"""

EXAMPLES = r"""
- name: Verify the records of all drills
  custodes.security_dr.drill_record:
    directory: /var/lib/dr-drills
    state: verified
    known_sha256: "{{ last_drill_record_sha256 | default(omit) }}"
"""

RETURN = r"""
drill:
  description: Current state of the drill.
  returned: when O(state=started)
  type: dict
  sample: {id: 20261127T221500Z, mode: drill, parts: [], findings: []}
killed_record:
  description: Name of the record file written for a previous drill that was killed. Null if there was no such drill.
  returned: when O(state=started)
  type: str
  sample: drill-20260827T090000Z.json
killed_record_sha256:
  description: Hash of RV(killed_record). Null if no such record was written.
  returned: when O(state=started)
  type: str
  sample: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
record:
  description: Record of the drill.
  returned: when O(state) is V(finished) or V(aborted)
  type: dict
  sample: {id: 20261127T221500Z, outcome: completed, verdict: passed}
metrics_problem:
  description: Reason why O(metrics_file) could not be written.
  returned: when O(metrics_file) could not be written
  type: str
  sample: Cannot write /var/lib/node-exporter/drill.prom
record_file:
  description: Path to the record.
  returned: when O(state) is V(finished) or V(aborted)
  type: str
  sample: /var/lib/dr-drills/drill-20261127T221500Z.json
records:
  description: Number of records.
  returned: when O(state=verified)
  type: int
  sample: 4
not_checked:
  description: Kinds of tampering that the hash check cannot detect, one sentence for each. The module never verifies
    signatures. Use M(custodes.security_dr.drill_signature) for that.
  returned: when O(state=verified)
  type: list
  elements: str
  sample: []
coverage:
  description: Status of each quarter since the first drill.
  returned: when O(state=verified)
  type: list
  elements: str
  sample: ["2026 Q4: Incomplete. Not drilled: Logs."]
newest_sha256:
  description: Hash of the newest record. Store this hash elsewhere, and pass it as O(known_sha256) later.
  returned: when O(state=verified)
  type: str
  sample: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
"""
