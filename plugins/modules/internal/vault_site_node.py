#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Perform the work of a failover on one host."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_site_node
short_description: (Internal) Stop, start, fence or inspect a node of a cluster with two sites
version_added: 1.1.0
description:
  - Used by the playbooks C(fail_over_vault), C(fail_back_vault), C(deploy_vault) and C(protect_vault).
  - Performs several actions in one task, because each task takes seconds over a slow connection.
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
    support: partial
    details: V(record), V(stop), V(start), V(set_aside) and V(unblock_clients) report a change only if they make one.
options:
  actions:
    description:
      - Actions to perform in this order. Without any, the module only returns the record.
      - V(stop) also disables the unit, and adds a drop-in that makes every start fail. V(start) undoes that.
      - V(promote) restarts the server with O(peers) as its C(peers.json).
      - V(block_clients) lets only root on the host use the API, until V(unblock_clients) or a reboot.
    type: list
    elements: str
    default: []
    choices: [inspect, record, stop, start, set_aside, promote, fence, block_clients, unblock_clients, export_staged,
      export_last, start_agent]
  record:
    description: Fields that V(record) merges into C(/etc/custodes/site.json).
    type: dict
    default: {}
  service:
    description: Name of the server's systemd unit, unless the record has it.
    type: str
  data_path:
    description: Data directory of the server, unless the record has it.
    type: path
  discover:
    description: Whether to prefer the unit and the data directory of the running server.
    type: bool
    default: false
  url:
    description: API address of this node.
    type: str
    default: ""
  holder:
    description: Identity of the failover, with its C(id), for the lock that V(inspect) takes.
    type: dict
    default: {}
  lock_path:
    description: Path of that lock.
    type: path
    default: /run/vault-recovery.lock
  force_unlock:
    description: ID of another recovery whose lock is taken over.
    type: str
    default: ""
  old_nodes:
    description: Nodes that V(inspect) tries to reach, each with C(host) and C(url).
    type: list
    elements: dict
    default: []
  ca_certificates:
    description: CA certificates of the nodes, as PEM text.
    type: str
  tls_server_name:
    description: Name in the certificate of this node, if it is not that in O(url).
    type: str
  token:
    description: Token for the snapshot that V(export_last) takes.
    type: str
  snapshot:
    description: Name of the snapshot that V(export_staged) copies.
    type: str
  uid:
    description: ID of the user who gets the exported files.
    type: int
    default: 0
  timestamp:
    description: End of the name of the directory that V(set_aside) creates.
    type: str
  peers:
    description: Peers for V(promote), each with C(id), C(address) and C(non_voter).
    type: list
    elements: dict
    default: []
  addresses:
    description: IP addresses that V(fence) blocks, also after a reboot. An empty list removes the fence.
    type: list
    elements: str
    default: []
"""

EXAMPLES = r"""
- name: Read the record of the active site
  custodes.security_dr.vault_site_node:
  become: true
"""

RETURN = r"""
record:
  description: Content of C(/etc/custodes/site.json). Null if the host has none.
  returned: success
  type: dict
  sample: {"site": "b", "active": "a", "generation": 0}
"""


from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.lock import RECOVERY_LOCK
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.site_actions import ACTIONS, SiteNode


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "actions": {"type": "list", "elements": "str", "default": [], "choices": list(ACTIONS)},
            "record": {"type": "dict", "default": {}},
            "service": {"type": "str"},
            "data_path": {"type": "path"},
            "discover": {"type": "bool", "default": False},
            "url": {"type": "str", "default": ""},
            "holder": {"type": "dict", "default": {}},
            "lock_path": {"type": "path", "default": RECOVERY_LOCK},
            "force_unlock": {"type": "str", "default": ""},
            "old_nodes": {"type": "list", "elements": "dict", "default": []},
            "ca_certificates": {"type": "str"},
            "tls_server_name": {"type": "str"},
            "token": {"type": "str", "no_log": True},
            "snapshot": {"type": "str"},
            "uid": {"type": "int", "default": 0},
            "timestamp": {"type": "str"},
            "peers": {"type": "list", "elements": "dict", "default": []},
            "addresses": {"type": "list", "elements": "str", "default": []},
        },
        vault=False,
    )

    module.run(lambda: SiteNode(module.params, module.run_program, not module.check_mode, module.report).perform())


if __name__ == "__main__":
    main()
