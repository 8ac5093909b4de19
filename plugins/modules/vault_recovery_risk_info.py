#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the risks of restoring a snapshot on these nodes."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_recovery_risk_info
short_description: Find the risks of restoring a snapshot on these nodes
version_added: 1.0.0
description:
  - Used by C(playbooks/recover-vault.yml). Checks a snapshot's audit devices, plugins, seal key, key shares and leases
    for risks on these nodes. Also checks the clocks.
  - The key shares are checked locally and are not sent to a node.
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
    choices: [audit, seal_key, key_shares, leases, clock]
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
  sample: [{kind: namespaces, message: "Namespaces with their own seal: 1.", stops: false}]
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

import time
from contextlib import suppress

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultUnreachableError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import sanitize
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.recovery.risks import (
    STOPPING_RISKS,
    check_key_shares,
    find_risks,
    summarize,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.client import VaultClient


def _read_clocks(module: SecurityDrModule) -> dict[str, int]:
    offsets = {}
    for url in module.params["nodes"]:
        with suppress(VaultUnreachableError):
            health = VaultClient(module.connection(url)).status("sys/health")[1]
            if node_time := sanitize(health.get("server_time_utc"), int):
                offsets[url] = round(node_time - time.time())
    return offsets


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "snapshot": {"type": "dict", "required": True},
            "nodes": {"type": "list", "elements": "str", "required": True},
            "node_checks": {"type": "list", "elements": "dict", "default": []},
            "key_shares": {"type": "list", "elements": "str", "default": [], "no_log": True},
            "accept": {"type": "list", "elements": "str", "choices": list(STOPPING_RISKS), "default": []},
            "restored": {"type": "bool", "default": False},
        },
        login=False,
    )

    def action() -> dict[str, object]:
        options = module.params
        hosts = {result["item"]: result for result in options["node_checks"] if not result.get("skipped")}
        if len(options["node_checks"]) < len(options["nodes"]):
            hosts["the other nodes" if hosts else "the nodes"] = {"msg": "not in the inventory"}
        risks = find_risks(options["snapshot"], hosts, _read_clocks(module), time.time())
        risks += check_key_shares(options["snapshot"], options["key_shares"])
        risks = [risk for risk in risks if not (options["restored"] and risk.kind == "leases")]
        return {"changed": False, **summarize(risks, options["accept"])}

    module.run(action)


if __name__ == "__main__":
    main()
