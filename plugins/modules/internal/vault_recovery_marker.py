#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prove that a restore replaced the data of a cluster."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_recovery_marker
short_description: (Internal) Prove that a restore replaced the data of a cluster
version_added: 1.0.0
description:
  - Creates a marker in the cluster before a restore, and checks afterwards that the marker no longer exists.
  - The marker is a response-wrapping token that contains no secret and expires after 30 days.
  - The module does not fail if it cannot create or look up the marker. It returns the reason in RV(problem).
  - No role or playbook uses this module any more, but it keeps working. Its successor is
    M(custodes.security_dr.vault_recovery_step) in the role C(vault_recovery).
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
    support: partial
    details:
      - Each run with O(state=created) creates a new marker.
options:
  state:
    description:
      - V(created) creates a marker and saves it in O(directory).
      - V(checked) fails if the cluster still has that marker. It changes nothing and needs no token.
    type: str
    choices: [created, checked]
    required: true
  directory:
    description:
      - Recovery working directory.
    type: path
    required: true
  nodes:
    description:
      - Addresses of the nodes. The module uses the active node. If the list is empty, the module uses O(url).
    type: list
    elements: str
    default: []
  token:
    description:
      - Token with the C(default) policy, or with C(read) on C(sys/storage/raft/configuration). Required if
        O(state=created).
    type: str
"""

EXAMPLES = r"""
- name: Fail if the cluster still has its previous data
  custodes.security_dr.vault_recovery_marker:
    state: checked
    directory: /var/lib/vault-recovery
    nodes: [https://vault-1:8200]
"""

RETURN = r"""
problem:
  description: Reason why the restore cannot be proven, or an empty string.
  returned: success
  type: str
  sample: the marker may have expired
"""

import time
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.marker import (
    check_marker,
    create_marker,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "state": {"type": "str", "choices": ["created", "checked"], "required": True},
            "directory": {"type": "path", "required": True},
            "nodes": {"type": "list", "elements": "str", "default": []},
            "token": {"type": "str", "no_log": True},
        },
        login=False,
        required_if=[("state", "created", ["token"])],
    )

    def action() -> dict[str, object]:
        options, directory = module.params, Path(module.params["directory"])
        nodes = [VaultClient(module.connection(url), options["token"]) for url in options["nodes"] or [None]]
        if options["state"] == "checked":
            return {"changed": False, "problem": check_marker(nodes, directory, time.time())}
        return {"changed": True, "problem": "" if module.check_mode else create_marker(nodes, directory, time.time())}

    module.run(action)


if __name__ == "__main__":
    main()
