#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read health, leader, seal and Raft state of a Vault node."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_health_info
short_description: Read health, leader, seal and Raft state of a Vault node
version_added: 1.0.0
description:
  - Reads all node state that is available without a token. Also reads the Raft autopilot state if a token with the
    required permission is available.
  - The module does not fail if the node is down, sealed or not initialized. It fails if the address or the CA
    certificate is invalid.
  - Values that a version of Vault or OpenBao does not report are V(null).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.attributes.info
seealso:
  - module: custodes.security_dr.vault_cluster_info
"""

EXAMPLES = r"""
- name: Read the state of a node
  custodes.security_dr.vault_health_info:
    url: https://vault-1.example.com:8200
    ca_cert: /etc/vault.d/ca.pem
  register: node

- name: Fail if the node does not serve requests
  ansible.builtin.assert:
    that: node.serving
    fail_msg: "{{ node.problem or node.state }}"
"""

RETURN = r"""
reachable:
  description: Whether the node returned a valid Vault response.
  returned: always
  type: bool
  sample: true
problem:
  description: Reason why the node is not reachable, or why the autopilot state could not be read. Otherwise V(null).
  returned: always
  type: str
  sample: null
http_status:
  description: Status code of C(sys/health).
  returned: always
  type: int
  sample: 200
state:
  description: Meaning of the status code.
  returned: always
  type: str
  sample: active
serving:
  description: Whether the node serves requests for secrets, either directly or through the leader.
  returned: always
  type: bool
  sample: true
initialized:
  description: Whether the cluster is initialized.
  returned: always
  type: bool
  sample: true
sealed:
  description: Whether the node is sealed.
  returned: always
  type: bool
  sample: false
standby:
  description: Whether the node is a standby.
  returned: always
  type: bool
  sample: false
removed_from_cluster:
  description: Whether the node was removed from its Raft cluster. V(null) before Vault 1.19.
  returned: always
  type: bool
  sample: false
version:
  description: Version of Vault. V(null) if the listener redacts it.
  returned: always
  type: str
  sample: 1.21.0
cluster_name:
  description: Name of the cluster. V(null) while the node is sealed, or if the listener redacts it.
  returned: always
  type: str
  sample: prod
cluster_id:
  description: ID of the cluster. V(null) while the node is sealed.
  returned: always
  type: str
  sample: 45c5a04b-1d4e-4bd6-a2f8-d9d0a1c1ddbc
leader_address:
  description:
    - API address of the leader, as the cluster advertises it. V(null) if the node is not aware of a leader.
    - If the listener redacts the leader address, a standby reports the address that it redirects requests to, and the
      leader itself reports V(null).
  returned: always
  type: str
  sample: https://vault-2.example.com:8200
is_leader:
  description: Whether this node is the leader.
  returned: always
  type: bool
  sample: true
raft_committed_index:
  description: Raft's committed index.
  returned: always
  type: int
  sample: 4211
raft_applied_index:
  description: Raft's applied index.
  returned: always
  type: int
  sample: 4211
replication_problem:
  description: If the node is a Vault Enterprise replication secondary, the reason it cannot be backed up or recovered.
  returned: success
  type: str
  sample: null
seal:
  description:
    - Seal type, recovery seal type, key threshold, number of key shares, unseal progress and migration status.
    - Vault up to 1.14 and OpenBao up to 2.3 do not report the seal type if auto-unseal is used. C(type) is then
      V(null), and C(recovery_seal) is V(true).
  returned: always
  type: dict
  sample: {type: awskms, recovery_seal: true, recovery_seal_type: shamir, threshold: 3, shares: 5, progress: 0,
    migration: false, storage_type: raft}
autopilot:
  description: Raft autopilot state. V(null) if the module has no token that is allowed to read it.
  returned: always
  type: dict
  sample: {healthy: true, failure_tolerance: 1, leader: vault-1, voters: [vault-1, vault-2, vault-3], servers: []}
"""

import os

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultConfigError, VaultError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import auth
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import read_health


def main() -> None:
    """Entry point."""
    module = SecurityDrModule({})

    def action() -> dict[str, object]:
        auth.validate(module.params, os.environ, required=False)
        client = VaultClient(module.connection())
        health = read_health(client)
        problem = health.problem
        if health.serving and (module.params["auth_method"] != "token" or auth.find_token(module.params, os.environ)):
            try:
                with module.session() as session:
                    health = read_health(session)
                    problem = health.problem
            except VaultConfigError:
                raise
            except VaultError as error:
                problem = str(error)
        return {**health.to_dict(), "problem": problem, "changed": False}

    module.run(action)


if __name__ == "__main__":
    main()
