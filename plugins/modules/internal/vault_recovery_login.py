#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create a new credential from key shares."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_recovery_login
short_description: (Internal) Create a new credential from key shares
version_added: 1.0.0
description:
  - Used by C(playbooks/recover_vault_login.yml). Generates a root token from key shares, creates a credential with it,
    revokes the root token, and verifies the revocation.
  - The credential is written to a file and is not returned.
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
    support: none
options:
  key_shares:
    description: Recovery key shares for auto-unseal, or unseal key shares for a Shamir seal.
    type: list
    elements: str
    required: true
  key_threshold:
    description: Number of key shares that the task asks for, in place of O(key_shares). It asks again for a wrong one.
    type: int
    version_added: 2.0.0
  role:
    description: Path of an AppRole. The module creates a new secret ID for the role, and unlocks the role if needed.
    type: str
  policies:
    description: Policies of a new token, which expires after one hour. An alternative to O(role).
    type: list
    elements: str
  cancel_existing:
    description: Whether to cancel a root token generation that is already in progress.
    type: bool
    default: false
  dest:
    description: Path to the JSON variables file to create. The file sets C(vault_recovery_auth), has mode 0600, and
      must not exist yet.
    type: path
    required: true
"""

EXAMPLES = r"""
- name: Create a new credential from key shares
  custodes.security_dr.vault_recovery_login:
    url: https://vault-1:8200
    key_shares: "{{ key_shares }}"
    role: auth/approle/role/recovery
    dest: /root/login.json
"""

RETURN = r"""
path:
  description: Path to the file.
  returned: success
  type: str
  sample: /root/login.json
"""

import json
import os

from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import new_file
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError, VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.new_login import create_login
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.generate_root import is_allowed
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.key_shares import (
    marking_refused_shares,
    parse_key_shares,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "key_shares": {"type": "list", "elements": "str", "required": True, "no_log": True},
            "key_threshold": {"type": "int", "no_log": False},
            "role": {"type": "str"},
            "policies": {"type": "list", "elements": "str"},
            "cancel_existing": {"type": "bool", "default": False},
            "dest": {"type": "path", "required": True},
        },
        login=False,
        mutually_exclusive=[("role", "policies")],
        required_one_of=[("role", "policies")],
    )

    def action() -> dict[str, object]:
        options, client = module.params, VaultClient(module.connection())
        if os.path.lexists(options["dest"]):
            raise FileError(f"Cannot create a login: {options['dest']} exists. Nothing was changed. Move the file.")
        if is_allowed(client) is False:
            raise VaultConfigError(
                f"Cannot create a login: {client.connection.url} refuses to generate a root token from key shares. "
                "Nothing was changed. Temporarily allow root token generation, as described in "
                "docs/runbooks/disasters/vault-login-lost.md."
            )
        if not module.check_mode:
            with marking_refused_shares(), new_file(options["dest"]) as file:
                login = create_login(
                    client,
                    parse_key_shares(options["key_shares"]),
                    options["role"],
                    options["policies"] or [],
                    options["cancel_existing"],
                )
                file.write(json.dumps({"vault_recovery_auth": login}).encode())
        return {"changed": True, "path": options["dest"]}

    module.run(action)


if __name__ == "__main__":
    main()
