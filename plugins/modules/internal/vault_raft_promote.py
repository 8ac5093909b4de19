#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Promote permanent non-voters of an OpenBao cluster."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_raft_promote
short_description: (Internal) Promote permanent non-voters of an OpenBao cluster
version_added: 1.1.0
description:
  - Removes nodes from OpenBao's list of permanent non-voters. Autopilot then makes each node a voter when it is
    stable. To wait for that, use M(custodes.security_dr.vault_cluster_info).
  - The token needs C(read) on C(sys/storage/raft/autopilot/state). If a node is on the list, the token also needs
    C(update) on C(sys/storage/raft/promote).
  - No role or playbook uses this module any more, but it keeps working. Its successor is
    M(custodes.security_dr.vault_recovery_step) in the role C(vault_recovery).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  node_ids:
    description:
      - Raft node IDs of the nodes that have to vote.
    type: list
    elements: str
    required: true
  wait_timeout:
    description:
      - Seconds to wait until autopilot reports the change.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 30.0
"""

EXAMPLES = r"""
- name: Promote the nodes of the second site
  custodes.security_dr.vault_raft_promote:
    url: https://vault-4:8200
    ca_cert: /etc/vault.d/ca.pem
    node_ids: [vault-4, vault-5, vault-6]
"""

RETURN = r"""
promoted:
  description: IDs of the nodes that were permanent non-voters.
  returned: success
  type: list
  elements: str
  sample: [vault-4]
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.operator import promote


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "node_ids": {"type": "list", "elements": "str", "required": True},
            "wait_timeout": {"type": SECONDS, "default": 30.0},
        }
    )

    def action() -> dict[str, object]:
        with module.session() as client:
            promoted = promote(client, module.params["node_ids"], module.params["wait_timeout"], module.check_mode)
        return {"changed": bool(promoted), "promoted": promoted}

    module.run(action)


if __name__ == "__main__":
    main()
