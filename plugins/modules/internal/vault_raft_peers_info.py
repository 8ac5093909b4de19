#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the Raft peers from Vault's data directory, and check whether Vault has its database open."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_raft_peers_info
short_description: (Internal) Read the Raft peers from the data directory of a Vault node
version_added: 1.0.0
description:
  - Reads the latest Raft configuration from Vault's data directory. Unlike Vault's API, the module needs neither a
    token nor a leader. Vault does not have to be stopped.
  - Fails if the directory does not exist or cannot be read. An empty directory is valid.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes.info
  - custodes.security_dr.building_block
options:
  path:
    description:
      - Vault's data directory, as set by C(path) in the C(storage) stanza.
    type: path
    required: true
  urls:
    description:
      - API addresses of all nodes. The module checks which of these addresses, and which cluster ports of the peers,
        accept a connection from this host.
      - If empty, the module opens no connection.
    type: list
    elements: str
    default: []
"""

EXAMPLES = r"""
- name: Read the Raft peers
  custodes.security_dr.vault_raft_peers_info:
    path: /opt/vault/data
  become: true
  register: raft
"""

RETURN = r"""
present:
  description: Whether the directory contains Raft data.
  returned: success
  type: bool
  sample: true
in_use:
  description: Whether Vault has its database open.
  returned: success
  type: bool
  sample: true
index:
  description: Raft index of the configuration, or 0 if there is none.
  returned: success
  type: int
  sample: 42
peers:
  description: Peers in the configuration. C(address) is the host and the cluster port.
  returned: success
  type: list
  elements: dict
  sample: [{id: vault-1, address: "10.0.0.1:8201", non_voter: false}]
data_bytes:
  description: Size of the data in bytes.
  returned: success
  type: int
  sample: 104857600
free_bytes:
  description: Free space on the file system that holds the data, in bytes.
  returned: success
  type: int
  sample: 52428800000
backups:
  description: Directories in O(path) that M(custodes.security_dr.vault_raft_data_backup) has created.
  returned: success
  type: list
  elements: str
  sample: [custodes-backup-20261124T053000Z]
reachable_addresses:
  description: Addresses from O(urls) and RV(peers) that accept a connection from this host. Empty if O(urls) is not
    set.
  returned: success
  type: list
  elements: str
  sample: ["https://vault-2:8200", "10.0.0.2:8201"]
"""

from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.raft_data import (
    inspect_data,
    reachable_addresses,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "path": {"type": "path", "required": True},
            "urls": {"type": "list", "elements": "str", "default": []},
        },
        vault=False,
    )

    def action() -> dict[str, object]:
        raft_data, urls = inspect_data(Path(module.params["path"])), module.params["urls"]
        return {
            "changed": False,
            **raft_data,
            "reachable_addresses": reachable_addresses(raft_data["peers"], urls) if urls else [],
        }

    module.run(action)


if __name__ == "__main__":
    main()
