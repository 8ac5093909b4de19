#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lock a Vault node for one recovery and read its free space, in one task."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_recovery_lock
short_description: (Internal) Lock a Vault node for one recovery and read its free space
version_added: 1.0.0
description:
  - Creates a lock on the host, which prevents another controller from recovering the same cluster at the same time.
  - The module does not fail if another recovery holds the lock, or if the lock cannot be created.
    M(custodes.security_dr.vault_recovery_record) evaluates the results of all nodes.
  - The host needs only Python.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - Reads the lock but does not create one.
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  path:
    description:
      - Path to the lock. The parent directory must be writable only by root, and must be cleared at reboot.
    type: path
    default: /run/vault-recovery.lock
  holder:
    description:
      - Identity of the recovery, as returned by M(custodes.security_dr.vault_recovery_record).
    type: dict
    required: true
  force_unlock:
    description:
      - ID of another recovery whose lock you want to take over. Set it only if you know that the other recovery is no
        longer running.
    type: str
    default: ""
  data_path:
    description:
      - Vault's data directory, used to check free space. The directory does not have to exist.
    type: path
    default: /opt/vault/data
"""

EXAMPLES = r"""
- name: Lock the node for this recovery
  custodes.security_dr.vault_recovery_lock:
    holder: "{{ recovery.holder }}"
  become: true
  register: lock
"""

RETURN = r"""
path:
  description: Path to the lock.
  returned: success
  type: str
  sample: /run/vault-recovery.lock
locked:
  description: Whether this recovery holds the lock. In check mode, V(true) if the lock could be acquired.
  returned: success
  type: bool
  sample: true
other_holder:
  description: The other recovery that holds the lock. V(null) if there is none.
  returned: success
  type: dict
  sample: {id: 5d0c1f7a, user: alice, host: ops-1, since: "2026-11-24T03:00:00+00:00", directory: /home/alice/recovery}
problem:
  description: Reason why the lock could not be acquired. Empty if this run holds the lock.
  returned: success
  type: str
  sample: ""
free_bytes:
  description: Free bytes on the file system of O(data_path). V(-1) if unknown.
  returned: success
  type: int
  sample: 52428800000
"""

from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import lock as node_lock


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "path": {"type": "path", "default": node_lock.RECOVERY_LOCK},
            "holder": {"type": "dict", "required": True},
            "force_unlock": {"type": "str", "default": ""},
            "data_path": {"type": "path", "default": "/opt/vault/data"},
        },
        vault=False,
    )
    path, holder, force_unlock = (module.params[name] for name in ("path", "holder", "force_unlock"))
    data_path = Path(module.params["data_path"])
    module.exit_json(**node_lock.lock_node(path, holder, force_unlock, data_path, not module.check_mode))


if __name__ == "__main__":
    main()
