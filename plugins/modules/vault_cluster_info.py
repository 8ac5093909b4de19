#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the state of all nodes of a Vault cluster, and wait for a state."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_cluster_info
short_description: Read the state of all nodes of a Vault cluster, and wait for a state
version_added: 1.0.0
description:
  - Queries all nodes simultaneously.
  - If O(wait_for) is set, the module repeats the queries until the cluster reaches that state. If O(wait_timeout)
    expires first, the module fails and reports the unmet conditions.
  - A node with an untrusted certificate or the wrong URL scheme is returned as unreachable, with the cause in
    C(problem). If O(wait_for) is set or every node has such a problem, the module fails immediately.
  - The module sends its token to every node in O(nodes). It uses a token from the environment or from
    C(~/.vault-token) only if O(wait_for=redundant). To get RV(peers) and RV(autopilot) in other cases, set O(token),
    O(token_path) or O(token_file).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.attributes.info
options:
  nodes:
    description:
      - Addresses of all nodes.
      - O(url) is not used.
    type: list
    elements: str
    required: true
  wait_for:
    description:
      - V(reachable) waits until every node responds.
      - V(unsealed) waits until every node is initialized and unsealed.
      - V(serving) waits until every node serves requests for secrets and the cluster has exactly one leader.
      - V(redundant) waits until every node is a healthy voter, so that the cluster tolerates the loss of a node. This
        state requires authentication. Permanent non-voters do not have to become voters. If one still has a vote, that
        vote does not count, because autopilot will demote the node.
    type: str
    choices: [reachable, unsealed, serving, redundant]
  wait_timeout:
    description:
      - Maximum time to wait for the O(wait_for) state, in seconds.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 120.0
"""

EXAMPLES = r"""
- name: Wait until the cluster tolerates the loss of a node
  custodes.security_dr.vault_cluster_info:
    nodes: [https://vault-1:8200, https://vault-2:8200, https://vault-3:8200]
    ca_cert: /etc/vault.d/ca.pem
    wait_for: redundant
"""

RETURN = r"""
missed_keys:
  description: Whether a node cannot decrypt its data, for example because it failed to load the keys of a restore.
  returned: failure, if the cluster did not reach the state in O(wait_for)
  type: bool
  sample: false
nodes:
  description: State of each node, as returned by M(custodes.security_dr.vault_health_info), with its C(url).
  returned: success
  type: list
  elements: dict
  sample: [{url: "https://vault-1:8200", reachable: true, state: active}]
leader_address:
  description: Address of the leader. V(null) if the nodes report different leaders.
  returned: success
  type: str
  sample: https://vault-1:8200
peers:
  description: Raft configuration. V(null) if the module has no token that is allowed to read it.
  returned: success
  type: list
  elements: dict
  sample: [{node_id: vault-1, address: "10.0.0.1:8201", voter: true, leader: true}]
autopilot:
  description: Raft autopilot state. V(null) if the module has no token that is allowed to read it.
  returned: success
  type: dict
  sample: {healthy: true, failure_tolerance: 1}
config_errors:
  description: Problems such as an untrusted certificate, by node address. These nodes may be running.
  returned: success
  type: dict
  sample: {}
waiting_for:
  description: Conditions that are not met. Always empty on success.
  returned: success
  type: list
  elements: str
  sample: []
"""

import os

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import auth
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.cluster import (
    GOALS,
    read_cluster,
    wait_for,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "nodes": {"type": "list", "elements": "str", "required": True},
            "wait_for": {"type": "str", "choices": list(GOALS)},
            "wait_timeout": {"type": SECONDS, "default": 120.0},
        }
    )

    def action() -> dict[str, object]:
        options = module.params
        goal, timeout = options["wait_for"], options["wait_timeout"]
        needs_login = goal == "redundant"
        auth.validate(options, os.environ, required=needs_login)
        clients = [VaultClient(module.connection(url)) for url in options["nodes"]]
        # The nodes may belong to another cluster than the operator's own token, so use that token only if necessary.
        has_token_option = any(options[name] is not None for name in ("token", "token_path", "token_file"))
        if options["auth_method"] == "token" and (needs_login or has_token_option):
            for client in clients:
                client.token = auth.find_token(options, os.environ, client)
        elif needs_login:
            wait_for(clients, "serving", timeout)
            with module.session(options["nodes"][0]) as session:
                for client in clients:
                    client.token = session.token
                return {**wait_for(clients, goal, timeout).to_dict(), "changed": False}
        state = wait_for(clients, goal, timeout) if goal else read_cluster(clients)
        return {**state.to_dict(), "changed": False}

    module.run(action)


if __name__ == "__main__":
    main()
