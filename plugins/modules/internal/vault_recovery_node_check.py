#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that a node meets the requirements of a snapshot."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_recovery_node_check
short_description: (Internal) Check that a node meets the requirements of a snapshot
version_added: 1.0.0
description:
  - Checks the external plugins, the seal, and the destinations that the audit devices write to.
  - The checks run as the same user as the running server, and in the server's mount and network namespaces. The host
    needs Linux and Python, and the task needs root. SELinux, AppArmor and systemd's C(IPAddressDeny) are not applied.
  - No role or playbook uses this module any more, but it keeps working. Its successor is
    M(custodes.security_dr.vault_recovery_node_inspect) in the role C(vault_recovery).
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
  snapshot:
    description: Description of the snapshot, as returned by M(custodes.security_dr.vault_raft_snapshot_find).
    type: dict
    required: true
  service:
    description: Name of the server's systemd unit.
    type: str
  port:
    description: API port. If O(service) is not running, the module finds the server process by this port.
    type: int
    default: 8200
  create_directories:
    description: Missing audit log directories to create. They are owned by the server's user. Existing directories are
      not changed.
    type: list
    elements: str
    default: []
  directory_prefixes:
    description: Directories under which the module may create the directories in O(create_directories).
    type: list
    elements: str
    default: [/var/log]
"""

EXAMPLES = r"""
- name: Check that a node meets the requirements of a snapshot
  custodes.security_dr.vault_recovery_node_check:
    snapshot: "{{ chosen }}"
    service: vault
  become: true
"""

RETURN = r"""
audit_devices:
  description: Error message for each audit device in the manifest. An entry is empty if the check passed, and V(null)
    if the device was not checked.
  returned: success
  type: list
  elements: str
  sample: [Connection refused]
plugins:
  description: Error message for each plugin in the manifest, in the same format as RV(audit_devices).
  returned: success
  type: list
  elements: str
  sample: [""]
audit_stanzas:
  description: Headers of the audit stanzas in the server's configuration. Null if the configuration cannot be read.
  returned: success
  type: list
  elements: str
  sample: ['audit "file" "main"']
  version_added: 1.1.0
key_ids:
  description: IDs of the seal keys in the server's configuration.
  returned: success
  type: list
  elements: str
  sample: [alias/vault]
kms:
  description: Result of checking the KMS that the seal uses. Contains either C(problem) or C(clock_offset) (in
    seconds). Empty if the KMS was not checked.
  returned: success
  type: dict
  sample: {clock_offset: 0}
creatable_directories:
  description: Missing log directories below O(directory_prefixes), unless they would be read-only for the server.
  returned: success
  type: list
  elements: str
  sample: [/var/log/vault-audit]
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.checks import inspect_server
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import (
    find_server,
    read_main_pid,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "snapshot": {"type": "dict", "required": True},
            "service": {"type": "str"},
            "port": {"type": "int", "default": 8200},
            "create_directories": {"type": "list", "elements": "str", "default": []},
            "directory_prefixes": {"type": "list", "elements": "str", "default": ["/var/log"]},
        },
        vault=False,
    )

    def action() -> dict[str, object]:
        options = module.params
        server = find_server(read_main_pid(module.run_program, options["service"]), options["port"])
        directories = options["create_directories"], options["directory_prefixes"]
        return inspect_server(server, options["snapshot"], *directories, not module.check_mode, module.report)

    module.run(action)


if __name__ == "__main__":
    main()
