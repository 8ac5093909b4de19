#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that a service of the agent can read its files."""

from __future__ import annotations

DOCUMENTATION = r"""
module: agent_files_info
short_description: (Internal) Check that a service of the agent can read its files
version_added: 1.1.0
description:
  - Fails if the service's user cannot read a CA certificate, a client certificate, its key or a token file, or cannot
    enter a parent directory. Also fails if the unit's sandbox hides such a file.
  - Accepts a file that does not exist yet. Checks nothing without root, or if the unit has a drop-in.
  - No role or playbook uses this module any more, but it keeps working. Its successor is the role C(vault_snapshot),
    which checks the files itself.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes.info
  - custodes.security_dr.building_block
options:
  name:
    description:
      - Name of the service's unit.
    type: str
    required: true
  unit:
    description:
      - Content of the unit.
    type: str
    required: true
  config:
    description:
      - Configuration of the agent's command.
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Check that the backup can read the CA certificate
  custodes.security_dr.agent_files_info:
    name: custodes-snapshot.service
    unit: |
      [Service]
      User=custodes-snapshot
    config:
      vault:
        ca_cert: /etc/vault.d/ca.pem
"""

RETURN = r"""
user:
  description: User of the service.
  returned: success
  type: str
  sample: custodes-snapshot
"""

from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import PRIVATE
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.services.desired_state import (
    UNITS_DIRECTORY,
    inline_secrets,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.services.service_files import check_service_files


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "name": {"type": "str", "required": True},
            "unit": {"type": "str", "required": True},
            "config": {"type": "dict", "required": True, **PRIVATE},
        },
        vault=False,
    )
    options = module.params
    # Mask only the secrets. Otherwise Ansible would mask the paths in the message.
    module.no_log_values = set(inline_secrets(options["config"]))

    def action() -> dict[str, object]:
        user = check_service_files(Path(UNITS_DIRECTORY, options["name"]), options["unit"], options["config"])
        return {"changed": False, "user": user}

    module.run(action)


if __name__ == "__main__":
    main()
