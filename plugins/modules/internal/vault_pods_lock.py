#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lock the pods of a Vault cluster for a recovery."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_pods_lock
short_description: (Internal) Lock the pods of a Vault cluster for a recovery
version_added: 1.0.0
description:
  - Creates or removes the Lease C(NAME-recovery) for the StatefulSet in O(kubernetes), which is required.
    Also reads the free space of each pod.
  - The module needs C(kubectl). It does not connect to Vault, so it ignores the other connection options.
  - No role or playbook uses this module any more, but it keeps working. Its successor is
    M(custodes.security_dr.vault_recovery_step) in the roles C(vault_recovery) and C(vault_quorum).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: partial
    details:
      - The module reports a change even if this recovery already holds the lock, or has already removed it.
options:
  holder:
    description: Identity of this recovery, as returned by M(custodes.security_dr.vault_recovery_record).
    type: dict
    required: true
  force_unlock:
    description: ID of another recovery that is no longer running. The module removes its lock.
    type: str
    default: ""
  state:
    description: Whether this recovery holds the lock. V(absent) never removes the lock of another recovery.
    type: str
    choices: [present, absent]
    default: present
"""

EXAMPLES = r"""
- name: Lock the pods
  custodes.security_dr.vault_pods_lock:
    kubernetes: {namespace: vault}
    holder: "{{ run.holder }}"
"""

RETURN = r"""
locks:
  description: Result for each pod, like that of M(custodes.security_dr.vault_recovery_lock).
  returned: if O(state=present)
  type: list
  elements: dict
  sample: [{item: vault-0, path: the Lease vault/vault-recovery, locked: true, other_holder: null, free_bytes: 1024}]
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.pod_locks import (
    lock_pods,
    release_lease,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.statefulset import open_statefulset


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "holder": {"type": "dict", "required": True},
            "force_unlock": {"type": "str", "default": ""},
            "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
        },
        login=False,
    )

    def action() -> dict[str, object]:
        options = module.params
        statefulset = open_statefulset(options["kubernetes"])
        if options["state"] == "absent":
            if not module.check_mode:
                release_lease(statefulset.kubectl, statefulset.name, options["holder"]["id"])
            return {"changed": True}
        locks = lock_pods(statefulset, options["holder"], options["force_unlock"], writes=not module.check_mode)
        return {"changed": locks[0]["locked"], "locks": locks}

    module.run(action)


if __name__ == "__main__":
    main()
