#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_agent_step
short_description: (Internal) Run a step of the installation of the snapshot agent
description:
  - This module is private to the roles of the agents and the playbook C(protect_vault), and can change in any release.
  - All hosts finish a step before the next begins. The first snapshot then has every host's login, and a standby site
    finds that snapshot.
  - The plan of the host has secrets, so it is not an option. C(protect_vault) sets C(__vault_protect_host_plan).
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
    support: full
  idempotent:
    support: full
options:
  step:
    description:
      - V(check) validates the role's variables, and chooses how the Python packages are installed.
      - V(grant) creates the login. Its result has a secret, so it reports an error in RV(problem).
      - V(install) changes the host, and takes a snapshot. V(roll_back) puts the previous configuration back.
      - V(verify) starts the services that need a snapshot.
    type: str
    required: true
    choices: [check, grant, install, verify, roll_back]
  role:
    description: Role whose variables replace the plan.
    type: str
    choices: [vault_snapshot, vault_restore_test]
"""

EXAMPLES = r"""
- name: Install the agent
  custodes.security_dr._vault_agent_step:
    step: install
"""

RETURN = r"""
problem:
  description: Reason why the login was not created.
  returned: for V(grant), after an error
  type: str
  sample: Permission denied.
"""
