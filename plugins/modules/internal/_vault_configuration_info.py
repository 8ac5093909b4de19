#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a server's configuration for prove_vault."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_configuration_info
short_description: (Internal) Read the configuration of a running Vault server without its secrets
description:
  - This module is private to the playbook C(prove_vault). It can change in any release.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  service:
    description: systemd unit of the server. By default, the module tries C(vault), C(openbao) and C(bao).
    type: str
  port:
    description: Port by which the module finds a server that has another unit.
    type: int
    default: 8200
"""

EXAMPLES = r"""
- name: Read the configuration
  custodes.security_dr._vault_configuration_info:
  become: true
"""

RETURN = r"""
configuration:
  description: Files, variables and flags of the server.
  returned: success
  type: dict
  sample: {files: ["ui = true\n"], environment: {}, flags: []}
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.config import read_configuration
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import find_server_unit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.public_config import (
    PublicConfig,
    make_public,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule({"service": {"type": "str"}, "port": {"type": "int", "default": 8200}}, vault=False)

    def action() -> dict[str, PublicConfig]:
        server = find_server_unit(module.run_program, module.params["service"], module.params["port"])[0]
        return {"configuration": make_public(read_configuration(server), server)}

    module.run(action)


if __name__ == "__main__":
    main()
