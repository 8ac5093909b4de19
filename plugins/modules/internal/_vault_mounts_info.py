#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fail if a mount is dead, or would be dead under another version."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_mounts_info
short_description: (Internal) Fail if a mount is dead, or would be dead under another version
description:
  - This module is private to the role C(vault_server), and can change in any release.
  - It checks the root namespace. If it cannot list the mounts, it only warns.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.attributes.info
options:
  nodes:
    description: API addresses of the nodes. If none serves requests, there is nothing to check.
    type: list
    elements: str
    required: true
  product:
    description: Product of the new version.
    type: str
    choices: [Vault, OpenBao]
  version:
    description: Text with the new version. Without this option, the module tests the running version.
    type: str
"""

EXAMPLES = r"""
- name: Check an upgrade
  custodes.security_dr._vault_mounts_info:
    nodes: ["https://vault-1.example.com:8200"]
    product: OpenBao
    version: 2.7.2
"""

RETURN = r"""
checked:
  description: Whether the mounts were read.
  returned: success
  type: bool
  sample: true
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts import guard as mount_guard
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.cluster import read_cluster


def _check(module: SecurityDrModule) -> bool:
    product, version = module.params["product"], module.params["version"]
    nodes = read_cluster([VaultClient(module.connection(url)) for url in module.params["nodes"]]).nodes
    serving = [node for node in nodes if node.serving]
    if not serving or (version and not mount_guard.removes_plugins(serving, product, version)):
        return False
    try:
        with module.session(serving[0].url) as client:
            if version:
                mount_guard.check_before(client, product, version)
            else:
                mount_guard.check_after(client.for_leader())
    except VaultError as error:
        risk = f"{product} {version} removes built-in plugins, but it" if version else "It"
        module.warn(f"{risk} is not known whether every mount works. Set vault_server_auth to check that. {error}")
        return False
    return True


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "nodes": {"type": "list", "elements": "str", "required": True},
            "product": {"type": "str", "choices": ["Vault", "OpenBao"]},
            "version": {"type": "str"},
        },
        required_by={"version": "product"},
    )
    module.run(lambda: {"changed": False, "checked": _check(module)})


if __name__ == "__main__":
    main()
