#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify that secrets can be read."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_secret_info
short_description: Verify that secrets can be read from Vault
version_added: 1.0.0
description:
  - Reads secrets as an application does, and reports which ones are readable. Supports KV version 1 and 2, and paths
    that issue credentials, such as C(database/creds/readonly).
  - Returns the field names. Field values are returned only if O(values=true). The module revokes the leases
    that it creates.
  - The module does not fail if a secret is missing or permission is denied. It fails if the server is unavailable.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.attributes.info
attributes:
  check_mode:
    details:
      - A path that issues credentials creates new credentials even in check mode. The module revokes them immediately.
options:
  path:
    description:
      - Paths of the secrets, including the mount, as for C(vault kv get) and C(vault read).
      - Do not percent-encode a path. Characters such as C(#), C(?) and C(%) are part of the name. The module fails if a
        path has the segment C(.) or C(..).
    type: list
    elements: str
    required: true
  nodes:
    description:
      - Addresses of nodes. If set, the module reads the secrets from each node instead of from O(url).
    type: list
    elements: str
    default: []
  compare_nodes:
    description:
      - Whether to compare the mounts, the token's policies and the secrets on all O(nodes) with those on the leader.
        If this option is enabled, O(path) may be an empty list.
    type: bool
    default: false
  invalid_token:
    description:
      - Token issued before the restore. If O(compare_nodes) is set, any node that accepts this token is reported as
        stale.
    type: str
  secret_namespace:
    description:
      - Namespace of the secrets, if it differs from the O(namespace) that the module logs in to.
    type: str
  values:
    description:
      - Whether to return the values. The task must then have C(no_log) set to true.
    type: bool
    default: false
  wait_timeout:
    description:
      - Seconds to keep retrying while the server is unavailable. Set it to V(0) to disable retries.
      - The module retries an unreadable secret or a decryption error for at most ten seconds. It retries a refused
        login only once.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 0.0
"""

EXAMPLES = r"""
- name: Check whether the application can read its secrets
  custodes.security_dr.vault_secret_info:
    url: https://vault-1:8200
    ca_cert: /etc/vault.d/ca.pem
    auth_method: approle
    role_id: "{{ vault_role_id }}"
    secret_id: "{{ vault_secret_id }}"
    path:
      - secret/dr/canary
      - database/creds/readonly
  register: canaries
  failed_when: not canaries.readable
"""

RETURN = r"""
readable:
  description: Whether all secrets are readable.
  returned: success
  type: bool
  sample: true
stale_nodes:
  description: One sentence for each node that serves outdated data. Empty unless O(compare_nodes) is set.
  returned: success
  type: list
  elements: str
  sample: ["https://vault-2:8200 still accepts a token from before the restore."]
secrets:
  description:
    - Result for each path and node, with C(node), C(readable), C(problem), C(kind) (V(kv1), V(kv2) or V(dynamic)),
      and C(fields) (the first 256 field names).
    - KV version 2 secrets also have C(version). Dynamic secrets have C(lease_duration) in seconds and C(lease_revoked).
    - C(values) is V(null) unless O(values=true).
  returned: success
  type: list
  elements: dict
  sample:
    - {path: secret/dr/canary, node: "https://vault-1:8200", readable: true, problem: null, kind: kv2,
       fields: [marker], version: 1, values: null, lease_id: null, lease_duration: null, lease_revoked: null}
"""


from functools import partial

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    VaultConfigError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts.canaries import read_secrets


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "path": {"type": "list", "elements": "str", "required": True},
            "nodes": {"type": "list", "elements": "str", "default": []},
            "compare_nodes": {"type": "bool", "default": False},
            "invalid_token": {"type": "str", "no_log": True},
            "secret_namespace": {"type": "str", "no_log": False},
            "values": {"type": "bool", "default": False},
            "wait_timeout": {"type": SECONDS, "default": 0.0},
        }
    )

    def action() -> dict[str, object]:
        if module.params["values"] and not module.hides_output:
            raise VaultConfigError(
                "Cannot return values: the output and the log would contain them. Set no_log: true on the task."
            )
        if not (module.params["path"] or module.params["compare_nodes"]):
            raise VaultConfigError("Cannot read secrets: the path option is empty. Specify at least one secret.")
        options = module.params
        reads = read_secrets(
            partial(module.session, next(iter(options["nodes"]), None)),
            options["nodes"],
            options["path"],
            options["namespace"] if options["secret_namespace"] is None else options["secret_namespace"],
            options["wait_timeout"],
            options["compare_nodes"],
            options["invalid_token"],
        )
        # Ansible would decode such a field as one of its own objects, or reject the whole result.
        for _node, check in reads.checks if options["values"] else ():
            if "'__ansible" in repr(check.values):
                raise VaultConfigError(f"Cannot return the secret {check.path}: it contains the text '__ansible'.")
        secrets = reads.describe(options["values"])
        return {"changed": False, "readable": reads.readable, "secrets": secrets, "stale_nodes": reads.stale_nodes}

    module.run(action)


if __name__ == "__main__":
    main()
