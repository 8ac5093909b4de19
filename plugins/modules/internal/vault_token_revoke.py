#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Revoke a Vault token."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_token_revoke
short_description: (Internal) Revoke a Vault token
version_added: 1.0.0
description:
  - Revokes O(token), as C(vault token revoke -self) does. The module does not fail if the token is no longer valid.
  - No role or playbook uses this module any more, but it keeps working. Its successor is
    M(custodes.security_dr.vault_recovery_step) in the role C(vault_recovery).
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
    support: full
options:
  token:
    description:
      - Token to revoke. The module does not read it from the environment or from files.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Revoke a root token
  custodes.security_dr.vault_token_revoke:
    url: https://vault-1:8200
    ca_cert: /etc/vault.d/ca.pem
    token: "{{ vault_root.token }}"
"""

RETURN = r"""
revoked:
  description: Whether the token was valid before the task.
  returned: success
  type: bool
  sample: true
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.operator import (
    is_token_valid,
    revoke,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule({"token": {"type": "str", "required": True, "no_log": True}}, login=False)

    def action() -> dict[str, object]:
        client = VaultClient(module.connection(), module.params["token"])
        valid = is_token_valid(client) if module.check_mode else revoke(client)
        return {"changed": valid, "revoked": valid}

    module.run(action)


if __name__ == "__main__":
    main()
