#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Enable Vault's file audit device."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_audit_file
short_description: (Internal) Enable the Vault file audit device
version_added: 1.0.0
description:
  - Enables an audit device of type C(file) for the whole cluster. Changes nothing if the device already writes to
    O(file_path).
  - Fails if the audit device at the path O(device) writes to another file. The module never replaces an existing audit
    device, because that would leave a gap in the audit log.
  - The token needs C(read) and C(sudo) on C(sys/audit), and C(update) and C(sudo) on C(sys/audit/<path>).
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
    support: full
options:
  device:
    description:
      - Path at which the audit device is enabled.
    type: str
    default: file
  file_path:
    description:
      - Path to the audit log on every node. Its directory must exist, and Vault's user needs write access. Vault
        refuses requests that it cannot log.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Log every request
  custodes.security_dr.vault_audit_file:
    url: https://vault-1:8200
    ca_cert: /etc/vault.d/ca.pem
    file_path: /var/log/vault/audit.log
"""

RETURN = r"""
file_path:
  description: Path to the audit log.
  returned: success
  type: str
  sample: /var/log/vault/audit.log
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts.audit import (
    enable_file,
    file_device,
    list_audit_logs,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {"device": {"type": "str", "default": "file"}, "file_path": {"type": "str", "required": True}}
    )

    def action() -> dict[str, object]:
        device, desired_path = module.params["device"], module.params["file_path"]
        with module.session() as client:
            current_path = file_device(client, device)
            if current_path not in (None, desired_path):
                raise VaultConfigError(
                    f"The audit device {device} writes to {current_path}, not to {desired_path}. Enable a new audit "
                    "device at another path (the device option), then disable the old one with 'vault audit disable "
                    f"{device}'. Nothing was changed."
                )
            # A second device for the same file would log each request twice.
            is_missing = current_path is None and desired_path not in list_audit_logs(client)
            if is_missing and not module.check_mode:
                enable_file(client, device, desired_path)
        return {"changed": is_missing, "file_path": desired_path}

    module.run(action)


if __name__ == "__main__":
    main()
