#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create a new Raft cluster from the surviving pods."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_pods_peers_json
short_description: (Internal) Create a new Raft cluster from the surviving pods
version_added: 1.0.0
description:
  - In each surviving pod of the StatefulSet in O(kubernetes), which is required, the module copies the data aside and
    writes C(raft/peers.json). It then restarts these pods simultaneously.
  - The module does not check that the quorum is lost. If it is not, the result is a second cluster.
  - The module needs C(kubectl). It does not connect to Vault, so it ignores the other connection options.
  - No role or playbook uses this module any more, but it keeps working. Its successor is
    M(custodes.security_dr.vault_recovery_step) in the role C(vault_quorum).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: partial
    details:
      - The module only reads the StatefulSet.
  diff_mode:
    support: none
  idempotent:
    support: none
    details:
      - Each run restarts the pods. The data is copied once for each O(timestamp).
options:
  survivors:
    description: Names of the surviving pods.
    type: list
    elements: str
    required: true
  to_reset:
    description: Names of lost pods to restart as well. Otherwise, they keep trying to join the previous leader.
    type: list
    elements: str
    default: []
  peers:
    description: Peers of the new cluster, as returned by M(custodes.security_dr.vault_quorum_preflight).
    type: list
    elements: dict
    required: true
  timestamp:
    description: Suffix of the directory for the copy, C(custodes-backup-TIMESTAMP).
    type: str
    required: true
  data_path:
    description:
      - Vault's data directory in the pods. The default is the mount point of the volume claim template C(data).
    type: str
  wait_timeout:
    description:
      - Seconds to wait for the new pods to start.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 300.0
"""

EXAMPLES = r"""
- name: Create a cluster of the surviving pods
  custodes.security_dr.vault_pods_peers_json:
    kubernetes: {namespace: vault}
    survivors: "{{ plan.survivors }}"
    peers: "{{ plan.peers }}"
    timestamp: 20261126T031500Z
"""

RETURN = r"""
backup_path:
  description: Directory with the copy of the data, in each of O(survivors).
  returned: success, except in check mode
  type: str
  sample: /vault/data/custodes-backup-20261126T031500Z
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.pods import recover_pods
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.statefulset import open_statefulset


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "survivors": {"type": "list", "elements": "str", "required": True},
            "to_reset": {"type": "list", "elements": "str", "default": []},
            "peers": {"type": "list", "elements": "dict", "required": True},
            "timestamp": {"type": "str", "required": True},
            "data_path": {"type": "str"},
            "wait_timeout": {"type": SECONDS, "default": 300.0},
        },
        login=False,
    )

    def action() -> dict[str, object]:
        options = module.params
        statefulset = open_statefulset(options["kubernetes"])
        plan = {**options, **{key: list(map(statefulset.find_pod, options[key])) for key in ("survivors", "to_reset")}}
        if module.check_mode:
            return {"changed": True}
        path = options["data_path"] or statefulset.data_path
        backup = recover_pods(statefulset, plan, path, options["timestamp"], options["wait_timeout"])
        return {"changed": True, "backup_path": backup}

    module.run(action)


if __name__ == "__main__":
    main()
