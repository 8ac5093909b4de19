#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Initialize a Vault cluster once."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_operator_init
short_description: Initialize a Vault cluster once
version_added: 1.0.0
description:
  - Initializes a cluster, as C(vault operator init) does. Changes nothing if the cluster is already initialized.
  - Vault returns the key shares and the root token only once. You must write them to O(output_file), encrypt them with
    O(pgp_keys) and O(root_token_pgp_key), or register them in a task that has C(no_log) set to true. Otherwise the
    module fails and does not initialize the cluster.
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
      - Number of unseal key shares, or recovery key shares if Vault uses auto-unseal.
    type: int
    default: 5
  key_threshold:
    description:
      - Number of key shares required to reconstruct the key.
    type: int
    default: 3
  pgp_keys:
    description:
      - PGP public keys in base64, one for each key share. Vault encrypts the key shares with them.
    type: list
    elements: str
  root_token_pgp_key:
    description:
      - PGP public key in base64. Vault encrypts the root token with it.
    type: str
  output_file:
    description:
      - Path to a new file for the keys, in the JSON format of C(vault operator init -format=json). The file has mode
        0600.
      - If this option is set, the result contains no keys. The module reserves disk space for the file before it
        initializes the cluster.
    type: path
"""

EXAMPLES = r"""
- name: Initialize a cluster and write the keys to a file
  custodes.security_dr.vault_operator_init:
    url: https://vault-1:8200
    ca_cert: /etc/vault.d/ca.pem
    output_file: /root/vault-init.json

- name: Initialize a cluster and register the keys without logging them
  custodes.security_dr.vault_operator_init:
    url: https://vault-1:8200
    ca_cert: /etc/vault.d/ca.pem
  no_log: true
  register: vault_init
"""

RETURN = r"""
initialized:
  description: Whether the cluster is initialized. V(false) only in check mode.
  returned: success
  type: bool
  sample: true
output_file:
  description: Path to the file with the keys. V(null) if they are in the result.
  returned: changed
  type: str
  sample: /root/vault-init.json
init:
  description: Keys and root token. Returned only if O(output_file) is not set. In that case, the task must use
    C(no_log) or PGP encryption.
  returned: changed
  type: dict
  sample: {unseal_keys_b64: [], unseal_shares: 1, unseal_threshold: 1, recovery_keys_b64: [], root_token: ""}
"""

from contextlib import nullcontext
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import check_unused, reserved_json
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.operator import (
    initialize,
    is_initialized,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "key_shares": {"type": "int", "default": 5, "no_log": False},
            "key_threshold": {"type": "int", "default": 3, "no_log": False},
            "pgp_keys": {"type": "list", "elements": "str", "no_log": False},
            "root_token_pgp_key": {"type": "str", "no_log": False},
            "output_file": {"type": "path"},
        },
        login=False,
    )

    def action() -> dict[str, object]:
        options = module.params
        client = VaultClient(module.connection())
        if is_initialized(client):
            return {"changed": False, "initialized": True}
        encrypted = options["pgp_keys"] and options["root_token_pgp_key"]
        if not (options["output_file"] or encrypted or module.hides_output):
            raise VaultConfigError(
                "Cannot initialize the cluster: the output and the log would contain the key shares and the root "
                "token. Nothing was changed. Set output_file, or both pgp_keys and root_token_pgp_key, or set no_log: "
                "true on the task."
            )
        target = Path(options["output_file"]) if options["output_file"] else None
        if target:
            check_unused(target)
        if module.check_mode:
            return {"changed": True, "initialized": False, "output_file": options["output_file"]}
        with reserved_json(target) if target else nullcontext() as save:
            numbers = (options["key_shares"], options["key_threshold"])
            init = initialize(client, *numbers, options["pgp_keys"], options["root_token_pgp_key"])
            if save is None:
                return {"changed": True, "initialized": True, "output_file": None, "init": init}
            save(init)
            return {"changed": True, "initialized": True, "output_file": str(target)}

    module.run(action)


if __name__ == "__main__":
    main()
