#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the parts of a recovered cluster that do not work."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_recovery_postcheck
short_description: (Internal) Find the parts of a recovered cluster that do not work
version_added: 1.0.0
description:
  - Reports failed audit devices, sealed namespaces, missing plugins, failed database connections and revoked leases.
  - The module does not fail if the token lacks a permission. It lists the affected check in RV(unchecked).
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
  snapshot:
    description: Description of the snapshot, as returned by M(custodes.security_dr.vault_raft_snapshot_find).
    type: dict
    default: {}
  nodes:
    description: Addresses of all cluster nodes. The module queries the leader only if its address is in this list.
    type: list
    elements: str
    default: []
  started_at:
    description: Start time of the recovery, in ISO 8601 format. Leases issued after this time are not from the
      snapshot.
    type: str
    required: true
  check_databases:
    description: Whether to close and reopen each database connection, except in check mode.
    type: bool
    default: true
"""

EXAMPLES = r"""
- name: Find the parts of a recovered cluster that do not work
  custodes.security_dr.vault_recovery_postcheck:
    url: https://vault-1:8200
    started_at: "2026-11-24T03:00:00+00:00"
"""

RETURN = r"""
problems:
  description: One message for each part that does not work.
  returned: success
  type: list
  elements: str
  sample: [The namespace team/ is sealed.]
fixes:
  description: The C(advice) and the C(command) of each problem that has a command.
  returned: success
  type: list
  elements: dict
  version_added: 1.5.0
  sample: []
unchecked:
  description: Checks that could not run, with the reason.
  returned: success
  type: list
  elements: str
  sample: ["audit devices (permission denied: GET sys/audit)"]
leases:
  description: Number of leases by path. C(not_revoked) counts the expired leases that still exist.
  returned: success
  type: list
  elements: dict
  sample: [{path: database/creds/readonly, in_snapshot: 31, revoked: 12, not_revoked: 0}]
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.postcheck import check_cluster


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "snapshot": {"type": "dict", "default": {}},
            "nodes": {"type": "list", "elements": "str", "default": []},
            "started_at": {"type": "str", "required": True},
            "check_databases": {"type": "bool", "default": True},
        }
    )

    def action() -> dict[str, object]:
        options = module.params
        with module.session() as client:
            databases = options["check_databases"] and not module.check_mode
            result = check_cluster(client, options["nodes"], options["snapshot"], options["started_at"], databases)
        return {"changed": False, **result}

    module.run(action)


if __name__ == "__main__":
    main()
