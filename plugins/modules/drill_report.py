#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin that writes a report covering all drills."""

from __future__ import annotations

DOCUMENTATION = r"""
module: drill_report
short_description: Write a report covering all disaster recovery drills
version_added: 1.0.0
description:
  - Writes a self-contained HTML page for managers and auditors. The page contains the scorecard, a timeline, recovery
    times across all drills, the open findings and the evidence. The module can write the report as Markdown, too.
  - If records were tampered with, the report says so at the top. The task does not fail.
  - The module runs on the controller, regardless of the task's target host.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  action:
    support: full
    description: Has an action plugin of the same name, which does all of the work on the controller.
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  directory:
    description:
      - Directory containing the drill records that the playbook C(dr_drill) writes.
    type: path
    required: true
  html:
    description:
      - Output path for the HTML page. The file has mode 0600.
    type: path
  markdown:
    description:
      - Output path for the Markdown report. The file has mode 0600.
    type: path
  today:
    description:
      - Reference date, such as V(2026-11-27). Findings due before this date are overdue. Defaults to the current date
        in UTC.
    type: str
"""

EXAMPLES = r"""
- name: Write the report for the auditor
  custodes.security_dr.drill_report:
    directory: /var/lib/dr-drills
    html: /var/lib/dr-drills/report.html
"""

RETURN = r"""
written:
  description: Files that were written, or would be written in check mode.
  returned: always
  type: list
  elements: str
  sample: [/var/lib/dr-drills/report.html]
problems:
  description: Signs of tampering with the records, one sentence for each.
  returned: always
  type: list
  elements: str
  sample: []
records:
  description: Number of records.
  returned: always
  type: int
  sample: 5
"""
