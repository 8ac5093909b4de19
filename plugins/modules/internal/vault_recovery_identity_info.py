#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize the cluster that has the data of a snapshot."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_recovery_identity_info
short_description: (Internal) Recognize the cluster that has the data of a snapshot
version_added: 1.1.0
description:
  - Recognizes the cluster that was restored from a snapshot that has no manifest.
  - Searches the snapshot for the UUIDs of the secrets engines that the token may use. The token needs no additional
    permission.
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
  path:
    description: Path of a verified snapshot.
    type: path
    required: true
"""

EXAMPLES = r"""
- name: Read the ID of the cluster if it has the data of the snapshot
  custodes.security_dr.vault_recovery_identity_info:
    url: https://vault-1:8200
    path: /var/backups/vault.snap
"""

RETURN = r"""
cluster_id:
  description: ID of the cluster, or V(null) if the snapshot has no data of these secrets engines.
  returned: success
  type: str
  sample: 45c5a04b-1d4e-4bd6-a2f8-d9d0a1c1ddbc
"""

from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.identity import identify


def main() -> None:
    """Entry point."""
    module = SecurityDrModule({"path": {"type": "path", "required": True}})

    def action() -> dict[str, object]:
        with module.session() as client:
            return {"changed": False, "cluster_id": identify(client, Path(module.params["path"]))}

    module.run(action)


if __name__ == "__main__":
    main()
