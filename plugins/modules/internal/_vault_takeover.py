#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_takeover
short_description: (Internal) Let the backups and the recovery kit follow a recovered cluster
description:
  - This module is private to C(playbooks/tasks/take_over.yml), and can change in any release.
  - The input has secrets, so it is not an option. That file describes it.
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
    description:
      - V(prepare) updates the kit, and returns the plan of each host. For pods, it runs the CronJob.
        The task must set C(no_log).
      - V(report) collects the results of the hosts.
    type: str
    required: true
    choices: [prepare, report]
"""

EXAMPLES = r"""
- name: Find out whether the backups run
  custodes.security_dr._vault_takeover:
    step: report
"""

RETURN = r"""
snapshot:
  description: Name of the snapshot that an agent has stored and verified, or an empty string.
  returned: for V(report)
  type: str
  sample: prod-20260101T020000Z.snap
problem:
  description: Reason why an agent or the kit is not up to date, or an empty string.
  returned: for V(report)
  type: str
  sample: The kit has no spare login for the agents of new hosts.
"""
