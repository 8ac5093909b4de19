#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that a Vault cluster has lost its quorum, and plan the recovery."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_quorum_preflight
short_description: (Internal) Check that a Vault cluster has lost its quorum, and plan the recovery
version_added: 1.0.0
description:
  - Compares the API status of every node with the Raft data on each host. Changes nothing.
  - Fails and lists every condition that blocks recovery. For example, a leader exists, a majority is alive, a lost node
    may still be alive, or O(lost) does not match the unreachable nodes.
  - No role or playbook uses this module any more, but it keeps working. Its successor is
    M(custodes.security_dr.vault_recovery_step) in the role C(vault_quorum).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.attributes.info
  - custodes.security_dr.building_block
options:
  nodes:
    description:
      - All nodes of the cluster.
      - O(url) is not used.
    type: list
    elements: dict
    required: true
    suboptions:
      name:
        description:
          - Name of the host in the inventory.
        type: str
        required: true
      url:
        description:
          - Address of Vault's API on that host.
        type: str
        required: true
      node_id:
        description:
          - Vault's C(node_id). Required if the node ID differs from the inventory hostname and the node cannot be
            identified by its address.
        type: str
        default: ""
      data:
        description:
          - Registered result of M(custodes.security_dr.vault_raft_peers_info) on that host.
        type: dict
        default: {}
  lost:
    description:
      - Names of the nodes that are permanently lost. A node that is not in the inventory is identified by its
        C(node_id).
    type: list
    elements: str
    default: []
  earlier_plan:
    description:
      - Plan from an earlier run, if that run was interrupted after it had started to change nodes.
    type: dict
    aliases: [begun]
  survivors_served:
    description:
      - Whether the survivors served requests during the interrupted run.
    type: bool
    default: false
    aliases: [serves]
  verify_with_key_shares:
    description:
      - Whether post-recovery verification needs a root token that is generated from key shares. If V(true) and the
        server version disables root token generation by default, the module refuses the recovery unless
        O(generate_root_enabled=true).
    type: bool
    default: false
  generate_root_enabled:
    description:
      - Whether the server configuration enables root token generation. If so, the module also accepts versions that
        disable it by default.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Check that the quorum is lost
  custodes.security_dr.vault_quorum_preflight:
    ca_cert: /etc/vault.d/ca.pem
    nodes:
      - name: vault-1
        url: https://vault-1:8200
        data: "{{ hostvars['vault-1'].raft }}"
      - name: vault-2
        url: https://vault-2:8200
      - name: vault-3
        url: https://vault-3:8200
    lost: [vault-2, vault-3]
"""

RETURN = r"""
action:
  description:
    - The next action. V(recover) creates a cluster from the survivors and lets the lost nodes join it. V(rejoin) only
      lets the lost nodes join. V(nothing) means that every node is serving requests.
  returned: success
  type: str
  sample: recover
survivors:
  description: Names of the surviving nodes.
  returned: success
  type: list
  elements: str
  sample: [vault-1]
lost:
  description: Names of the lost nodes. A node that is not in the inventory is identified by its C(node_id).
  returned: success
  type: list
  elements: str
  sample: [vault-2, vault-3]
to_reset:
  description: Names of the lost nodes whose data must be moved to a backup directory. Their hosts are reachable.
  returned: success
  type: list
  elements: str
  sample: [vault-2]
to_rejoin:
  description: Names of the lost nodes that can rejoin because their hosts are reachable.
  returned: success
  type: list
  elements: str
  sample: [vault-2]
peers:
  description: Peers of the new cluster, for M(custodes.security_dr.vault_raft_peers_json).
  returned: success
  type: list
  elements: dict
  sample: [{id: vault-1, address: "10.0.0.1:8201", non_voter: false}]
follow_ups:
  description: Follow-up tasks for the operator.
  returned: success
  type: list
  elements: str
  sample: ["vault-3 is unreachable: ..."]
problems:
  description: Conditions that block the recovery. Always empty, because the module fails if it finds any.
  returned: success
  type: list
  elements: str
  sample: []
product:
  description: V(Vault) or V(OpenBao). V(null) if it is unknown.
  returned: success
  type: str
  sample: OpenBao
key_threshold:
  description: Number of key shares that the survivors need. V(0) if it is unknown.
  returned: success
  type: int
  sample: 3
seal_type:
  description: Seal type of the survivors. V(null) if the cluster uses auto-unseal and Vault does not report the type.
  returned: success
  type: str
  sample: shamir
"""


from ansible_collections.custodes.security_dr.plugins.module_utils.base.renamed import RESULTS, deprecated_aliases
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.observation import check_quorum
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient


def main() -> None:
    """Entry point."""
    node = {
        "name": {"type": "str", "required": True},
        "url": {"type": "str", "required": True},
        "node_id": {"type": "str", "default": ""},
        "data": {"type": "dict", "default": {}},
    }
    module = SecurityDrModule(
        {
            "nodes": {"type": "list", "elements": "dict", "required": True, "options": node},
            "lost": {"type": "list", "elements": "str", "default": []},
            "earlier_plan": {"type": "dict", **deprecated_aliases("begun")},
            "survivors_served": {"type": "bool", "default": False, **deprecated_aliases("serves")},
            "verify_with_key_shares": {"type": "bool", "default": False},
            "generate_root_enabled": {"type": "bool", "default": False},
        },
        login=False,
        earlier_keys=RESULTS["vault_quorum_preflight"],
    )

    def action() -> dict[str, object]:
        options = module.params
        clients = [VaultClient(module.connection(spec["url"])) for spec in options["nodes"]]
        names = ("nodes", "lost", "earlier_plan", "survivors_served", "verify_with_key_shares", "generate_root_enabled")
        return {"changed": False, **check_quorum(clients, *(options[name] for name in names)).to_dict()}

    module.run(action)


if __name__ == "__main__":
    main()
