#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation of the action of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _drill_survey
short_description: (Internal) Find the parts of a drill on the hosts, and write drill.yml in a rehearsal
description:
  - This module is private to the role C(dr_drill), and can change in any release.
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
    description: V(host) searches the task's host. V(plan) reads the registered answers of all hosts.
    type: str
    choices: [host, plan]
    required: true
  settings:
    description: Same as O(custodes.security_dr.drill_step#module:settings). Required if O(step=plan).
    type: dict
"""

EXAMPLES = r"""
- name: Search the host
  custodes.security_dr._drill_survey:
    step: host
  register: __dr_drill_host
"""

RETURN = r"""
estate:
  description: The hosts, endpoints and servers that each part could cover.
  returned: when O(step=plan)
  type: dict
  sample: {is_searched: true, found: {logs: [app-1, app-2]}}
"""
