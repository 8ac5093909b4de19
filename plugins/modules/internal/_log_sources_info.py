#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Report the audit files of a host's server and of its pipeline."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _log_sources_info
short_description: (Internal) Report the audit files of a host's Vault server and of its log pipeline
description:
  - This module is private to the roles and playbooks of this collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes.info
options:
  config_directory:
    description: Directory of Fluent Bit's configuration.
    type: path
    default: /etc/fluent-bit
  inputs:
    description: Inputs that the inventory sets. The result has their paths with this host's links resolved.
    type: list
    elements: dict
    default: []
"""

EXAMPLES = r"""
- name: Find the audit files
  custodes.security_dr._log_sources_info:
  register: sources
"""

RETURN = r"""
observation:
  description: Fields of the class C(Observation) in C(logs/host/default_inputs.py).
  returned: success
  type: dict
  sample: {hostname: vault-1, product: vault, audit_files: [/var/log/vault/audit.log]}
"""

import socket
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import default_inputs, defaults
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.marker_destination import build_planned
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.read_files import describe_tails
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import audit_files


def _observe(module: SecurityDrModule) -> dict[str, Any]:
    given = module.params["inputs"]
    config = defaults.read_installed({**module.params, "manifest": None}, "/")
    servers = audit_files.list_services(module.run_program)
    return {
        "hostname": socket.gethostname(),
        "product": audit_files.get_product(servers[0]) if servers else "",
        "audit_files": [path for server in servers for path in audit_files.list_audit_files(server)],
        "tails": describe_tails(build_planned(given)) if given else [],
        **default_inputs.describe_installed(config),
    }


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "config_directory": {"type": "path", "default": "/etc/fluent-bit"},
            "inputs": {"type": "list", "elements": "dict", "default": []},
        },
        vault=False,
    )
    module.run(lambda: {"changed": False, "observation": _observe(module)})


if __name__ == "__main__":
    main()
