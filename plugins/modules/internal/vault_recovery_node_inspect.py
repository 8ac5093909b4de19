#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lock and inspect a node for a recovery, in one task."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_recovery_node_inspect
short_description: (Internal) Lock a node for a recovery and report what the plan needs
version_added: 1.1.0
description:
  - Used by the role C(vault_recovery). Does the work of M(custodes.security_dr.vault_recovery_lock),
    M(custodes.security_dr.vault_recovery_node_check) and M(custodes.security_dr.vault_origin_info) in one task, because
    each task takes seconds over a slow connection.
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
options:
  holder:
    description: Identity of the recovery, with its C(id).
    type: dict
    required: true
  lock_path:
    description: Path of the lock.
    type: path
    default: /run/vault-recovery.lock
  force_unlock:
    description: ID of another recovery whose lock is taken over.
    type: str
    default: ""
  data_path:
    description: Directory whose free space is read, if the data directory of the running server is unknown.
    type: path
    default: /opt/vault/data
  snapshot:
    description: The chosen snapshot.
    type: dict
    required: true
  service:
    description: Name of the server's systemd unit.
    type: str
  port:
    description: Port of the server's API. It identifies the server if the unit does not.
    type: int
    default: 8200
  create_directories:
    description: Audit log directories to create if they are missing.
    type: list
    elements: str
    default: []
  directory_prefixes:
    description: Directories under which audit log directories may be created.
    type: list
    elements: str
    default: [/var/log]
  origin_urls:
    description: Addresses at which the source cluster may still run.
    type: list
    elements: str
    default: []
  ca_certificates:
    description: CA certificates of those addresses, as PEM text.
    type: str
"""

EXAMPLES = r"""
- name: Lock and inspect the node
  custodes.security_dr.vault_recovery_node_inspect:
    holder:
      id: 5f3a2b1c
    snapshot: {}
  become: true
"""

RETURN = r"""
lock:
  description: Result of M(custodes.security_dr.vault_recovery_lock).
  returned: success
  type: dict
  sample: {"locked": true, "free_bytes": 52613349376}
server:
  description: Result of M(custodes.security_dr.vault_recovery_node_check), or C(msg) if the checks cannot run.
  returned: success
  type: dict
  sample: {"audit_devices": [""], "plugins": []}
data_directory:
  description: Directory of the Raft database that the server has open. Null if it is unknown.
  returned: success
  type: str
  sample: /opt/vault/data
has_agent:
  description: Whether the host has a backup agent for its cluster.
  returned: success
  type: bool
  sample: true
origin_responses:
  description: Responses of the source cluster, as M(custodes.security_dr.vault_origin_info) returns them.
  returned: success
  type: list
  elements: dict
  sample: []
"""


from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.inspection import inspect_node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.lock import RECOVERY_LOCK


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "holder": {"type": "dict", "required": True},
            "lock_path": {"type": "path", "default": RECOVERY_LOCK},
            "force_unlock": {"type": "str", "default": ""},
            "data_path": {"type": "path", "default": "/opt/vault/data"},
            "snapshot": {"type": "dict", "required": True},
            "service": {"type": "str"},
            "port": {"type": "int", "default": 8200},
            "create_directories": {"type": "list", "elements": "str", "default": []},
            "directory_prefixes": {"type": "list", "elements": "str", "default": ["/var/log"]},
            "origin_urls": {"type": "list", "elements": "str", "default": []},
            "ca_certificates": {"type": "str"},
        },
        vault=False,
    )

    module.run(lambda: inspect_node(module.params, module.run_program, module.report, not module.check_mode))


if __name__ == "__main__":
    main()
