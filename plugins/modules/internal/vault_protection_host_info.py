#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Inspect a host for protect_vault."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_protection_host_info
short_description: (Internal) Read the settings of a host's Vault server and snapshot agent
version_added: 1.1.0
description:
  - Reports whether the host can run the agent, how its server is configured, and which agent is already installed.
  - If the task sets C(no_log), the result includes the configuration and the credentials of that agent.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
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
  name:
    description: Value of C(vault_snapshot_name).
    type: str
    default: ""
  python:
    description: Python interpreter for the agent.
    type: str
    default: /usr/bin/python3
  service:
    description: systemd unit of the server. By default, the module tries C(vault), C(openbao) and C(bao).
    type: str
  port:
    description: Port by which the module finds a server that has another unit.
    type: int
    default: 8200
  directories:
    description: Directories with snapshots to examine, in addition to those of the installed agent.
    type: list
    elements: str
    default: []
"""

EXAMPLES = r"""
- name: Inspect the host
  custodes.security_dr.vault_protection_host_info:
  become: true
  no_log: true
  register: inspection
"""

RETURN = r"""
host:
  description: Facts for M(custodes.security_dr.vault_protection).
  returned: success
  type: dict
  sample: {problems: [], machine: Linux x86_64, server: {service: vault}}
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.host import (
    Facts,
    hide_secrets,
    inspect_host,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "name": {"type": "str", "default": ""},
            "python": {"type": "str", "default": "/usr/bin/python3"},
            "service": {"type": "str"},
            "port": {"type": "int", "default": 8200},
            "directories": {"type": "list", "elements": "str", "default": []},
        },
        vault=False,
    )

    def action() -> dict[str, Facts]:
        facts = inspect_host(module.params, module.run_program)
        return {"host": facts if module.hides_output else hide_secrets(facts)}

    module.run(action)


if __name__ == "__main__":
    main()
