#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin that runs the steps of a recovery."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_recovery_step
short_description: (Internal) Run the next steps of a Vault recovery
version_added: 1.1.0
description:
  - Used by the roles C(vault_recovery) and C(vault_quorum).
  - Observes the nodes, decides the next step, runs it, and writes the journal.
  - A step asks the operator itself. For work on the hosts, the task returns a request. The role performs it and
    calls again.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  action:
    support: full
    description: An action plugin with the same name does all work on the controller.
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  options:
    description:
      - Variables of the role C(vault_recovery), without their prefix.
      - For a quorum recovery, also C(quorum=true), C(quorum_lost), C(quorum_data_path) and C(quorum_wait_timeout).
    type: dict
    required: true
  through:
    description:
      - Number of the last step to run, from 1 to 7. By default, the number of the previous call.
    type: int
  previous:
    description:
      - Result of the previous call. Without it, the task starts a run.
    type: dict
  answers:
    description:
      - Results of M(custodes.security_dr.vault_recovery_request) for the operations of the last request.
    type: list
    elements: dict
    default: []
"""

EXAMPLES = r"""
- name: Choose the snapshot
  custodes.security_dr.vault_recovery_step:
    through: 1
    options:
      nodes: ["https://vault-1:8200"]
      snapshot: /var/backups/vault/
      directory: vault-recovery
  register: recovery
"""

RETURN = r"""
ended:
  description: Whether the run is over. Later calls are skipped.
  returned: success
  type: bool
  sample: false
record:
  description: The recovery record.
  returned: after step 7
  type: dict
  sample: {"status": "recovered"}
record_files:
  description: Paths of the record as JSON, Markdown and HTML.
  returned: after step 7, and after a failed step
  type: list
  elements: str
  sample: ["/srv/vault-recovery/recovery-20261201T020000Z.json"]
"""
