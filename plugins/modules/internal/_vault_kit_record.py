#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let a host's agent record in its stores which cluster the recovery kit describes."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_kit_record
short_description: (Internal) Record in the agent's stores which cluster the recovery kit describes
description:
  - This module is private to the collection, and can change in any release.
  - Run it as root on each host with a snapshot agent, after the kit is written.
  - A failure is an open point. The run goes on, because the backups and the kit work without the record.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: partial
    details: In check mode, the module does nothing.
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  name:
    description: Value of C(vault_snapshot_name).
    type: str
    default: ""
  record:
    description: Result of the module C(_vault_kit_servers).
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Record the kit
  custodes.security_dr._vault_kit_record:
    record: {cluster_id: 45c5a04b, versions: [2.0.1], nodes: {}, obstacle: "", has_program: true}
  become: true
"""

RETURN = r"""
problems:
  description: Errors of the stores that did not get the record.
  returned: success
  type: list
  elements: str
  sample: []
"""

import json
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import DataError, load_json
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint, load_remark
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import REMARKS
from ansible_collections.custodes.security_dr.plugins.module_utils.services.program import AGENT


def _ask_agent(module: SecurityDrModule) -> dict[str, Any]:
    command = [AGENT, "kit-record"]
    if name := module.params["name"]:
        command.append(f"--config=/etc/custodes/snapshot-{name}/snapshot.json")
    request = json.dumps(module.params["record"])
    try:
        status, out, error = module.run_command(command, data=request, handle_exceptions=False)
    except OSError as failure:
        status, out, error = 127, "", str(failure.strerror)
    try:
        return dict(load_json(out))
    except DataError:
        return {"changed": False, "problems": [f"{AGENT} has ended with status {status}: {error.strip()}"]}


def _record(module: SecurityDrModule) -> dict[str, Any]:
    if module.check_mode:
        return {"changed": False, "problems": []}
    result = _ask_agent(module)
    for problem in result["problems"]:
        text = f"Cannot record the kit, so its copies may be misjudged until protect_vault succeeds. {problem}"
        module.report(OpenPoint(text))
    module.report(*map(load_remark, result.pop(REMARKS, ())))
    return result


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {"name": {"type": "str", "default": ""}, "record": {"type": "dict", "required": True}}, vault=False
    )
    module.run(lambda: _record(module))


if __name__ == "__main__":
    main()
