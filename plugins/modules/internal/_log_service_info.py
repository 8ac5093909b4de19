#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Stop before the role fluent_bit changes a host that ships logs with its own Fluent Bit."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _log_service_info
short_description: (Internal) Stop at the risk that the operator's own Fluent Bit is replaced
description:
  - This module is private to the role C(fluent_bit), and can change in any release.
  - It also fails if a drop-in makes the service run another configuration.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes.info
options:
  config:
    description: Path of the configuration that the role writes.
    type: path
    required: true
"""

EXAMPLES = r"""
- name: Check whether the host ships logs with its own Fluent Bit
  custodes.security_dr._log_service_info:
    config: /etc/fluent-bit/custodes.yaml
"""

RETURN = r"""
exists:
  description: Whether the host has the service C(fluent-bit), in any state.
  returned: success
  type: bool
  sample: false
"""

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.takeover import Service
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule


def main() -> None:
    """Entry point."""
    module = SecurityDrModule({"config": {"type": "path", "required": True}}, vault=False)

    def action() -> dict[str, Any]:
        service = Service(lambda command, _environment: module.run_program(command), "/")
        service.reject_drop_in(module.params["config"])
        module.consent.require(*service.list_takeover_risks())
        state = service.read_state()
        return {"changed": False, "exists": state.is_running or bool(state.unit_file)}

    module.run(action)


if __name__ == "__main__":
    main()
