#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Search a Vault server's log for the reason it does not serve requests."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_server_log_info
short_description: (Internal) Search a Vault server's log for the reason it does not serve requests
version_added: 1.0.0
description:
  - Runs a command that prints the log of Vault or OpenBao, and searches it for known causes. The module returns only
    one log line, and redacts any tokens and passwords in it.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes.info
  - custodes.security_dr.building_block
options:
  command:
    description: Command that prints the end of the log. It does not run in a shell.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Search a Vault server's log for the reason it does not serve requests
  custodes.security_dr.vault_server_log_info:
    command: journalctl --unit=vault --lines=2000 --output=cat
  become: true
"""

RETURN = r"""
cause:
  description: Cause and next step. Empty if no cause was recognized.
  returned: success
  type: str
  sample: A disk is full. Free up space.
line:
  description: Log line that shows the cause. If no cause was recognized, this is the last error that the server logged.
  returned: success
  type: str
  sample: "write /opt/vault/data/vault.db: no space left on device"
"""


from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.server_log import (
    search_log,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule({"command": {"type": "str", "required": True}}, vault=False)
    module.run(lambda: {"changed": False, **search_log(module.params["command"])})


if __name__ == "__main__":
    main()
