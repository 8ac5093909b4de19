#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prepare and check the backup on a recovered node."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_recovered_backup
short_description: (Internal) Prepare and check the backup on a recovered node
description:
  - This module is private to the roles C(vault_recovery) and C(vault_quorum). It can change in any release.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: none
options:
  note:
    description: Description of the restored snapshot, which the module leaves for the backup agent.
    type: dict
  checks_login:
    description: Whether the agent logs in to the cluster.
    type: bool
    default: true
"""

EXAMPLES = r"""
- name: Prepare and check the backup on a recovered node
  custodes.security_dr._vault_recovered_backup:
  become: true
"""

RETURN = r"""
has_agent:
  description: Whether the host has an agent for its cluster.
  returned: success
  type: bool
  sample: true
problem:
  description: Reason why the agent takes no snapshots, or an empty string.
  returned: success
  type: str
  sample: custodes-snapshot.timer is not active
expects_restore:
  description: Whether the host has received the note, and has no agent that is too old to read it.
  returned: success
  type: bool
  sample: true
"""

import time
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.restore_note import (
    RestoreNote,
    write_note,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent import status as backup_agent


def _prepare(module: SecurityDrModule) -> dict[str, Any]:
    note = module.params["note"]
    if note and not module.check_mode:
        write_note(RestoreNote(**note, restored_at=int(time.time())))
    result = {"changed": bool(note), "has_agent": False, "problem": "", "expects_restore": bool(note)}
    if config := backup_agent.find_agent():
        result["has_agent"] = True
        result["problem"] = backup_agent.find_problem(config, module.run_program, module.params["checks_login"])
        result["expects_restore"] = bool(note) and backup_agent.reads_restore_note()
    return result


def main() -> None:
    """Entry point."""
    spec: dict[str, dict[str, Any]] = {"note": {"type": "dict"}, "checks_login": {"type": "bool", "default": True}}
    module = SecurityDrModule(spec, vault=False)
    module.run(lambda: _prepare(module))


if __name__ == "__main__":
    main()
