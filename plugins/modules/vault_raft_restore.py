#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restore a Raft snapshot."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_raft_restore
short_description: Replace all data of a Vault cluster with a Raft snapshot
version_added: 1.0.0
description:
  - Verifies the snapshot, sends it to the leader, and waits until the leader has loaded it.
  - The restore replaces all data of the cluster, including its tokens. Afterwards, the token that the module used is
    only valid if it also exists in the snapshot. The Raft peers do not change.
  - The module never retries a restore. If the restore fails, the message states whether the snapshot was sent. The
    result then has C(cluster_unchanged=true) if the snapshot was not sent, or if the leader refused it.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
    details:
      - Verifies the snapshot and the state of the cluster, and changes nothing.
  diff_mode:
    support: none
  idempotent:
    support: none
    details:
      - Each run restores the snapshot.
options:
  path:
    description:
      - Path to the snapshot.
    type: path
    required: true
  sha256:
    description:
      - Expected SHA-256 of the snapshot. If the file has another checksum, the module does not restore it.
    type: str
  force:
    description:
      - Whether to accept a snapshot with a different seal, such as a snapshot from another cluster.
    type: bool
    default: false
  allow_audit_removal:
    description:
      - Whether to restore even if OpenBao would remove audit devices that have no C(audit) stanza on the nodes.
    type: bool
    default: false
  cluster_id:
    description:
      - Expected ID of the target cluster, as reported by C(sys/health).
      - The module checks the leader's cluster ID immediately before the upload, and sends nothing if the ID differs or
        is not reported. If not set, the module restores to any cluster that accepts the token.
    type: str
  nodes:
    description:
      - Addresses of all cluster nodes. The module sends the snapshot only to an address in this list, and ignores the
        leader address that a node reports. Before the restore, it waits until the number of Raft peers matches this
        list. After the restore, it waits until each node serves the restored data.
      - If O(cluster_id) is set, the module joins listed nodes that stay uninitialized to that cluster.
    type: list
    elements: str
    default: []
  nodes_timeout:
    description:
      - Seconds to wait for O(nodes). Applies separately before and after the restore.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 120.0
  upload_timeout:
    description:
      - Seconds to wait for the leader's response after the upload.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 600.0
  reload_timeout:
    description:
      - Seconds to wait for the leader to load the snapshot.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 300.0
"""

EXAMPLES = r"""
- name: Restore a snapshot to a new cluster
  custodes.security_dr.vault_raft_restore:
    url: https://vault-1:8200
    ca_cert: /etc/vault.d/ca.pem
    token: "{{ vault_init.root_token }}"
    path: /var/backups/vault/prod-20261124T020000Z.snap
    force: true
"""

RETURN = r"""
leader:
  description: Address of the node that received the snapshot.
  returned: success
  type: str
  sample: https://vault-2:8200
sealed:
  description:
    - Whether the leader sealed itself, because the snapshot has different Shamir keys or because the restore failed. If
      so, unseal every node with the source cluster's key shares.
  returned: changed, not in check mode
  type: bool
  sample: false
remarks:
  description: The open point of a node that does not serve the restored data.
    Each item has C(kind), C(text), C(advice) and C(command).
  returned: when there is one
  type: list
  elements: dict
  sample: [{kind: open_point, text: "The snapshot is restored, but not every node serves it.", advice: "", command: ""}]
nodes_problem:
  description: Reason why a node in O(nodes) does not serve the restored data. V(null) if all nodes do.
  returned: changed, not in check mode
  type: str
  sample: null
missed_restore:
  description:
    - Whether a node failed to load the restored keys. A race condition in Vault can cause this. If V(true), restart
      Vault on all nodes simultaneously, because the running nodes may still use their old Raft TLS keys.
  returned: changed, not in check mode
  type: bool
  sample: false
seconds:
  description: Duration of each step in seconds.
  returned: changed, not in check mode
  type: dict
  sample: {peers: 1.2, verify: 0.01, upload: 0.2, reload: 1.4, nodes: 0.8}
cluster_id:
  description: ID of the restored cluster. V(null) if the leader sealed itself.
  returned: changed, not in check mode
  type: str
  sample: 45c5a04b-1d4e-4bd6-a2f8-d9d0a1c1ddbc
index:
  description: Raft index of the snapshot.
  returned: success
  type: int
  sample: 4211
sha256:
  description: SHA-256 of the snapshot.
  returned: success
  type: str
  sample: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
"""

from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    FileError,
    VaultMissedRestoreError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Risk
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore.upload import (
    check_audit_stanzas,
    gather_peers,
    inspect_target,
    restore,
    verify_expected,
    wait_for_nodes,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore.verified_upload import (
    before_upload,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import read_health


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "path": {"type": "path", "required": True},
            "sha256": {"type": "str"},
            "force": {"type": "bool", "default": False},
            "allow_audit_removal": {"type": "bool", "default": False},
            "cluster_id": {"type": "str"},
            "nodes": {"type": "list", "elements": "str", "default": []},
            "nodes_timeout": {"type": SECONDS, "default": 120.0},
            "upload_timeout": {"type": SECONDS, "default": 600.0},
            "reload_timeout": {"type": SECONDS, "default": 300.0},
        }
    )

    def action() -> dict[str, object]:
        path = Path(module.params["path"])
        with before_upload():
            if not path.is_file():
                raise FileError(f"Cannot restore: the snapshot {path} does not exist on this host.")
            # module.session() is not used because the restore deletes the token, so there is nothing to revoke.
            client = module.login()
            nodes = [VaultClient(module.connection(url)) for url in module.params["nodes"]]
            if not module.params["allow_audit_removal"]:
                check_audit_stanzas([client, *map(client.for_node, module.params["nodes"])], path)
            info = verify_expected(path, module.params["sha256"])
            _require_same_product(module, client, info.passport["product"])
        if module.check_mode:
            target = inspect_target(client, module.params["cluster_id"], nodes)
            return {"changed": True, "leader": target.url, "index": info.index, "sha256": info.sha256}
        return _restore(module, client, nodes, path)

    module.run(action)


def _require_same_product(module: SecurityDrModule, client: VaultClient, source: str) -> None:
    if source and (target := read_health(client, use_token=False).product) not in (None, source):
        text = f"The snapshot is from {source}, but the cluster runs {target}. They store their data differently."
        module.consent.require(Risk("other_product", text))


def _restore(module: SecurityDrModule, client: VaultClient, nodes: list[VaultClient], path: Path) -> dict[str, object]:
    options = module.params
    peers = gather_peers(client, nodes, options["cluster_id"], options["nodes_timeout"])
    result = restore(
        client,
        path,
        options["force"],
        options["upload_timeout"],
        options["reload_timeout"],
        cluster_id=options["cluster_id"],
        nodes=nodes,
        sha256=options["sha256"],
    )
    waited, problem = wait_for_nodes(nodes, result, options["nodes_timeout"])
    if problem is not None:
        module.report(OpenPoint(f"The snapshot is restored, but not every node serves it. {problem}"))
    return {
        "changed": True,
        "leader": result.leader,
        "sealed": result.sealed,
        "nodes_problem": None if problem is None else str(problem),
        "missed_restore": isinstance(problem, VaultMissedRestoreError),
        "seconds": {"peers": peers, **result.seconds, "nodes": waited},
        "index": result.info.index,
        "sha256": result.info.sha256,
        "cluster_id": result.cluster_id,
    }


if __name__ == "__main__":
    main()
