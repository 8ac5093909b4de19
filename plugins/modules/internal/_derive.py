#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The part of the derivation that runs on a host. The action plugin of the same name calls it."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _derive
short_description: (Internal) Derive the unset variables of a role from the inventory
description:
  - This module is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  action:
    support: full
    description: An action plugin with the same name runs on the controller.
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  step:
    description: For the action, the name of a role. For the module, the part that the action needs from the host.
    type: str
    required: true
  request:
    description: Input of the module's step.
    type: dict
    default: {}
"""

EXAMPLES = r"""
- name: Derive the servers that the watchdog checks
  custodes.security_dr._derive:
    step: watchdog
  register: __watchdog_derived
"""

RETURN = r"""
settings:
  description: The derived values, by the names of their variables.
  returned: success
  type: dict
  sample: {alertmanager_routes_peers: ["mon-1:9094", "mon-2:9094"]}
"""

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.estate import host, node_exporter, servers
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule

SPEC = {"step": {"type": "str", "required": True}, "request": {"type": "dict", "default": {}}}


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(SPEC, vault=False)
    module.run(lambda: _run(module))


def _run(module: SecurityDrModule) -> dict[str, Any]:
    step, request, check_mode = module.params["step"], module.params["request"], module.check_mode
    if step == "certificates":
        return host.write_certificates(request, check_mode=check_mode)
    if step == "node_exporter":
        observation = node_exporter.observe()._asdict()
        return {"changed": False, "observation": observation, "servers": servers.observe(module.run_program)}
    if step == "checks":
        return host.set_up_checks(request, check_mode=check_mode)
    found = host.inspect(request.get("texts", {}), request.get("signature", {}), request.get("paths", {}))
    return {"changed": False, **found}


if __name__ == "__main__":
    main()
