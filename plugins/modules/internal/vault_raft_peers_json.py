#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write peers.json, which Vault uses to form a new cluster from the surviving nodes."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_raft_peers_json
short_description: (Internal) Write the new Raft peers of a stopped Vault node to peers.json
version_added: 1.0.0
description:
  - Writes C(raft/peers.json). Vault reads its Raft configuration from this file at its next start, and then removes the
    file. If the seal type is Shamir, Vault reads the file only after the node is unsealed.
  - Stop Vault on all survivors first, and write the same peers on each of them.
  - Fails if Vault is running, or if the directory has no Raft data.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
    details:
      - Idempotent until Vault starts and removes the file.
options:
  path:
    description:
      - Vault's data directory.
    type: path
    required: true
  peers:
    description:
      - All peers of the new cluster.
    type: list
    elements: dict
    required: true
    suboptions:
      id:
        description:
          - C(node_id) of the peer.
        type: str
        required: true
      address:
        description:
          - Host and cluster port of the peer.
        type: str
        required: true
      non_voter:
        description:
          - Whether the peer is a non-voter.
        type: bool
        default: false
"""

EXAMPLES = r"""
- name: Form a new cluster from one survivor
  custodes.security_dr.vault_raft_peers_json:
    path: /opt/vault/data
    peers:
      - id: vault-1
        address: 10.0.0.1:8201
  become: true
"""

RETURN = r"""
file:
  description: Path to the file.
  returned: success
  type: str
  sample: /opt/vault/data/raft/peers.json
"""

from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import QuorumError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.peers_json import write_peers


def main() -> None:
    """Entry point."""
    peer = {
        "id": {"type": "str", "required": True},
        "address": {"type": "str", "required": True},
        "non_voter": {"type": "bool", "default": False},
    }
    module = SecurityDrModule(
        {
            "path": {"type": "path", "required": True},
            "peers": {"type": "list", "elements": "dict", "required": True, "options": peer},
        },
        vault=False,
    )

    def action() -> dict[str, object]:
        options = module.params
        if all(entry["non_voter"] for entry in options["peers"]):
            raise QuorumError(
                "Cannot write peers.json: a cluster without a voter never elects a leader. Nothing was changed. Set "
                "non_voter to false for at least one peer."
            )
        changed, file = write_peers(Path(options["path"]), options["peers"], writes=not module.check_mode)
        return {"changed": changed, "file": str(file)}

    module.run(action)


if __name__ == "__main__":
    main()
