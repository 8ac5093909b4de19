#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find and inspect the pods of a Vault cluster."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_pods_info
short_description: (Internal) Find and inspect the pods of a Vault cluster
version_added: 1.0.0
description:
  - Reads the StatefulSet in O(kubernetes), which is required, and returns the address of each pod.
  - The module needs C(kubectl). It does not connect to Vault, so it ignores the other connection options.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.attributes.info
  - custodes.security_dr.building_block
options:
  recovery:
    description:
      - Whether to fail if a recovery would get stuck, because a permission is missing or the Raft addresses are
        IP addresses of pods. With O(raft_data), C(podManagementPolicy) must also be C(Parallel).
    type: bool
    default: false
  snapshot:
    description:
      - Result of M(custodes.security_dr.vault_raft_snapshot_find). If set, the module checks that each pod can write
        the log files of the snapshot's audit devices.
    type: dict
  raft_data:
    description:
      - Whether to read the Raft configuration of each pod. This copies its encrypted database to a temporary file.
    type: bool
    default: false
  data_path:
    description:
      - Vault's data directory in the pods. The default is the mount point of the volume claim template C(data).
    type: str
"""

EXAMPLES = r"""
- name: Find the pods of Vault
  custodes.security_dr.vault_pods_info:
    kubernetes: {namespace: vault, statefulset: vault}
  register: vault_pods
"""

RETURN = r"""
kubernetes:
  description: O(kubernetes) with the context that was used. Pass it to later tasks, so that they use the same cluster.
  returned: success
  type: dict
  sample: {namespace: vault, statefulset: vault, context: prod}
pods:
  description:
    - C(name) and C(url) of each pod.
    - If O(raft_data=true), also C(node_id) and C(data), for M(custodes.security_dr.vault_quorum_preflight).
  returned: success
  type: list
  elements: dict
  sample: [{name: vault-0, url: "https://vault-0.vault-internal:8200"}]
log_commands:
  description: Command that prints the log of each pod, by pod name.
  returned: success
  type: dict
  sample: {vault-0: kubectl --namespace=vault logs pod/vault-0 --container=vault --tail=5000}
node_checks:
  description: Result for each pod, like that of M(custodes.security_dr.vault_recovery_node_check).
  returned: if O(snapshot) is set
  type: list
  elements: dict
  sample: [{item: vault-0, audit_devices: [""], plugins: [], creatable_directories: []}]
"""

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.pod_locks import (
    check_pods,
    list_log_commands,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.pods import inspect_pods
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import (
    Manifest,
    known_dependencies,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.statefulset import open_statefulset


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "recovery": {"type": "bool", "default": False},
            "snapshot": {"type": "dict"},
            "raft_data": {"type": "bool", "default": False},
            "data_path": {"type": "str"},
        },
        login=False,
    )

    def action() -> dict[str, Any]:
        options = module.params
        statefulset = open_statefulset(options["kubernetes"])
        if options["recovery"]:
            statefulset.check_recoverable(quorum=options["raft_data"])
        result: dict[str, Any] = {
            "changed": False,
            "kubernetes": statefulset.options,
            "pods": [{"name": pod, "url": url} for pod, url in statefulset.urls.items()],
            "log_commands": list_log_commands(statefulset),
        }
        if options["raft_data"]:
            result["pods"] = inspect_pods(statefulset, options["data_path"] or statefulset.data_path)
        if options["snapshot"]:
            manifest: Manifest = options["snapshot"].get("manifest") or Manifest()
            dependencies = known_dependencies(manifest)
            result["node_checks"] = check_pods(statefulset, dependencies)
        return result

    module.run(action)


if __name__ == "__main__":
    main()
