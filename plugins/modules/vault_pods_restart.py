#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restart the pods of a Vault cluster one at a time."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_pods_restart
short_description: Restart the pods of a Vault cluster one at a time
version_added: 1.0.0
description:
  - Deletes each pod of the StatefulSet in O(kubernetes), which is required, and waits for the new pod before it deletes
    the next one. The leader is last. If a pod does not become healthy, the module leaves the other pods running.
  - A new pod has the current template of the StatefulSet, so the restart applies a pending C(helm upgrade).
  - With C(OrderedReady), the module deletes a pod only when all previous pods are ready.
  - The module needs C(kubectl), but no token. O(url) is not used.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: none
    details:
      - Each run restarts the pods.
options:
  nodes:
    description:
      - Addresses of the pods to restart. The default is all pods.
    type: list
    elements: str
  key_shares:
    description:
      - Unseal key shares. Required for a Shamir seal, unless O(wait_for=reachable).
    type: list
    elements: str
    default: []
  wait_for:
    description:
      - Condition for the restart of the next pod.
      - With V(serving), every pod serves requests and reports the same leader, also before the first restart.
      - With V(unsealed), the new pod is unsealed. After a restore, it may reach the other pods only when those have
        restarted.
      - With V(reachable), the new pod responds. The module does not unseal it.
    type: str
    choices: [serving, unsealed, reachable]
    default: serving
  wait_timeout:
    description:
      - Seconds to wait for each pod to start, and again for O(wait_for).
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 300.0
"""

EXAMPLES = r"""
- name: Restart Vault
  custodes.security_dr.vault_pods_restart:
    kubernetes: {namespace: vault}
    ca_cert: /etc/vault.d/ca.pem
"""

RETURN = r"""
pods:
  description: Names of the pods, in the order of their restart.
  returned: success
  type: list
  elements: str
  sample: [vault-1, vault-2, vault-0]
"""


from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.restart import restart_statefulset
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.statefulset import open_statefulset


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "nodes": {"type": "list", "elements": "str"},
            "key_shares": {"type": "list", "elements": "str", "default": [], "no_log": True},
            "wait_for": {"type": "str", "choices": ["serving", "unsealed", "reachable"], "default": "serving"},
            "wait_timeout": {"type": SECONDS, "default": 300.0},
        },
        login=False,
    )

    def action() -> dict[str, object]:
        options = module.params
        statefulset = open_statefulset(options["kubernetes"])
        steps = options["nodes"], options["wait_for"], options["key_shares"], options["wait_timeout"]
        order = restart_statefulset(statefulset, module.connection, *steps, writes=not module.check_mode)
        return {"changed": True, "pods": order}

    module.run(action)


if __name__ == "__main__":
    main()
