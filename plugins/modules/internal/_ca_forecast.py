#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that Vault would accept the later steps of a root rotation."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _ca_forecast
short_description: (Internal) Check that Vault would accept the later steps of a root rotation
description:
  - Reads the issuers, the roles and the token's permissions for the role C(ca_rotation). Changes nothing.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  pki_mount:
    description: Mount path of Vault's PKI secrets engine.
    type: str
    default: pki
  old:
    description: Name or ID of the old root. A recovery has none.
    type: str
  new:
    description: Name or ID of the new root, which may not exist yet.
    type: str
    required: true
  ttl:
    description: Lifetime of the root that Vault would create.
    type: str
    default: 87600h
  probes:
    description: The C(role), C(mount) and C(name) of each test certificate.
    type: list
    elements: dict
    default: []
  retire:
    description: Whether the run retires the old root.
    type: bool
    default: false
  has_activate_tasks:
    description: Whether the operator's tasks may change roles and intermediates during the run.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Check the later steps
  custodes.security_dr._ca_forecast:
    url: https://vault.example.com:8200
    old: root-2026
    new: root-2027
"""

RETURN = r"""
msg:
  description: The first problem that a later step would have.
  returned: failure
  type: str
  sample: pki has no role web.
"""

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.module import CA_SPEC, SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.forecast import Forecast
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts.consistency import (
    avoid_standby_reads,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "pki_mount": CA_SPEC["pki_mount"],
            "old": {"type": "str"},
            "new": {"type": "str", "required": True},
            "ttl": {"type": "str", "default": "87600h"},
            "probes": {"type": "list", "elements": "dict", "default": []},
            "retire": {"type": "bool", "default": False},
            "has_activate_tasks": {"type": "bool", "default": False},
        }
    )

    def action() -> dict[str, Any]:
        with module.session() as client:
            Forecast(avoid_standby_reads(client), module.params, module.warn).check(module.check_mode)
        return {"changed": False}

    module.run(action)


if __name__ == "__main__":
    main()
