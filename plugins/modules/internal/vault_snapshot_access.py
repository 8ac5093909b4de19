#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Set up Vault access for nightly snapshots: a policy, an AppRole and a secret ID."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_snapshot_access
short_description: (Internal) Set up least-privilege Vault access for snapshots
version_added: 1.0.0
description:
  - Writes an ACL policy that allows a token to take a snapshot, to read the configuration that the manifest records,
    and to revoke itself. The policy does not allow reading secrets or changing anything else.
  - For the metrics, the policy also allows reading the issuers, roles and CRL settings of the PKI mounts that the
    module's token can list.
  - If O(role) is set, the module also enables the AppRole auth method if necessary, and writes an AppRole whose tokens
    have only that policy. For other auth methods, add O(policy) to your own role.
  - No role or playbook uses this module any more, but it keeps working. Its successor is the role C(vault_snapshot),
    which can set up the access itself.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: partial
    details:
      - If O(new_secret_id) is V(true) and O(current_secret_id) is not set, each run creates a new secret ID.
options:
  recovery_role:
    description:
      - Path of the AppRole used to log in during a recovery, such as V(auth/approle/role/recovery).
      - If set, the policy also allows reading the metadata of that AppRole's secret IDs.
    type: str
  policy:
    description:
      - Name of the policy.
    type: str
    default: vault-snapshot
  role:
    description:
      - Name of the AppRole. If not set, only the policy is written.
    type: str
  approle_mount:
    description:
      - AppRole mount path. The module enables AppRole at this path if necessary.
    type: str
    default: approle
  bound_cidrs:
    description:
      - Networks from which logins and tokens are accepted, such as V(192.0.2.10/32). If empty, there is no restriction.
      - Use the addresses that Vault sees. Behind NAT or a load balancer, they are not the addresses of the hosts.
    type: list
    elements: str
    default: []
  secret_id_cidrs:
    description:
      - Networks from which a new secret ID can log in. They must be within O(bound_cidrs), if that option is set.
      - Unlike O(bound_cidrs), this option restricts neither tokens nor the other secret IDs of the AppRole.
    type: list
    elements: str
    default: []
  secret_id_ttl:
    description:
      - Lifetime of a secret ID in seconds. V(0) means that it does not expire. Backups fail once the secret ID expires.
      - The module fails if the value exceeds the maximum lease TTL of the mount, because Vault would shorten the
        lifetime.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 0
  new_secret_id:
    description:
      - Whether to create a secret ID. The task must then have C(no_log) set to true.
    type: bool
    default: false
  current_secret_id:
    description:
      - Secret ID that is in use. If set, O(new_secret_id) creates a new secret ID only if the current one needs
        replacement. The current one needs replacement if Vault does not know it, or if half of its lifetime has passed.
        It also needs replacement if it does not match O(secret_id_ttl) or O(secret_id_cidrs).
      - The module never destroys the current secret ID, only its predecessor. To destroy the old secret ID after you
        install a new one, run the module again with the new secret ID in this option.
    type: str
"""

EXAMPLES = r"""
- name: Set up access for snapshots
  custodes.security_dr.vault_snapshot_access:
    url: https://vault-1:8200
    ca_cert: /etc/vault.d/ca.pem
    token: "{{ vault_admin_token }}"
    role: vault-snapshot
    bound_cidrs: [192.0.2.11/32, 192.0.2.12/32, 192.0.2.13/32]
    new_secret_id: true
  no_log: true
  register: vault_snapshot_access
"""

RETURN = r"""
role_id:
  description: Role ID of the AppRole. V(null) if O(role) is not set. Also V(null) in check mode if the AppRole does not
    exist yet.
  returned: success
  type: str
  sample: 5f1c2b8e-3c8f-4f3e-9a55-6c1f1c9c3a51
secret_id:
  description: New secret ID. V(null) in check mode, or if the module created no secret ID.
  returned: success
  type: str
  sample: null
secret_id_expires_at:
  description: Expiry time of the new secret ID, or else of O(current_secret_id). V(null) if there is no expiry time.
  returned: success
  type: str
  sample: 2026-12-24 02:00:00 UTC
"""

from dataclasses import fields

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import WHOLE_SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.snapshot_access import Access, grant

_ACCESS_OPTIONS = [field.name for field in fields(Access) if field.name not in ("holder", "is_on_node")]


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "policy": {"type": "str", "default": "vault-snapshot"},
            "recovery_role": {"type": "str"},
            "role": {"type": "str"},
            "approle_mount": {"type": "str", "default": "approle"},
            "bound_cidrs": {"type": "list", "elements": "str", "default": []},
            "secret_id_cidrs": {"type": "list", "elements": "str", "default": [], "no_log": False},
            "secret_id_ttl": {"type": WHOLE_SECONDS, "default": 0, "no_log": False},
            "new_secret_id": {"type": "bool", "default": False, "no_log": False},
            "current_secret_id": {"type": "str", "no_log": True},
        },
        required_if=[("new_secret_id", True, ["role"])],
    )

    def action() -> dict[str, object]:
        if module.params["new_secret_id"] and not module.hides_output:
            raise VaultConfigError(
                "Cannot create a secret ID: the output and the log would contain it. Nothing was changed. Set no_log: "
                "true on the task."
            )
        with module.session() as client:
            access = Access(**{name: module.params[name] for name in _ACCESS_OPTIONS})
            return grant(client.for_leader(), access, write=not module.check_mode)._asdict()

    module.run(action)


if __name__ == "__main__":
    main()
