#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Withdraw the access that a recovery has made valid again."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_lost_window_repair
short_description: (Internal) Withdraw the access that a recovery has made valid again
version_added: 1.0.0
description:
  - Revokes the tokens and certificates, destroys the secret IDs, and disables the entities that
    M(custodes.security_dr.vault_lost_window_review) has planned. It then rebuilds the CRLs, and verifies each object.
  - Revoking a token also revokes its child tokens and its leases, as the original revocation did.
  - Appends each step to C(repairs.jsonl), and updates C(lost-window.json).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: partial
    details:
      - Checks the confirmation and the login.
  diff_mode:
    support: none
  idempotent:
    support: full
    details:
      - The module leaves an object alone if it grants no access, so a killed run can be repeated.
options:
  review_id:
    description:
      - ID in the record of the review. The module fails if another review has replaced that one.
    type: str
    required: true
  confirm:
    description:
      - Number of planned withdrawals and name of the cluster, such as V(3 prod).
    type: str
    required: true
  directory:
    description:
      - Directory of the review.
    type: path
    required: true
  max_requests_per_second:
    description:
      - Limit for the requests to Vault. V(0) means no limit. The module also waits for Vault's rate limits.
    type: float
    default: 500.0
"""

EXAMPLES = r"""
- name: Withdraw the two objects that the review has planned
  custodes.security_dr.vault_lost_window_repair:
    url: https://vault.example.com:8200
    directory: /root/vault-lost-window
    review_id: "{{ review.record.review_id }}"
    confirm: 2 prod
"""

RETURN = r"""
record:
  description: Content of C(lost-window.json). C(docs/reference/lost-window.md) describes the fields.
  returned: success
  type: dict
  sample: {review_id: 9f86d081884c7d65, cluster: {name: prod}, changes: [], withdrawals: []}
counts:
  description: Number of withdrawals by status.
  returned: success
  type: dict
  sample: {planned: 0, withdrawn again: 2, failed: 0, open: 1}
summary:
  description: Lines for a terminal.
  returned: success
  type: list
  elements: str
  sample: ["WITHDRAWN ACCESS: 2 withdrawn again, 1 open"]
"""

from collections.abc import Mapping
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.job import JOB_SPEC, repair


def _repair(module: SecurityDrModule) -> Mapping[str, Any]:
    with module.session() as client:
        return repair(client, module.params, check_mode=module.check_mode)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {**JOB_SPEC, "review_id": {"type": "str", "required": True}, "confirm": {"type": "str", "required": True}}
    )
    module.run(lambda: _repair(module))


if __name__ == "__main__":
    main()
