#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Unseal a Vault node with key shares."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_unseal
short_description: Unseal a Vault node with key shares
version_added: 1.0.0
description:
  - Sends key shares to a sealed node until the node is unsealed or all key shares are used, and returns the progress.
    Several operators can each send their own key shares in separate runs.
  - The result, error messages and the log never contain key shares.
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
    support: full
options:
  key_shares:
    description:
      - Unseal key shares of a Shamir seal. If O(migrate) is set, pass the key shares that the seal migration needs.
    type: list
    elements: str
    required: true
  migrate:
    description:
      - Whether the key shares are for a seal migration that was initiated in the node's configuration.
    type: bool
    default: false
  reset:
    description:
      - Whether to discard previously submitted key shares, for example from an incomplete run.
    type: bool
    default: false
  wait_timeout:
    description:
      - Seconds to wait for an uninitialized node to join its cluster.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 0.0
  leader_url:
    description:
      - Address of the cluster's leader. If set, the module joins a node that stays uninitialized to that leader.
    type: str
    version_added: 1.1.0
"""

EXAMPLES = r"""
- name: Unseal every node
  custodes.security_dr.vault_unseal:
    url: "{{ item }}"
    ca_cert: /etc/vault.d/ca.pem
    key_shares: "{{ vault_unseal_key_shares }}"
  loop: [https://vault-1:8200, https://vault-2:8200]
"""

RETURN = r"""
sealed:
  description: Whether the node is still sealed.
  returned: success
  type: bool
  sample: false
progress:
  description: Number of accepted key shares. V(0) if the node is unsealed.
  returned: success
  type: int
  sample: 0
threshold:
  description: Number of required key shares.
  returned: success
  type: int
  sample: 3
shares:
  description: Total number of key shares.
  returned: success
  type: int
  sample: 5
migration:
  description: Whether a seal migration is in progress.
  returned: success
  type: bool
  sample: false
remarks:
  description: Notes, such as a request to join that has failed. Each has C(kind), C(text), C(advice) and C(command).
  returned: if there is a note
  type: list
  elements: dict
  version_added: 2.0.0
  sample: [{kind: note, text: "Cannot join https://vault-2:8200 through the API: timed out.", advice: "", command: ""}]
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.key_shares import check_key_shares
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.join import join_and_unseal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.operator import (
    seal_status,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "key_shares": {"type": "list", "elements": "str", "required": True, "no_log": True},
            "migrate": {"type": "bool", "default": False},
            "reset": {"type": "bool", "default": False},
            "wait_timeout": {"type": SECONDS, "default": 0.0},
            "leader_url": {"type": "str"},
        },
        login=False,
    )

    def action() -> dict[str, object]:
        options = module.params
        client = VaultClient(module.connection())
        before = after = seal_status(client)
        if before.get("sealed"):
            check_key_shares(options["key_shares"])
        if before.get("sealed") and not module.check_mode:
            after = join_and_unseal(
                client,
                options["leader_url"],
                options["key_shares"],
                options["wait_timeout"],
                module.report,
                options["migrate"],
                options["reset"],
            )
        return {
            "changed": bool(before.get("sealed") if module.check_mode else before != after),
            "sealed": after.get("sealed"),
            "progress": after.get("progress"),
            "threshold": after.get("t"),
            "shares": after.get("n"),
            "migration": after.get("migration"),
        }

    module.run(action)


if __name__ == "__main__":
    main()
