#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Delete Vault's Raft data on a host."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_raft_data_absent
short_description: (Internal) Delete Vault's Raft data on a host
version_added: 1.0.0
description:
  - Waits until a stopped Vault has closed its database. Then deletes C(vault.db) and C(raft) in O(path), and nothing
    else.
  - Fails and deletes nothing while a process has the database open.
  - Does not follow symbolic links that the Vault user controls.
  - The data is permanently lost. To keep it, use M(custodes.security_dr.vault_raft_data_backup).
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
  path:
    description:
      - Vault's data directory.
    type: path
    required: true
  wait_timeout:
    description:
      - Maximum time to wait for Vault to close its database, in seconds.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 60.0
"""

EXAMPLES = r"""
- name: Delete the copy of the production data on a stopped DR node
  custodes.security_dr.vault_raft_data_absent:
    path: /opt/vault/data
  become: true
"""

RETURN = r"""
deleted:
  description: Names of the deleted entries in O(path).
  returned: success
  type: list
  elements: str
  sample: [raft, vault.db]
"""

from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.raft_data import delete, wait_until_closed


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {"path": {"type": "path", "required": True}, "wait_timeout": {"type": SECONDS, "default": 60.0}}, vault=False
    )

    def action() -> dict[str, object]:
        path = Path(module.params["path"])
        if not module.check_mode:
            wait_until_closed(path, module.params["wait_timeout"])
        deleted = delete(path, writes=not module.check_mode)
        return {"changed": bool(deleted), "deleted": deleted}

    module.run(action)


if __name__ == "__main__":
    main()
