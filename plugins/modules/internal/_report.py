#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _report
short_description: (Internal) State a risk, an open point or a note, or end a job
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
  note:
    description: Text for the result of the job.
    type: str
  open_point:
    description: A part of the job that is not done. The job fails at its end.
    type: str
  risk:
    description: A harm of the next change. The task fails unless the operator accepts it.
    type: dict
    suboptions:
      name:
        description: The word that accepts the risk in C(custodes_accept_risks).
        type: str
        required: true
      text:
        description: The harm.
        type: str
        required: true
      variable:
        description: Another variable that accepts the risk.
        type: str
      value:
        description: The value of that variable.
        type: str
        default: "true"
      is_purpose:
        description: Whether the operator has asked for this harm, so that a plan and a result do not repeat it.
        type: bool
        default: false
  end:
    description:
      - V(job) shows the open points and the notes of the run, and fails if a point is open.
      - V(role) fails for the open points of a host, unless a playbook of the collection will do that later.
    type: str
    choices: [job, role]
"""

EXAMPLES = r"""
- name: Report the open points and the notes
  custodes.security_dr._report:
    end: job
"""

RETURN = r"""
msg:
  description: The reason for the failure.
  returned: failure
  type: str
  sample: "The run has 1 open point: see above."
"""
