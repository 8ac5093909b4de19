#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the risks of restoring a snapshot on these nodes."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_recovery_risk_info
short_description: (Internal) Find the risks of restoring a snapshot on these nodes
version_added: 1.0.0
description:
  - Checks a snapshot's audit devices, plugins, seal key, key shares and leases for risks on these nodes. Also checks
    the clocks.
  - The key shares are checked locally and are not sent to a node.
  - No role or playbook uses this module any more, but it keeps working. Its successor is
    M(custodes.security_dr.vault_recovery_step) in the role C(vault_recovery).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.attributes.info
  - custodes.security_dr.building_block
options:
  snapshot:
    description: Description of the snapshot, as returned by M(custodes.security_dr.vault_raft_snapshot_find).
    type: dict
    required: true
  nodes:
    description: Addresses of all nodes to recover. O(url) is not used.
    type: list
    elements: str
    required: true
  node_checks:
    description: Results of M(custodes.security_dr.vault_recovery_node_check). Each result has the host name in C(item).
    type: list
    elements: dict
    default: []
  key_shares:
    description: Unseal key shares. They are checked if the snapshot has a Shamir seal.
    type: list
    elements: str
    default: []
  accept:
    description: Kinds of risks that do not stop the recovery.
    type: list
    elements: str
    choices: [audit, seal_key, key_shares, leases, clock, addresses, plugins]
    default: []
  restored:
    description: Whether the snapshot is already restored. If V(true), its leases are not reported as a risk.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Find the risks of restoring a snapshot on these nodes
  custodes.security_dr.vault_recovery_risk_info:
    nodes: [https://vault-1:8200]
    snapshot: "{{ chosen }}"
"""

RETURN = r"""
risks:
  description: All risks, each with C(kind), C(message) and C(stops).
  returned: success
  type: list
  elements: dict
  sample: [{kind: note, message: "Namespaces with their own seal: 1.", stops: false}]
notes:
  description: Messages of the risks that do not stop the recovery.
  returned: success
  type: list
  elements: str
  sample: []
problem:
  description: Reasons to stop the recovery. Empty if there is none.
  returned: success
  type: str
  sample: ""
"""


from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent, Risk, RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.risks import (
    assess,
    describe_finding,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient

_RISKS = ["audit", "seal_key", "key_shares", "leases", "clock", "addresses", "plugins"]


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "snapshot": {"type": "dict", "required": True},
            "nodes": {"type": "list", "elements": "str", "required": True},
            "node_checks": {"type": "list", "elements": "dict", "default": []},
            "key_shares": {"type": "list", "elements": "str", "default": [], "no_log": True},
            "accept": {"type": "list", "elements": "str", "choices": _RISKS, "default": []},
            "restored": {"type": "bool", "default": False},
        },
        login=False,
    )

    def action() -> dict[str, object]:
        options = module.params
        nodes = [VaultClient(module.connection(url)) for url in options["nodes"]]
        found = assess(options["snapshot"], nodes, options["node_checks"], options["key_shares"], options["restored"])
        stopping = [one for one in found if isinstance(one, Risk) and one.name not in options["accept"]]
        problem = ""
        try:
            Consent().require(*stopping)
        except RiskError as error:
            problem = str(error)
        notes = [one.text for one in found if one not in stopping]
        return {"changed": False, "risks": list(map(describe_finding, found)), "notes": notes, "problem": problem}

    module.run(action)


if __name__ == "__main__":
    main()
