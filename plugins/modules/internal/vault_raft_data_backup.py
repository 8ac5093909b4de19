#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Copy or move Vault's Raft data to a backup directory on a host."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_raft_data_backup
short_description: (Internal) Copy or move Vault's Raft data to a backup directory
version_added: 1.0.0
description:
  - Waits until a stopped Vault has closed its database. Then copies or moves all data to the directory
    C(custodes-backup-TIMESTAMP) in O(path), and preserves owners and modes.
  - Never deletes data. If the module is interrupted, run it again.
  - Does not follow symbolic links in O(path), because the Vault user owns that directory. Fails if the data to copy
    contains a link.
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
      - An existing copy is kept. If O(move=true), a second run finds no data to move.
options:
  path:
    description:
      - Vault's data directory.
    type: path
    required: true
  timestamp:
    description:
      - Timestamp used in the directory name. Can contain letters, digits and underscores.
    type: str
    required: true
    aliases: [stamp]
  move:
    description:
      - Whether to move the data instead of copying it, so that the node starts empty and rejoins its cluster.
    type: bool
    default: false
  wait_timeout:
    description:
      - Maximum time to wait for Vault to close its database, in seconds.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 60.0
"""

EXAMPLES = r"""
- name: Back up the data of a stopped Vault node
  custodes.security_dr.vault_raft_data_backup:
    path: /opt/vault/data
    timestamp: 20261124T053000Z
  become: true
"""

RETURN = r"""
backup_path:
  description: Directory with the copied or moved data.
  returned: success
  type: str
  sample: /opt/vault/data/custodes-backup-20261124T053000Z
"""

import re
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import QuorumError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.renamed import RESULTS, deprecated_aliases
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.raft_data import (
    BACKUP_PREFIX,
    EARLIER_PREFIX,
    back_up_data,
    wait_until_closed,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "path": {"type": "path", "required": True},
            "timestamp": {"type": "str", "required": True, **deprecated_aliases("stamp")},
            "move": {"type": "bool", "default": False},
            "wait_timeout": {"type": SECONDS, "default": 60.0},
        },
        vault=False,
        earlier_keys=RESULTS["vault_raft_data_backup"],
    )

    def action() -> dict[str, object]:
        options = module.params
        path = Path(options["path"])
        if not re.fullmatch(r"\w+", options["timestamp"]):
            raise QuorumError(
                f"The timestamp '{options['timestamp']}' is invalid: use only letters, digits and underscores. "
                "Nothing was changed."
            )
        if not module.check_mode:
            wait_until_closed(path, options["wait_timeout"])
        # A playbook that uses the earlier option expects the earlier name of the directory.
        prefix = EARLIER_PREFIX if options.get("stamp") else BACKUP_PREFIX
        changed, backup_path = back_up_data(path, options["timestamp"], options["move"], not module.check_mode, prefix)
        return {"changed": changed, "backup_path": str(backup_path)}

    module.run(action)


if __name__ == "__main__":
    main()
