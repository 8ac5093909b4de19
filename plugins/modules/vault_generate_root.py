#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate a root token from key shares."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_generate_root
short_description: Generate a Vault root token from key shares
version_added: 1.0.0
description:
  - Generates a root token from a quorum of unseal or recovery key shares. Use it after a restore, if you have no valid
    token for the restored cluster.
  - The task must have C(no_log) set to true. Revoke the token as soon as you no longer need it.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
    details:
      - In check mode, the module generates no token, and RV(token) is missing.
  diff_mode:
    support: none
  idempotent:
    support: none
    details:
      - Each run generates a new token.
options:
  key_shares:
    description:
      - Recovery key shares if Vault uses auto-unseal, or unseal key shares if it uses a Shamir seal.
    type: list
    elements: str
    required: true
  nodes:
    description:
      - Addresses of all cluster nodes. The module sends the key shares only to the leader among these addresses.
      - If empty, it sends them to the leader that O(url) reports, which can belong to another cluster.
    type: list
    elements: str
    default: []
  cancel_existing:
    description:
      - Whether to cancel a root token generation that is already in progress. Another operator may have started it.
    type: bool
    default: false
  wait_timeout:
    description:
      - Seconds to wait for a leader.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 30.0
"""

EXAMPLES = r"""
- name: Generate a root token
  custodes.security_dr.vault_generate_root:
    url: https://vault-1:8200
    ca_cert: /etc/vault.d/ca.pem
    key_shares: "{{ vault_key_shares }}"
  no_log: true
  register: vault_root

- name: Revoke the root token
  ansible.builtin.uri:
    url: https://vault-1:8200/v1/auth/token/revoke-self
    method: POST
    headers:
      X-Vault-Token: "{{ vault_root.token }}"
    ca_path: /etc/vault.d/ca.pem
    status_code: 204
  no_log: true
"""

RETURN = r"""
token:
  description: The root token.
  returned: changed, not in check mode
  type: str
  sample: ""
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.generate_root import (
    generate_root,
    is_allowed,
    refusal_reason,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.key_shares import parse_key_shares
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.cluster import wait_for
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import read_health


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "key_shares": {"type": "list", "elements": "str", "required": True, "no_log": True},
            "nodes": {"type": "list", "elements": "str", "default": []},
            "cancel_existing": {"type": "bool", "default": False},
            "wait_timeout": {"type": SECONDS, "default": 30.0},
        },
        login=False,
    )

    def action() -> dict[str, object]:
        options = module.params
        if not module.hides_output:
            raise VaultConfigError(
                "Cannot generate a root token: the output and the log would contain it. Nothing was changed. Set "
                "no_log: true on the task that calls vault_generate_root."
            )
        client = VaultClient(module.connection())
        wait_for([client], "unsealed" if module.check_mode else "serving", options["wait_timeout"])
        if module.check_mode:
            node = read_health(client).to_dict()
            if refused := refusal_reason([node], is_allowed(client), enabled=True):
                raise VaultConfigError(f"Cannot generate a root token: {refused}")
            return {"changed": True}
        nodes = options["nodes"]
        leader = client.for_listed_leader(nodes, options["wait_timeout"]) if nodes else client.for_leader()
        shares = parse_key_shares(options["key_shares"])
        return {"changed": True, "token": generate_root(leader, shares, options["cancel_existing"])}

    module.run(action)


if __name__ == "__main__":
    main()
