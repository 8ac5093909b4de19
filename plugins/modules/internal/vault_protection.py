#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin that runs the steps of protect_vault."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_protection
short_description: (Internal) Run a step of the playbook protect_vault
version_added: 1.1.0
description:
  - V(prepare) examines the cluster, the hosts, the store and the kit, and asks its questions. If nothing refuses, it
    creates the canary, the policies and the logins, and returns the input of the roles and of the kit.
  - V(prove) restores the newest snapshot on the controller. Delegate this step to the host that took the snapshot.
  - The options and the result have secrets, so the task must set C(no_log).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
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
    description: Step to run.
    type: str
    required: true
    choices: [prepare, prove]
  options:
    description:
      - For V(prepare), the host names in C(nodes), C(agents) and C(testers), and
        in C(facts) the variable that has the result of M(custodes.security_dr.vault_protection_host_info).
        With two sites, C(sites) has the result of M(custodes.security_dr.vault_active_site).
      - For V(prove), the value of RV(proof).
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Prove the newest snapshot
  custodes.security_dr.vault_protection:
    step: prove
    options: "{{ prepared.proof }}"
  delegate_to: "{{ prepared.proof.host }}"
  no_log: true
"""

RETURN = r"""
problem:
  description: Reason why the playbook must stop, or an empty string.
  returned: for V(prepare)
  type: str
  sample: The two passwords differ. Run this again. Nothing was changed.
proof:
  description: Options of the step V(prove).
  returned: for V(prepare), if there is no problem
  type: dict
  sample: {host: vault-1}
text:
  description: Verdict for people.
  returned: for V(prove)
  type: str
  sample: "Not proven: the controller needs Linux with the package bubblewrap."
"""
