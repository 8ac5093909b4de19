#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Report the mounts that are dead, or would be dead under another version."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_mounts_info
short_description: (Internal) Report the mounts that are dead, or would be dead under another version
description:
  - This module is private to the role C(vault_server), and can change in any release.
  - It checks the root namespace. Before a change, a dead mount is a risk. Afterward, it is an open point.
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
  earlier_versions:
    description: Versions that the nodes ran before their restart.
    type: list
    elements: str
    default: []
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
                module.consent.require(*mount_guard.list_risks(client, product, version))
            else:
                module.report(*mount_guard.list_open_points(client.for_leader()))
    except VaultError as error:
        if version:
            module.consent.require(mount_guard.describe_unknown_risk(product, version, str(error)))
        else:
            is_upgrade = bool(set(module.params["earlier_versions"]) - {node.version for node in serving})
            module.report(mount_guard.describe_unchecked(str(error), is_upgrade=is_upgrade))
        return False
    return True


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "nodes": {"type": "list", "elements": "str", "required": True},
            "product": {"type": "str", "choices": ["Vault", "OpenBao"]},
            "version": {"type": "str"},
            "earlier_versions": {"type": "list", "elements": "str", "default": []},
        },
        required_by={"version": "product"},
    )
    module.run(lambda: {"changed": False, "checked": _check(module)})


if __name__ == "__main__":
    main()
